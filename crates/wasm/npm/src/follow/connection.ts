// The connection between an engine and a server or a backend. Its follower, in Rust, decides what is requested and
// when, and what happens to the response. This side has the network and the clock.

import { coded } from "../border.js";
import {
  Follower,
  type FollowerError,
  type FollowerOutput,
  type FollowerState,
  type FollowerStep,
  type KeptEvents,
  lastPanic,
  requireKey,
} from "../engine/bindings.js";
import type { HostedEngine } from "../engine/hosted-engine.js";
import type { LiveState, Outcome } from "../exports.js";
import type { PageChange } from "../messages/calls.js";
import type { OutgoingCommand } from "../messages/offline-state.js";
import type { ConnectionOptions, SendControl, StoredLog } from "./connection-options.js";
import { type Input, messageOf, Requests } from "./request.js";
import { Senders } from "./senders.js";
import { FIRST_LOAD, Waits } from "./waits.js";

/** A node refuses a much longer URL before it reads it, and its command would wait for ever. */
const MAX_QUERY_BYTES = 32_000;

const tick: Input = (follower, engine, now) => follower.tick(engine, now);

/** Returns an error for an argument of another type than declared. */
export function invalid(expected: string, name: string, found: unknown): Error {
  return coded("argument-invalid", `expected ${expected} for \`${name}\`, found ${String(found)}`);
}

function errorOf({ code, message, field, breakage }: FollowerError): Error {
  return Object.assign(coded(code, message), field !== undefined && { field }, JSON.parse(breakage ?? "{}"));
}

