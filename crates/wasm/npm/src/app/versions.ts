// The versions of an application's commands and events. Pages and the server both run this file.

import { dataJson, parseExact } from "./exact-json.js";

/** Functions by the version of the command whose data they convert to the next one, such as `Spend.v1`. */
// biome-ignore lint/suspicious/noExplicitAny: the schema of the old data is gone
export type Conversions = Readonly<Record<string, (data: any) => unknown>>;

/** Returns the latest version of a command. */
export function latestVersion(type: string, conversions: Conversions = {}): number {
  let version = 1;
  while (Object.hasOwn(conversions, `${type}.v${version}`)) version += 1;
  return version;
}

/** Returns the type under which a version is sent. That of the first has no number, as before there was a second. */
export function versionedType(type: string, version = 1): string {
  return version === 1 ? type : `${type}.v${version}`;
}

/** Returns the types of all versions of a command, the first one first. */
export function versionedTypes(type: string, conversions?: Conversions): string[] {
  return Array.from({ length: latestVersion(type, conversions) }, (_, at) => versionedType(type, at + 1));
}

/** Returns `Spend` for `Spend.v2`. */
export function plainType(type: string): string {
  return type.replace(/\.v\d+$/, "");
}

/** Returns the data of a version as the latest version would send it. */
export function converted(type: string, version: number, data: unknown, conversions: Conversions = {}): unknown {
  const name = `${type}.v${version}`;
  if (!Object.hasOwn(conversions, name)) return data;
  const next = dataJson(conversions[name](data));
  if (next === undefined) throw new TypeError(`expected data from the conversion \`${name}\`, found undefined`);
  return converted(type, version + 1, parseExact(next), conversions);
}

export interface UpcasterSteps {
  to: string;
  version?: string | undefined;
  rename?: object | undefined;
  split?: Readonly<Record<string, { into: readonly string[] }>> | undefined;
  default?: object | undefined;
  compute?: object | undefined;
  remove?: readonly string[] | undefined;
}

/** The parts of an application that decide which events its upcasters convert. */
export interface Upcasting {
  upcasters?: Readonly<Record<string, UpcasterSteps>> | undefined;
  events?: Readonly<Record<string, object>> | undefined;
  views?: unknown;
}

const literal = (text: string) => `'${text.replaceAll("'", "''")}'`;

/** Returns the fields that an upcaster takes away. */
export function removedFields({ rename, split, remove = [] }: UpcasterSteps): string[] {
  return Object.keys({ ...rename, ...split }).concat(remove);
}

/** Returns the fields that an upcaster writes. */
export function writtenFields(steps: UpcasterSteps): string[] {
  return [
    ...Object.values(steps.rename ?? {}),
    ...Object.values(steps.split ?? {}).flatMap(({ into }) => into),
    ...Object.keys({ ...steps.default, ...steps.compute }),
  ];
}

/** The fields by which an event without a number is known to need an upcaster. */
export interface VersionMarks {
  /** The fields that only old events have. */
  oldFields: string[];
  /** The fields that the upcaster and the later ones make of those. */
  replacements: string[];
  /** The fields that only old events lack. */
  defaults: string[];
}

const numberOf = (from: string) => Number(from.match(/\.v(\d+)$/)?.[1] ?? 0);

