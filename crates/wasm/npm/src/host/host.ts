// The engine's side of an `Everview`, in a worker or beside the page. README.md describes it.

import type { App } from "../app.js";
import { coded } from "../border.js";
import type { Definitions } from "../definitions.js";
import { findAggregates } from "../engine/aggregates.js";
import {
  appNotices,
  type CommandStage,
  definitionsText,
  earliestPosition,
  eventLines,
  notePosted,
  quarantineNotices,
  requireExpectedRows,
  ruleExceptions,
} from "../engine/bindings.js";
import { EngineSetup } from "../engine/engine-setup.js";
import { type InquirySource, inquiries } from "../engine/inquiries.js";
import { PastBuilder } from "../engine/past-builder.js";
import { ROW_TYPE } from "../engine/projection.js";
import { LaterEvents } from "../engine/releases/later-events.js";
import type { AtTime, Cell, Command, ContextDecider, Outcome } from "../exports.js";
import { OfflineSync } from "../keep/offline-sync.js";
import type { BackendResponse, BackendSettings } from "../messages/backend.js";
import type { HostCalls, LogExcerpt, PageChange, SealedLog } from "../messages/calls.js";
import type { InputForm, InputPart, OpenInput } from "../messages/input.js";
import type { Inquiries } from "../messages/inquiries.js";
import type { Keep } from "../messages/keep-option.js";
import type { Added, News, TokenAnswer } from "../messages/news.js";
import type { Submitted } from "../messages/offline-state.js";
import type { Asked, Table } from "../messages/table.js";
import { CALL_NEEDS, type CallNeeds } from "./call-needs.js";
import { CallWaits } from "./call-waits.js";
import { type EngineMode, type ModeContext, type ModeStatus, type UndoHistory, WITHOUT_SERVER } from "./engine-mode.js";
import { FollowingMode } from "./following-mode.js";
import { sealLog } from "./guest-log.js";
import { LocalMode } from "./local-mode.js";
import { PlainMode } from "./plain-mode.js";
import { QueryAnswers } from "./query-answers.js";
import { QueryPacer } from "./query-pacer.js";
import { ReadQueue } from "./read-queue.js";
import { TokenRequests } from "./token-requests.js";

/** The time for which the expected events of a posted command still show once its own should be here. */
const DUE_MS = 3_000;

