// Turns the bytes of a file into UTF-8, by its byte order mark or else by the option `encoding`.

import { coded } from "../border.js";

/** The bytes that are decoded at a time, since the length of a string is limited. */
const SLICE_BYTES = 1 << 20;

/** The length of the longest byte order mark. */
const MARK_BYTES = 3;

export class InputDecoder {
  #given: TextDecoder | undefined;
  /** The first bytes, while they may be the beginning of a mark. */
  #start: Uint8Array | undefined = new Uint8Array();
  /** None for UTF-8, in which the engine refuses single records. */
  #decoder: TextDecoder | undefined;

  constructor(label: string | undefined) {
    try {
      if (label !== undefined) this.#given = new TextDecoder(label, { fatal: true });
    } catch {
      throw coded("argument-invalid", `expected a label such as "windows-1252" for \`encoding\`, found "${label}"`);
    }
  }

  /** Yields the UTF-8 of the next bytes, and throws `event-invalid` if their encoding does not allow them. */
  *decode(part: Uint8Array, isLast: boolean): Generator<Uint8Array> {
    let bytes = part;
    if (this.#start) {
      if (this.#start.length > 0) {
        bytes = new Uint8Array(this.#start.length + part.length);
        bytes.set(this.#start);
        bytes.set(part, this.#start.length);
      }
      if (bytes.length < MARK_BYTES && !isLast) {
        // A stream may fill the same buffer again.
        this.#start = Uint8Array.from(bytes);
        return;
      }
      this.#start = undefined;
      const marked = markedEncoding(bytes);
      const decoder = marked ? new TextDecoder(marked, { fatal: true }) : this.#given;
      if (decoder?.encoding !== "utf-8") this.#decoder = decoder;
    }
    const decoder = this.#decoder;
    if (!decoder) {
      yield bytes;
      return;
    }
    for (let from = 0; from < bytes.length; from += SLICE_BYTES) {
      yield utf8Of(decoder, bytes.subarray(from, from + SLICE_BYTES));
    }
    if (isLast) yield utf8Of(decoder);
  }
}

function markedEncoding([first, second, third]: Uint8Array): string | undefined {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  if (first === 0xfe && second === 0xff) return "utf-16be";
  return first === 0xef && second === 0xbb && third === 0xbf ? "utf-8" : undefined;
}

/** Without bytes, the text ends. */
function utf8Of(decoder: TextDecoder, bytes?: Uint8Array): Uint8Array {
  try {
    return new TextEncoder().encode(decoder.decode(bytes, { stream: bytes !== undefined }));
  } catch {
    throw coded("event-invalid", `the input has bytes that are not ${decoder.encoding}`);
  }
}