/** Returns the fields of an event that expressions read. `part` is one expression, or an object with some. */
function fieldsIn(part: unknown): string[] {
  if (typeof part !== "string") return Object.values(part ?? {}).flatMap(fieldsIn);
  const paths = part.matchAll(/\bdata(?:\.|\s*->>?\s*'(?:\$\.)?)(?:"([^"]+)"|([\w\x80-\uffff]+))/gi);
  return Array.from(paths, (path) => path[1] ?? path[2]);
}

/** Returns the fields that declared views read of a type of event. */
export function fieldsReadByViews({ views }: Upcasting, type: string): string[] {
  const applies = (types: string) => types.split(",").some((name) => [type, "*"].includes(name.trim()));
  return Object.values(views ?? {}).flatMap((view) => {
    const clauses = Object.entries(view?.on ?? {}).filter(([types]) => applies(types));
    return clauses.length > 0 ? fieldsIn([view.key, view.each, clauses]) : [];
  });
}

/** Returns true if an upcaster leads from a version such as `Spent.v1` to a later one of the same type. */
const isWithinType = (from: string, upcaster: UpcasterSteps) =>
  plainType(from) !== from && plainType(String(upcaster?.to)) === plainType(from);

/** Returns the names of the upcasters whose `version` is derived. */
export function derivedOnes(upcasters: Upcasting["upcasters"] = {}): string[] {
  return Object.keys(upcasters).filter(
    (from) => isWithinType(from, upcasters[from]) && upcasters[from].version === undefined,
  );
}

/** Returns why no `version` can be derived for an upcaster, if it writes a field that it also reads. */
export function inPlaceRefusal(from: string, steps: UpcasterSteps): string | undefined {
  const renamed = Object.values(steps.rename ?? {});
  // A split sees the fields under their new names.
  const split = Object.keys(steps.split ?? {}).filter((field) => !renamed.includes(field));
  const read = [...Object.keys(steps.rename ?? {}), ...split, ...fieldsIn(steps.compute)];
  const field = writtenFields({ ...steps, default: {} }).find((written) => read.includes(written));
  return (
    field &&
    `the upcaster \`${from}\` rewrites \`${field}\` in place, so a new event could be taken for an old one: give it a \`version\`, or \`version: "NULL"\` if the type of old events has the number`
  );
}

/** Returns the marks for one of `derivedOnes`. */
export function marksOf(upcasters: Readonly<Record<string, UpcasterSteps>>, from: string): VersionMarks {
  const type = plainType(from);
  const upcaster = upcasters[from];
  const chain = inOrder(upcasters)
    .filter(([other]) => plainType(other) === type && numberOf(other) >= numberOf(from))
    .map(([, steps]) => steps);
  const made = chain.flatMap(writtenFields);
  const oldFields = removedFields(upcaster).filter((field) => !made.includes(field));
  // A new event may lack a field too. That does no harm only if all else leaves such an event as it is.
  const isHarmless = chain.every(
    (steps) => !steps.compute && !steps.split && !removedFields(steps).some((it) => made.includes(it)),
  );
  const defaults = isHarmless ? Object.keys(upcaster.default ?? {}) : [];
  return { oldFields, replacements: replacementsOf(oldFields, chain), defaults };
}

function inOrder<Upcaster>(upcasters: Readonly<Record<string, Upcaster>>): [string, Upcaster][] {
  // An event takes the first upcaster that fits, and an old one has the marks of later versions too.
  return Object.entries(upcasters).sort(([one], [other]) => numberOf(one) - numberOf(other));
}

/** Returns the new fields that a chain of upcasters makes of some fields, directly or in several steps. */
function replacementsOf(fields: string[], chain: UpcasterSteps[]): string[] {
  const derived = new Set(fields);
  /** The fields that an upcaster needs before one has made them. Old events have these too. */
  const inputs = new Set(fields);
  for (const steps of chain) {
    const computed = { ...steps.default, ...steps.compute };
    const sources: [string, string[]][] = [
      ...Object.entries(steps.rename ?? {}).map(([old, name]): [string, string[]] => [name, [old]]),
      ...Object.entries(steps.split ?? {}).flatMap(([old, { into }]) =>
        [into].flat().map((name): [string, string[]] => [name, [old]]),
      ),
      ...Object.entries(computed).map(([name, expression]): [string, string[]] => [name, fieldsIn(expression)]),
    ];
    for (const field of sources.flatMap(([, read]) => read)) if (!derived.has(field)) inputs.add(field);
    for (const [name, read] of sources) if (read.some((field) => derived.has(field))) derived.add(name);
  }
  return [...derived].filter((field) => !inputs.has(field));
}

/**
 * Returns the upcasters so that they also convert old events without a number in their type. A decider writes such
 * events, and a stored one cannot get any number. So its fields tell its version.
 */
export function withVersions<Upcaster extends UpcasterSteps>(
  upcasters: Readonly<Record<string, Upcaster>> | undefined,
) {
  if (!upcasters) return upcasters;
  const all = Object.fromEntries(inOrder(upcasters));
  for (const from of derivedOnes(upcasters)) {
    const condition = conditionOf(marksOf(upcasters, from));
    if (condition) all[from] = { ...all[from], version: `CASE WHEN ${condition} THEN ${numberOf(from)} END` };
  }
  return all;
}

/** Returns the SQL that holds for old events, or an empty text if nothing tells them. */
function conditionOf({ oldFields, replacements, defaults }: VersionMarks): string {
  // Unlike a path, `->` tells a field with null from a missing one.
  const hasOld = oldFields.map((field) => `data -> ${literal(`$."${field}"`)} IS NOT NULL`);
  const isEmpty = (field: string) => `data."${field.replaceAll('"', '""')}" IS NULL`;
  // An imported table has the old columns and the new ones, so a new field with null counts as missing.
  const hasNoNew = replacements.map((field) => ` AND ${isEmpty(field)}`).join("");
  return [
    ...(hasOld.length > 0 ? [`(${hasOld.join(" OR ")})${hasNoNew}`] : []),
    // An erased event lacks all fields in any version.
    ...defaults.map((field) => `${isEmpty(field)} AND source <> '$everview'`),
  ].join(" OR ");
}
