// Runs the deciders of an application inside QuickJS. `../quickjs.rs` calls it, from the bundle `../host.bundle`.

import { decidersOf } from "../../../../wasm/npm/src/app/deciders.js";
import { APP_PARTS, checkDeclarations } from "../../../../wasm/npm/src/app/declarations.js";
import { dataJson, exactJson, parseExact } from "../../../../wasm/npm/src/app/exact-json.js";
import { describe } from "../../../../wasm/npm/src/app/json-schema.js";
import { ambiguitiesOf } from "../../../../wasm/npm/src/app/version-ambiguities.js";
import { type Conversions, versionedTypes, withVersions } from "../../../../wasm/npm/src/app/versions.js";
import { cellFromJson, type JsonCell } from "../../../../wasm/npm/src/messages/cell.js";
import { Decider } from "../../../../wasm/src/decider.js";
import { setClock } from "./clock.js";
import { type Natives, prepareGlobals } from "./globals.js";
import { Watch } from "./watch.js";

/** The most rows that one command reads. All other writes wait for each. */
const MOST_ROWS = 1_000;

/** The parts that stored modules may have, and that have no effect. */
const SKIPPED_PARTS = ["bigints"];

interface Functions {
  source: string;
  initial(): unknown;
  evolve(state: unknown, event: { time?: string }): unknown;
  decide: Record<string, object>;
  alsoFromUsers?: readonly string[];
}

interface App {
  views?: Record<string, { project?: unknown; on?: object } | undefined>;
  upcasters?: Record<string, { to: string }>;
  events?: Record<string, object>;
  conversions?: Conversions;
  slices?: object;
  reactions?: object;
  tables?: object;
  eventTables?: object;
  commands?: Record<string, { "~standard"?: { validate?: unknown } }>;
  deciders?: Functions[];
  writes?: Record<string, string>;
  critical?: string[];
}

/** Returns the line and the column at which a function begins. */
function placeOf(code: object) {
  const { lineNumber = 0, columnNumber = 0 } = code as { lineNumber?: number; columnNumber?: number };
  return [lineNumber, columnNumber];
}

function check(app: App) {
  if (app === null || typeof app !== "object") {
    throw new TypeError("expected the application as the default export: `export default defineApp({ … })`");
  }
  const known = Object.keys(APP_PARTS);
  const unknown = Object.keys(app).find((part) => !known.includes(part) && !SKIPPED_PARTS.includes(part));
  if (unknown !== undefined) throw new TypeError(`expected only ${known.join(", ")}, found \`${unknown}\``);
  const { views = {}, commands, deciders = [] } = app;
  if (typeof views !== "object") throw new TypeError(`expected an object for \`views\`, found ${typeof views}`);
  if (!Array.isArray(deciders)) throw new TypeError(`expected a list of deciders, found ${typeof deciders}`);
  for (const [type, schema] of Object.entries(commands ?? {})) {
    if (typeof schema?.["~standard"]?.validate !== "function") {
      throw new TypeError(`expected a Standard Schema for the command \`${type}\``);
    }
  }
  for (const type of deciders.flatMap((decider) => Object.keys(decider?.decide ?? {}))) {
    // A misspelt name would leave the data unchecked.
    if (commands && !Object.hasOwn(commands, type)) throw new TypeError(`\`commands\` has no schema for \`${type}\``);
  }
  checkDeclarations(app, (expected, found) => {
    throw new TypeError(`expected ${expected}, found \`${found}\``);
  });
}

function isFunctionView(view: NonNullable<App["views"]>[string]) {
  return [view?.project, ...Object.values(view?.on ?? {})].some((part) => typeof part === "function");
}

/** Returns the parts that become definitions. */
function definitionsOf(app: App) {
  const { views = {}, slices, reactions, tables, eventTables: events } = app;
  const declared = Object.entries(views).filter(([name, view]) => {
    const isCode = isFunctionView(view);
    if (isCode) console.log(`the view \`${name}\` is a function, so only pages have it`);
    return !isCode;
  });
  const parts = {
    views: Object.fromEntries(declared),
    upcasters: withVersions(app.upcasters),
    slices,
    reactions,
    tables,
    events,
  };
  return JSON.stringify(parts, (name, value) => {
    if (typeof value === "function") throw new TypeError(`expected data for \`${name}\`, found a function`);
    return value;
  });
}

