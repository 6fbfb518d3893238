// Finds the events that could be of an old version or of the latest, so that only a `version` in their upcaster can
// tell. The server runs this file. Pages and the build name the likely kinds. A node names those that its log has, and
// those that releases read differently.

import {
  derivedVersion,
  detectionOf,
  fieldsReadByViews,
  marksOf,
  plainType,
  removedFields,
  type Upcasting,
  type VersionMarks,
} from "./versions.js";

/** A kind of events whose version an upcaster cannot tell. */
export interface VersionAmbiguity {
  notice: string;
  eventType: string;
  /** The fields that such an event has, and those that it lacks. */
  present: string[];
  absent: string[];
  /** The sources whose events are not meant. */
  exceptSources: string[];
  /** True if the application itself suggests that there are such events. */
  isLikely: boolean;
  /** True if the second release converted such events, and nothing tells whether the application was written for it. */
  differsByRelease: boolean;
}

/** The fields that the schema of an event has, as its JSON Schema lists them. */
export interface EventFields {
  properties?: object | undefined;
  required?: string[] | undefined;
}

type PartialAmbiguity = Partial<VersionAmbiguity> & Pick<VersionAmbiguity, "notice" | "isLikely">;

/** Returns the ambiguities of all upcasters without a `version`. `fieldsOf` describes a type of event. */
export function ambiguitiesOf(app: Upcasting, fieldsOf: (type: string) => EventFields): VersionAmbiguity[] {
  const { upcasters = {} } = app;
  return Object.keys(upcasters).flatMap((from) => {
    const eventType = plainType(from);
    // The reader of definitions says what is wrong with an upcaster.
    if (eventType === from || !upcasters[from] || upcasters[from].version !== undefined) return [];
    const marks = marksOf(upcasters, from);
    const found = [...ofFields(app, from, marks, fieldsOf(eventType)), ...ofOtherSources(app, from, marks)];
    return found.map((it) => ({
      eventType,
      present: [],
      absent: [],
      exceptSources: [],
      differsByRelease: false,
      ...it,
    }));
  });
}

/** Returns the notices of a page, which knows no JSON Schemas. */
export function versionNotices(app: Upcasting = {}): string[] {
  return ambiguitiesOf(app, () => ({})).flatMap(({ isLikely, notice }) => (isLikely ? notice : []));
}

function* ofFields(
  app: Upcasting,
  from: string,
  marks: VersionMarks,
  schema: EventFields,
): Generator<PartialAmbiguity> {
  const { oldFields, replacements, defaults } = marks;
  const { properties = {}, required = [] } = schema;
  const type = plainType(from);
  const hasDeciders = Boolean(app.deciders?.length);
  const cannotTell = (fields: string) =>
    `the upcaster \`${from}\` cannot tell whether an event of the type \`${type}\` ${fields} is old or new: give it a \`version\``;
  if (oldFields.length + defaults.length === 0) {
    const notice = `the upcaster \`${from}\` leaves events of the type \`${type}\` as they are, since no field tells old ones from new ones: let it rename or remove one, or give it a \`version\``;
    if (hasDeciders || detectionOf(app) === "all") yield { notice, isLikely: hasDeciders };
    return;
  }
  if (["never", "cautious"].includes(detectionOf(app))) {
    const differsByRelease = detectionOf(app) === "cautious";
    // The proposal must go on converting the events that are converted today, such as imported ones.
    const today = differsByRelease ? (["cautious"] as const) : [];
    const version = JSON.stringify(derivedVersion(app, from, [hasDeciders ? "deciders" : "all", ...today]));
    const ambiguity = (fields: string) => ({
      notice: `${cannotTell(fields)}. If such events are old, write \`version: ${version}\``,
      isLikely: hasDeciders,
      differsByRelease,
    });
    for (const field of oldFields) yield { ...ambiguity(`with \`${field}\``), present: [field] };
    for (const field of hasDeciders ? defaults : []) yield { ...ambiguity(`without \`${field}\``), absent: [field] };
    return;
  }
  for (const field of oldFields) {
    if (field in properties || fieldsReadByViews(app, type).includes(field)) {
      yield { notice: cannotTell(`with \`${field}\``), present: [field], isLikely: true };
      continue;
    }
    for (const other of replacements) {
      yield { notice: cannotTell(`with \`${field}\` and \`${other}\``), present: [field, other], isLikely: false };
    }
  }
  const upcaster = app.upcasters?.[from];
  const taken = upcaster?.compute ? removedFields(upcaster) : [];
  const renamed = taken.map((field): string => Reflect.get(upcaster?.rename ?? {}, field) ?? field);
  if (taken.length > 0 && renamed.every((field) => field in properties && !required.includes(field))) {
    const notice = `the upcaster \`${from}\` computes nothing for old events without ${taken.join(", ")}: give it a \`version\``;
    yield { notice, absent: [...taken, ...replacements], isLikely: true };
  }
}

/** Yields the old events that a module leaves as they are because the second release built it. */
function* ofOtherSources(
  app: Upcasting,
  from: string,
  { oldFields, defaults }: VersionMarks,
): Generator<PartialAmbiguity> {
  if (detectionOf(app) !== "deciders") return;
  const exceptSources = app.deciders?.map(({ source }) => source) ?? [];
  const notice = (fields: string) =>
    `the upcaster \`${from}\` leaves events ${fields} as they are if no decider has their source, since an earlier package built the module: build it again, or give the upcaster a \`version\``;
  for (const field of oldFields) {
    yield { notice: notice(`with \`${field}\``), present: [field], exceptSources, isLikely: false };
  }
  for (const field of defaults) {
    yield { notice: notice(`without \`${field}\``), absent: [field], exceptSources, isLikely: false };
  }
}
