import type { Part } from "./unpack.js";

/** The functions that `wasm.js` lacks, one after the other. */
export const part: Part;
