// An engine that follows a server.
//
// At first it is not known what is at the other end, and the rows of the previous mode stand in. If it is an Everview
// node or a backend, the connection's engine replaces them once it has the events. Any other server sends messages,
// which go to the stand-in for good.

import { coded } from "../border.js";
import { forgetUser, predictedRejections, setUser, showPosted } from "../engine/bindings.js";
import { confirmedChunks } from "../engine/export.js";
import type { HostedEngine } from "../engine/hosted-engine.js";
import { SseReader } from "../engine/sse-reader.js";
import type { Command, Outcome } from "../exports.js";
import { backendAuthorship } from "../follow/backend-authorship.js";
import { BackendProxy } from "../follow/backend-proxy.js";
import { Connection } from "../follow/connection.js";
import type { ConnectionOptions } from "../follow/connection-options.js";
import { HeadStart } from "../follow/head-start.js";
import type { BackendRequest, BackendResponse, BackendSettings } from "../messages/backend.js";
import type { PageChange } from "../messages/calls.js";
import type { InputForm, OpenInput } from "../messages/input.js";
import type { OfflineState, Submitted } from "../messages/offline-state.js";
import type { CallNeeds } from "./call-needs.js";
import type { Wait } from "./call-waits.js";
import type { EngineMode, ModeContext, ModeStatus, ServerLink, StandIn } from "./engine-mode.js";
import { addRefused, PlainMode } from "./plain-mode.js";

export interface FollowedServer extends Pick<ConnectionOptions, "token" | "start"> {
  /** A list has only Everview nodes. */
  url: string | string[];
  backend: BackendSettings | undefined;
}

export class FollowingMode implements EngineMode, ServerLink {
  isOpening = true;
  #context: ModeContext;
  #server: FollowedServer;
  #connection: Connection;
  #backend: BackendProxy | undefined;
  /** Present until a node or a backend is found. */
  #standIn: StandIn | undefined;
  #headStart: HeadStart | undefined;
  #messages: SseReader | undefined;
  #hasEnded = false;

  constructor(context: ModeContext, standIn: StandIn, server: FollowedServer) {
    const { backend } = server;
    this.#context = context;
    this.#server = server;
    this.#standIn = standIn;
    this.#backend =
      backend &&
      new BackendProxy(
        backend,
        context.setup.definitions.projectors,
        context.offline.pushLock(backend.name),
        context.tell,
      );
    forgetUser(standIn.engine);
    this.#connection = new Connection(context.setup.newEngine());
    // A node names the user itself.
    if (backend?.user !== undefined) setUser(this.#connection.engine, backend.user);
    else if (backend) forgetUser(this.#connection.engine);
  }

  /** The connection, once it has found a node or a backend. */
  get #found(): Connection | undefined {
    return this.#standIn ? undefined : this.#connection;
  }

  /** The connection whose engine queries read. */
  get #shown(): Connection | undefined {
    return this.#headStart?.shown ?? this.#found;
  }

  get engine(): HostedEngine {
    return this.#headStart?.shown?.engine ?? this.logEngine;
  }

