// Finds the mistakes of an application that a node would take, or would find only at its release.

import { isRowEvent } from "../../app/source-tables.js";
import { plainType, removedFields, writtenFields } from "../../app/versions.js";
import type { App } from "../../app.js";
import { definitionsOf, type TableView } from "../../definitions.js";
import { inferViews } from "../types/view-types.js";
import { lostGroups } from "./lost-groups.js";
import { pageViewsOf } from "./page-views.js";
import { eventSchemas, type JsonSchema, type LoadedApp, loadInSandbox } from "./sandbox.js";

/** The calls that fail in a node. */
const UNAVAILABLE =
  /^async\b|\b(Math\.random|localeCompare|toLocale\w+)(?=\()|(?<![.\w])(Intl\.\w+|crypto\.\w+|fetch|setTimeout)(?=\()/;

/** Texts and comments in the code of a function. */
const NO_CODE = /"(\\.|[^"\\\n])*"|'(\\.|[^'\\\n])*'|\/\/.*|\/\*[\s\S]*?\*\//g;

/**
 * Returns the mistakes in the text of a built module. Without `events`, all but those of projections are warnings,
 * since such modules were built before there were checks. Throws if a node could not load it.
 */
export async function lintApp(
  text: string,
  folder: string,
): Promise<Record<"errors" | "warnings" | "pageViews", string[]>> {
  const loaded = loadInSandbox(text, folder);
  const schemas = eventSchemas(loaded.app, loaded.describe);
  const { errors, warnings, outlines } = await inSql(loaded, schemas);
  const ofPages = pageViewsOf(loaded.app, outlines);
  const mistakes = [...errors, ...unknownNames(loaded.app, schemas), ...inRules(loaded, text), ...inUpcasters(loaded)];
  const risks = loaded.ambiguities.filter(({ isLikely }) => isLikely).map(({ notice }) => notice);
  const { events } = loaded.app;
  const doubts = events ? [...warnings, ...risks] : [...mistakes, ...risks, ...unmatchedEvents(loaded)];
  return {
    errors: [...(events ? mistakes : []), ...ofPages.errors],
    warnings: [...doubts, ...lostGroups(loaded), ...ofPages.warnings],
    pageViews: ofPages.names,
  };
}

async function inSql({ app, definitions }: LoadedApp, schemas: ReadonlyMap<string, JsonSchema>) {
  try {
    const { warnings, outlines } = await inferViews({ ...definitionsOf(app.views), text: definitions }, schemas);
    return { errors: [], warnings, outlines };
  } catch (error) {
    return { errors: [(error as Error).message], warnings: [], outlines: [] };
  }
}

function tablesOf({ views = {} }: App): [string, TableView][] {
  return Object.entries<TableView>(JSON.parse(definitionsOf(views).text ?? "").views).filter(([, view]) => view?.on);
}

const listed = (types: string) => types.split(",").map((type) => type.trim());

/** Yields the events and fields that views read and `events` lacks. */
export function* unknownNames(app: App, schemas: ReadonlyMap<string, JsonSchema>): Generator<string> {
  if (!app.events) return;
  const names = [...schemas.keys()];
  for (const [name, { key, each, on }] of tablesOf(app)) {
    for (const [list, clauses] of Object.entries(on)) {
      const place = `views.${name}.on.${list}`;
      const types = listed(list).flatMap((type) => (type === "*" ? names : type));
      if (types.every((type) => isRowEvent(type, app.tables))) continue;
      for (const type of types.filter((type) => !schemas.has(type) && !type.startsWith("everview."))) {
        yield `${place}: expected one of the events ${names.join(", ")}, found \`${type}\``;
      }
      const lacks = (path: string) => !types.some((type) => hasPath(schemas.get(type) ?? {}, path.split(".").slice(1)));
      for (const [part, text] of expressionsIn(clauses, place)) {
        for (const path of new Set(pathsIn(text).filter(lacks))) yield `${part}: the event has no field \`${path}\``;
      }
      // A key may take its value from another field for each event.
      const missing = [key, each]
        .flat()
        .map(pathsIn)
        .filter((paths) => paths.every(lacks));
      for (const path of new Set(missing.flat())) yield `${place}: the event has no field \`${path}\``;
    }
  }
}

