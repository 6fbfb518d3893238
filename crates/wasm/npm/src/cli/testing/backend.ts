// A backend in memory, for tests of pages that sync with a program's own one.

import type { BackendUser, DecideOptions, Decision, EventToStore, RuleContext } from "../../app/backend-decision.js";
import { withDerivedVersions } from "../../app/derived-versions.js";
import { exactJson } from "../../app/exact-json.js";
import type { App } from "../../app.js";
import { requireKind } from "../../border.js";
import { definitionsOf } from "../../definitions.js";
import { Engine } from "../../engine/bindings.js";
import { EngineSetup } from "../../engine/engine-setup.js";
import { type EventInput, linesOf } from "../../events.js";
import { decide } from "../../everview.node.js";
import { ADOPT_TYPE, type Adoption, type SentCommand } from "../../messages/backend.js";
import type { Backend } from "../../page/backend.js";

type Outcome = { rejected: string | undefined; details?: unknown };

const PAGE_EVENTS = 1_000;

/** The type of the command that reads views. The error for a stale row names it. */
const READ = "TestBackend.row";

/**
 * A backend in memory that decides commands by an application's rules. It needs no server program.
 *
 * @example
 * const backend = new TestBackend(app);
 * await laptop.follow(backend.as("ann"));
 */
export class TestBackend {
  #app: App;
  #log: EventToStore[] = [];
  /** The first command with each key of each user, and its outcome. */
  #outcomes = new Map<string, { command: string; outcome: Outcome }>();
  #listeners = new Set<() => void>();
  #lastPush: Promise<unknown> = Promise.resolve();
  #views: BackendViews | undefined;
  #isDown = false;

  constructor(app: App) {
    requireKind(app, "object", "app");
    this.#app = app;
  }

  /** A copy of its events, oldest first. */
  get events(): EventToStore[] {
    return structuredClone(this.#log);
  }

  /** While this is true, each `pull` and `push` fails. Its clients notice a change at once. */
  get isDown(): boolean {
    return this.#isDown;
  }

  set isDown(isDown: boolean) {
    this.#isDown = isDown;
    this.#announce();
  }

  /** Decides by another version of the application from now on. The events stay. */
  release(app: App): void {
    requireKind(app, "object", "app");
    this.#app = app;
    this.#views?.free();
    this.#views = undefined;
  }

  /** Returns the backend as the devices of a user follow it. Every user gets all events. */
  as(user: string | BackendUser): Backend<number> {
    const id = typeof user === "string" ? user : user?.id;
    requireKind(id, "string", "user");
    return {
      name: "test",
      user: id,
      pull: (after = 0) => {
        this.#requireUp();
        const page = this.#log.slice(after, after + PAGE_EVENTS);
        const events = page.map((event, at) => ({ ...event, cursor: after + at + 1 }));
        return { events, hasMore: after + PAGE_EVENTS < this.#log.length };
      },
      push: (command) => {
        const outcome = this.#lastPush.then(() => this.#decideOnce(command, id, user));
        // Its caller gets the failure.
        this.#lastPush = outcome.catch(() => undefined);
        return outcome;
      },
      listen: (changed, _, signal) => {
        this.#listeners.add(changed);
        signal.addEventListener("abort", () => this.#listeners.delete(changed));
      },
    };
  }

  async #decideOnce(sent: SentCommand, id: string, user: DecideOptions["user"]): Promise<Outcome> {
    this.#requireUp();
    const name = JSON.stringify([id, sent.key]);
    const command = exactJson([sent.type, sent.stream, sent.data]);
    const first = this.#outcomes.get(name);
    if (first) return first.command === command ? first.outcome : { rejected: "another command has this key" };
    const decision = sent.type === ADOPT_TYPE ? this.#adopt(sent, id) : await this.#decide(sent, user);
    const outcome = "rejected" in decision ? decision : { rejected: undefined };
    this.#outcomes.set(name, { command, outcome });
    if ("events" in decision) this.#log = this.#log.concat(decision.events);
    this.#announce();
    return outcome;
  }

  /** Takes a guest's events unchecked, but none twice. */
  #adopt({ data, key }: SentCommand, user: string): Decision {
    const known = new Set(this.#log.map(({ id }) => id));
    const events = (data as Adoption).events.filter(({ id }) => !known.has(id));
    return {
      events: events.map((event) => ({
        time: new Date().toISOString(),
        ...event,
        commandKey: key,
        everviewuser: user,
      })),
    };
  }

  #decide(sent: SentCommand, user: DecideOptions["user"]): Promise<Decision> {
    const views = () => (this.#views ??= new BackendViews(this.#app));
    return decide(this.#app, sent, {
      user,
      events: (stream) => this.#log.filter(({ subject }) => subject === stream),
      row: (view, key) => views().read(this.#log, ({ row }) => row(view, key)),
      rows: (view, range) => views().read(this.#log, ({ rows }) => rows(view, range)),
    });
  }

  #requireUp(): void {
    if (this.#isDown) throw new Error("the test backend is down");
  }

  #announce(): void {
    for (const changed of this.#listeners) changed();
  }
}

/** The views of an application over the whole log. A decider reads them, so keys and ranges mean what they do on a page. */
class BackendViews {
  #engine = new Engine();
  #read: (context: RuleContext) => void = () => {};

  constructor({ views = {}, upcasters, tables }: App) {
    const run = (_state: unknown, _data: unknown, context: unknown) => {
      this.#read(context as RuleContext);
      return { rejected: "it only reads" };
    };
    const reader = { source: "/", initial: () => null, evolve: () => null, decide: { [READ]: run } };
    const setup = new EngineSetup();
    setup.open(withDerivedVersions(definitionsOf(views, upcasters, tables), upcasters), [reader], undefined);
    setup.applyTo(this.#engine);
  }

  read<Result>(log: EventToStore[], read: (context: RuleContext) => Result): Result {
    const news = log.slice(this.#engine.head).map((event): EventInput => ({ ...event }));
    this.#engine.read(new TextEncoder().encode(linesOf(news)));
    const results: Result[] = [];
    this.#read = (context) => void results.push(read(context));
    this.#engine.dispatch({ type: READ, stream: "everview.reader", data: "{}", key: "read" }, 0);
    return results[0];
  }

  free(): void {
    this.#engine.free();
  }
}
