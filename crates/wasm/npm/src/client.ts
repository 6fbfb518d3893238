// The documented class of the package. The parts in `page` do its work.

import { takeValue } from "./app/take-value.js";
import type { TypedExpectation, TypedInput } from "./app/typed-events.js";
import type {
  Aggregates,
  AnyRow,
  AppTypes,
  Checked,
  ColumnName,
  CommandData,
  CommandName,
  EventName,
  Found,
  Opened,
  RowOf,
  RowsOf,
  Sent,
  SqlRowOf,
  ViewName,
} from "./app/typing.js";
import type { App } from "./app.js";
import { requireKind, requireOptions } from "./border.js";
import type { Token } from "./browser/login.js";
import type { Upcasters, Views } from "./definitions.js";
import type { AtTime, Cell, Outcome, Signal, Why } from "./exports.js";
import { forget } from "./keep/forget.js";
import type { LiveQuery } from "./live.js";
import type { SentCommand } from "./messages/backend.js";
import type { Condition } from "./messages/condition.js";
import type { AddOptions } from "./messages/input.js";
import type { History, Key, RowChange, StreamEvent } from "./messages/inquiries.js";
import type { Keep } from "./messages/keep-option.js";
import type { Added, Connection } from "./messages/news.js";
import type { PendingCommand, RejectedCommand, StorageState } from "./messages/offline-state.js";
import { isPlainObject, shareValue } from "./messages/share-value.js";
import type {
  Backend,
  BackendCursor,
  BackendMapping,
  BackendOptions,
  FollowTarget,
  PullResult,
  TableBackend,
} from "./page/backend.js";
import { ClientParts } from "./page/client-parts.js";
import type { EngineLink } from "./page/engine-link.js";
import type { AnyQuery } from "./page/loaded/reads.js";
import {
  type FollowOptions,
  type ForgetOptions,
  type OpenOptions,
  type SendOptions,
  takeKeep,
} from "./page/options.js";
import { type RowPage, requireQuery, type SelectQuery } from "./query/query.js";

export type { OpenOptions, SendOptions, SentCommand };

type TypedOptions<Types extends AppTypes, Type extends string> = SendOptions<Type, TypedExpectation<Types, Type>>;

/**
 * Live tables over events, at any position of them.
 *
 * `add`, `send`, `resend`, `adopt`, `undo`, `redo` and `define` apply in the order of their calls, whether or not they
 * are awaited, and `export` has the writes before it. Queries do not wait for a long `add`.
 *
 * Each call throws `argument-invalid` for an unknown option, and for an argument of the wrong kind. An option that is
 * `undefined` counts as left out.
 */
// biome-ignore lint/suspicious/noExplicitAny: it allows every name, and lets typed and untyped programs mix
export class Everview<Types extends AppTypes = any> {
  #client: ClientParts;
  #link: EngineLink;

  private constructor(client: ClientParts) {
    this.#client = client;
    this.#link = client.link;
  }

  /** For `everview/devtools`. */
  // biome-ignore lint/correctness/noUnusedPrivateClassMembers: it is private only to keep it out of the API
  private get "~parts"() {
    return this.#client;
  }

  /** With a tag of its own, Vue makes no proxy of it, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return "Everview";
  }

  /**
   * Starts an engine with views. Their types are inferred, or are those of `npx everview types`: `open<Types>(…)`.
   *
   * Throws `definitions-invalid`, `argument-invalid` and `not-loaded`. With `keep` or `rows`, it resolves before the
   * engine has loaded; calls wait for the engine then, and throw these errors. With `local`, it waits for the log, or
   * throws `storage-failed`.
   */
  static open<
    Types extends AppTypes = never,
    const Given extends OpenOptions["views"] = OpenOptions["views"],
    GivenApp extends App | undefined = App | undefined,
  >(options?: OpenOptions & { views?: Given; app?: GivenApp }): Promise<Everview<Opened<Types, Given, GivenApp>>>;
  static async open(options: OpenOptions = {}): Promise<Everview> {
    const client = new ClientParts(options);
    await client.open();
    return new Everview(client);
  }

