import type { Part } from "./unpack.js";

/** The module without the functions that `Everview` never runs. */
export const part: Part;
/** The start and end of each of these pieces in the whole module. */
export const gaps: readonly [skipped: number, length: number][];