/** Makes the globals safe, before the module runs, and returns the functions that the node calls. */
export function start(natives: Natives) {
  prepareGlobals(natives);
  const states = new Map<string, unknown>();
  let deciders: { initial: Functions["initial"]; evolve: Functions["evolve"]; decider: Decider }[] = [];
  /** The state for the command that is decided. */
  let current: unknown;
  let rows = 0;
  // A regular expression of QuickJS would take a noticeable part of a command's time.
  const parse = (text: string) => (natives.hasLongDigits(text) ? parseExact(text) : JSON.parse(text));
  const parseEvents: (events: string) => { time?: string }[] = parse;

  function row(view: string, question: string) {
    const answer = rows < MOST_ROWS ? natives.row(view, question) : undefined;
    const found: [string, JsonCell][][] | undefined = answer && JSON.parse(answer);
    rows += found?.length || 1;
    if (rows > MOST_ROWS) throw new RangeError(`expected a command to read at most ${MOST_ROWS} rows`);
    return found?.map((cells) => Object.fromEntries(cells.map(([name, cell]) => [name, cellFromJson(cell)])));
  }

  /** Takes the state out, so that a failure leaves none that is half done. */
  function take(index: number, key: string, isNew: boolean) {
    setClock({});
    const state = isNew ? deciders[index].initial() : states.get(key);
    states.delete(key);
    return state;
  }

  return {
    /** Returns the description of the application, as JSON. */
    open(app: App) {
      check(app);
      const given = app.deciders ?? [];
      deciders = decidersOf(app).map((rules, index) => {
        const functions = given[index];
        // The node's log is never rewound, so it keeps states by cheaper means than a page.
        const initial = typeof functions?.initial === "function" ? () => current : undefined;
        const evolve: Functions["evolve"] = (state, event) => {
          setClock(event);
          return functions.evolve(state, event);
        };
        return {
          initial: () => functions.initial(),
          evolve,
          decider: new Decider({ ...rules, initial, "~json": { parseExact: parse, exactJson, dataJson } }),
        };
      });
      const described = given.map(({ source, evolve, decide, alsoFromUsers = [] }) => ({
        source,
        evolve: placeOf(evolve),
        commands: Object.entries(decide).flatMap(([type, code]) =>
          versionedTypes(type, app.conversions).map((name, at, all) => ({
            name,
            place: placeOf(code),
            schema: at === all.length - 1 ? describe(app.commands?.[type]) : { deprecated: true },
            crosses_groups: app.writes?.[type] === "any-group",
            is_also_from_users: alsoFromUsers.includes(type),
          })),
        ),
      }));
      return JSON.stringify({
        definitions: definitionsOf(app),
        function_views: Object.entries(app.views ?? {})
          .filter(([, view]) => isFunctionView(view))
          .map(([name, view]) => ({ name, is_projection: "~reducer" in Object(view) })),
        deciders: described,
        critical: app.critical ?? [],
        has_event_schemas: app.events !== undefined,
        ambiguities: ambiguitiesOf(app),
      });
    },

    /** Folds at least one event, and more until the node has other work. Returns their number. */
    fold(index: number, key: string, isNew: boolean, events: string) {
      let [state, count] = [take(index, key, isNew), 0];
      for (const event of parseEvents(events)) {
        state = deciders[index].evolve(state, event);
        count += 1;
        if (natives.isDue()) break;
      }
      states.set(key, state);
      return String(count);
    },

    /** Returns `+` if the state is kept and `-` if not, and then the answer of `Decider`. */
    decide(index: number, key: string, isNew: boolean, events: string, command: string, mayKeep: boolean) {
      const { evolve, decider } = deciders[index];
      let state = take(index, key, isNew);
      for (const event of parseEvents(events)) state = evolve(state, event);
      const watch = mayKeep ? new Watch() : undefined;
      current = watch ? watch.lend(state) : state;
      rows = 0;
      setClock(command);
      const decided = decider.decide(command, "[]", row);
      current = undefined;
      if (!watch?.isUnchanged()) return `-${decided}`;
      states.set(key, state);
      return `+${decided}`;
    },

    forget(key: string) {
      states.delete(key);
    },
  };
}
