// Returns the WebAssembly that `wasm.js` and `seldom.js` carry as text. `build.mjs` writes these files.
//
// The numbers after instructions are kept apart from them, in a lane for each kind. So instructions repeat more
// often, and gzip saves a sixth. Within a lane, byte-pair encoding merges common neighbours into one symbol, which
// saves another twentieth. Each frequent symbol is one letter, and each other symbol is two. Unlike base64, this
// leaves a text that gzip and Brotli make as small as the symbols themselves.

/** Bytes as text. */
interface Written {
  size: number;
  /** The symbols from 256 on, each as two earlier ones. The first 256 are the bytes. */
  merges: readonly (readonly [number, number])[];
  /** The symbols that occur, the most frequent one first. */
  ranked: readonly number[];
  /** The number of letters that are a symbol by themselves. The others begin pairs. */
  singles: number;
  text: string;
}

/** A part of the module. */
export interface Part {
  letters: string;
  /** The code. The first lane has the instructions. */
  lanes: readonly Written[];
  /** For each instruction, the lanes of the numbers after it. */
  operands: readonly (readonly number[])[];
  /** The lanes that take the place of `CONSTANTS`, by the instruction after the constant. */
  constantLanes: readonly number[];
  /** The bytes after the code. */
  rest: Written;
}

/** The exports of `wasm.js`. The package has no declarations of that file, so none may refer to it. */
interface PackedModule {
  /** The functions of `seldom.js`: for each, the number of bytes since the last one, and its own. */
  gaps: readonly (readonly [skipped: number, length: number])[];
  part: Part;
}

/** The last instruction of a function. After zeros, it ends one that traps. */
const END = 0x0b;

/** The lane of constants whose use says nothing about their values. */
const CONSTANTS = 1;

/** Returns the bytes of the module. Without `seldom`, it serves only an `Everview`. */
export function unpack({ gaps, part }: PackedModule, seldom?: Part): Uint8Array<ArrayBuffer> {
  let common = bytesOf(part);
  let functions = seldom && bytesOf(seldom);
  const module = new Uint8Array(gaps.reduce((sum, [, length]) => sum + length, common.length));
  let at = 0;
  for (const [skipped, length] of gaps) {
    module.set(common.subarray(0, skipped), at);
    common = common.subarray(skipped);
    at += skipped + length;
    module[at - 1] = END;
    if (functions) module.set(functions.subarray(0, length), at - length);
    functions = functions?.subarray(length);
  }
  module.set(common, at);
  return module;
}

function bytesOf({ letters, lanes, operands, constantLanes, rest }: Part): Uint8Array {
  const code = lanes.reduce((sum, { size }) => sum + size, 0);
  const dealt = new Uint8Array(code);
  const module = new Uint8Array(code + rest.size);
  // The offset in `dealt` of each lane's next byte.
  const next = new Int32Array(lanes.length + 1);
  for (const [at, lane] of lanes.entries()) {
    read(lane, letters, dealt.subarray(next[at]));
    next[at + 1] = next[at] + lane.size;
  }
  read(rest, letters, module.subarray(code));
  for (let to = 0; to < code; ) {
    module[to] = dealt[next[0]++];
    const own = operands[module[to++]];
    for (let at = 0; at < own.length; at += 1) {
      const lane = own[at] === CONSTANTS ? constantLanes[next[0] < lanes[0].size ? dealt[next[0]] : 0] : own[at];
      // All bytes of a number but its last have the highest bit.
      for (let hasMore = true; hasMore && to < code; hasMore = module[to++] > 127) module[to] = dealt[next[lane]++];
    }
  }
  return module;
}

function read({ size, merges, ranked, singles, text }: Written, letters: string, bytes: Uint8Array): void {
  const numbers = new Uint8Array(128);
  Array.from(letters, (letter, number) => (numbers[letter.charCodeAt(0)] = number));
  const symbols = Array.from({ length: 256 }, (_, byte) => [byte]);
  for (const [first, second] of merges) symbols.push(symbols[first].concat(symbols[second]));
  const words = ranked.map((symbol) => symbols[symbol]);
  const starts = new Int32Array(words.length + 1);
  for (const [rank, word] of words.entries()) starts[rank + 1] = starts[rank] + word.length;
  const alphabet = { numbers, singles, radix: letters.length, joined: Uint8Array.from(words.flat()), starts };
  decode(text, alphabet, bytes.subarray(0, size));
}

/** The meaning of letters. With only numbers and typed arrays, the loop is compiled once for all lanes. */
interface Alphabet {
  /** The number of each letter, by its character code. */
  numbers: Uint8Array;
  singles: number;
  radix: number;
  /** The bytes of all symbols in the order of their ranks, and the offset of each. */
  joined: Uint8Array;
  starts: Int32Array;
}

function decode(text: string, { numbers, singles, radix, joined, starts }: Alphabet, bytes: Uint8Array): void {
  for (let from = 0, to = 0; to < bytes.length; ) {
    let rank = numbers[text.charCodeAt(from++)];
    if (rank >= singles) rank = singles + (rank - singles) * radix + numbers[text.charCodeAt(from++)];
    for (let at = starts[rank], end = starts[rank + 1]; at < end; at += 1) bytes[to++] = joined[at];
  }
}
