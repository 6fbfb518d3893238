// Returns the WebAssembly that `wasm.js`, `inquired.js` and `seldom.js` carry as text. `build.mjs` writes these files.
//
// Each frequent byte is one letter, and each other byte is two. Unlike base64, this leaves a text that
// gzip and Brotli make as small as the module itself.

/** Bytes as text. */
export interface Part {
  size: number;
  /** The values of bytes, the most frequent one first. */
  bytes: readonly number[];
  letters: string;
  text: string;
}

/** The last instruction of a function. After zeros, it ends one that traps. */
const END = 0x0b;

/** An empty custom section with the name `partial`, by which `load.ts` knows a module that cannot answer inquiries. */
const PARTIAL = [0, 8, 7, 112, 97, 114, 116, 105, 97, 108];

/** Returns the bytes of the module. Without both further parts, it serves only an `Everview`. `load.ts` adds the time zones. */
export function unpack({ gaps, part }: typeof import("./wasm.js"), parts: { inquired?: Part; seldom?: Part } = {}): Uint8Array<ArrayBuffer> {
  const [common, mark] = [bytesOf(part), parts.inquired ? [] : PARTIAL];
  const functions: Record<string, Uint8Array | undefined> = { inquired: parts.inquired && bytesOf(parts.inquired), seldom: parts.seldom && bytesOf(parts.seldom) };
  const size = gaps.reduce((sum, [start, end]) => sum + end - start, common.length);
  const module = new Uint8Array(size + mark.length);
  let [at, missing] = [0, 0];
  for (const [start, end, name] of gaps) {
    module.set(common.subarray(at - missing, start - missing), at);
    module[end - 1] = END;
    module.set(functions[name]?.subarray(0, end - start) ?? [], start);
    functions[name] = functions[name]?.subarray(end - start);
    [at, missing] = [end, missing + end - start];
  }
  module.set(common.subarray(at - missing), at);
  module.set(mark, size);
  return module;
}

function bytesOf({ size, bytes, letters, text }: Part): Uint8Array {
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
