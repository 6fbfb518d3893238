// The one way in which an `Everview` reads events from bytes or text: those of `add`, of a server's messages and of
// the local log. The form of an input is detected once, and the module gets it in bounded slices.

import { takeBytes } from "../border.js";
import { draftInput, endInput, plainReader, readPart } from "../everview_bg.js";
import { Reader, type ReadOptions } from "../exports.js";
import type { Added } from "../messages/news.js";
import type { HostedEngine } from "./hosted-engine.js";

/** How an input is read. `plain` means lines that the package has written, whose times are RFC 3339. */
export type InputForm = ReadOptions | "plain" | undefined;

export type InputPart = Uint8Array | string;

let encoder: TextEncoder | undefined;

export function bytesOf(part: InputPart): Uint8Array {
  if (typeof part !== "string") return takeBytes(part, "events") as Uint8Array;
  encoder ??= new TextEncoder();
  return encoder.encode(part);
}

export class InputReader {
  #engine: HostedEngine;
  #reader: Reader;

  constructor(engine: HostedEngine, form: InputForm) {
    this.#engine = engine;
    this.#reader = form === "plain" ? (plainReader() as Reader) : new Reader(form);
  }

  read(part: InputPart): void {
    readPart(this.#engine, this.#reader, bytesOf(part));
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

  /** Returns the events that a whole input would add, as lines. The log stays as it is. */
  draft(parts: readonly InputPart[]): [lines: string, count: number, added: Added] {
    try {
      return draftInput(this.#engine, this.#reader, parts.map(bytesOf));
    } finally {
      this.free();
    }
  }
}
