// The engine of an `Everview`, in a worker or beside the page.

import type { App } from "./app.js";
import { coded } from "./border.js";
import type { BackendResponse, BackendSettings } from "./messages/backend.js";
import { BackendProxy } from "./follow/backend-proxy.js";
import { ConnectionLimit } from "./browser/connection-limit.js";
import type { Definitions } from "./definitions.js";
import { AddedInputs } from "./engine/added-inputs.js";
import { findAggregates } from "./engine/aggregates.js";
import { installExactData } from "./engine/exact-data.js";
import { PastBuilder } from "./engine/past-builder.js";
import { ReadQueue, SINGLE_READS } from "./host/read-queue.js";
import { appNotices, definitionsText, eventLines, findRows, followWith, forgetUser, notePosted, predictedRejections, quarantineNotices, ruleExceptions, showPosted } from "./everview_bg.js";
import { Engine } from "./exports.js";
import type { AtTime, Cell, Command, ContextDecider, Outcome } from "./exports.js";
import type { FollowingEngine } from "./follow/following-engine.js";
import { HeadStart, NEED_PAST, READS_PRESENT } from "./follow/head-start.js";
import type { HostedEngine } from "./engine/hosted-engine.js";
import { type Inquiries, type InquirySource, inquiries } from "./engine/inquiries.js";
import type { InputForm, InputPart } from "./messages/input.js";
import { LocalLog, requireLocal } from "./keep/local-log.js";
import { OfflineSync } from "./keep/offline-sync.js";
import type { Keep } from "./messages/keep-option.js";
import type { OfflineState, Submitted } from "./messages/offline-state.js";
import { loginOf } from "./browser/login.js";
import { SseReader } from "./engine/sse-reader.js";
import { ProjectionStates } from "./engine/projection.js";
import { QueryNotices } from "./engine/query-notices.js";
import { QueryPacer } from "./host/query-pacer.js";
import { TokenRequests } from "./host/token-requests.js";
import type { TokenAnswer } from "./messages/news.js";
import type { Added, Connection, News } from "./messages/news.js";
import type { PageChange } from "./messages/calls.js";
import { withImported } from "./page/engine-plan.js";
import { type Asked, type Table, withTexts } from "./messages/table.js";
import { backendAuthorship } from "./engine/releases/authorship.js";
import { LaterEvents } from "./engine/releases/later-events.js";
import { Watched } from "./engine/watched.js";

/** How far a command has come that the program posts itself, as `notePosted` takes it. */
const [ACCEPTED, ANSWERED, DONE] = [0, 1, 2];

/** The time for which the expected events of such a command still show once its own should be here, in milliseconds. */
const DUE_MS = 3_000;

/** A part of an input with so many bytes comes from a load, and a smaller one is live. */
const LOAD_PART_BYTES = 8_192;

/** The calls whose answers the page can take without the latest rows. */
const LOAD_CALLS = ["read", "giveBackendResponse"];

/** The calls before which an engine that has started from cached tables loads its stored events. */
const NEED_STORED_PAST = [...NEED_PAST, "follow", "ignored", "show"];

/** An engine with all that an `Everview` asks of it. */
export class Host {
  /** The application that the worker's own file has imported. */
  app: App | undefined;
  /** Both have news sent soon. Only after the second, its queries are answered in the middle of a load. */
  #tell: () => void;
  #changed: () => void;
  #pacer: QueryPacer;
  #engine: HostedEngine = new Engine();
  #definitions: Definitions = { text: undefined, projectors: [] };
  #deciders: readonly ContextDecider[] = [];
  #queries = new Map<number, Watched>();
  #states = new ProjectionStates();
  #notices = new QueryNotices();
  #inputs = new AddedInputs(this.#engine);
  #reads = new ReadQueue();
  #later = new LaterEvents(() => this.#changed());
  /** True if the last news had no rows, since events wait for their verdicts. */
  holdsAnswers = false;
  /** True if the latest part of an input was long, and more may follow. */
  #isReading = false;
  /** The engine that has the connection. It becomes `#engine` if there is a node at the other end. */
  #following: FollowingEngine | undefined;
  #headStart: HeadStart | undefined;
  #backend: BackendProxy | undefined;
  /** True until it is known what is at the other end. */
  #isOpening = false;
  /** The functions that take the logins of commands, by the numbers of their waits. */
  #logins = new Map<number, (login: string | undefined) => void>();
  /** What aborts the waits, by their numbers. */
  #waits = new Map<number, AbortController>();
  #tokens = new TokenRequests(() => this.#changed());
  #isClosed = false;
  /** The problem, once a panic has made the engine unusable, and the state that was told last. */
  #panic: string | undefined;
  #told: Omit<News, "queries" | "tokens" | "keeping"> = { position: 0, head: 0, confirmed: 0, serverPosition: undefined, reloads: 0, connection: undefined };
  #keeper: OfflineSync;
  #local: LocalLog | undefined;
  #past = new PastBuilder((events) => this.#buildPast(events));

