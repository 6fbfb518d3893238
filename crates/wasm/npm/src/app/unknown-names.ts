// Finds the events and fields that views and upcasters name, and that the schemas of `events` lack. A misspelt field
// would only show as a column that is always null. The build and `Everview.open` both refuse these.

import type { App } from "../app.js";
import { coded } from "../border.js";
import { isProjector, type TableView } from "../definitions.js";
import { eventSchemas, type JsonSchema } from "./json-schema.js";
import { isRowEvent } from "./source-tables.js";
import { plainType, removedFields, writtenFields } from "./versions.js";

type Schemas = ReadonlyMap<string, JsonSchema>;

/** Returns a sentence for each name, after its place. */
export function unknownNames(app: App): string[] {
  if (!app.events) return [];
  const schemas = eventSchemas(app.events);
  return [...inViews(app, schemas), ...inUpcasters(app, schemas)];
}

export function requireKnownNames(app: App = {}): void {
  const mistakes = unknownNames(app);
  if (mistakes.length > 0) throw coded("definitions-invalid", mistakes.join("\n"));
}

export function tablesOf({ views = {} }: App): [string, TableView][] {
  return Object.entries(views).filter(
    (entry): entry is [string, TableView] => Boolean(Object(entry[1]).on) && !isProjector(entry[1]),
  );
}

export const listed = (types: string) => types.split(",").map((type) => type.trim());

/** Yields the events and fields that views read and `events` lacks. */
function* inViews(app: App, schemas: Schemas): Generator<string> {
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

/** Yields the fields that upcasters write and `events` lacks. */
function* inUpcasters({ upcasters = {} }: App, schemas: Schemas): Generator<string> {
  const taken = Object.values(upcasters).flatMap(removedFields);
  for (const [from, upcaster] of Object.entries(upcasters)) {
    const schema = schemas.get(plainType(upcaster.to)) ?? {};
    for (const field of writtenFields(upcaster)) {
      if (!taken.includes(field) && !hasPath(schema, [field]))
        yield `upcasters.${from}: the event has no field \`${field}\``;
    }
  }
}
