import type { Part } from "./unpack.js";

/** The module without the functions that `Everview` never runs, and without the data of time zones. */
export const part: Part;
/** The start and end of each of these pieces in the whole module. */
export const gaps: readonly [start: number, end: number, part: "seldom" | "zones"][];
