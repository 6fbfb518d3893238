// The one way in which an `Everview` reads events from bytes or text: those of `add`, of a server's messages and of
// the local log. The form of an input is detected once, and the module gets it in bounded slices.

import { coded, takeBytes } from "../border.js";
import { newId } from "../events.js";
import { Reader } from "../exports.js";
import type { AddOptions, InputForm, InputPart } from "../messages/input.js";
import type { Added } from "../messages/news.js";
import { draftInput, endInput, plainReader, readPart, setIdPrefix } from "./bindings.js";
import type { HostedEngine } from "./hosted-engine.js";

let encoder: TextEncoder | undefined;

export function bytesOf(part: InputPart): Uint8Array {
  if (typeof part !== "string") return takeBytes(part, "events") as Uint8Array;
  encoder ??= new TextEncoder();
  return encoder.encode(part);
}

export class InputReader {
  /** True if the program wants the readable records even if others are refused. */
  readonly skipsRefused: boolean;
  #engine: HostedEngine;
  #reader: Reader;
  /** True if its records may lack ids, and no name tells it from another input. */
  #isAnonymous: boolean;

  constructor(engine: HostedEngine, form: InputForm) {
    this.#engine = engine;
    const { skipRefused, ...options }: AddOptions = (form !== "plain" && form) || {};
    this.skipsRefused = skipRefused === true;
    this.#reader = form === "plain" ? (plainReader() as Reader) : new Reader(options);
    this.#isAnonymous = Boolean(options.mapping) && !options.name;
    // Plain numbers take less time and memory, and in an empty log they repeat nothing.
    if (this.#isAnonymous && engine.head > 0) this.#makeIdsUnique();
  }

  /** Records without ids get their numbers, so equal ones in the same line of two files would count as duplicates. */
  #makeIdsUnique(): void {
    setIdPrefix(this.#reader, `${newId()}#`);
  }

  /** Returns true if no record was refused so far. */
  read(part: InputPart): boolean {
    return readPart(this.#engine, this.#reader, bytesOf(part));
  }

  free(): void {
    this.#reader.free();
  }

  /** Reads the last parts, and returns what the whole input has added. */
  end(parts: readonly InputPart[]): Added {
    try {
      for (const part of parts) this.read(part);
      return endInput(this.#engine, this.#reader);
    } finally {
      this.free();
    }
  }

  /** Throws `event-invalid` or `id-taken` for the first refused record of a result, or `input-ambiguous`. */
  requireWhole({ refused, refusals: [first], guess }: Added): void {
    if (this.skipsRefused || (refused === 0 && !guess)) return;
    if (refused === 0)
      throw coded(
        "input-ambiguous",
        `nothing was added: set \`mapping\`, \`timeFormat\` or \`decimalMark\` (${guess})`,
      );
    const record = first ? `line ${first.line} is refused: ${first.reason}: ${first.excerpt}` : "a record is refused";
    const message = `nothing was added, since ${record}`;
    throw first?.code === "id-taken" ? coded("id-taken", message) : coded("event-invalid", message);
  }

  /** Returns the events that a whole input would add, as lines. The log stays as it is. Throws as `requireWhole` does. */
  draft(parts: readonly InputPart[]): [lines: string, count: number, added: Added] {
    try {
      // An export may meet the records of another log.
      if (this.#isAnonymous) this.#makeIdsUnique();
      const draft = draftInput<Added>(this.#engine, this.#reader, parts.map(bytesOf));
      this.requireWhole(draft[2]);
      return draft;
    } finally {
      this.free();
    }
  }
}