export class Host implements HostCalls {
  /** The application that the worker's own file has imported. */
  app: App | undefined;
  /** True if the last news had no rows, since events wait for their verdicts. */
  holdsAnswers = false;
  #context: ModeContext;
  #mode: EngineMode;
  #waits = new CallWaits();
  #tokens: TokenRequests;
  /** The inputs that go on, by their numbers. */
  #inputs = new Map<number, OpenInput>();
  #isClosed = false;
  /** The problem, once a panic has made the engine unusable. */
  #panic: string | undefined;
  /** What the page was told with the last rows. News without rows repeats it. */
  #toldLog: Pick<News, "position" | "head" | "earliest" | "confirmed" | "laterViews"> = {
    position: 0,
    head: 0,
    earliest: 0,
    confirmed: 0,
  };
  #toldStatus: ModeStatus = WITHOUT_SERVER;

  /** `tell` has news sent to the page soon. */
  constructor(tell: () => void) {
    const setup = new EngineSetup();
    const pacer = new QueryPacer(tell, () => this.#mode.isLoading);
    this.#context = {
      setup,
      pacer,
      tell,
      queries: new QueryAnswers(setup.states),
      reads: new ReadQueue(),
      past: new PastBuilder((events) => this.#buildPast(events)),
      later: new LaterEvents(pacer.changed),
      offline: new OfflineSync(pacer.changed),
    };
    this.#tokens = new TokenRequests(pacer.changed);
    this.#mode = new PlainMode(this.#context, setup.newEngine());
  }

  /** Runs a call of the page as soon as the engine has what it needs. Calls that wait for the same keep their order. */
  inTurn(name: keyof HostCalls, run: () => unknown): unknown {
    return this.#runPrepared(CALL_NEEDS[name], run);
  }

  /** Returns the news that goes with the answers to some calls. */
  news(calls: readonly (keyof HostCalls)[]): News {
    const { reads, later, pacer, offline } = this.#context;
    reads.resume();
    try {
      this.holdsAnswers = this.#isChecking();
      if (this.holdsAnswers) return this.#newsWithoutRows({ checks: later.takeChecks() });
      if (!calls.every((name) => CALL_NEEDS[name].continuesLoad) || !pacer.rests()) return this.#readNews();
      return this.#newsWithoutRows({ backendRequests: this.#mode.takeBackendRequests?.() });
    } catch (error) {
      const problem = this.#findPanic();
      if (!problem) throw error;
      return this.#newsWithoutRows({
        connection: { status: "closed", problem },
        backendRequests: this.#mode.takeBackendRequests?.(),
        keeping: offline.news("[]"),
      });
    }
  }

  close(): void {
    this.#stopFollowing();
    this.#mode.close();
    this.#context.offline.close();
    this.#waits.close();
    this.#isClosed = true;
    this.#context.later.end();
  }

  open(definitions: Definitions, deciders: readonly ContextDecider[]): void {
    const { setup, later } = this.#context;
    setup.open(definitions, deciders, this.app);
    later.declared = definitions.eventTypes ?? [];
    setup.applyTo(this.#mode.engine);
  }

  keep(keep: Keep, expected: number, isForgotten: boolean): void {
    this.#context.offline.keep(keep, expected, isForgotten);
  }

  openLocal(keep: Keep | undefined, criticalViews: readonly string[], release: string): Promise<void> {
    const mode = new LocalMode(this.#context, this.#mode.engine, criticalViews);
    this.#mode = mode;
    return mode.open(keep, release);
  }

  follow(
    wait: number,
    url: string | string[],
    given: string | true | undefined,
    start?: "first" | "snapshot",
    backend?: BackendSettings,
  ): Promise<void> {
    this.#stopFollowing();
    const token = given === true ? () => this.#tokens.ask() : given;
    const mode = new FollowingMode(this.#context, this.#mode.leave(), { url, token, start, backend });
    this.#mode = mode;
    return this.#waits.during(wait, (signal) => mode.open(signal));
  }

  define(text: string): void {
    this.#mode.define(text);
    this.#context.later.checkAgain();
    this.#context.setup.redefine(text);
  }

  save(): Promise<void> {
    const { past, offline } = this.#context;
    // Each step of the past would delay a step of the write.
    past.pause();
    return offline.save().finally(() => past.beginLater());
  }

  watch(number: number, query: Asked): void {
    this.#context.queries.watch(number, query);
  }

  unwatch(number: number): void {
    this.#context.queries.unwatch(this.#mode.engine, number);
  }

  find(query: Asked): Table {
    return this.#findNow(query, undefined);
  }

  findAt(query: Asked, position: number): Table {
    return this.#context.queries.find(this.#mode.engine, query, position);
  }

  aggregate(query: Asked, aggregates: Readonly<Record<string, string>>): Record<string, Cell> {
    return findAggregates(aggregates, (list) => this.#findNow(query, list));
  }

  inquire(name: keyof Inquiries, values: unknown[]): unknown {
    const inquiry = inquiries[name] as (source: InquirySource, ...values: unknown[]) => unknown;
    return inquiry({ engine: this.#mode.engine, states: this.#context.setup.states }, ...values);
  }

  readLog(after: number, last: number): LogExcerpt {
    const { engine, rewrites, isOpening = false } = this.#mode;
    const { states, definitions } = this.#context.setup;
    return {
      definitions: definitionsText(engine),
      projectors: states.arePosted ? undefined : definitions.projectors,
      lines: eventLines(engine, after, last),
      head: engine.head,
      confirmed: engine.confirmed,
      rewrites,
      isOpening,
    };
  }

  export(): Promise<Uint8Array[]> {
    const chunks = this.#mode.export?.();
    if (!chunks) throw coded("not-local", "expected `local: true` or a backend of your own for `export`");
    return chunks;
  }

  sealLog(keep: Keep, isSealed: boolean): Promise<SealedLog> {
    return sealLog(keep, isSealed);
  }

  ignored(): string[] {
    const { logEngine: engine, refusals } = this.#mode;
    const { setup, queries } = this.#context;
    // A node writes its audit into every log with logins, and few applications read it.
    const unread = engine.ignoredTypes().filter((type) => !type.startsWith("everview.") || type.startsWith(ROW_TYPE));
    return [
      ...ruleExceptions(engine),
      ...quarantineNotices(engine),
      ...refusals,
      ...unread.map((type) => `no view reads events of the type \`${type}\``),
      ...queries.notices.sentences(engine),
      ...appNotices(engine, setup.definitions.hasEventSchemas ?? false),
      ...(this.#mode.notices?.() ?? []),
    ];
  }

  serverPosition(position: number): number | undefined {
    return this.#mode.serverPosition?.(position);
  }

  seek(position: number): void {
    this.#mode.engine.seek(position);
  }

  atTime(time: string): AtTime {
    return this.#mode.engine.atTime(time);
  }

  read(number: number, part: InputPart, form: InputForm): void {
    const input = this.#inputs.get(number) ?? this.#mode.openInput(form);
    this.#inputs.set(number, input);
    input.read(part);
  }

  readLast(number: number, part: InputPart, form: InputForm): Added | Promise<Added> {
    return (this.#takeInput(number) ?? this.#mode.openInput(form)).end(part);
  }

  dropInput(number: number): void {
    this.#takeInput(number)?.drop();
  }

  send(wait: number, submitted: Submitted): Promise<Outcome> {
    if (submitted.expected) requireExpectedRows(this.#mode.engine, submitted.command.stream, submitted.expected);
    const login = this.#waits.login(wait);
    return this.#waits.during(wait, (signal) => this.#mode.send(submitted, { signal, login }));
  }

  show(command: Command, expected: string | undefined): Outcome | undefined {
    if (expected) requireExpectedRows(this.#mode.engine, command.stream, expected);
    const rejection = this.#mode.showPosted(command, expected);
    if (rejection === undefined) this.#context.offline.outbox.list(command);
    return rejection;
  }

  async accept(wait: number, key: string): Promise<void> {
    const arrival = this.#mode.arrivalOf?.(key);
    this.#context.offline.outbox.unlist(key);
    const isShown = this.#notePosted(key, arrival ? "accepted" : "answered");
    // A key that opens only some streams cannot ask the node how far it is.
    const arrived = arrival && this.#waits.during(wait, arrival).catch(() => undefined);
    const endSoon = () => (setTimeout(() => this.#notePosted(key, "done"), DUE_MS) as { unref?(): void }).unref?.();
    if (isShown) void Promise.resolve(arrived).then(endSoon);
    else await arrived;
  }

  refuse(key: string): void {
    this.#context.offline.outbox.unlist(key);
    this.#notePosted(key, "done");
  }

  withdraw(key: string): Promise<boolean> {
    return this.#mode.withdraw(key);
  }

  dismiss(key: string): Promise<void> {
    return this.#context.offline.outbox.dismiss(key);
  }

  undo(): Promise<boolean> {
    return this.#history.undo();
  }

  redo(): Promise<boolean> {
    return this.#history.redo();
  }

  abort(wait: number): void {
    this.#waits.abort(wait);
  }

  giveLogin(wait: number, login: string | undefined): void {
    this.#waits.giveLogin(wait, login);
  }

  giveToken(number: number, answer: TokenAnswer): void {
    this.#tokens.answer(number, answer);
  }

  giveVerdicts(verdicts: boolean[][]): void {
    this.#context.later.giveVerdicts(verdicts);
  }

  giveBackendResponse(response: BackendResponse): void {
    this.#mode.receive?.(response);
  }

  renewToken(): void {
    this.#mode.renewToken?.();
  }

  notePage(change: PageChange): void {
    this.#mode.notePage?.(change);
    if (change !== "leave") this.#context.offline.outbox.wake();
  }

  notePersistence(isPersistent: boolean): void {
    this.#mode.notePersistence?.(isPersistent);
  }

  get #history(): UndoHistory {
    const { history } = this.#mode;
    if (!history) throw coded("not-local", "expected an application that was opened with `local: true`");
    return history;
  }

  #runPrepared(needs: CallNeeds, run: () => unknown): unknown {
    // The engine of a closed host is freed, and its page waits for no answer.
    if (this.#isClosed) throw coded("closed", "this Everview was closed");
    if (!needs.bringsVerdicts && this.#isChecking()) {
      return this.#context.later.whenChecked(() => this.#runPrepared(needs, run));
    }
    try {
      const waiting = this.#mode.prepare(needs);
      // Commands that are sent meanwhile are not earlier ones. Waiting for them too might never end.
      return waiting ? waiting.then(() => this.#runPrepared({ ...needs, earlierCommands: false }, run)) : run();
    } catch (error) {
      const panic = this.#findPanic();
      if (!panic && needs.presentRows && this.#mode.loadPast?.()) return this.#runPrepared(needs, run);
      throw panic ? coded("closed", panic) : error;
    }
  }

  #readNews(): News {
    const mode = this.#mode;
    const { pacer, queries, later } = this.#context;
    const { position, head, confirmed } = mode.engine;
    const earliest = earliestPosition(mode.engine);
    const changes = pacer.answer(() => queries.changes(mode));
    const keeping = mode.offlineNews();
    const status = mode.status();
    this.#toldLog = { position, head, earliest, confirmed, laterViews: later.views };
    this.#toldStatus = status;
    // Spreading these two would cost a single event more than folding it does.
    return {
      position,
      head,
      earliest,
      confirmed,
      laterViews: later.views,
      serverPosition: status.serverPosition,
      reloads: status.reloads,
      hasOldViews: status.hasOldViews,
      lacksLatest: status.lacksLatest,
      outdatedViews: status.outdatedViews,
      connection: status.connection,
      queries: changes,
      tokens: this.#tokens.takeNew(),
      backendRequests: mode.takeBackendRequests?.(),
      keeping,
    };
  }

  #newsWithoutRows(news: Partial<News>): News {
    return { ...this.#toldLog, ...this.#toldStatus, queries: [], tokens: [], keeping: undefined, ...news };
  }

  #findNow(query: Asked, aggregates: string | undefined): Table {
    const table = this.#context.queries.find(this.#mode.engine, query, undefined, aggregates);
    const { doubt } = this.#mode;
    return doubt ? { ...table, doubt } : table;
  }

  #takeInput(number: number): OpenInput | undefined {
    const input = this.#inputs.get(number);
    this.#inputs.delete(number);
    return input;
  }

  /** Returns true if the expected events of the command show. */
  #notePosted(key: string, stage: CommandStage): boolean {
    this.#context.pacer.changed();
    return !this.#isClosed && notePosted(this.#mode.logEngine, key, stage);
  }

  /** Builds the past of a long load for so many events. Returns true if nothing is left to do. */
  #buildPast(events: number): boolean {
    if (this.#isClosed || this.#findPanic()) return true;
    return !this.#mode.loadPast?.(1) && this.#mode.logEngine.buildPast(events);
  }

  #isChecking(): boolean {
    return !this.#findPanic() && this.#context.later.isChecking();
  }

  #findPanic(): string | undefined {
    this.#panic ??= this.#mode.findPanic?.();
    return this.#panic;
  }

  /** Ends what the host does for a server, before the mode ends its connection. */
  #stopFollowing(): void {
    this.#tokens.forget();
    this.#context.pacer.cancel();
    this.#context.offline.unfollow();
  }
}
