import type { Part } from "./unpack.js";

/** The functions that `wasm.js` lacks and `inquiries.ts` needs, one after the other. */
export const part: Part;
