// The deciders of an application, as an engine takes them.

import type { App } from "./app.js";
import type { ContextDecider } from "./exports.js";
import { checker } from "./schema.js";

/** Returns the deciders with the check of their data. By that property, an engine also knows to give them upcast events. */
export function decidersOf({ commands, writes, deciders = [] }: App): readonly ContextDecider[] {
  return deciders.map((decider) => {
    // The engine says what is wrong with a decider.
    if (Object(decider) !== decider) return decider;
    const { source, initial, evolve, decide } = decider;
    return { source, initial, evolve, decide, "~check": checker(commands), "~writes": writes };
  });
}
