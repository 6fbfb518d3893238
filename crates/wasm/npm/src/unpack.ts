// Returns the WebAssembly that `wasm.js` and `seldom.js` carry as text. `build.mjs` writes these files.
//
// Each frequent byte is one letter, and each other byte is two. Unlike base64, this leaves a text that
// gzip and Brotli make as small as the bytes themselves. The numbers after instructions are kept apart from
// them, in a lane for each kind. So instructions repeat more often, and gzip saves another sixth.

/** Bytes as text. */
interface Written {
  size: number;
  /** The values of bytes, the most frequent one first. */
  bytes: readonly number[];
  text: string;
}

/** A part of the module. */
export interface Part {
  letters: string;
  /** The code. The first lane has the instructions. */
  lanes: readonly Written[];
  /** For each instruction, the lanes of the numbers after it. */
  operands: readonly (readonly number[])[];
  /** The bytes after the code. */
  rest: Written;
}

/** The exports of `wasm.js`. The package has no declarations of that file, so none may refer to it. */
interface PackedModule {
  gaps: readonly (readonly [number, number])[];
  part: Part;
}

/** The last instruction of a function. After zeros, it ends one that traps. */
const END = 0x0b;

/** Returns the bytes of the module. Without `seldom`, it serves only an `Everview`. */
export function unpack({ gaps, part }: PackedModule, seldom?: Part): Uint8Array<ArrayBuffer> {
  const common = bytesOf(part);
  let functions = seldom && bytesOf(seldom);
  const module = new Uint8Array(gaps.reduce((sum, [start, end]) => sum + end - start, common.length));
  let [at, missing] = [0, 0];
  for (const [start, end] of gaps) {
    module.set(common.subarray(at - missing, start - missing), at);
    module[end - 1] = END;
    if (functions) {
      module.set(functions.subarray(0, end - start), start);
      functions = functions.subarray(end - start);
    }
    [at, missing] = [end, missing + end - start];
  }
  module.set(common.subarray(at - missing), at);
  return module;
}

function bytesOf({ letters, lanes, operands, rest }: Part): Uint8Array {
  const code = lanes.reduce((sum, { size }) => sum + size, 0);
  const [dealt, taken] = [lanes.map((lane) => read(lane, letters)), new Uint32Array(lanes.length)];
  const module = new Uint8Array(code + rest.size);
  for (let to = 0; to < code; ) {
    module[to] = dealt[0][taken[0]++];
    for (const lane of operands[module[to++]]) {
      // All bytes of a number but its last have the highest bit.
      for (let hasMore = true; hasMore && to < code; hasMore = module[to++] > 127) {
        module[to] = dealt[lane][taken[lane]++];
      }
    }
  }
  module.set(read(rest, letters), code);
  return module;
}

function read({ size, bytes, text }: Written, letters: string): Uint8Array {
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
