import type { App } from "./app.js";
import { coded, counted } from "./border.js";
import type { Condition } from "./messages/condition.js";
import { type Upcasters, type Views, definitionsOf } from "./definitions.js";
import { type EventInput, newId } from "./events.js";
import type { AtTime, Cell, Outcome, Signal, Why } from "./exports.js";
import { initialRowsOf } from "./query/initial-rows.js";
import type { Added, Connection, News } from "./messages/news.js";
import { abortable } from "./page/abortable.js";
import { InputSender } from "./page/input-sender.js";
import type { History, Inquiries, Key, RowChange, StreamEvent } from "./messages/inquiries.js";
import { isOutdated } from "./keep/stored-commands.js";
import { forget, noteClosing, noteOpening } from "./keep/forget.js";
import { CommandHandover } from "./keep/handover.js";
import type { Keep } from "./messages/keep-option.js";
import type { OfflineState, PendingCommand, RejectedCommand, StorageState, Submitted } from "./messages/offline-state.js";
import { EncryptedStore, placeOf as partsOfKeep } from "./keep/encrypted-store.js";
import { QueueCallbacks } from "./keep/queue-callbacks.js";
import { unsentCount } from "./keep/unsent-count.js";
import { RowCache } from "./query/row-cache.js";
import { type Backend, FollowedBackend, type BackendCursor, type BackendOptions, type FollowTarget, addressOf, isBackend } from "./page/backend.js";
import { lazyEngine } from "./page/lazy-engine.js";
import { Listeners } from "./listeners.js";
import { type LiveQuery, waitingQuery } from "./live.js";
import { type Token, currentLogin } from "./browser/login.js";
import type { FollowOptions, ForgetOptions, OpenOptions, SendOptions } from "./page/options.js";
import type { AddOptions } from "./messages/input.js";
import type { SentCommand } from "./messages/backend.js";
import { AppUsage } from "./app/outdated.js";
import { watchPage } from "./browser/page.js";
import type { PageChange } from "./messages/calls.js";
import { planOf, upcastersOf } from "./page/engine-plan.js";
import { Seeker } from "./page/seeker.js";
import { LiveQueries } from "./query/live-queries.js";
import { applied, certainRows, summaryOf } from "./messages/change.js";
import { type RowPage, type RowQuery, type SelectQuery, requireQuery } from "./query/query.js";
import { inVersion, submittedOf } from "./app/outgoing-command.js";
import { type PageSide, type Running, start } from "./start.js";
import type { Aggregates, AnyRow, AppTypes, Checked, ColumnName, CommandData, CommandName } from "./app/typing.js";
import type { EventName, Found, Opened, RowOf, RowsOf, Sent, SqlRowOf, ViewName } from "./app/typing.js";
import { dataJson } from "./app/exact-json.js";
import { developmentWarnings } from "./warnings.js";

type AnyQuery = RowQuery<AnyRow, Condition> | SelectQuery;
type PostOptions = SendOptions & { post?: (command: SentCommand) => Promise<unknown> };

export type { OpenOptions, SendOptions, SentCommand };

/** Live tables over events, at any position of them. */
export class Everview<Types extends AppTypes = any> {
  #engine!: Running;
  /** Present before the engine sends its first message. */
  #pageSide!: PageSide;
  #state: Omit<News, "queries" | "tokens" | "keeping"> = { position: 0, head: 0, confirmed: 0, serverPosition: undefined, reloads: 0, connection: undefined };
  #app: App | undefined;
  #usage!: AppUsage;
  #unwatchPage: (() => void) | undefined;
  #keep: Keep | undefined;
  #isLocal = false;
  #isForgotten = false;
  #keeping: OfflineState = { pending: [], queued: [], rejected: [], storage: undefined, unsent: 0, removals: 0 };
  #handover = new CommandHandover(() => this.#listeners.call());
  #queueCallbacks = new QueueCallbacks();
  #closeStore: (() => Promise<void>) | undefined;
  #listeners = new Listeners();
  #queries!: LiveQueries;
  /** The last number of a query or a wait. */
  #last = 0;
  #inputs = new InputSender();
  #seeker = new Seeker((position) => this.#engine.call("seek", position));
  #token: Token | undefined;
  #backend: FollowedBackend | undefined;
  #warnings = developmentWarnings(() => this.ignored());
  #notePage = (change: PageChange) => void this.#engine.call("notePage", change).catch(() => undefined);