export class Connection {
  /** `isWorking` is the mark by which `border.ts` refuses the calls of a view's handlers. */
  readonly engine: HostedEngine & { isWorking?: boolean };
  /** The state as programs get it, and as the follower has returned it. Both are undefined until `open`. */
  state: LiveState | undefined;
  details: FollowerState | undefined;
  /** True while events that the engine has had are loaded again. It stays true if the connection ends before. */
  isReloading = false;
  /** Undefined before `open` and after the end. */
  #follower: Follower | undefined;
  #options!: ConnectionOptions;
  #requests: Requests | undefined;
  #waits = new Waits(
    (ticket) => this.#step((follower, engine, now) => follower.cancel(engine, now, ticket)),
    () => this.state?.problem,
  );
  #senders = new Senders(this.#waits);
  /** The follower's last state. It becomes `details` once the outputs of its step are carried out. */
  #latest: FollowerState | undefined;
  /** The problem, if a panic has ended it. Its engine can be neither used nor freed then. */
  #panic: string | undefined;
  /** The ticket of the command that the present step predicts. */
  #predicted: number | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #listeners = new Set<(state: LiveState) => void>();
  #freeEngine: () => void;

  constructor(engine: HostedEngine) {
    this.engine = engine;
    // `connect` replaces this method of its engine.
    this.#freeEngine = engine.free.bind(engine);
  }

  /** The name of the user, as a node has sent it. */
  get user(): string | undefined {
    return this.details?.user;
  }

  /** True while it has started from cached tables, and the engine can still get their events. */
  get lacksPast(): boolean {
    return this.#follower !== undefined && this.details?.lacksPast === true;
  }

  /** True while more events are known to be on their way. */
  get isLoading(): boolean {
    return this.#follower !== undefined && this.details?.isLoading === true;
  }

  /** Resolves once the engine has every event of the server. If that fails, the engine is freed. */
  async open(options: ConnectionOptions): Promise<void> {
    const { signal, keeping, watch, start = "first" } = options;
    const follower = new Follower();
    const [waits, senders, step] = [this.#waits, this.#senders, this.#step.bind(this)];
    const requests = new Requests({ options, waits, senders, step, state: () => this.state });
    [this.#options, this.#follower, this.#requests] = [options, follower, requests];
    try {
      if (watch !== undefined) this.watch(watch);
      if (start !== "first" && start !== "snapshot") throw invalid('"first" or "snapshot"', "start", start);
      const stored = keeping?.take();
      if (this.#begin(follower, stored)) {
        requests.isResumed = stored !== undefined;
      } else {
        keeping?.refuse();
        this.#begin(follower, undefined);
      }
      const loaded = this.#wait(FIRST_LOAD, signal, () => this.#step(tick));
      if (!this.lacksPast) keeping?.refuseTables();
      await loaded;
    } catch (error) {
      this.free();
      throw error;
    }
  }

  /** Returns false if the stored log cannot be used. */
  #begin(follower: Follower, stored: StoredLog | undefined): boolean {
    const { addresses, app, hasViews, start, messages, backend, keeping } = this.#options;
    if (backend) follower.followBackend(performance.now(), addresses[0], backend.pollMs, backend.shape);
    else follower.followNodes(performance.now(), addresses, app, hasViews, start === "snapshot", Boolean(messages));
    const [head, blocks = [], tables] = stored ?? [];
    return !keeping || follower.keep(this.engine, head, blocks, tables?.bytes, tables?.blocks ?? 0);
  }

  watch(listener: (state: LiveState) => void): () => void {
    if (typeof listener !== "function") throw invalid("function", "listener", typeof listener);
    // The wrapper lets the same function watch twice.
    const own = (state: LiveState) => listener(state);
    this.#listeners.add(own);
    return () => void this.#listeners.delete(own);
  }

  notePage(change: PageChange): void {
    const requests = this.#requests;
    if (change === "leave") {
      requests?.limit.leave();
      requests?.setPace("away");
      return;
    }
    if (change === "return") requests?.setPace("stream");
    requests?.limit.noteUse();
    this.#step((follower, engine, now) => follower.wake(engine, now));
  }

  /** Notes that there is a new token. */
  renew(): void {
    this.#step((follower, engine, now) => follower.renew(engine, now));
  }

  /** Returns the problem if a panic has ended it, after finding out whether another call has panicked in the engine. */
  findPanic(): string | undefined {
    if (lastPanic() !== undefined) this.#step(tick);
    return this.#panic;
  }

  /** Notes that the engine has other views, for which a backend's state may lack rows. */
  noteViews(): void {
    this.#step(tick);
  }

  /** Takes no events until `release`. */
  hold(): void {
    this.#follower?.hold(true, false);
  }

  /** A patient connection tries to load the events for however long that takes. */
  release(isPatient: boolean): void {
    if (this.#requests) this.#requests.isPatient = isPatient;
    this.#follower?.hold(false, isPatient);
    this.#step(tick);
  }

  /** Asks for the events anew, and is not live until a node has responded. */
  reconnect(): void {
    this.#requests?.restart();
  }

  /** Returns sentences about views whose rows differ from the server's. */
  notices(): string[] {
    return this.#follower?.notices(this.engine) ?? [];
  }

  serverPosition(position: number): number | undefined {
    if (!Number.isInteger(position)) throw invalid("a whole number", "position", position);
    return this.#follower?.serverPosition(position);
  }

  /** Folds so many blocks of the events that cached tables stand for, or all. */
  loadPast(blocks?: number): void {
    if (this.lacksPast) this.#step((follower, engine, now) => follower.loadPast(engine, now, blocks));
  }

  kept(): KeptEvents | undefined {
    return this.#follower?.kept();
  }

  keptBlock(from: number, to: number): Uint8Array<ArrayBuffer> | undefined {
    return this.#follower?.keptBlock(this.engine, from, to);
  }

  keptTables(count: number): Uint8Array<ArrayBuffer> | undefined {
    return this.#follower?.keptTables(this.engine, count);
  }

  /** Queues a command, and shows the `expected` events or those of its decider. */
  async send({ command, expected, time }: OutgoingCommand, control: SendControl): Promise<Outcome> {
    requireKey(`${command?.key}`);
    if (`${new URLSearchParams({ [command.type]: command.stream })}`.length > MAX_QUERY_BYTES) {
      throw invalid("at most 32,000 bytes in a URL", "stream", "more");
    }
    const ticket = this.#waits.newTicket();
    this.#requests?.limit.noteUse();
    this.#senders.add(ticket, command, control.login);
    const input: Input = (follower, engine, now) => {
      this.#predicted = ticket;
      return follower.send(engine, now, ticket, command, expected, time);
    };
    try {
      // Only the first load ends without an outcome.
      return (await this.#wait(ticket, control.signal, () => this.#step(input))) as Outcome;
    } finally {
      this.#senders.byTicket.delete(ticket);
    }
  }

  /** Waits for the events that the server has now, among which should be those of the command with this key. */
  async sync(key: string, signal: AbortSignal): Promise<void> {
    const ticket = this.#waits.newTicket();
    await this.#wait(ticket, signal, () =>
      this.#step((follower, engine, now) => follower.sync(engine, now, ticket, key)),
    );
  }

  /** Ends the connection. The engine stays usable. */
  close(problem?: string): void {
    this.#step((follower, engine, now) => follower.close(engine, now, problem));
  }

  /** Ends the connection, and frees the engine. */
  free(): void {
    this.close();
    if (!this.#panic) this.#freeEngine();
  }

  #wait(ticket: number, signal: AbortSignal | undefined, begin: () => void): Promise<Outcome | undefined> {
    if (!this.#follower) throw coded("closed", this.#panic ?? "the connection is closed");
    return this.#waits.wait(ticket, signal, begin);
  }

  /** Passes an input to the follower, and carries out its decisions. These may lead to further steps before it returns. */
  #step(input: Input, chunk?: Uint8Array): void {
    const follower = this.#follower;
    if (!follower) return;
    const { outputs, state, delayMs } = this.#call(follower, input);
    this.#latest = state ?? this.#latest;
    clearTimeout(this.#timer);
    let exception: unknown;
    if (state?.status === "closed") {
      this.#requests?.limit.leave();
      this.#follower = undefined;
      if (!this.#panic) {
        exception = follower.takeException();
        follower.free();
      }
    } else {
      this.#timer = setTimeout(() => this.#step(tick), delayMs);
    }
    let messages: { isFirst: boolean } | undefined;
    for (const output of outputs) {
      if (output.kind === "messages") messages = output;
      else this.#carryOut(output, exception);
    }
    this.#publish();
    if (!this.#follower) this.#waits.reject(FIRST_LOAD, coded("closed", "the server is not followed any more"));
    else if (messages && chunk) this.#passMessages(chunk, messages.isFirst);
  }

  #call(follower: Follower, input: Input): FollowerStep {
    const { engine } = this;
    if (engine.isWorking) throw coded("object-in-use", "this Engine is in use already");
    engine.isWorking = true;
    try {
      return input(follower, engine, performance.now());
    } catch (error) {
      // After a panic in any call, the engine stays borrowed. All other errors have a code.
      const panic = lastPanic();
      if (panic === undefined || (error as { code?: string } | undefined)?.code) throw error;
      this.#panic = `the module has ${panic.replace("\n", " ")}`;
      return this.#lastStep(this.#panic);
    } finally {
      engine.isWorking = false;
      this.#predicted = undefined;
    }
  }

  /** Returns the step of a follower that closes, in place of the one that a panic has prevented. */
  #lastStep(problem: string): FollowerStep {
    const outputs: FollowerOutput[] = (this.#requests?.numbers ?? []).map((request) => ({ kind: "abort", request }));
    for (const ticket of this.#waits.tickets) {
      // A stored command outlasts `closed`. One whose prediction panics must not end the next visit too.
      const code = ticket === this.#predicted ? "dispatch-failed" : "closed";
      outputs.push({ kind: "undecided", ticket, error: { code, message: problem } });
    }
    // There is no state only if the first step has panicked. Then `open` fails.
    const { progress: _, ...rest } = this.#latest ?? ({} as FollowerState);
    return { outputs, state: { ...rest, status: "closed", receivedAtMs: performance.now(), problem }, delayMs: 0 };
  }

  #carryOut(output: Exclude<FollowerOutput, { kind: "messages" }>, exception: unknown): void {
    const [requests, waits] = [this.#requests, this.#waits];
    switch (output.kind) {
      case "fetch":
        void requests?.fetch(output);
        break;
      case "abort":
        requests?.abort(output.request);
        break;
      case "pull":
      case "listen":
        void requests?.callBackend(output.request, (backend, request) => backend[output.kind](request, output.after));
        break;
      case "start":
        void requests?.callBackend(output.request, (backend, request) => backend.start(request));
        break;
      case "list":
        void requests?.callBackend(output.request, (backend, request) =>
          backend.list(request, output.table, output.after),
        );
        break;
      case "push": {
        const sender = this.#senders.byTicket.get(output.ticket);
        if (sender) void requests?.callBackend(output.request, (backend, request) => backend.push(request, sender));
        break;
      }
      case "ready":
        waits.resolve(FIRST_LOAD);
        if (output.hasLog && this.#follower) this.#options.found?.();
        break;
      case "failed":
        waits.reject(FIRST_LOAD, coded(output.code, output.message, requests?.lastError));
        if (output.code === "user-changed") this.#options.keeping?.disown();
        break;
      case "thrown":
        waits.reject(FIRST_LOAD, exception);
        break;
      case "decided": {
        waits.resolve(output.ticket, output.outcome);
        const sender = this.#senders.byTicket.get(output.ticket);
        if (sender) sender.outcome = output.outcome;
        break;
      }
      case "undecided":
        waits.reject(output.ticket, errorOf(output.error));
        break;
      default:
        output satisfies never;
    }
  }

  /** Passes on the bytes of another server's messages, and gives the follower what they say about resuming. */
  #passMessages(bytes: Uint8Array, isFirst: boolean): void {
    try {
      const [id, retryMs] = this.#options.messages?.(bytes, isFirst) ?? [];
      this.#step((follower, engine, now) => follower.noteResume(engine, now, id, retryMs));
    } catch (error) {
      this.close(messageOf(error));
    }
  }

  /** Shows the latest state, and calls the listeners if it is new. */
  #publish(): void {
    const [latest, before] = [this.#latest, this.details];
    if (!latest || latest === before) return;
    const { status, receivedAtMs, position, rewinds, reloads, node, problem, progress } = latest;
    if (status !== "closed") this.isReloading = latest.isReloading;
    // The two clocks drift apart, so a time is converted only once.
    let since = this.state?.since;
    if (receivedAtMs !== before?.receivedAtMs) {
      since = receivedAtMs === undefined ? undefined : Math.round(Date.now() - performance.now() + receivedAtMs);
    }
    // There is no node only until the first one has responded.
    const always = { status, since, position, rewinds, reloads, node: node as string, problem };
    const state = Object.freeze(progress ? { ...always, progress: Object.freeze(progress) } : always);
    this.details = latest;
    this.state = state;
    for (const listener of this.#listeners) {
      try {
        // An earlier listener may have caused a later state.
        if (state === this.state) listener(state);
      } catch (error) {
        // An error of a listener belongs to the program, and does not end the connection.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
