import type { Part } from "./unpack.js";

/** The other functions that `wasm.js` lacks, one after the other. */
export const part: Part;
