// Finds the events that could be of an old version or of the latest, so that only a `version` in their upcaster can
// tell. The server runs this file. Pages and the build name the likely kinds, and a node those that its log has.

import { describe } from "./json-schema.js";
import {
  derivedOnes,
  fieldsReadByViews,
  inPlaceRefusal,
  marksOf,
  plainType,
  removedFields,
  type Upcasting,
} from "./versions.js";

/** A kind of events whose version an upcaster cannot tell. */
export interface VersionAmbiguity {
  notice: string;
  eventType: string;
  /** The fields that such an event has, and those that it lacks. */
  present: string[];
  absent: string[];
  /** `likely` if the application itself suggests that there are such events. `refused` stops a build or a deployment. */
  severity: "possible" | "likely" | "refused";
}

type PartialAmbiguity = Partial<VersionAmbiguity> & Pick<VersionAmbiguity, "notice" | "severity">;

/** Returns the ambiguities of all upcasters without a `version`. */
export function ambiguitiesOf(app: Upcasting): VersionAmbiguity[] {
  return derivedOnes(app.upcasters).flatMap((from) =>
    Array.from(ofUpcaster(app, from), (found) => ({ eventType: plainType(from), present: [], absent: [], ...found })),
  );
}

/** Returns the notices of one severity. */
export function versionNotices(app: Upcasting = {}, severity: VersionAmbiguity["severity"] = "likely"): string[] {
  return ambiguitiesOf(app).flatMap((found) => (found.severity === severity ? found.notice : []));
}

function* ofUpcaster(app: Upcasting, from: string): Generator<PartialAmbiguity> {
  const { upcasters = {}, events } = app;
  const upcaster = upcasters[from];
  const refusal = inPlaceRefusal(from, upcaster);
  if (refusal) return yield { notice: refusal, severity: "refused" };
  const type = plainType(from);
  const { oldFields, replacements, defaults } = marksOf(upcasters, from);
  if (oldFields.length + defaults.length === 0) {
    const notice = `the upcaster \`${from}\` leaves events of the type \`${type}\` as they are, since no field tells old ones from new ones: let it rename or remove one, or give it a \`version\``;
    return yield { notice, severity: "likely" };
  }
  const { properties = {}, required = [] } = describe(events?.[type]);
  const cannotTell = (fields: string) =>
    `the upcaster \`${from}\` cannot tell whether an event of the type \`${type}\` ${fields} is old or new: give it a \`version\``;
  for (const field of oldFields) {
    if (field in properties || fieldsReadByViews(app, type).includes(field)) {
      yield { notice: cannotTell(`with \`${field}\``), present: [field], severity: "likely" };
      continue;
    }
    for (const other of replacements) {
      const notice = cannotTell(`with \`${field}\` and \`${other}\``);
      yield { notice, present: [field, other], severity: "possible" };
    }
  }
  const taken = upcaster.compute ? removedFields(upcaster) : [];
  const renamed = taken.map((field): string => Reflect.get(upcaster.rename ?? {}, field) ?? field);
  if (taken.length > 0 && renamed.every((field) => field in properties && !required.includes(field))) {
    const notice = `the upcaster \`${from}\` computes nothing for old events without ${taken.join(", ")}: give it a \`version\``;
    yield { notice, absent: [...taken, ...replacements], severity: "likely" };
  }
}