  get #node(): FollowingEngine | undefined {
    return this.#following === this.#engine ? this.#following : undefined;
  }

  /** The engine of a head start, while queries read it. */
  get #early(): FollowingEngine | undefined {
    return this.#headStart?.shown;
  }

  constructor(tell: () => void) {
    this.#tell = tell;
    this.#pacer = new QueryPacer(tell, () => this.#isReading || this.#following?.__connection?.isLoading === true);
    this.#changed = this.#pacer.changed;
    this.#keeper = new OfflineSync(this.#changed);
  }

  /** Runs a call of the page. */
  inTurn(name: string, run: () => unknown): unknown {
    if (name !== "giveVerdicts" && this.#isChecking()) return this.#later.whenChecked(() => this.inTurn(name, run));
    if (this.#headStart?.delays(name)) return this.#headStart.ended.then(() => this.inTurn(name, run));
    if (SINGLE_READS.includes(name) && this.#awaitsLog()) return this.#reads.wait().then(() => this.inTurn(name, run));
    try {
      if (NEED_STORED_PAST.includes(name)) this.#loadPast();
      return run();
    } catch (error) {
      const panic = this.#findPanic();
      if (!panic && READS_PRESENT.includes(name) && this.#loadPast()) return this.inTurn(name, run);
      throw panic ? coded("closed", panic) : error;
    }
  }

  /** Returns true while the rows lack events that are being loaded. Throws if these will not come. */
  #awaitsLog(): boolean {
    if (this.#early) return false;
    if (this.#isOpening) return true;
    const node = this.#node;
    if (!node?.__connection.isReloading) return false;
    if (node.__connection.refusedPage) throw coded("follow-failed", node.__connection.refusedPage);
    if (node.state.status !== "closed") return true;
    throw coded("closed", `the connection has ended while the events were loaded again: ${node.state.problem}`);
  }

  /**
   * Loads the stored events of an engine that has started from cached tables. Returns false if it has them already.
   * A query that has failed is tried again after this, since one with `changes(view)` needs them.
   */
  #loadPast(): boolean {
    const connection = this.#node?.__connection;
    if (!connection?.lacksPast) return false;
    connection.loadPast();
    return true;
  }

  #isChecking(): boolean {
    return !this.#findPanic() && this.#later.isChecking();
  }

  #findPanic(): string | undefined {
    return (this.#panic ??= (this.#early ?? this.#node)?.__connection.findPanic());
  }

  /** Returns the news that goes with the answers to some calls. */
  news(calls: readonly string[]): News {
    this.#reads.resume();
    try {
      this.holdsAnswers = this.#isChecking();
      if (this.holdsAnswers) return { ...this.#told, queries: [], tokens: [], keeping: undefined, checks: this.#later.takeChecks() };
      const rests = calls.every((name) => LOAD_CALLS.includes(name)) && this.#pacer.rests();
      return rests ? this.#newsWithoutRows(this.#told.connection, undefined) : this.#readNews();
    } catch (error) {
      const problem = this.#findPanic();
      if (!problem) throw error;
      return this.#newsWithoutRows({ status: "closed", problem }, this.#keeper.news("[]"));
    }
  }

  #newsWithoutRows(connection: Connection | undefined, keeping: OfflineState | undefined): News {
    return { ...this.#told, connection, queries: [], tokens: [], backendRequests: this.#backend?.takeRequests(), keeping };
  }

  #readNews(): News {
    const ofNode = this.#early ?? this.#node;
    const engine = ofNode ?? this.#engine;
    const { position, head, confirmed } = engine;
    const serverPosition = ofNode && (ofNode.serverPosition(confirmed) ?? 0);
    const queries = this.#pacer.answer(() => this.#answerQueries(engine));
    const keeping = this.#local ? this.#local.news() : this.#keeper.news(predictedRejections(engine));
    const tokens = this.#tokens.takeNew();
    const reloads = this.#following?.state?.reloads ?? 0;
    const { hasOldViews, lacksLatest, outdatedViews } = ofNode?.__connection ?? {};
    const connection = this.#connection();
    const laterViews = this.#later.views;
    this.#told = { position, head, confirmed, serverPosition, reloads, hasOldViews, lacksLatest, outdatedViews, laterViews, connection };
    // Spreading `#told` would cost a single event more than folding it does.
    return { position, head, confirmed, serverPosition, reloads, hasOldViews, lacksLatest, outdatedViews, laterViews, connection, queries, tokens, backendRequests: this.#backend?.takeRequests(), keeping };
  }

  #answerQueries(engine: HostedEngine): News["queries"] {
    const changes: News["queries"] = [];
    for (const [number, watched] of this.#queries) {
      let change = watched.changed(engine);
      if (change && "message" in change && this.#loadPast()) change = watched.changed(engine) ?? change;
      if (change && "rows" in change) this.#notices.note(watched.query);
      if (change && "rows" in change) this.#states.attachTo(change);
      if (change) changes.push([number, change]);
    }
    return changes;
  }

  #connection(): Connection | undefined {
    const own = this.#following?.state;
    if (!own) return undefined;
    const early = this.#early?.state;
    const { status, node, progress, position } = early ?? own;
    return {
      status,
      problem: this.#headStart?.engine?.state.problem ?? own.problem,
      ...((early ?? this.#node) && { node }),
      ...(progress && { progress }),
      ...(early && { past: own.progress ?? { loaded: position, total: position } }),
    };
  }

  open(definitions: Definitions, deciders: readonly ContextDecider[]): void {
    [this.#definitions, this.#deciders] = definitions.imported ? withImported(definitions, this.app) : [definitions, deciders];
    this.#states.arePosted = definitions.imported !== undefined;
    this.#later.declared = definitions.eventTypes ?? [];
    installExactData();
    this.#prepare(this.#engine);
  }

  keep(keep: Keep, expected: number, isForgotten: boolean): void {
    this.#keeper.keep(keep, expected, isForgotten);
  }

  async openLocal(keep: Keep | undefined, criticalViews: readonly string[], release: string): Promise<void> {
    this.#local = new LocalLog(this.#engine, criticalViews, this.#later, this.#changed);
    if (keep !== undefined) await this.#local.keep(keep, release);
    this.#past.beginLater();
  }

  notePersistence(isPersistent: boolean): void {
    this.#local?.notePersistence(isPersistent);
  }

  undo(): Promise<boolean> {
    return requireLocal(this.#local).undo();
  }

  redo(): Promise<boolean> {
    return requireLocal(this.#local).redo();
  }

  export(): Promise<Uint8Array[]> {
    return requireLocal(this.#local).export();
  }

  dismiss(key: string): Promise<void> {
    return this.#keeper.outbox.dismiss(key);
  }

  withdraw(key: string): Promise<boolean> {
    return (this.#local ?? this.#keeper.outbox).withdraw(key);
  }

  watch(number: number, query: Asked): void {
    this.#queries.set(number, new Watched(number, query));
  }

  unwatch(number: number): void {
    this.#queries.get(number)?.end(this.#early ?? this.#engine);
    this.#queries.delete(number);
  }

  /** Returns the rows of a query, or aggregates over them, now or at a position. */
  find(asked: Asked, position?: number, aggregates?: string): Table {
    const query = withTexts(asked);
    const table = findRows(this.#early ?? this.#engine, query, position, aggregates);
    this.#notices.note(query);
    this.#states.attachTo(table);
    const refusal = position === undefined && this.#node?.__connection.refusedPage;
    return refusal ? { ...table, doubt: `it lacks the events of a refused page: ${refusal}` } : table;
  }

  findAt(asked: Asked, position: number): Table {
    return this.find(asked, position);
  }

  aggregate(asked: Asked, aggregates: Readonly<Record<string, string>>): Record<string, Cell> {
    return findAggregates(aggregates, (list) => this.find(asked, undefined, list));
  }

  inquire(name: keyof Inquiries, values: unknown[]): unknown {
    return (inquiries[name] as (source: InquirySource, ...values: unknown[]) => unknown)({ engine: this.#engine, states: this.#states }, ...values);
  }

  /** Returns the events after a position up to another one, and what `everview/devtools` needs to keep a copy of them. */
  readLog(after: number, last: number) {
    const engine = this.#engine;
    const { head, confirmed } = engine;
    const { rewinds = 0, reloads = 0 } = this.#node?.state ?? {};
    // A worker cannot post the functions that it has imported, and the page has them too.
    const projectors = this.#states.arePosted ? undefined : this.#definitions.projectors;
    return { definitions: definitionsText(engine), projectors, lines: eventLines(engine, after, last), head, confirmed, rewrites: rewinds + reloads + this.#inputs.rewinds, isOpening: this.#isOpening };
  }

  serverPosition(position: number): number | undefined {
    return this.#node?.serverPosition(position);
  }

  /** Replaces the views that are written down, also for servers that are followed later. */
  define(text: string): void {
    if (this.#definitions.text === undefined && !this.#backend && (this.#node || this.#isOpening)) {
      throw coded("define-refused", "the views are those of the followed server: open with `views` to have your own");
    }
    this.#engine.define(text);
    this.#later.checkAgain();
    this.#headStart?.end();
    this.#following?.__connection?.loadPast();
    if (this.#isOpening && !this.#node) this.#following?.define(text);
    this.#definitions = { ...this.#definitions, text, ofNode: undefined, hasEventSchemas: false };
  }

  seek(position: number): void {
    this.#engine.seek(position);
  }

  atTime(time: string): AtTime {
    return this.#engine.atTime(time);
  }

  /** Reads a part of an input that goes on. */
  read(input: number, part: InputPart, form: InputForm): void {
    this.#beginAdding();
    if (this.#local) return this.#local.collect(input, part);
    this.#isReading = part.length >= LOAD_PART_BYTES;
    this.#inputs.read(part, form);
  }

  /** Reads the last part of an input. Returns the result for all of it. */
  readLast(input: number, part: InputPart, form: InputForm): Added | Promise<Added> {
    this.#beginAdding();
    if (this.#local) return this.#local.add(input, part, form).finally(() => this.#past.beginSoon());
    this.#isReading = false;
    const added = this.#inputs.readLast(part, form);
    this.#past.begin();
    return added;
  }

  /** Takes back an input that has failed. */
  dropInput(input: number): void {
    this.#local?.dropInput(input);
    this.#inputs.drop();
    this.#isReading = false;
  }

  #beginAdding(): void {
    if (this.#early ?? this.#node) throw coded("add-refused", "the events are those of the followed server: send it a command");
    this.#keeper.checkAdding();
  }

  /** Builds the past of a long load for so many events. Returns true if nothing is left to do. */
  #buildPast(events: number): boolean {
    if (this.#isClosed || this.#findPanic()) return true;
    const connection = this.#node?.__connection;
    if (!connection?.lacksPast) return this.#engine.buildPast(events);
    connection.loadPast(1);
    return false;
  }

  /** Returns refused messages, event types that no view reads, mistakes in queries and the notices of the engine, a sentence each. */
  ignored(): string[] {
    // A node writes its audit into every log with logins, and few applications read it.
    const types = this.#engine.ignoredTypes().filter((type) => !type.startsWith("everview."));
    const unread = types.map((type) => `no view reads events of the type \`${type}\``);
    const notices = appNotices(this.#engine, this.#definitions.hasEventSchemas ?? false);
    notices.push(...(this.#node?.__connection.notices() ?? []));
    return [...ruleExceptions(this.#engine), ...quarantineNotices(this.#engine), ...this.#inputs.refusals, ...unread, ...this.#notices.sentences(this.#engine), ...notices];
  }

  /** Follows the server-sent events at an address, or the Everview server that is there. With `true` as the token, `news` asks for each. */
  async follow(wait: number, url: string | string[], given: string | true | undefined, start?: "first" | "snapshot", settings?: BackendSettings): Promise<void> {
    this.#unfollow();
    const backend = settings && new BackendProxy(settings, this.#keeper.pushLock(settings.name), this.#tell);
    this.#backend = backend;
    forgetUser(this.#engine);
    const token = given === true ? () => this.#tokens.ask() : given;
    const engine = this.#newEngine();
    let messages: SseReader;
    const read = (bytes: Uint8Array, isFirst: boolean) => {
      if (isFirst) messages = new SseReader();
      const [lines, form, ...resume] = messages.read(bytes);
      if (lines) {
        this.#keeper.noteMessages();
        this.#inputs.readMessages(lines, form);
        this.#past.begin();
      }
      this.#isReading = lines.length >= LOAD_PART_BYTES;
      this.#pacer.progressed();
      return resume;
    };
    const found = () => {
      this.#inputs.free();
      this.#engine.free();
      this.#engine = engine;
      this.#later.watch(engine, backend && backendAuthorship(engine));
      this.#inputs = new AddedInputs(engine);
      this.#keeper.keepEvents(engine.__connection);
      this.#past.beginLater();
      this.#keeper.follow(engine.__connection);
    };
    const watch = () => {
      this.#headStart?.check();
      backend?.noteReloads(engine.state.reloads);
      this.#keeper.changed();
      if (engine.__connection.isLoading) this.#past.beginLater();
      this.#pacer.progressed();
    };
    const hasViews = this.#definitions.text !== undefined;
    const options = { addresses: [url].flat(), hasViews, app: this.#definitions.ofNode, token, watch, found, start, loginOf, crowd: new ConnectionLimit() };
    this.#following = engine;
    const opening = this.#during(wait, async (signal) => {
      const loading = this.#keeper.load(options.addresses, () => engine.__connection?.user);
      const keeping = loading && (await loading);
      if (this.#following !== engine) throw coded("closed", "the server is not followed any more");
      // Without `keep`, this engine takes the snapshot itself if the program wants one.
      const beforeEvents = (isAdvised: boolean) => (start === "snapshot" ? keeping : isAdvised) && this.#beginHeadStart(engine, options);
      const own = { keeping, signal, beforeEvents, messages: Array.isArray(url) ? undefined : read };
      return followWith(engine, { ...options, ...own, ...backend?.followOptions, ...(keeping && start === "snapshot" && { start: "first" }) });
    });
    this.#isOpening = true;
    const failure = await opening.then(() => undefined, (error) => ({ error }));
    if (this.#following === engine) {
      this.#isOpening = false;
      if (failure) this.#reads.fail(failure.error);
      this.#keeper.loaded(failure !== undefined);
      this.#headStart?.handOver();
      await this.#headStart?.ended;
    }
    await opening;
  }

  /** Lets the live queries have their rows from a snapshot, before an engine loads its events. */
  #beginHeadStart(own: FollowingEngine, options: { addresses: string[] }): void {
    if (this.#headStart || this.#queries.size === 0 || this.#definitions.projectors.length > 0) return;
    // A filter has no snapshot, and a single URL may be that of the node's events.
    if (options.addresses[0].includes("?")) return;
    const addresses = options.addresses.length > 1 ? options.addresses : [own.state.node];
    const headStart = new HeadStart(this.#newEngine(), own, { ...options, addresses }, this.#changed);
    this.#headStart = headStart;
    void headStart.begun.then(() => {
      if (!headStart.shown) return;
      this.#keeper.follow(own.__connection);
      // If the head start fails, these lists have to replace its rows.
      for (const watched of this.#queries.values()) watched.end(this.#engine);
    });
  }

  /** Resolves when the events that have arrived are kept. */
  save(): Promise<void> {
    // Each step of the past would delay a step of the write.
    this.#past.pause();
    return this.#keeper.save().finally(() => this.#past.beginLater());
  }

  giveToken(number: number, answer: TokenAnswer): void {
    this.#tokens.answer(number, answer);
  }

  giveVerdicts(verdicts: boolean[][]): void {
    this.#later.giveVerdicts(verdicts);
  }

  giveBackendResponse(response: BackendResponse): void {
    this.#backend?.receive(response);
  }

  /** Lets the followed server decide a command. It shows at once, and its login follows with `giveLogin`. */
  send(wait: number, submitted: Submitted): Promise<Outcome> {
    const login = new Promise<string | undefined>((resolve) => this.#logins.set(wait, resolve));
    return this.#during(wait, (signal) => this.#local?.send(submitted, signal) ?? this.#keeper.send(submitted, { signal, login }));
  }

  giveLogin(wait: number, login: string | undefined): void {
    this.#logins.get(wait)?.(login);
    this.#logins.delete(wait);
  }

  /** Shows a command that the program posts itself. Returns why it is rejected, if that is certain. */
  show(command: Command, expected: string | undefined): string | undefined {
    if (this.#local) throw coded("argument-invalid", "expected no `post` with `local`, since commands are final on the device");
    const reason = showPosted(this.#engine, command, expected);
    if (reason !== undefined && !this.#mayLackEvents()) return reason;
    this.#keeper.outbox.list(command);
    return undefined;
  }

  /** Notes that its server has accepted it. Resolves when the views have its events, or show them ahead. */
  async accept(wait: number, key: string): Promise<void> {
    const node = this.#node;
    this.#keeper.outbox.unlist(key);
    const isShown = this.#note(key, node ? ACCEPTED : ANSWERED);
    // A key that opens only some streams cannot ask the node how far it is.
    const arrived = node && this.#during(wait, (signal) => node.__connection.sync(key, signal)).catch(() => undefined);
    if (!isShown) await arrived;
    else void Promise.resolve(arrived).then(() => (setTimeout(() => this.#note(key, DONE), DUE_MS) as { unref?(): void }).unref?.());
  }

  refuse(key: string): void {
    this.#keeper.outbox.unlist(key);
    this.#note(key, DONE);
  }

  abort(wait: number): void {
    this.#waits.get(wait)?.abort();
  }

  renewToken(): void {
    this.#following?.__connection?.renew();
    this.#headStart?.engine?.__connection.renew();
  }

  notePage(change: PageChange): void {
    this.#following?.__connection?.notePage(change);
    this.#early?.__connection.notePage(change);
    if (change === "leave") return;
    this.#keeper.outbox.wake();
  }

  close(): void {
    this.#unfollow();
    this.#keeper.close();
    this.#local?.close();
    for (const wait of this.#logins.keys()) this.giveLogin(wait, undefined);
    this.#engine.free();
    this.#isClosed = true;
    this.#later.end();
  }

  #newEngine(): FollowingEngine {
    const engine = new Engine() as HostedEngine;
    this.#prepare(engine);
    return engine as FollowingEngine;
  }

  #prepare(engine: HostedEngine): void {
    const { text } = this.#definitions;
    this.#definitions.projectors.forEach(([name, projector]) => engine.register(name, this.#states.projectorOf(projector)));
    if (text !== undefined) engine.define(text);
    this.#deciders.forEach((decider) => engine.registerDecider(this.#states.deciderOf(decider)));
  }

  /** Returns true if the followed server may decide otherwise, since it has events that are not here. */
  #mayLackEvents(): boolean {
    const following = this.#following;
    if (!following) return false;
    const isBehind = this.#isOpening || following.state?.status !== "live";
    // Programs that give `deciders` without an application rely on their refusals offline too.
    return following.__connection?.isPartial || (isBehind && this.#deciders.some((decider) => "~check" in decider));
  }

  #note(key: string, stage: number): boolean {
    this.#changed();
    return !this.#isClosed && notePosted(this.#engine, key, stage);
  }

  /** Runs a wait that `abort` can end. */
  #during<Result>(wait: number, run: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const controller = new AbortController();
    this.#waits.set(wait, controller);
    return run(controller.signal).finally(() => this.#waits.delete(wait));
  }

  #unfollow(): void {
    this.#isReading = false;
    this.#tokens.forget();
    this.#pacer.cancel();
    this.#keeper.unfollow();
    this.#headStart?.end();
    this.#headStart = undefined;
    if (this.#node) this.#node.close();
    else this.#following?.free();
    this.#following = undefined;
  }
}
