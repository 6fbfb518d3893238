// The deciders of an application, as an engine takes them. The server runs this file too.

import { checker, eventChecker } from "./schema.js";
import { type Conversions, converted, versionedTypes } from "./versions.js";

interface Rules<Decider> {
  commands?: Readonly<Record<string, object>> | undefined;
  conversions?: Conversions | undefined;
  events?: Readonly<Record<string, object>> | undefined;
  writes?: object | undefined;
  deciders?: readonly Decider[] | undefined;
}

/** Returns the deciders with what `decider.js` needs of their application. By `~check`, an engine also knows to give them upcast events. */
export function decidersOf<Decider extends Record<"source" | "initial" | "evolve" | "decide", unknown>>({
  commands,
  conversions,
  events,
  writes,
  deciders = [],
}: Rules<Decider>): Decider[] {
  const check = checker(commands);
  const shared = {
    "~check": (type: string, data: unknown, version: number) => {
      const latest = converted(type, version, data, conversions);
      const checked = check(type, latest);
      if (latest === data || checked.problem !== undefined) return checked;
      const field = lostField(data, latest, checked.value);
      return field === undefined ? checked : { field, problem: "a conversion writes it, but the schema leaves it out" };
    },
    "~checkEvent": events && eventChecker(events),
    "~versions": (type: string) => versionedTypes(type, conversions),
    "~writes": writes,
  };
  return deciders.map((decider) => {
    // The engine says what is wrong with a decider.
    if (Object(decider) !== decider) return decider;
    const { source, initial, evolve, decide } = decider;
    return { ...({ source, initial, evolve, decide } as Decider), ...shared };
  });
}

/** Returns a field that a conversion has added and the schema has left out, unless that has transformed the data. */
function lostField(sent: unknown, converted: unknown, checked: unknown): string | undefined {
  const [before, input, output] = [sent, converted, checked].map((it) => Object.keys(Object(it)));
  if (Object(checked).constructor !== Object || output.some((name) => !input.includes(name))) return undefined;
  return input.find((name) => !before.includes(name) && !output.includes(name));
}
