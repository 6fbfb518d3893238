// The engine of an `Everview`, in a worker or beside the page.

import { Ahead, type Expected } from "./ahead.js";
import { coded } from "./border.js";
import type { Definitions } from "./definitions.js";
import { eventsOf, linesOf } from "./events.js";
import { Engine, Reader, connect } from "./exports.js";
import type { Answer, AtTime, Command, Decider, Intake, Live, Outcome, Query, ReadOptions } from "./exports.js";
import { type Connection, type Message, Messages } from "./messages.js";
import { type Watch, Watched } from "./watched.js";

/** The state of the engine, with the changes since it was last told. */
export interface News {
  position: number;
  head: number;
  connection: Connection | undefined;
  /** Changes by the numbers of queries. */
  queries: (readonly [number, Watch])[];
}

/** The result of adding events. */
export type Added = Pick<Intake, "accepted" | "duplicates" | "refused" | "refusals">;

/** The time within which an Everview server sends its first message, in milliseconds. */
const INTRODUCTION = 300;

/** An engine with all that an `Everview` asks of it. */
export class Host {
  #changed: () => void;
  #engine = new Engine();
  #ahead: Ahead | undefined;
  #definitions: Definitions = { text: undefined, projectors: [] };
  #deciders: readonly Decider[] = [];
  #queries = new Map<number, Watched>();
  #inputs = new Map<number, { reader: Reader; before: Intake }>();
  #messages: Messages | undefined;
  #live: Live | undefined;
  /** Counts what was followed, so that a connection that comes too late is noticed. */
  #followed = 0;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  news(): News {
    const { position, head } = this.#engine;
    const queries = [...this.#queries].flatMap(([number, watched]) => {
      const change = watched.changed(this.#engine);
      return change ? [[number, change] as const] : [];
    });
    const state = this.#live?.state ?? this.#messages?.state;
    const node = this.#live && { node: this.#live.state.node };
    return { position, head, connection: state && { status: state.status, problem: state.problem, ...node }, queries };
  }

  open(definitions: Definitions, deciders: readonly Decider[]): void {
    [this.#definitions, this.#deciders] = [definitions, deciders];
    this.#prepare(this.#engine);
  }

  watch(number: number, query: Query): void {
    this.#queries.set(number, new Watched(query));
  }

  unwatch(number: number): void {
    this.#queries.get(number)?.end(this.#engine);
    this.#queries.delete(number);
  }

  query(query: Query): Answer {
    return this.#engine.query(query);
  }

  seek(position: number): void {
    this.#engine.seek(position);
  }

  atTime(time: string): AtTime {
    return this.#engine.atTime(time);
  }

  /** Reads a part of an input. Returns the result for the input so far. */
  read(input: number, part: Uint8Array | string, isLast: boolean, options?: ReadOptions): Added {
    if (this.#live) throw coded("add-refused", "the events are those of the followed server: send it a command");
    const bytes = typeof part === "string" ? new TextEncoder().encode(part) : part;
    const begun = this.#inputs.get(input) ?? { reader: new Reader(options), before: this.#engine.intake() };
    const { reader, before } = begun;
    this.#inputs.set(input, begun);
    this.#engine.readChunk(reader, bytes);
    if (isLast) {
      this.#engine.finish(reader);
      this.#inputs.delete(input);
      reader.free();
    }
    this.#ahead?.settle();
    const { accepted, duplicates, refused, refusals } = this.#engine.intake();
    return {
      accepted: accepted - before.accepted,
      duplicates: duplicates - before.duplicates,
      refused: refused - before.refused,
      refusals: refusals.slice(before.refusals.length),
    };
  }

  /** Returns refused records, event types that no view reads, and the notices of the engine, a sentence each. */
  ignored(): string[] {
    const refused = this.#engine.intake().refusals.map(({ reason, excerpt }) => `refused: ${reason}: ${excerpt}`);
    const unread = this.#engine.ignoredTypes().map((type) => `no view reads events of the type \`${type}\``);
    return [...refused, ...unread, ...this.#engine.notices()];
  }

  /** Follows the server-sent events at an address, or the Everview server that is there. */
  async follow(url: string | string[], token: string | undefined): Promise<void> {
    this.#unfollow();
    if (Array.isArray(url)) return this.#mirror(url, token);
    let introduce!: (isServer: boolean) => void;
    const introduced = new Promise<boolean>((resolve) => (introduce = resolve));
    const messages = new Messages(
      { url, token },
      (some) => {
        const isServer = isIntroduction(some[0]);
        introduce(isServer);
        if (!isServer && this.#messages === messages) this.#receive(some);
      },
      this.#changed,
    );
    this.#messages = messages;
    const isStream = await messages.begin();
    const timer = setTimeout(introduce, INTRODUCTION, false);
    const isServer = !isStream || (await introduced);
    clearTimeout(timer);
    if (!isServer) return;
    this.#unfollow();
    await this.#mirror(isStream ? url.replace(/\/events\/?(\?.*)?$/, "") : url, token);
  }

  /** Shows a command until it is accepted or refused. Returns why it is rejected, if it is. */
  show(command: Command, expected: readonly Expected[] | undefined): string | undefined {
    return (this.#ahead ??= new Ahead(this.#engine)).show(command, expected);
  }

  accept(key: string): void {
    this.#ahead?.accept(key);
    this.#ahead?.settle();
  }

  refuse(key: string): void {
    this.#ahead?.refuse(key);
  }

  /** Lets the followed server decide a command. */
  async send(command: Command, expected: readonly Expected[] | undefined): Promise<Outcome> {
    if (!this.#live) throw coded("not-following", "expected `post`, or an Everview server that is followed");
    this.show(command, expected);
    this.#changed();
    return this.#live.send(command);
  }

  close(): void {
    this.#unfollow();
    this.#engine.free();
  }

  #prepare(engine: Engine): void {
    const { text, projectors } = this.#definitions;
    projectors.forEach(([name, projector]) => engine.register(name, projector));
    if (text !== undefined) engine.define(text);
    this.#deciders.forEach((decider) => engine.registerDecider(decider));
  }

  #receive(messages: Message[]): void {
    const lines = linesOf(messages.flatMap(eventsOf));
    this.read(0, lines, true, { format: "ndjson" });
    this.#changed();
  }

  #unfollow(): void {
    this.#followed += 1;
    this.#messages?.close();
    this.#live?.close();
    this.#messages = this.#live = undefined;
  }

  /** Replaces the engine by one that has the log of a server. */
  async #mirror(url: string | string[], token: string | undefined): Promise<void> {
    const followed = this.#followed;
    // Views that are functions come before those that read them.
    const live = await connect(url, this.#definitions.text === undefined ? { token } : { token, views: '{"views":{}}' });
    try {
      if (followed !== this.#followed) throw coded("closed", `${url} is not followed any more`);
      this.#prepare(live);
    } catch (error) {
      live.free();
      throw error;
    }
    this.#engine.free();
    [this.#engine, this.#live, this.#ahead] = [live, live, undefined];
    live.watch(this.#changed);
  }
}

/** Returns true for the first message of an Everview server. */
function isIntroduction({ event, data }: Message): boolean {
  return /^(continue|rewind)$/.test(event) && data.includes('"history"');
}
