// The one way in which an `Everview` reads events from bytes or text: those of `add`, of a server's messages and of
// the local log. The form of an input is detected once, and the module gets it in bounded slices.

import { coded, takeBytes } from "../border.js";
import { newId } from "../events.js";
import { Reader } from "../exports.js";
import type { AddOptions, InputForm, InputPart } from "../messages/input.js";
import type { Added } from "../messages/news.js";
import { endInput, holdPart, type LocalSteps, orderInput, plainReader, readPart, setIdPrefix } from "./bindings.js";
import type { HostedEngine } from "./hosted-engine.js";
import { InputDecoder } from "./input-decoder.js";

let encoder: TextEncoder | undefined;

export function bytesOf(part: InputPart): Uint8Array {
  if (typeof part !== "string") return takeBytes(part, "events") as Uint8Array;
  encoder ??= new TextEncoder();
  return encoder.encode(part);
}

export class InputReader {
  /** True if the program wants the readable records even if others are refused. */
  readonly skipsRefused: boolean;
  readonly undo: AddOptions["undo"];
  /** True once it has held bytes. The events of a program arrive as text. */
  isFile = false;
  #engine: HostedEngine;
  #reader: Reader;
  /** None while there is neither an encoding nor a byte. */
  #decoder: InputDecoder | undefined;
  /** True if its name tells its rows from those of other files. */
  #isNamed: boolean;

  /** Only an input of `add` has a `log`. The events of a `local` one may meet those of another device. */
  constructor(engine: HostedEngine, form: InputForm, log?: "local" | "memory") {
    this.#engine = engine;
    const { skipRefused, order, encoding, undo, ...options }: AddOptions = (form !== "plain" && form) || {};
    const { mapping, name } = options;
    if (order !== undefined && order !== "time" && order !== "file") {
      throw coded("argument-invalid", `expected "time" or "file" for \`order\`, found "${order}"`);
    }
    if (encoding !== undefined) this.#decoder = new InputDecoder(encoding);
    this.undo = undo;
    this.skipsRefused = skipRefused === true;
    this.#reader = form === "plain" ? plainReader() : new Reader(options);
    if (log && order !== "file") orderInput(this.#reader, order === "time");
    this.#isNamed = Boolean(mapping && name && !mapping.id);
    // Rows without ids get their numbers, so equal ones in the same line of two files would count as duplicates.
    // A name is their source, unless they have their own.
    if (this.#isNamed) setIdPrefix(this.#reader, mapping?.source ? `${name}#` : "");
    // Plain numbers take less time and memory, and in an empty log they repeat nothing.
    else if (mapping && (log === "local" || engine.head > 0)) setIdPrefix(this.#reader, `${newId()}#`);
  }

  /** Returns true if no record was refused so far. */
  read(part: InputPart): boolean {
    let isWhole = true;
    for (const bytes of this.#decoded(part)) isWhole = readPart(this.#engine, this.#reader, bytes);
    return isWhole;
  }

  #decoded(part: InputPart): Iterable<Uint8Array> {
    if (typeof part === "string") return [bytesOf(part)];
    this.#decoder ??= new InputDecoder(undefined);
    return this.#decoder.decode(bytesOf(part), false);
  }

  /** Returns the bytes that the decoder still has at the end. */
  #rest(): Iterable<Uint8Array> {
    const decoder = this.#decoder;
    this.#decoder = undefined;
    return decoder?.decode(new Uint8Array(), true) ?? [];
  }

  free(): void {
    this.#reader.free();
  }

  /** Reads the last parts, and returns what the whole input has added. */
  end(parts: readonly InputPart[]): Added {
    try {
      for (const part of parts) this.read(part);
      for (const bytes of this.#rest()) readPart(this.#engine, this.#reader, bytes);
      return endInput(this.#engine, this.#reader);
    } finally {
      this.free();
    }
  }

  /** Throws `event-invalid` or `id-taken` for the first refused record of a result, or `input-ambiguous`. */
  requireWhole({ refused, refusals: [first], guess }: Added): void {
    if (this.skipsRefused || (refused === 0 && !guess)) return;
    if (refused === 0) throw coded("input-ambiguous", `nothing was added: ${guess}`);
    const record = first ? `line ${first.line} is refused: ${first.reason}: ${first.excerpt}` : "a record is refused";
    if (first?.code !== "id-taken") throw coded("event-invalid", `nothing was added, since ${record}`);
    const cause = this.#isNamed ? "another file had this `name`, and " : "";
    throw coded("id-taken", `nothing was added, since ${cause}${record}`);
  }

  /** Throws `input-ambiguous` if the times contradict the order. No record is at fault, so `skipRefused` does not help. */
  requireOrder({ disorder }: Added): void {
    if (disorder) throw coded("input-ambiguous", `nothing was added: ${disorder}`);
  }

  /** Holds a part for `draft`. Throws as `requireWhole` does at the first unreadable record, since a stream may never end. */
  hold(part: InputPart): void {
    this.isFile ||= typeof part !== "string";
    this.#holdAll(this.#decoded(part));
  }

  #holdAll(slices: Iterable<Uint8Array>): void {
    for (const bytes of slices) {
      const soFar = holdPart(this.#reader, bytes, this.isFile) as Added | undefined;
      if (soFar) this.requireWhole(soFar);
    }
  }

  /** Returns the record of the parts that it holds, and what that adds. Throws as `requireWhole` does. */
  draft(steps: LocalSteps): [record: string | undefined, added: Added] {
    this.#holdAll(this.#rest());
    const draft = steps.draftInput(this.#engine, this.#reader) as [string | undefined, Added];
    this.requireWhole(draft[1]);
    this.requireOrder(draft[1]);
    return draft;
  }
}
