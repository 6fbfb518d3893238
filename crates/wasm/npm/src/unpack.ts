// Returns the WebAssembly that `wasm.js` carries as text. `build.mjs` writes that file.
//
// Each frequent byte is one letter, and each other byte is two. Unlike base64, this leaves a text that
// gzip and Brotli make as small as the module itself.

import { bytes, letters, size, text } from "./wasm.js";

/** Returns the bytes of the module. */
export function unpack(): Uint8Array<ArrayBuffer> {
  const numbers = new Uint8Array(128);
  Array.from(letters, (letter, number) => (numbers[letter.charCodeAt(0)] = number));
  // The last two letters begin pairs.
  const singles = letters.length - 2;
  const module = new Uint8Array(size);
  for (let from = 0, to = 0; to < size; to += 1) {
    const first = numbers[text.charCodeAt(from++)];
    const rank = first < singles ? first : (first - singles + 1) * singles + numbers[text.charCodeAt(from++)];
    module[to] = bytes[rank];
  }
  return module;
}