  get logEngine(): HostedEngine {
    return (this.#standIn ?? this.#connection).engine;
  }

  get isLoading(): boolean {
    return this.#standIn?.isLoading || this.#connection.isLoading;
  }

  get rewrites(): number {
    const { rewinds = 0, reloads = 0 } = this.#connection.state ?? {};
    return this.#standIn?.rewrites ?? rewinds + reloads;
  }

  get refusals(): readonly string[] {
    return this.#standIn?.refusals ?? [];
  }

  get doubt(): string | undefined {
    const refusal = this.#found?.details?.refusedPage;
    return refusal && `it lacks the events of a refused page: ${refusal}`;
  }

  /** Resolves when the server's events are here, and a head start has ended. */
  async open(signal: AbortSignal): Promise<void> {
    const opening = this.#connect(signal);
    const failure = await opening.then(
      () => undefined,
      (error: Error) => ({ error }),
    );
    if (!this.#hasEnded) {
      this.isOpening = false;
      if (failure) this.#context.reads.fail(failure.error);
      this.#context.offline.loaded(failure?.error);
      this.#headStart?.handOver();
      await this.#headStart?.ended;
    }
    await opening;
  }

  status(): ModeStatus {
    const shown = this.#shown;
    return {
      serverPosition: shown && (shown.serverPosition(shown.engine.confirmed) ?? 0),
      reloads: this.#connection.state?.reloads ?? 0,
      hasOldViews: shown?.details?.hasOldViews,
      lacksLatest: shown?.details?.lacksLatest,
      outdatedViews: shown?.details?.outdatedViews,
      connection: this.#connectionState(),
    };
  }

  offlineNews(): OfflineState | undefined {
    return this.#context.offline.news(predictedRejections(this.engine));
  }

  prepare(needs: CallNeeds): Promise<void> | undefined {
    const storing = needs.earlierCommands && this.#context.offline.outbox.whenShown();
    if (storing) return storing;
    const headStart = this.#headStart;
    if (headStart?.isUnderway && (needs.past === "all" || (needs.presentRows && !headStart.hasRows))) {
      return headStart.ended;
    }
    if (needs.wholeLog && this.#awaitsLog()) return this.#context.reads.wait();
    if (needs.past) this.loadPast();
    return undefined;
  }

  loadPast(blocks?: number): boolean {
    if (!this.#found?.lacksPast) return false;
    this.#connection.loadPast(blocks);
    return true;
  }

  findPanic(): string | undefined {
    return this.#shown?.findPanic();
  }

  define(text: string): void {
    const hasOwnViews = this.#context.setup.definitions.text !== undefined || this.#backend !== undefined;
    if (!hasOwnViews && (this.#found || this.isOpening)) {
      throw coded("define-refused", "the views are those of the followed server: open with `views` to have your own");
    }
    this.logEngine.define(text);
    this.#headStart?.end();
    this.#connection.loadPast();
    if (this.isOpening && this.#standIn) this.#connection.engine.define(text);
    if (this.#backend) this.#connection.noteViews();
  }

  export(): Promise<Uint8Array[]> | undefined {
    return this.#backend && Promise.resolve(confirmedChunks(this.logEngine));
  }

  openInput(form: InputForm): OpenInput {
    if (!this.#standIn || this.#headStart?.shown) throw addRefused();
    return this.#standIn.openInput(form);
  }

  send(command: Submitted, wait: Wait): Promise<Outcome> {
    return this.#context.offline.send(command, wait);
  }

  showPosted(command: Command, expected: string | undefined): Outcome | undefined {
    const rejection = showPosted(this.logEngine, command, expected);
    return rejection === undefined || this.#mayLackEvents() ? undefined : rejection;
  }

  arrivalOf(key: string): ((signal: AbortSignal) => Promise<unknown>) | undefined {
    const connection = this.#found;
    return connection && ((signal) => connection.sync(key, signal));
  }

  withdraw(key: string): Promise<boolean> {
    return this.#context.offline.outbox.withdraw(key);
  }

  serverPosition(position: number): number | undefined {
    return this.#found?.serverPosition(position);
  }

  notices(): readonly string[] {
    return this.#found?.notices() ?? [];
  }

  takeBackendRequests(): BackendRequest[] | undefined {
    return this.#backend?.takeRequests();
  }

  receive(response: BackendResponse): void {
    this.#backend?.receive(response);
  }

  renewToken(): void {
    this.#connection.renew();
    this.#headStart?.connection?.renew();
  }

  notePage(change: PageChange): void {
    this.#connection.notePage(change);
    this.#headStart?.shown?.notePage(change);
  }

  leave(): StandIn {
    const connection = this.#connection;
    this.#hasEnded = true;
    this.#headStart?.end();
    this.#headStart = undefined;
    if (this.#standIn) {
      connection.free();
      return this.#standIn.leave();
    }
    connection.close();
    return new PlainMode(this.#context, connection.engine, connection);
  }

  close(): void {
    this.leave().close();
  }

  async #connect(signal: AbortSignal): Promise<void> {
    const { url, token, start, backend } = this.#server;
    const { setup, offline } = this.#context;
    const urls = [url].flat();
    const { text, ofNode } = setup.definitions;
    const options = { addresses: backend ? [backend.name] : urls, hasViews: text !== undefined, app: ofNode, token };
    const loading = offline.load(urls, () => this.#connection.user);
    const keeping = loading && (await loading);
    if (this.#hasEnded) throw coded("closed", "the server is not followed any more");
    await this.#connection.open({
      ...options,
      // With `keep`, the snapshot is left to a head start. Without it, this engine takes the snapshot itself.
      start: keeping && start === "snapshot" ? "first" : start,
      keeping,
      signal,
      backend: this.#backend,
      watch: () => this.#noteChange(),
      found: () => this.#replaceStandIn(),
      messages: Array.isArray(url) ? undefined : (bytes, isFirst) => this.#readMessages(bytes, isFirst),
      beforeEvents: (isAdvised) => {
        if (start === "snapshot" ? keeping : isAdvised) this.#beginHeadStart(options);
      },
    });
  }

  #noteChange(): void {
    const { offline, past, pacer } = this.#context;
    this.#headStart?.check();
    this.#backend?.noteReloads(this.#connection.state?.reloads);
    offline.changed();
    if (this.#connection.isLoading) past.beginLater();
    pacer.progressed();
  }

  #replaceStandIn(): void {
    const { later, offline, past } = this.#context;
    const connection = this.#connection;
    this.#standIn?.close();
    this.#standIn = undefined;
    later.watch(connection.engine, this.#backend && backendAuthorship(connection));
    offline.keepEvents(connection);
    past.beginLater();
    offline.follow(connection);
  }

  /** Passes on the bytes of another server's messages. Returns how these say to resume. */
  #readMessages(bytes: Uint8Array, isFirst: boolean): [id: string | undefined, retryMs: number | undefined] {
    if (isFirst || !this.#messages) this.#messages = new SseReader();
    const [lines, form, ...resume] = this.#messages.read(bytes);
    this.#standIn?.readMessages(lines, form);
    this.#context.pacer.progressed();
    return resume;
  }

  /** Lets the live queries have their rows from a snapshot, before the connection loads the events. */
  #beginHeadStart(options: ConnectionOptions): void {
    const { setup, queries, pacer, offline } = this.#context;
    if (this.#headStart || !queries.hasLive || setup.definitions.projectors.length > 0) return;
    // A filter has no snapshot, and a single URL may be that of the node's events.
    if (options.addresses[0].includes("?")) return;
    const node = this.#connection.state?.node;
    const addresses = node && options.addresses.length === 1 ? [node] : options.addresses;
    const second = new Connection(setup.newEngine());
    const headStart = new HeadStart(second, this.#connection, { ...options, addresses }, pacer.changed);
    this.#headStart = headStart;
    void headStart.begun.then(() => {
      if (!headStart.shown) return;
      offline.follow(this.#connection);
      // If the head start fails, these lists have to replace its rows.
      queries.restart(this.logEngine);
    });
  }

  /** Returns true while the rows lack events that are being loaded. Throws if these will not come. */
  #awaitsLog(): boolean {
    if (this.#headStart?.shown) return false;
    if (this.isOpening) return true;
    if (!this.#found?.isReloading) return false;
    const { state, details } = this.#connection;
    if (details?.refusedPage) throw coded("follow-failed", details.refusedPage);
    if (state?.status !== "closed") return true;
    throw coded("closed", `the connection has ended while the events were loaded again: ${state.problem}`);
  }

  /** Returns true if the server may decide otherwise, since it has events that are not here. */
  #mayLackEvents(): boolean {
    const { state, details } = this.#connection;
    const isBehind = this.isOpening || state?.status !== "live";
    // Programs that give `deciders` without an application rely on their refusals offline too.
    return details?.isPartial || (isBehind && this.#context.setup.hasAppDeciders);
  }

  #connectionState(): ModeStatus["connection"] {
    const own = this.#connection.state;
    if (!own) return undefined;
    const early = this.#headStart?.shown?.state;
    const { status, node, progress, position } = early ?? own;
    return {
      status,
      problem: this.#headStart?.connection?.state?.problem ?? own.problem,
      ...(this.#shown && { node }),
      ...(progress && { progress }),
      ...(early && { past: own.progress ?? { loaded: position, total: position } }),
    };
  }
}