  /**
   * Deletes all that is kept for a user, also a local log. Open pages go on in memory, or with `local` stop writing.
   * Unsent commands stay for the user's next visit, unless `discardUnsent` is true.
   *
   * Throws `commands-unsent` if some have stayed, `argument-invalid`, and the error of the storage.
   *
   * If the storage has no room to copy the unsent commands, `forget` deletes only the events and rows, and throws
   * `storage-failed`.
   */
  static async forget(keep: Keep, options?: ForgetOptions): Promise<void> {
    requireOptions(options, { discardUnsent: "boolean" });
    return forget(takeKeep(keep), options?.discardUnsent);
  }

  /** The position that the rows show, or are about to show. */
  get position(): number {
    return Math.min(this.#link.loaded?.seeker.target ?? this.#client.state.told.position, this.head);
  }

  /** The position of the last event. */
  get head(): number {
    return this.#client.state.told.head;
  }

  /**
   * The first position whose rows are known. It is 0, unless they begin with a snapshot, or with the state or the tables
   * of a backend.
   */
  get earliest(): number {
    return this.#client.state.told.earliest;
  }

  /** True while the rows follow new events. */
  get isLive(): boolean {
    return this.position === this.head;
  }

  /** The state of the connection that `follow` has made. */
  get connection(): Connection | undefined {
    return shareValue(this.#client.state.told.connection);
  }

  /** The number of times that all events were loaded anew, because they or their rows differed from the server's. */
  get reloads(): number {
    return this.#client.state.told.reloads;
  }

  /** The commands that wait for the server, in order. With `keep`, also those of earlier visits and other tabs. */
  get pending(): readonly PendingCommand[] {
    return shareValue(this.#client.handover.pending);
  }

  /**
   * The commands that have failed while no `send` waited, or that a new release has refused. Each stays until `dismiss`
   * or `resend`.
   */
  get rejected(): readonly RejectedCommand[] {
    return shareValue(this.#client.state.keeping.rejected);
  }

  /** The state of the storage of `keep`, once it has been opened. */
  get storage(): StorageState | undefined {
    return shareValue(this.#client.state.keeping.storage);
  }

  /** For `useConnection`. */
  // biome-ignore lint/correctness/noUnusedPrivateClassMembers: it is private only to keep it out of the API
  private get "~isLocal"(): boolean {
    return this.#client.options.local === true;
  }

  /** True if the local log has a step for `undo`. */
  get canUndo(): boolean {
    return this.#client.state.keeping.canUndo ?? false;
  }

  /** True if the local log has a step for `redo`. */
  get canRedo(): boolean {
    return this.#client.state.keeping.canRedo ?? false;
  }

  /**
   * Ends a command of `pending` in all tabs, so that later ones go on. Its `send` throws `aborted`. If it has reached a
   * node, it may still be done. Resolves to false if no such command waits, or if it has its own `post`.
   *
   * Throws `storage-failed`.
   */
  async withdraw(key: string): Promise<boolean> {
    return this.#client.commands.withdraw(key);
  }

  /** Removes a command from `rejected`, in all tabs. */
  dismiss(key: string): Promise<void> {
    return this.#link.run((loaded) => loaded.dismiss(key));
  }

  /**
   * Moves a command from `rejected` to `pending`, with a new key. With `data`, it gets that and this page's version.
   * If it fails again, it returns to `rejected`.
   *
   * Throws as `send` does, and `argument-invalid` if there is no such command.
   */
  async resend(key: string, data?: unknown): Promise<Outcome> {
    const taken = takeValue(data);
    return this.#link.run(({ commands }) => commands.resend(key, taken));
  }

  /** Follows with the token that its function returns now, as after the user has joined a group. */
  renewToken(): Promise<void> {
    return this.#link.call("renewToken");
  }

  /** Calls a function when one of the properties above has changed. Returns a function that ends this. */
  readonly subscribe = (listener: () => void): (() => void) => this.#client.state.listeners.add(listener);

  /**
   * Adds events: objects, or the bytes of a file. Resolves when the views have all of them, or throws and adds none.
   * Later writes wait for the end of a stream. Without `local`, commands do not wait for one with `skipRefused`.
   *
   * Throws `event-invalid`, `id-taken`, `argument-invalid`, `mapping-invalid`, `streams-diverged` with `streams`, and
   * `add-refused` while an Everview server or a backend is followed, or with `keep` but without `local`.
   *
   * An event without an `id` is never treated as a duplicate. Pass a large response as its bytes or its `body` rather
   * than as parsed objects, which are slower. Live queries update at most every 50 ms during a long input, and have all
   * its rows when `add` resolves. An event that the log has already is only counted in `duplicates`.
   *
   * A stream holds back all later writes until it ends, so its source must not await one. A command that waits is in
   * `pending` unless it has `post`. Its `signal` or `withdraw` ends that wait with `aborted`, and `close` ends all with
   * `closed`.
   */
  async add<Type extends EventName<Types> = EventName<Types>>(
    events:
      | TypedInput<Types, Type>
      | readonly TypedInput<Types, Type>[]
      | Uint8Array
      | ArrayBuffer
      | ReadableStream<Uint8Array>,
    options?: AddOptions,
  ): Promise<Added> {
    return this.#client.add(events, options);
  }

  /**
   * Removes the last `send` or `add` of any tab. Resolves to false if there is none.
   *
   * Throws `not-local` and `storage-failed`.
   */
  undo(): Promise<boolean> {
    return this.#link.run((loaded) => loaded.step("undo"));
  }

  /** Brings back the step that was undone last. It resolves and throws as `undo` does. */
  redo(): Promise<boolean> {
    return this.#link.run((loaded) => loaded.step("redo"));
  }

  /**
   * Moves the events of a local application to the followed backend, as commands of the type `everview.Adopt`. They
   * show at once. Resolves when `pull` has returned all of them, and the local log is deleted. After a reload, call it
   * again to go on.
   *
   * Throws `command-rejected` and `adoption-incomplete`, after which the local log opens as before. Also throws
   * `not-following`, `storage-failed` and `closed`.
   *
   * Commands that you send after the call come after the guest's events, unless the page ends before those show.
   *
   * After a failure, no later part is sent, and the local log takes writes again. The earlier parts stay in the
   * account, even if the guest undoes them. The next `adopt` sends only the events that the account lacks, with new
   * keys.
   */
  async adopt(keep: Keep): Promise<void> {
    requireKind(keep, "string or object", "keep");
    const guest = takeKeep(keep);
    await this.#link.run((loaded) => loaded.adopt(guest));
    await forget(guest, false);
  }

  /**
   * Returns the local log without its undone events, or the confirmed events of a backend, as NDJSON that `add` imports.
   *
   * Throws `not-local`.
   *
   * When `add` imports it, a stream of the file has diverged if it has new events, and
   *
   * - it shares events with the log, but the new ones do not directly follow the log's last event of that stream, or
   * - it shares none, although the log has the stream too, and one of its events comes from a command, or from an `add`
   *   of objects without a `source`.
   *
   * Objects and files with a `mapping` are not checked, and neither are the exported rows of such files without a
   * `name`.
   *
   * Resolve such a conflict on one device only: parse the lines of the other's export, and pass the events that you
   * want to `add` as objects. The two logs then have these events in different orders. So let the other device start
   * anew from an export of this one: call `Everview.forget`, open the app again, and add the file.
   */
  export(): Promise<ReadableStream<Uint8Array>> {
    return this.#link.run((loaded) => loaded.export());
  }

  /** Returns the rows of a `SELECT`, which follow the events until its `close` is called. */
  live<Row extends object = AnyRow>(query: SelectQuery<Row> | null | undefined): LiveQuery<Row>;
  /**
   * Returns the rows of a query, which follow the events until its `close` is called. For `null`, they stay loading.
   */
  live<
    Row extends object = AnyRow,
    Name extends string = string,
    Dates extends string = string,
    Order extends string = string,
  >(
    query: Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row> | null | undefined,
  ): LiveQuery<Found<Types, Row, Name, Dates>>;
  live(given: AnyQuery | null | undefined): LiveQuery<unknown> {
    return this.#client.live(given);
  }

  /** Returns the rows of a `SELECT` once. */
  query<Row extends object = AnyRow>(query: SelectQuery<Row>): Promise<Row[]>;
  /**
   * Returns the rows of a query once. While the log of a server is loaded, it waits.
   *
   * Throws `view-unknown`, `query-invalid`, and `row-stale` if a row that is stale or cannot be computed may match.
   */
  query<
    Row extends object = AnyRow,
    Name extends string = string,
    Dates extends string = string,
    Order extends string = string,
  >(query: Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row>): Promise<Found<Types, Row, Name, Dates>[]>;
  async query(query: AnyQuery): Promise<unknown[]> {
    const asked = requireQuery(query);
    return this.#link.run(({ reads }) => reads.rows(asked));
  }

  /** Returns some rows of a `SELECT` once, with the number of all. */
  page<Row extends object = AnyRow>(query: SelectQuery<Row>): Promise<RowPage<Row>>;
  /**
   * Returns some rows of a query once, with the number of all that match. It throws as `query` does, but has a `doubt`
   * in place of `row-stale`.
   */
  page<
    Row extends object = AnyRow,
    Name extends string = string,
    Dates extends string = string,
    Order extends string = string,
  >(query: Checked<Types, Row, Name, Dates, Order>): Promise<RowPage<Found<Types, Row, Name, Dates>>>;
  async page(query: AnyQuery): Promise<RowPage<unknown>> {
    const asked = { ...requireQuery(query), count: true };
    return this.#link.run(({ reads }) => reads.page(asked));
  }

  /** Returns the rows of a `SELECT` as they were at a position. */
  queryAt<Row extends object = AnyRow>(position: number, query: SelectQuery<Row>): Promise<Row[]>;
  /** Returns the rows of a query as they were at a position. Live rows stay where they are. */
  queryAt<
    Row extends object = AnyRow,
    Name extends string = string,
    Dates extends string = string,
    Order extends string = string,
  >(
    position: number,
    query: Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row>,
  ): Promise<Found<Types, Row, Name, Dates>[]>;
  async queryAt(position: number, query: AnyQuery): Promise<unknown[]> {
    const asked = requireQuery(query);
    return this.#link.run(({ reads }) => reads.rowsAt(position, asked));
  }

  /**
   * Returns aggregates over the rows of a query by their names, such as `{ orders: "COUNT(*)", cents: "SUM(cents)" }`.
   */
  async aggregate<Name extends string, const Given extends Readonly<Record<string, string>>>(
    query: { view: ViewName<Types, Name>; where?: Condition | undefined },
    aggregates: Given & Aggregates<Given, SqlRowOf<Types, Name>>,
  ): Promise<Record<keyof Given, Cell>> {
    const asked = requireQuery(query);
    const taken = takeValue(aggregates, "aggregates");
    return this.#link.run(({ reads }) => reads.aggregate(asked, taken)) as Promise<Record<keyof Given, Cell>>;
  }

  /** Returns the latest changes to a row up to `position`, 100 by default. */
  async history<Name extends string>(
    view: ViewName<Types, Name>,
    key: Key,
    options?: { limit?: number | undefined },
  ): Promise<History<RowOf<Types, Name>>> {
    const parts = takeValue(key, "key");
    const range = copyOfRange(options);
    return this.#link.run(({ reads }) => reads.history(view, parts, range)) as Promise<History<RowOf<Types, Name>>>;
  }

  /**
   * Returns the events that made a cell and, in a SQL view, the rows behind it: the largest 20 by default.
   *
   * Throws `view-unknown`, `row-unknown` and, for a column, `query-invalid`.
   */
  async why<Name extends string, Column extends string>(
    view: ViewName<Types, Name>,
    key: Key,
    column: ColumnName<Types, Name, Column>,
    options?: { limit?: number | undefined },
  ): Promise<Why> {
    const parts = takeValue(key, "key");
    const range = copyOfRange(options);
    return this.#link.run(({ reads }) => reads.why(view, parts, column, range));
  }

  /** Returns the rows of a view that differ between two positions. The second is `position` by default. */
  diff<Name extends string>(
    view: ViewName<Types, Name>,
    from: number,
    to?: number,
  ): Promise<RowChange<RowOf<Types, Name>>[]> {
    return this.#link.run(({ reads }) => reads.diff(view, from, to)) as Promise<RowChange<RowOf<Types, Name>>[]>;
  }

  /** Returns the events of a stream up to `position`: those after the version `after`, and at most `limit`. */
  events(stream: string, options?: { after?: number | undefined; limit?: number | undefined }): Promise<StreamEvent[]> {
    const range = copyOfRange(options);
    return this.#link.run(({ reads }) => reads.events(stream, range));
  }

  /**
   * Returns the position of an event in the log of the followed node, if it has one. In a slice it differs from the one
   * here.
   */
  serverPosition(position: number): Promise<number | undefined> {
    return this.#link.run(({ reads }) => reads.serverPosition(position));
  }

  /**
   * Replaces the views and upcasters, and returns this `Everview` with their types. Only new and changed views are
   * folded, and live queries go on. Views that are functions stay as they were opened.
   *
   * Throws `definitions-invalid`, `argument-invalid` and, while the views are a server's, `define-refused`.
   */
  async define<const Given extends string | Views>(definitions: {
    views: Given;
    upcasters?: Upcasters | undefined;
  }): Promise<Everview<{ views: RowsOf<Given>; commands: Types["commands"] }>> {
    // Once the engine has loaded, the job runs at once, and says more about views that are functions.
    const taken = this.#link.loaded ? definitions : takeValue(definitions, "definitions");
    await this.#link.run((loaded) => loaded.define(taken));
    // Only its type changes.
    return this as never;
  }

  /**
   * Shows all rows as they were at a position, or `"live"`: as they are now and will be. So does a position from
   * `head` on. Resolves when the rows are there.
   */
  seek(position: number | "live"): Promise<void> {
    return this.#link.run(({ seeker }) => seeker.seek(position));
  }

  /**
   * Shows all rows as they were at a time, without any event from after it. Resolves to their position, and to the
   * number of earlier events that they lack because these came late. If no event is later, the rows are live.
   *
   * Throws `argument-invalid`.
   */
  async seekTime(time: Date | string): Promise<AtTime> {
    const taken = takeValue(time, "time");
    return this.#link.run(({ seeker }) => seeker.seekTime(taken));
  }

  /**
   * Syncs with your own backend. Resolves when the views have its events, or those of `keep`.
   *
   * Throws `argument-invalid`, also for `token` or a snapshot `start`. Throws `follow-failed` if a page, state or list
   * of the first load is malformed or has the newest event first, or if `pull` does not advance; a single read during a
   * reload throws that too. Throws `server-unreachable` once `pull` has failed three times and for 15 s.
   *
   * Once it has resolved, no failure ends the connection. Rows and commands stay, `db.connection.problem` has the
   * cause, and the client retries with backoff. Another `follow` ends the first connection: waiting calls of `send`
   * throw `closed`, and only `keep` still sends their commands.
   *
   * If a later page has events that cannot be taken, such as one with an unreadable time or a repeated id, `query` and
   * `aggregate` throw `row-stale`, and `page` has a `doubt`; an outage causes neither. `history`, `why` and `diff`
   * throw `row-stale` if `start` has no rows for the view, or for one that it reads.
   */
  follow<Cursor extends BackendCursor = string>(
    backend: Backend<Cursor, PullResult<Cursor>> | (Backend<Cursor, object> & { mapping: BackendMapping }),
    options?: BackendOptions,
  ): Promise<void>;
  /** Does the same for a backend that has rows and no events. */
  follow(backend: TableBackend, options?: BackendOptions): Promise<void>;
  /**
   * Adds the events of a server as they happen, and reconnects by itself: the address of server-sent events, or of
   * an Everview server. The log of an Everview server replaces events that were added before. `token` is an API key
   * or a signed token; a function is called before each request, so it can renew one. A list names nodes of a
   * cluster. `signal` ends the wait for the first events, and `connection` has its cause and the progress. With
   * `start: "snapshot"`, it starts from the rows that the node has now, without the events before them.
   *
   * Throws `server-unreachable`, `server-refused`, `argument-invalid` and `aborted`.
   */
  follow(url: string | URL | readonly (string | URL)[], options?: { token?: string | undefined }): Promise<void>;
  follow(
    url: string | URL | readonly (string | URL)[],
    options: { token?: Token | undefined; signal?: Signal | undefined },
  ): Promise<void>;
  follow(url: string | URL | readonly (string | URL)[], options: FollowOptions): Promise<void>;
  follow(target: FollowTarget, options: FollowOptions & BackendOptions = {}): Promise<void> {
    return this.#client.following.follow(target, options);
  }

  /**
   * Sends a command, and shows its expected result at once: that of `expect`, or of the deciders. If `post` throws,
   * or returns an HTTP answer that is an error, the result is taken back. Returns what `post` returns.
   *
   * Without `post`, the followed Everview server decides it after all earlier ones, and this resolves when the views
   * have its events. If the deciders reject it, nothing shows, and the server is asked all the same. With `local`, its
   * result shows once it is stored.
   *
   * Throws `command-invalid` with the `issues` of its schema, `command-rejected` with any `details`, `command-undecided`,
   * `command-breaks-view` with `view`, `column` and `value`, `aborted`, `closed`, `user-changed`, `server-refused`,
   * `not-following`, and what `post` throws.
   *
   * `send` and `add` copy their data when they are called, and store it as JSON. A text stays a text, also if it looks
   * like JSON. A `bigint` stays an exact integer. A valid `Date`, or an object with `toJSON`, is stored as the result
   * of `toJSON`. A list, an object, or a proxy of Vue or Svelte is stored as its items or its own fields, without those
   * that are `undefined`.
   *
   * Anything else throws `argument-invalid`, with the path of the field, such as `lines.0.price`. That includes `NaN`,
   * `Infinity`, an invalid `Date`, a `Map`, a `Set`, a `File`, a typed array, a promise, a function, a cycle, and an
   * instance with only private fields. The same rule holds for queries, the events of deciders, and the pages of a
   * backend.
   */
  async send<Answer, Name extends string = string, Type extends EventName<Types> = EventName<Types>>(
    type: CommandName<Types, Name>,
    stream: string,
    data: CommandData<Types, Name>,
    options: TypedOptions<Types, Type> & { post: (command: SentCommand) => Promise<Answer> },
  ): Promise<Answer>;
  /** A command that only your own API knows needs no declaration, if it has `expect`. */
  async send<Answer, Name extends string, Type extends EventName<Types> = EventName<Types>>(
    type: Exclude<Name, keyof Types["commands"]>,
    stream: string,
    data: unknown,
    options: TypedOptions<Types, Type> & { expect: object; post: (command: SentCommand) => Promise<Answer> },
  ): Promise<Answer>;
  async send<Name extends string, Type extends EventName<Types> = EventName<Types>>(
    type: CommandName<Types, Name>,
    stream: string,
    ...rest: Sent<CommandData<Types, Name>, TypedOptions<Types, Type>>
  ): Promise<Outcome>;
  async send(type: string, stream: string, data: unknown = {}, options: object = {}): Promise<unknown> {
    return this.#client.commands.send(type, stream, data, options);
  }

  /**
   * Returns probable mistakes, a sentence each: exceptions of rules and function views, refused messages, event types
   * that no view reads, spellings of PostgreSQL that mean something else, and names in views that no event has. In
   * development, the console shows each once.
   */
  ignored(): Promise<string[]> {
    return this.#link.run((loaded) => loaded.ignored());
  }

  /** Ends the engine and its connection. Rows stay as they are. */
  close(): void {
    this.#client.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/** Unlike `takeValue`, this lets a limit be `Infinity`. Options of a wrong kind are refused once the engine has loaded. */
function copyOfRange<Range>(range: Range): Range {
  return isPlainObject(range) ? { ...range } : range;
}