  private constructor() {}

  /** For `everview/devtools`. */
  private get "~parts"() { return [this.#engine, this.#queries.all, this.#app]; }

  /** With a tag of its own, Vue makes no proxy of it, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return "Everview";
  }

  /**
   * Starts an engine with views. Their types are inferred, or are those of `npx everview types`: `open<Types>(…)`.
   *
   * Throws `definitions-invalid`, `argument-invalid` and `not-loaded`. With `keep` or `rows`, it resolves before the
   * engine has loaded; calls wait for the engine then, and throw these errors. With `local`, it waits for the log, or throws `storage-failed`.
   */
  static open<Types extends AppTypes = never, const Given extends OpenOptions["views"] = OpenOptions["views"], GivenApp extends App | undefined = App | undefined>(
    options?: OpenOptions & { views?: Given; app?: GivenApp },
  ): Promise<Everview<Opened<Types, Given, GivenApp>>>;
  static async open(options: OpenOptions = {}): Promise<Everview> {
    const { definitions, deciders, worker } = planOf(options);
    const { keep, rows, local = false } = options;
    const rendered = rows === undefined ? undefined : initialRowsOf(rows);
    if (keep !== undefined) noteOpening(keep);
    const opened = new Everview();
    const last = keep === undefined || local ? undefined : opened.#openStore(keep, definitions.text ?? "");
    opened.#isLocal = local;
    opened.#app = options.app;
    opened.#usage = new AppUsage(Object.keys(options.app?.views ?? {}));
    opened.#queries = new LiveQueries(definitions.text !== undefined || definitions.projectors.length > 0, rendered, last);
    const begin = async () => {
      const engine = await start(worker, ({ checks, ...news }) => {
        if (!checks) opened.#take(news);
        else if (checks.length > 0) engine.call("giveVerdicts", engine.pageSide.verdictsOf(options.app?.events, checks)).catch(() => undefined);
      });
      opened.#pageSide = engine.pageSide;
      try {
        await engine.call("open", definitions, deciders);
        engine.pageSide.requireKnownNames(options.app);
        if (local) await engine.pageSide.openLocalLog(engine, options);
        else if (keep !== undefined) await engine.call("keep", keep, await unsentCount(keep), opened.#isForgotten);
      } catch (error) {
        engine.end(error as Error);
        throw error;
      }
      await opened.#handover.finish();
      return engine;
    };
    // A worker of the program is running already, and its errors must not be missed.
    const isNow = typeof worker === "object";
    opened.#engine = rendered || last ? lazyEngine(begin, isNow, (error) => opened.#end(error.message)) : await begin();
    await last?.ready();
    if (last) opened.#notePage("wake");
    return opened;
  }

  /**
   * Deletes all that is kept for a user, also a local log. Open pages go on in memory, or with `local` stop writing.
   * Unsent commands stay for the user's next visit, unless `discardUnsent` is true.
   *
   * Throws `commands-unsent` if some have stayed, `argument-invalid`, and the error of the storage.
   */
  static forget(keep: Keep, options?: ForgetOptions): Promise<void> {
    return forget(keep, options?.discardUnsent);
  }

  /** The position that the rows show, or are about to show. */
  get position(): number {
    return Math.min(this.#seeker.target ?? this.#state.position, this.head);
  }

  /** The position of the last event. */
  get head(): number {
    return this.#state.head;
  }

  /** True while the rows follow new events. */
  get isLive(): boolean {
    return this.position === this.head;
  }

  /** The state of the connection that `follow` has made. */
  get connection(): Connection | undefined {
    return this.#state.connection;
  }

  /** The number of times that all events were loaded anew, because they or their rows differed from the server's. */
  get reloads(): number {
    return this.#state.reloads;
  }

  /** The commands that wait for the server, in order. With `keep`, also those of earlier visits and other tabs. */
  get pending(): readonly PendingCommand[] {
    return this.#handover.pending;
  }

  /** The commands that have failed while no `send` waited, or that a new release has refused. Each stays until `dismiss` or `resend`. */
  get rejected(): readonly RejectedCommand[] {
    return this.#keeping.rejected;
  }

  /** The state of the storage of `keep`, once it has been opened. */
  get storage(): StorageState | undefined {
    return this.#keeping.storage;
  }

  /** True if the local log has a step for `undo`. */
  get canUndo(): boolean {
    return this.#keeping.canUndo ?? false;
  }

  /** True if the local log has a step for `redo`. */
  get canRedo(): boolean {
    return this.#keeping.canRedo ?? false;
  }

  /**
   * Ends a command of `pending` in all tabs, so that later ones go on. Its `send` throws `aborted`. If it has reached a
   * node, it may still be done. Resolves to false if no such command waits, or if it has its own `post`.
   *
   * Throws `storage-failed`.
   */
  withdraw(key: string): Promise<boolean> {
    return this.#handover.withdraw(key, () => this.#engine.call("withdraw", key));
  }

  /** Removes a command from `rejected`, in all tabs. */
  dismiss(key: string): Promise<void> {
    return this.#engine.call("dismiss", key);
  }

  /**
   * Moves a command from `rejected` to `pending`, with a new key. With `data`, it gets that and this page's version.
   * If it fails again, it returns to `rejected`.
   *
   * Throws as `send` does, and `argument-invalid` if there is no such command.
   */
  async resend(key: string, data?: unknown): Promise<Outcome> {
    const old = this.rejected.find((command) => command.key === key && command.type);
    if (!old) throw coded("argument-invalid", `expected the key of a command in \`rejected\`, found ${key}`);
    // Two clicks or tabs make the same key, so it is done once.
    const next = key.replace(/(?:~(\d+))?$/, (_, count = 0) => `~${Number(count) + 1}`);
    const command = { type: old.type, stream: old.stream, data: dataJson(data ?? old.data ?? {}), key: next };
    const submitted = data === undefined ? inVersion(command, old.version) : submittedOf(this.#app, command);
    return (await Promise.all([this.#decide(old.type, { ...submitted, isResent: true }), this.dismiss(key)]))[0];
  }

  /** Follows with the token that its function returns now, as after the user has joined a group. */
  renewToken(): Promise<void> {
    return this.#engine.call("renewToken");
  }

  /** Calls a function when one of the properties above has changed. Returns a function that ends this. */
  readonly subscribe = (listener: () => void): (() => void) => this.#listeners.add(listener);

  /**
   * Adds events: objects, or the bytes of a file. Resolves when the views have all of them, or throws and adds none.
   *
   * Throws `event-invalid`, `id-taken`, `argument-invalid`, `mapping-invalid`, and `add-refused` while an Everview server
   * or a backend is followed, or with `keep` but without `local`.
   */
  async add(
    events: EventInput<EventName<Types>> | readonly EventInput<EventName<Types>>[] | Uint8Array | ArrayBuffer | ReadableStream<Uint8Array>,
    options?: AddOptions,
  ): Promise<Added> {
    const added = await this.#inputs.send(this.#engine, () => this.#pageSide, events, options);
    this.#queries.loaded();
    return added;
  }

  /** Removes the last `send` or `add` of any tab. Resolves to false if there is none. Throws `not-local` and `storage-failed`. */
  undo(): Promise<boolean> {
    return this.#engine.call("undo");
  }

  /** Brings back the step that was undone last. It resolves and throws as `undo` does. */
  redo(): Promise<boolean> {
    return this.#engine.call("redo");
  }

  /** Returns the local log without its undone events as NDJSON, which `add` imports. Throws `not-local`. */
  async export(): Promise<ReadableStream<Uint8Array>> {
    const chunks = await this.#engine.call("export");
    return this.#pageSide.streamOf(chunks);
  }

  /** Returns the rows of a `SELECT`, which follow the events until its `close` is called. */
  live<Row extends object = AnyRow>(query: SelectQuery<Row> | null | undefined): LiveQuery<Row>;
  /** Returns the rows of a query, which follow the events until its `close` is called. For `null`, they stay loading. */
  live<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string>(
    query: Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row> | null | undefined,
  ): LiveQuery<Found<Types, Row, Name, Dates>>;
  live(given: AnyQuery | null | undefined): LiveQuery<unknown> {
    if (!given) return waitingQuery();
    const { dates = [], ...query } = given;
    const number = (this.#last += 1);
    const unwatch = () => void this.#engine.call("unwatch", number).catch(() => undefined);
    const live = this.#queries.open(number, query, dates, unwatch);
    this.#usage.noteQuery(query);
    // Its errors come with its rows.
    void this.#engine.call("watch", number, query).catch((error) => this.#queries.fail(number, error));
    return live;
  }

  /** Returns the rows of a `SELECT` once. */
  query<Row extends object = AnyRow>(query: SelectQuery<Row>): Promise<Row[]>;
  /**
   * Returns the rows of a query once. While the log of a server is loaded, it waits.
   *
   * Throws `view-unknown`, `query-invalid`, and `row-stale` if a row that is stale or cannot be computed may match.
   */
  query<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string>(
    query: Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row>,
  ): Promise<Found<Types, Row, Name, Dates>[]>;
  async query(query: AnyQuery): Promise<unknown[]> {
    return certainRows(await this.#page(requireQuery(query)));
  }

  /** Returns some rows of a `SELECT` once, with the number of all. */
  page<Row extends object = AnyRow>(query: SelectQuery<Row>): Promise<RowPage<Row>>;
  /** Returns some rows of a query once, with the number of all that match. It throws as `query` does, but has a `doubt` in place of `row-stale`. */
  page<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string>(
    query: Checked<Types, Row, Name, Dates, Order>,
  ): Promise<RowPage<Found<Types, Row, Name, Dates>>>;
  async page(query: AnyQuery): Promise<RowPage<unknown>> {
    return this.#page({ ...requireQuery(query), count: true });
  }

  /** Returns the rows of a `SELECT` as they were at a position. */
  queryAt<Row extends object = AnyRow>(position: number, query: SelectQuery<Row>): Promise<Row[]>;
  /** Returns the rows of a query as they were at a position. Live rows stay where they are. */
  queryAt<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string>(
    position: number,
    query: Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row>,
  ): Promise<Found<Types, Row, Name, Dates>[]>;
  async queryAt(position: number, query: AnyQuery): Promise<unknown[]> {
    return certainRows(await this.#page(requireQuery(query), counted(position ?? Number.NaN, "position")));
  }

  /** Returns aggregates over the rows of a query by their names, such as `{ orders: "COUNT(*)", cents: "SUM(cents)" }`. */
  async aggregate<Name extends string, const Given extends Readonly<Record<string, string>>>(
    query: { view: ViewName<Types, Name>; where?: Condition | undefined },
    aggregates: Given & Aggregates<Given, SqlRowOf<Types, Name>>,
  ): Promise<Record<keyof Given, Cell>> {
    this.#usage.noteQuery(requireQuery(query));
    return this.#engine.call("aggregate", query, aggregates) as never;
  }

  /** Returns the latest changes to a row up to `position`, 100 by default. */
  history<Name extends string>(view: ViewName<Types, Name>, key: Key, options?: { limit?: number | undefined }): Promise<History<RowOf<Types, Name>>> {
    return this.#inquire("history", view, key, options?.limit) as never;
  }

  /**
   * Returns the events that made a cell and, in a SQL view, the rows behind it: the largest 20 by default.
   *
   * Throws `view-unknown`, `row-unknown` and, for a column, `query-invalid`.
   */
  why<Name extends string, Column extends string>(
    view: ViewName<Types, Name>,
    key: Key,
    column: ColumnName<Types, Name, Column>,
    options?: { limit?: number | undefined },
  ): Promise<Why> {
    return this.#inquire("why", view, key, column, options?.limit);
  }

  /** Returns the rows of a view that differ between two positions. The second is `position` by default. */
  diff<Name extends string>(view: ViewName<Types, Name>, from: number, to?: number): Promise<RowChange<RowOf<Types, Name>>[]> {
    return this.#inquire("diff", view, from, to) as never;
  }

  /** Returns the events of a stream up to `position`: those after the version `after`, and at most `limit`. */
  events(stream: string, options?: { after?: number | undefined; limit?: number | undefined }): Promise<StreamEvent[]> {
    return this.#inquire("events", stream, options?.after, options?.limit);
  }

  /** Returns the position of an event in the log of the followed node, if it has one. In a slice it differs from the one here. */
  serverPosition(position: number): Promise<number | undefined> {
    return this.#engine.call("serverPosition", position);
  }

  /**
   * Replaces the views and upcasters, and returns this `Everview` with their types. Only new and changed views are
   * folded, and live queries go on. Views that are functions stay as they were opened.
   *
   * Throws `definitions-invalid`, `argument-invalid` and, while the views are a server's, `define-refused`.
   */
  async define<const Given extends string | Views>({ views, upcasters }: { views: Given; upcasters?: Upcasters | undefined }): Promise<
    Everview<{ views: RowsOf<Given>; commands: Types["commands"] }>
  > {
    const { text, projectors } = definitionsOf(views, upcastersOf(upcasters));
    if (text === undefined || projectors.length > 0) {
      throw coded("argument-invalid", "expected a text or an object without functions for `views`: those of `open` stay");
    }
    // The next visit opens with the first definitions, which later rows may not fit.
    this.#queries.stopKeeping();
    await this.#engine.call("define", text);
    return this as never;
  }

  /**
   * Shows all rows as they were at a position, or `"live"`: as they are now and will be. So does a position from
   * `head` on. Resolves when the rows are there.
   */
  async seek(position: number | "live"): Promise<void> {
    if (position !== "live" && !(position >= 0)) {
      throw coded("argument-invalid", `expected a position or "live", found ${position}`);
    }
    const seeking = this.#seeker.seek(position === "live" || position >= this.head ? Infinity : position);
    this.#listeners.call();
    return seeking;
  }

  /**
   * Shows all rows as they were at a time, without any event from after it. Resolves to their position, and to the
   * number of earlier events that they lack because these came late. If no event is later, the rows are live.
   *
   * Throws `argument-invalid`.
   */
  async seekTime(time: Date | string): Promise<AtTime> {
    const at = await this.#engine.call("atTime", time instanceof Date ? time.toJSON() : time);
    await this.seek(at.position);
    return at;
  }

  /** Syncs with your own backend. Resolves when the views have its events, or those of `keep`. Throws as with a URL, and `follow-failed` for a malformed page. */
  follow<Cursor extends BackendCursor = string>(backend: Backend<Cursor>, options?: BackendOptions): Promise<void>;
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
  follow(url: string | URL | readonly (string | URL)[], options: { token?: Token | undefined; signal?: Signal | undefined }): Promise<void>;
  follow(url: string | URL | readonly (string | URL)[], options: FollowOptions): Promise<void>;
  follow(target: FollowTarget, options: FollowOptions & BackendOptions = {}): Promise<void> {
    const { token, signal, start } = options;
    if (this.#isLocal) return Promise.reject(coded("follow-refused", "a local log does not sync: open without `local` to follow a server"));
    const address = addressOf(target);
    this.#unwatchPage ??= watchPage(this.#notePage);
    return this.#during(signal, async (wait) => {
      const backend = isBackend(target) ? new FollowedBackend(wait, target, options, (response) => this.#engine.call("giveBackendResponse", response)) : undefined;
      this.#backend?.close();
      this.#backend = backend;
      this.#token = token;
      this.#handover.follow([address].flat());
      await this.#queries.follow(address, this.#engine.call("follow", wait, address, typeof token === "function" || token, start, backend?.settings));
      // Storing a long log takes as long as loading it, so the rows show first.
      if (this.#keep !== undefined) await this.#engine.call("save");
    });
  }

  /**
   * Sends a command, and shows its expected result at once: that of `expect`, or of the deciders. If `post` throws,
   * or returns an HTTP answer that is an error, the result is taken back. Returns what `post` returns.
   *
   * Without `post`, the followed Everview server decides it after all earlier ones, and this resolves when the views
   * have its events. If the deciders reject it, nothing shows, and the server is asked all the same.
   *
   * Throws `command-invalid` with the `issues` of its schema, `command-rejected`, `command-undecided`,
   * `command-breaks-view` with `view`, `column` and `value`, `aborted`, `closed`, `user-changed`, `server-refused`,
   * `not-following`, and what `post` throws.
   */
  async send<Answer, Name extends string = string>(
    type: CommandName<Types, Name>,
    stream: string,
    data: CommandData<Types, Name>,
    options: SendOptions<EventName<Types>> & { post: (command: SentCommand) => Promise<Answer> },
  ): Promise<Answer>;
  /** A command that only your own API knows needs no declaration, if it has `expect`. */
  async send<Answer, Name extends string>(
    type: Exclude<Name, keyof Types["commands"]>,
    stream: string,
    data: unknown,
    options: SendOptions<EventName<Types>> & { expect: object; post: (command: SentCommand) => Promise<Answer> },
  ): Promise<Answer>;
  async send<Name extends string>(type: CommandName<Types, Name>, stream: string, ...rest: Sent<CommandData<Types, Name>, SendOptions<EventName<Types>>>): Promise<Outcome>;
  async send(type: string, stream: string, data: unknown = {}, options: PostOptions = {}): Promise<unknown> {
    const { key = newId(), onQueued } = options;
    const result = this.#send({ type, stream, data, key }, options);
    return onQueued ? this.#queueCallbacks.during(result, key, onQueued) : result;
  }

  async #send({ type, stream, data, key }: SentCommand, { expect, post, signal }: PostOptions): Promise<unknown> {
    const expected = expect && dataJson([expect].flat());
    const submitted = { ...submittedOf(this.#app, { type, stream, data: dataJson(data), key }), expected };
    this.#warnings?.expect();
    if (!post) this.#backend?.requirePush();
    if (!post) return this.#decide(type, submitted, signal);
    const reason = await this.#engine.call("show", submitted.command, expected);
    if (reason !== undefined) throw coded("command-rejected", reason);
    const sent = { type: submitted.command.type, stream, data, key };
    return this.#pageSide.postCommand(this.#engine, key, () => post(sent), (run) => this.#during(signal, run));
  }

  /**
   * Returns probable mistakes, a sentence each: exceptions of rules and function views, refused messages, event types that no view reads,
   * spellings of PostgreSQL that mean something else, and names in views that no event has. In development, the
   * console shows each once.
   */
  ignored(): Promise<string[]> {
    return this.#engine.call("ignored").then((found) => [...found, ...this.#pageSide.versionNotices(this.#app)]);
  }

  /** Ends the engine and its connection. Rows stay as they are. */
  close(): void {
    this.#warnings?.end();
    this.#unwatchPage?.();
    this.#backend?.close();
    noteClosing(this.#closeStore?.());
    for (const part of [this.#engine, this.#inputs]) part.end(coded("closed", "this Everview was closed"));
    this.#queries.stopKeeping();
    if (this.connection) this.#end(undefined);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Opens the store for what the page keeps without its engine. */
  #openStore(keep: Keep, definitions: string): RowCache {
    const { user } = partsOfKeep(keep);
    const store = EncryptedStore.open(keep, (error) => (this.#isForgotten = "code" in error && error.code === "keep-forgotten"));
    const last = new RowCache(store, definitions, () => this.#pageSide);
    this.#keep = keep;
    this.#handover.keep(user, store);
    this.#closeStore = () => Promise.all([store, last.flush(), this.#handover.end()]).then(([opened]) => opened.close());
    return last;
  }

  /** Lets the followed server decide a command, and throws unless that accepts it. */
  async #decide(type: string, submitted: Submitted, signal?: AbortSignal): Promise<Outcome> {
    const outcome = await this.#during(signal, (wait) => this.#submit(wait, submitted, signal)).catch((error) => {
      if (isOutdated(submitted, error?.code) && !submitted.isResent) {
        this.#usage.noteRefusal(type);
        this.#take({ ...this.#state, queries: [], tokens: [], keeping: undefined });
      }
      throw error?.code === "command-invalid" ? this.#pageSide.withIssues(error, submitted.command.type) : error;
    });
    if (outcome.status === "rejected") throw coded("command-rejected", outcome.reason);
    return outcome;
  }

  #submit(wait: number, submitted: Submitted, signal: AbortSignal | undefined): Promise<Outcome> {
    const { call } = this.#engine;
    const answer = call("send", wait, submitted);
    const login = currentLogin(this.#token);
    login.then((known) => call("giveLogin", wait, known)).catch(() => undefined);
    const abort = () => void call("abort", wait).catch(() => undefined);
    return this.#handover.track({ submitted, login, signal, abort }, answer);
  }

  /** Runs a wait until it ends or a signal aborts it. */
  #during<Result>(signal: AbortSignal | undefined, run: (wait: number) => Promise<Result>): Promise<Result> {
    const wait = (this.#last += 1);
    return abortable(signal, { run: () => run(wait), abort: () => this.#engine.call("abort", wait), problem: () => this.connection?.problem });
  }

  async #page({ dates = [], ...query }: AnyQuery, position?: number): Promise<RowPage<unknown>> {
    this.#usage.noteQuery(query);
    const { call } = this.#engine;
    const table = await (position === undefined ? call("find", query) : call("findAt", query, position));
    return { rows: applied<unknown>([], table, new Set(dates)), ...summaryOf(table) } as RowPage<unknown>;
  }

  async #inquire<Name extends keyof Inquiries>(name: Name, ...values: Parameters<Inquiries[Name]>): Promise<ReturnType<Inquiries[Name]>> {
    return this.#engine.call("inquire", name, values) as never;
  }

  /** Tells that there is no engine, and so no connection. */
  #end(problem: string | undefined): void {
    void this.#handover.end();
    this.#state = { ...this.#state, connection: { status: "closed", problem } };
    const tell = this.#queries.take([], this.#state);
    this.#listeners.call();
    tell();
  }

  #take({ queries, tokens, backendRequests, keeping, ...state }: News): void {
    if (keeping && keeping.removals !== this.#keeping.removals) this.#queries.saveAgain();
    if (keeping) this.#keeping = keeping;
    if (keeping) this.#handover.take(keeping.pending);
    if (keeping?.storage && this.#keep) void unsentCount(this.#keep, keeping.unsent);
    for (const number of tokens) this.#pageSide.tokenOrError(this.#token).then((answer) => this.#engine.call("giveToken", number, answer)).catch(() => undefined);
    if (backendRequests) this.#backend?.take(backendRequests, this.#pageSide.BackendCaller);
    const before = this.#state;
    state.connection = this.#pageSide.withOutdated(state, this.#usage);
    const [one, other] = [before.connection, state.connection];
    if (JSON.stringify(one) === JSON.stringify(other)) state.connection = one;
    this.#state = state;
    const tell = this.#queries.take(queries, state);
    if (before.head !== state.head || queries.length > 0) this.#warnings?.expect();
    const isSame = before.position === state.position && before.head === state.head && before.reloads === state.reloads && one === state.connection;
    if (!state.connection?.past) this.#queueCallbacks.take(this.#keeping);
    if (!isSame || keeping) this.#listeners.call();
    tell();
  }
}
