// Joins the parts of an `Everview` on the page, starts its engine, and ends both.

import { AppUsage } from "../app/outdated.js";
import type { App } from "../app.js";
import { coded, requireOptions } from "../border.js";
import { noteOpening } from "../keep/forget.js";
import { CommandHandover } from "../keep/handover.js";
import { initialRowsOf } from "../query/initial-rows.js";
import { LiveQueries } from "../query/live-queries.js";
import { type Running, start } from "../start.js";
import { developmentWarnings } from "../warnings.js";
import { ClientState } from "./client-state.js";
import { CommandSender } from "./command-sender.js";
import { EngineLink } from "./engine-link.js";
import { type EnginePlan, planOf } from "./engine-plan.js";
import { Following } from "./following.js";
import { InputSender } from "./input-sender.js";
import { lazyEngine } from "./lazy-engine.js";
import { OPEN_OPTIONS, type OpenOptions, takeKeep } from "./options.js";
import { Reads } from "./reads.js";
import { PageStore } from "./store.js";
import { WriteQueue } from "./write-queue.js";

export class ClientParts {
  readonly app: App | undefined;
  readonly isLocal: boolean;
  readonly link: EngineLink = new EngineLink(() => this.state.told.connection?.problem);
  readonly writes = new WriteQueue();
  readonly handover = new CommandHandover(() => this.state.listeners.call());
  readonly commands: CommandSender = new CommandSender(this);
  readonly warnings = developmentWarnings(() => this.ignored());
  readonly state: ClientState;
  readonly reads: Reads;
  readonly inputs: InputSender;
  readonly following: Following;
  readonly store: PageStore | undefined;
  #isLocal: boolean;

  private constructor(options: OpenOptions, { definitions }: EnginePlan) {
    const { app, keep, rows, local = false } = options;
    const { link, handover } = this;
    const rendered = rows && initialRowsOf(rows);
    if (keep !== undefined) noteOpening(keep);
    this.app = app;
    this.isLocal = local;
    this.#isLocal = local;
    if (keep && !local) this.store = new PageStore(keep, definitions.text ?? "", link, handover);
    const hasViews = definitions.text !== undefined || definitions.projectors.length > 0;
    const queries = new LiveQueries(hasViews, rendered, this.store?.rows);
    this.state = new ClientState(queries, new AppUsage(Object.keys(app?.views ?? {})));
    this.reads = new Reads(link, this.state);
    this.inputs = new InputSender(link, this.writes, local);
    this.following = new Following(link, queries, handover, options);
  }

  /** If there may be first rows, this resolves before the engine has loaded. */
  static async open(given: OpenOptions): Promise<ClientParts> {
    requireOptions(given, OPEN_OPTIONS);
    const options = { ...given, keep: given.keep && takeKeep(given.keep) };
    const plan = planOf(options);
    const parts = new ClientParts(options, plan);
    const cache = parts.store?.rows;
    const begin = () => parts.#start(options, plan);
    // A worker of the program is running already, and its errors must not be missed.
    const isNow = typeof plan.worker === "object";
    const isLazy = options.rows ?? cache;
    parts.link.engine = isLazy ? lazyEngine(begin, isNow, ({ message }) => parts.#end(message)) : await begin();
    await cache?.ready();
    if (cache) parts.link.tell("notePage", "wake");
    return parts;
  }

  define(text: string): Promise<void> {
    // The next visit opens with the first definitions, which later rows may not fit.
    this.state.queries.stopKeeping();
    const write = () => this.link.call("define", text);
    // With a local log, it waits in the engine until the earlier writes are stored.
    return this.writes.run(this.#isLocal ? () => this.writes.hold(write()) : write);
  }

  async ignored(): Promise<string[]> {
    return [...(await this.link.call("ignored")), ...this.link.pageSide.versionNotices(this.app)];
  }

  close(): void {
    this.warnings?.end();
    this.following.close();
    this.store?.close();
    // The writes that wait in the queue then find the engine ended.
    for (const part of [this.link.engine, this.inputs]) part.end(coded("closed", "this Everview was closed"));
    this.state.queries.stopKeeping();
    if (this.state.told.connection) this.#end(undefined);
  }

  async #start(options: OpenOptions, { definitions, deciders, worker }: EnginePlan): Promise<Running> {
    const { app, local } = options;
    const engine = await start(worker, (news) => engine.pageSide.takeNews(this, engine, news));
    this.link.pageSide = engine.pageSide;
    try {
      await engine.call("open", definitions, deciders);
      engine.pageSide.requireKnownNames(app);
      if (local) await engine.pageSide.openLocalLog(engine, options);
      else await this.store?.shareWith(engine);
    } catch (error) {
      engine.end(error as Error);
      throw error;
    }
    await this.handover.finish();
    return engine;
  }

  /** Tells that there is no engine, and so no connection. */
  #end(problem: string | undefined): void {
    void this.handover.end();
    this.state.take({ ...this.state.told, connection: { status: "closed", problem } }, []);
  }
}
