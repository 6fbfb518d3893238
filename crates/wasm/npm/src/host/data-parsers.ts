// Parses the data that deciders and function views get. With `bigints`, large integers stay exact. Without it, they
// are rounded, and `ignored` names the function that got one.

import { findRounded, jsonCodecOf } from "../app/exact-json.js";
import type { ContextDecider, Projector } from "../exports.js";

export type ParseData = (text: string) => unknown;

export class DataParsers {
  hasBigints = false;
  /** The first rounded integer of each view and decider. */
  #rounded = new Map<string, string>();

  /** Returns a function view with the `~parse` that `projector.js` and projections call. */
  addToView(name: string, view: Projector): Projector {
    // Spreading alone would miss the methods of a class.
    const { key, columns, events, project, on } = view as Projector & Record<string, unknown>;
    const parsing = { ...view, key, columns, events, project, on, "~parse": this.#parserFor(`the view \`${name}\``) };
    return parsing as Projector;
  }

  /** Returns a decider with the `~parse` that `decider.js` calls. */
  addToDecider(decider: ContextDecider): ContextDecider {
    // The engine says what is wrong with a decider.
    if (Object(decider) !== decider) return decider;
    const { source, initial, evolve, decide } = decider;
    const parse = this.#parserFor(`the decider \`${source}\``);
    const parsing = { ...decider, source, initial, evolve, decide, "~parse": parse };
    return parsing;
  }

  notices(): string[] {
    const advice = "add `bigints: true` to `defineApp`, or write such integers as strings";
    return Array.from(this.#rounded, ([reader, integer]) => `${reader} gets the integer ${integer} rounded: ${advice}`);
  }

  #parserFor(reader: string): ParseData {
    if (this.hasBigints) return jsonCodecOf({ bigints: true }).parse;
    return (text) => {
      const integer = this.#rounded.has(reader) ? undefined : findRounded(text);
      if (integer) this.#rounded.set(reader, integer);
      return JSON.parse(text);
    };
  }
}
