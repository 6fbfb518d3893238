// The versions of an application's commands and events. Pages and the server both run this file.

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
  const next = JSON.stringify(conversions[name](data));
  if (next === undefined) throw new TypeError(`expected data from the conversion \`${name}\`, found undefined`);
  return converted(type, version + 1, JSON.parse(next), conversions);
}

interface UpcasterSteps {
  to: string;
  version?: string | undefined;
  rename?: object | undefined;
  split?: Readonly<Record<string, { into: readonly string[] }>> | undefined;
  default?: object | undefined;
  compute?: object | undefined;
  remove?: readonly string[] | undefined;
}

interface Upcasting<Upcaster> {
  upcasters?: Readonly<Record<string, Upcaster>> | undefined;
  deciders?: readonly { source: string }[] | undefined;
}

const literal = (text: string) => `'${text.replaceAll("'", "''")}'`;

/** Returns the fields that an upcaster takes away. */
export function takenFields({ rename, split, remove = [] }: UpcasterSteps): string[] {
  return Object.keys({ ...rename, ...split }).concat(remove);
}

/** Returns the fields that an upcaster writes. */
export function madeFields(steps: UpcasterSteps): string[] {
  return [
    ...Object.values(steps.rename ?? {}),
    ...Object.values(steps.split ?? {}).flatMap(({ into }) => into),
    ...Object.keys({ ...steps.default, ...steps.compute }),
  ];
}

/**
 * Returns the upcasters of an application, so that they convert the old events of its deciders too. Such an event
 * has no number, and a stored one cannot get any. So its fields tell its version.
 */
export function upcastersOf<Upcaster extends UpcasterSteps>({ upcasters, deciders = [] }: Upcasting<Upcaster>) {
  if (!upcasters || deciders.length === 0) return upcasters;
  const sources = [...new Set(deciders.map((decider) => literal(String(decider?.source))))].sort();
  const numberOf = (from: string) => Number(from.match(/\.v(\d+)$/)?.[1] ?? 0);
  // An event takes the first upcaster that fits, and an old one has the marks of later versions too.
  const all = Object.entries(upcasters).sort(([one], [other]) => numberOf(one) - numberOf(other));
  const withVersion = (from: string, upcaster: Upcaster): Upcaster => {
    const type = plainType(from);
    if (type === from || plainType(String(upcaster?.to)) !== type || upcaster.version !== undefined) return upcaster;
    const later = all.filter(([other]) => plainType(other) === type && numberOf(other) >= numberOf(from));
    const marks = marksOf(
      upcaster,
      later.map(([, steps]) => steps),
    ).join(" OR ");
    return marks
      ? { ...upcaster, version: `CASE WHEN source IN (${sources}) AND (${marks}) THEN ${numberOf(from)} END` }
      : upcaster;
  };
  return Object.fromEntries(all.map(([from, upcaster]) => [from, withVersion(from, upcaster)]));
}

/** Returns conditions that hold for no event which has passed an upcaster. `chain` has it and the later ones. */
function marksOf(upcaster: UpcasterSteps, chain: UpcasterSteps[]): string[] {
  const made = chain.flatMap(madeFields);
  const path = (field: string) => `data."${field.replaceAll('"', '""')}"`;
  const present = takenFields(upcaster).filter((field) => !made.includes(field));
  // A new event may lack a field too. That does no harm only if all else leaves such an event as it is.
  const isHarmless = chain.every(
    (steps) => !steps.compute && !steps.split && !takenFields(steps).some((it) => made.includes(it)),
  );
  const absent = isHarmless ? Object.keys(upcaster.default ?? {}) : [];
  // Unlike a path, `->` tells a field with null from a missing one.
  const has = (field: string) => `data -> ${literal(`$."${field}"`)} IS NOT NULL`;
  return [...present.map(has), ...absent.map((it) => `${path(it)} IS NULL`)];
}
