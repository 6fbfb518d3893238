// Judges by an application's `events` whether a later release has written an event.

import type { FieldIssue } from "../messages/field-issue.js";
import type { EventCheck } from "../messages/news.js";
import { parseExact } from "./exact-json.js";
import { checker } from "./schema.js";

/** An object within the data of an event, with the fields that a schema has asked it for. */
interface AskedObject {
  path: string;
  fields: Record<string, unknown>;
  asked: Set<string>;
}

type Validate = (data: unknown) => FieldIssue[];

type Schemas = Readonly<Record<string, object>> | undefined;

/** Returns the verdicts of each check: true for an event that only a later release can have written. */
export function verdictsOf(schemas: Schemas, checks: readonly EventCheck[]): boolean[][] {
  return checks.map((check) => findLaterEvents(schemas, check));
}

function findLaterEvents(schemas: Schemas, check: EventCheck): boolean[] {
  const validator = checker(schemas);
  const earlier = new Map<string, Set<string>>();
  return check.events.map(({ type, data: text }) => {
    const validate: Validate = (data) => {
      const result = validator(type, data);
      return result.problem === undefined ? [] : result.issues;
    };
    const seen = earlier.get(type) ?? new Set<string>();
    earlier.set(type, seen);
    try {
      const data = parseExact(text);
      if (check.isHistory ? hasReplacedField(data ?? {}, validate, seen) : fails(data, validate)) return true;
      if (check.isHistory) addPaths(data, "", seen);
    } catch {
      // A schema that throws or is asynchronous has no verdict.
    }
    return false;
  });
}

/** Returns true if data fails its schema, even without the fields that the schema does not know. */
function fails(data: unknown, validate: Validate): boolean {
  if (validate(data).length === 0) return false;
  const known = data ?? {};
  for (const { fields, asked } of askedObjects(known, validate)) {
    const names = Object.keys(fields);
    // The schema of a record asks for no field by its name.
    if (names.some((name) => asked.has(name))) for (const name of names) if (!asked.has(name)) delete fields[name];
  }
  return validate(known).length > 0;
}

/**
 * Returns true if data has a new field in place of one that its schema demands. That is more than a tightened schema:
 * earlier events had the one and not the other, or the schema knows nothing of the object at all.
 */
function hasReplacedField(data: unknown, validate: Validate, seen: ReadonlySet<string>): boolean {
  const issues = validate(data);
  if (issues.length === 0) return false;
  const wasSeen = (path: string) => seen.has(path.replace(/(?<=^|\.)\d+\./g, "0."));
  const hasIssue = (path: string) => issues.some(({ field }) => field === "" || field === path);
  return askedObjects(data, validate).some(({ path, fields, asked }) => {
    const names = Object.keys(fields);
    const hasNew = names.some((name) => !asked.has(name) && !wasSeen(path + name));
    const isForeign = !names.some((name) => asked.has(name) && fields[name] !== null);
    const lacking = [...asked].filter((name) => (fields[name] ?? null) === null && hasIssue(path + name));
    return hasNew && lacking.some((name) => isForeign || wasSeen(path + name));
  });
}

/** Finds the fields that a schema knows. It cannot list any here, so a strict or loose one reads only its own. */
function askedObjects(data: unknown, validate: Validate): AskedObject[] {
  const objects: AskedObject[] = [];
  const watch = (value: unknown, path: string): unknown => {
    if (Array.isArray(value)) return value.map((element, at) => watch(element, `${path}${at}.`));
    if (Object(value) !== value) return value;
    const fields = value as Record<string, unknown>;
    const asked = new Set<string>();
    objects.push({ path, fields, asked });
    const parts = Object.entries(fields).map(([name, part]) => [name, watch(part, `${path}${name}.`)]);
    const note = (name: string | symbol) => typeof name === "string" && asked.add(name);
    return new Proxy(Object.fromEntries(parts), {
      ownKeys: () => [],
      get(target, name) {
        note(name);
        return target[name];
      },
      has(target, name) {
        note(name);
        return name in target;
      },
    });
  };
  validate(watch(data, ""));
  return objects;
}

/** Adds the path of each field. All elements of a list count as its first. */
function addPaths(value: unknown, path: string, paths: Set<string>): void {
  if (Object(value) !== value) return;
  for (const [name, part] of Object.entries(value as object)) {
    const own = path + (Array.isArray(value) ? "0" : name);
    paths.add(own);
    addPaths(part, `${own}.`, paths);
  }
}
