// Joins the parts of an `Everview` that its first rows and early commands need, loads its engine, and ends both.

import { copyOfBytes, takeValue } from "../app/take-value.js";
import { coded, requireOptions } from "../border.js";
import type { Definitions } from "../definitions.js";
import { noteOpening } from "../keep/forget.js";
import { CommandHandover } from "../keep/handover.js";
import { type LiveQuery, waitingQuery } from "../live.js";
import type { AddOptions } from "../messages/input.js";
import type { Added } from "../messages/news.js";
import { initialRowsOf } from "../query/initial-rows.js";
import { LiveQueries } from "../query/live-queries.js";
import { requireQuery } from "../query/query.js";
import { loadEngine, type PageSide } from "../start.js";
import { developmentWarnings } from "../warnings.js";
import { ClientState } from "./client-state.js";
import { CommandSender } from "./command-sender.js";
import { EngineLink } from "./engine-link.js";
import { Following } from "./following.js";
import type { Input } from "./loaded/input-sender.js";
import type { AnyQuery } from "./loaded/reads.js";
import { OPEN_OPTIONS, type OpenOptions, takeDefinitions, takeKeep } from "./options.js";
import { PageStore } from "./store.js";

/** The timeout for an animation frame, which a hidden page never gets. */
const FRAME_MS = 100;

export class ClientParts {
  readonly options: OpenOptions;
  /** The definitions as they were given. The engine gets them with the versions that their upcasters imply. */
  readonly definitions: Definitions;
  readonly link: EngineLink = new EngineLink(() => this.state.told.connection?.problem);
  readonly handover = new CommandHandover(() => this.state.listeners.call());
  readonly commands: CommandSender = new CommandSender(this);
  readonly following: Following = new Following(this);
  readonly warnings = developmentWarnings(() => this.link.run((loaded) => loaded.ignored()));
  readonly state: ClientState;
  readonly store: PageStore | undefined;
  /** Present before the engine sends its first message. */
  #pageSide!: PageSide;

  /** Throws `argument-invalid`. */
  constructor(options: OpenOptions) {
    requireOptions(options, OPEN_OPTIONS);
    const { app, rows, local } = options;
    if (app && (options.views ?? options.upcasters ?? options.deciders))
      throw coded("argument-invalid", "expected either `app`, or `views`, `upcasters` and `deciders`");
    if (app && "default" in app && !app.views)
      throw coded("argument-invalid", "expected an application for `app`, found a module: pass its `default` export");
    const keep = options.keep && takeKeep(options.keep);
    const definitions = takeDefinitions(app ?? options, app?.tables);
    const rendered = rows && initialRowsOf(rows);
    if (keep !== undefined) noteOpening(keep);
    this.options = { ...options, keep };
    this.definitions = definitions;
    if (keep && !local) this.store = new PageStore(keep, definitions.text ?? "", () => this.#pageSide, this.handover);
    const hasViews = definitions.text !== undefined || definitions.projectors.length > 0;
    this.state = new ClientState(new LiveQueries(hasViews, rendered, this.store?.rows));
  }

  /** If there may be first rows, this resolves before the engine has loaded. */
  async open(): Promise<void> {
    const { link, store, options } = this;
    if (!store && !options.rows) return this.#load();
    const fail = (error: Error) => {
      if (!link.ended) this.#end(error.message);
      link.end(error);
    };
    // A worker of the program is running already, and its errors must not be missed.
    if (typeof options.worker === "object") this.#load().catch(fail);
    else
      link.load = () =>
        void painted()
          .then(() => this.#load())
          .catch(fail);
    if (!store) return;
    await store.rows.ready();
    this.following.notePage("wake");
  }

  live(given: AnyQuery | null | undefined): LiveQuery<unknown> {
    if (!given) return waitingQuery();
    const { dates = [], ...query } = requireQuery(given);
    const { link, state } = this;
    const number = link.nextNumber();
    const unwatch = () => link.runIfLoaded(({ call }) => call("unwatch", number)).catch(() => undefined);
    const live = state.queries.open(number, query, dates, unwatch);
    // Its errors come with its rows.
    link.runIfLoaded(({ reads }) => reads.watch(number, query)).catch((error) => state.queries.fail(number, error));
    return live;
  }

  add(given: Input, options: AddOptions | undefined): Promise<Added> {
    const form = takeValue(options, "options");
    // Once the engine has loaded, the job runs at once and makes its own copy.
    const input = this.link.loaded ? given : copyOfInput(given);
    return this.link.run(({ inputs }) => inputs.add(input, form));
  }

  close(): void {
    this.warnings?.end();
    this.following.close();
    this.store?.close();
    this.link.end(coded("closed", "this Everview was closed"));
    this.state.queries.stopKeeping();
    if (this.state.told.connection) this.#end(undefined);
  }

  async #load(): Promise<void> {
    const { app, deciders, worker = true } = this.options;
    // Functions cannot be passed to a worker. Only one of the program can import those of an application.
    const hasFunctions = this.definitions.projectors.length > 0 || (app?.deciders ?? deciders)?.length;
    const [pageSide, sources] = await loadEngine(
      (!hasFunctions || Boolean(app && typeof worker === "object")) && worker,
    );
    this.#pageSide = pageSide;
    const loaded = await pageSide.LoadedClient.open(this, sources);
    await this.handover.finish();
    this.link.connect(loaded);
  }

  /** Tells that there is no engine, and so no connection. */
  #end(problem: string | undefined): void {
    void this.handover.end();
    this.state.take({ ...this.state.told, connection: { status: "closed", problem } }, []);
  }
}

function copyOfInput(input: Input): Input {
  if (input instanceof ReadableStream || input instanceof Blob) return input;
  return copyOfBytes(input) ?? takeValue(input, "events");
}

/** Resolves when a page has been painted, since unpacking the engine would delay that. */
function painted(): Promise<void> {
  return new Promise((resolve) => {
    if (!globalThis.document || !globalThis.requestAnimationFrame) return resolve();
    setTimeout(resolve, FRAME_MS);
    requestAnimationFrame(() => setTimeout(resolve));
  });
}