/** Returns the expressions in a part, each after its place. */
function expressionsIn(part: unknown, place: string): [string, string][] {
  if (typeof part === "string") return [[place, part]];
  const inner = (name: string) => (Array.isArray(part) ? `${place}[${name}]` : `${place}.${name}`);
  return Object.entries(part ?? {}).flatMap(([name, value]) => expressionsIn(value, inner(name)));
}

/** Returns paths such as `data.address.city` in an expression. */
function pathsIn(part: unknown): string[] {
  if (typeof part !== "string") return [];
  return part.replace(/'[^']*'/g, "").match(/(?<![.\w"])data(\.[\p{L}\p{N}_]+)+/gu) ?? [];
}

function hasPath({ type, properties, additionalProperties, anyOf, oneOf }: JsonSchema, path: string[]): boolean {
  const options = anyOf ?? oneOf;
  if (options) return options.some((option) => hasPath(option, path));
  if (path.length === 0) return true;
  if (!properties) return type !== "null";
  return Object.hasOwn(properties, path[0])
    ? hasPath(properties[path[0]], path.slice(1))
    : Boolean(additionalProperties);
}

/** Returns the types that the code of decide functions gives to events, as far as it spells them out. */
function writtenTypes({ app: { deciders = [] } }: LoadedApp): string[] {
  const code = deciders.flatMap(({ decide }) => Object.values(decide)).join();
  return Array.from(
    code.matchAll(/(?<!= |\w: |\w: \[\s*)\{\s*type: "([^"]+)",\s*data\b|(?:=>|return|\?) \[\s*\{ type: "([^"]+)" \}/g),
    (found) => found[1] ?? found[2],
  );
}

function* inRules(loaded: LoadedApp, text: string): Generator<string> {
  const { commands = {}, deciders = [], events } = loaded.app;
  for (const type of Object.keys(commands)) {
    if (!deciders.some(({ decide }) => Object.hasOwn(decide, type))) yield `the command \`${type}\` has no decider`;
  }
  for (const type of new Set(writtenTypes(loaded))) {
    if (events && !Object.hasOwn(events, type)) yield `a decider writes \`${type}\`, which is not among \`events\``;
  }
  for (const [name, code] of deciders.flatMap(({ evolve, decide }) => Object.entries({ evolve, ...decide }))) {
    const call = String(code).replace(NO_CODE, "").match(UNAVAILABLE)?.[0];
    // If the module used the global too, esbuild would have renamed its own function.
    if (call && !new RegExp(`\\b(const|let|var|function) ${call.split(".")[0]}\\b`).test(text))
      yield `\`${name}\` uses \`${call}\`, which rules cannot: send the value with the command`;
  }
}

/** Yields the events that no view reads, if a view waits for one that no decider names. One of them is misspelt then. */
function* unmatchedEvents(loaded: LoadedApp): Generator<string> {
  const { deciders = [], upcasters = {} } = loaded.app;
  const code = deciders.flatMap(({ decide }) => Object.values(decide)).join();
  const read = new Set(tablesOf(loaded.app).flatMap(([, { on }]) => Object.keys(on).flatMap(listed)));
  const unwritten = [...read].filter((type) => type !== "*" && !code.includes(JSON.stringify(type)));
  for (const type of new Set(unwritten.length > 0 ? writtenTypes(loaded) : [])) {
    if (!read.has(type) && !(type in upcasters))
      yield `no view reads \`${type}\`, and no decider writes ${unwritten.join(", ")}: is one misspelt?`;
  }
}

/** Yields the fields that upcasters write and `events` lacks. */
function* inUpcasters({ app: { events = {}, upcasters = {} }, describe }: LoadedApp): Generator<string> {
  const taken = Object.values(upcasters).flatMap(removedFields);
  for (const [from, upcaster] of Object.entries(upcasters)) {
    const schema = events[plainType(upcaster.to)];
    for (const field of schema ? writtenFields(upcaster) : []) {
      if (!taken.includes(field) && !hasPath(describe(schema), [field]))
        yield `upcasters.${from}: the event has no field \`${field}\``;
    }
  }
}
