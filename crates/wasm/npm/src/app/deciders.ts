// The deciders of an application, as an engine takes them. The server runs this file too.

import { checker, eventChecker, refusal, unknownFields, type ValidationResult } from "./schema.js";
import { type Conversions, converted, versionedTypes } from "./versions.js";

interface Rules<Decider> {
  commands?: Readonly<Record<string, object>> | undefined;
  conversions?: Conversions | undefined;
  events?: Readonly<Record<string, object>> | undefined;
  writes?: object | undefined;
  deciders?: readonly Decider[] | undefined;
}

const UNKNOWN_FIELD = "its schema has no such field";

/** Returns the deciders with what `decider.js` needs of their application. */
export function decidersOf<Decider extends Record<"source" | "initial" | "evolve" | "decide", unknown>>(
  rules: Rules<Decider>,
): Decider[] {
  const { conversions, events, writes, deciders = [] } = rules;
  const shared = {
    "~check": commandChecker(rules),
    "~checkEvent": events && eventChecker(events),
    "~versions": (type: string) => versionedTypes(type, conversions),
    "~writes": writes,
  };
  return deciders.map((decider) => {
    // The engine says what is wrong with a decider.
    if (Object(decider) !== decider) return decider;
    const { source, initial, evolve, decide, alsoFromUsers } = decider as Decider & { alsoFromUsers?: unknown };
    return { ...({ source, initial, evolve, decide } as Decider), alsoFromUsers, ...shared };
  });
}

/** Returns the check for the data of a command in a version. For a reaction's row, the version is `Infinity`. */
export function commandChecker({ commands, conversions }: Rules<unknown>) {
  const check = checker(commands);
  return (type: string, data: unknown, version: number): ValidationResult => {
    const latest = converted(type, version, data, conversions);
    const checked = check(type, latest);
    // A row has more columns than its command needs.
    if (checked.problem !== undefined || version === Infinity) return checked;
    const unknown = unknownFields(latest, checked.value, (again) => check(type, again));
    return unknown.length > 0 ? refusal(unknown.map((field) => ({ field, reason: UNKNOWN_FIELD }))) : checked;
  };
}
