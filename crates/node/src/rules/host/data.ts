// The globals of browsers that only convert or copy data.

import { define, wellFormed } from "./define.js";

/** A character of UTF-8, or else the longest beginning of one, which stands for U+FFFD. Each letter is a byte. */
const SEQUENCE =
  /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]?|(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf]{0,2}|[\x80-\xff]/g;

class TextEncoder {
  readonly encoding = "utf-8";

  encode(text: unknown = "") {
    return Uint8Array.from(unescape(encodeURIComponent(wellFormed(text))), (letter) => letter.charCodeAt(0));
  }
}

class TextDecoder {
  readonly encoding = "utf-8";
  readonly fatal: boolean;
  readonly ignoreBOM: boolean;

  constructor(label = "utf-8", { fatal = false, ignoreBOM = false } = {}) {
    if (!/^utf-?8$/i.test(label)) throw new RangeError(`rules can decode only UTF-8, found ${label}`);
    this.fatal = fatal;
    this.ignoreBOM = ignoreBOM;
  }

  decode(input: ArrayBuffer | ArrayBufferView = new Uint8Array(), { stream = false } = {}) {
    if (stream) throw new TypeError("rules cannot decode with `stream`: pass all bytes at once");
    const bytes = ArrayBuffer.isView(input)
      ? new Uint8Array(input.buffer, input.byteOffset, input.byteLength)
      : new Uint8Array(input);
    const letters = Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
    const text = letters.replace(SEQUENCE, (sequence) => {
      try {
        return decodeURIComponent(escape(sequence));
      } catch {
        if (this.fatal) throw new TypeError("expected UTF-8, found other bytes");
        return "\ufffd";
      }
    });
    return this.ignoreBOM ? text : text.replace(/^\ufeff/, "");
  }
}

function clone(value: unknown, copies: Map<unknown, unknown>): unknown {
  if (typeof value === "function" || typeof value === "symbol")
    throw new TypeError(`a ${typeof value} cannot be cloned`);
  if (typeof value !== "object" || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  if (value instanceof Date) return new Date(value.getTime());
  if (value instanceof RegExp) return new RegExp(value);
  if (value instanceof ArrayBuffer || ArrayBuffer.isView(value)) return (value as Uint8Array).slice(0);
  const copy =
    value instanceof Map
      ? new Map()
      : value instanceof Set
        ? new Set()
        : Array.isArray(value)
          ? new Array(value.length)
          : {};
  copies.set(value, copy);
  for (const [key, part] of value instanceof Map || value instanceof Set ? value.entries() : Object.entries(value)) {
    const cloned = clone(part, copies);
    if (copy instanceof Map) copy.set(clone(key, copies), cloned);
    else if (copy instanceof Set) copy.add(cloned);
    // An assignment to `__proto__` would set no field.
    else Object.defineProperty(copy, key, { value: cloned, writable: true, enumerable: true, configurable: true });
  }
  return copy;
}

export function prepareData() {
  define(globalThis, "TextEncoder", TextEncoder);
  define(globalThis, "TextDecoder", TextDecoder);
  define(globalThis, "structuredClone", (value: unknown) => clone(value, new Map()));
}
