// The parts of the engine as static imports.

import * as beside from "./beside.js";
import * as pageSide from "./page-side.js";
import { parts } from "./parts.js";
import * as script from "./script.js";
import * as wasm from "./wasm.js";

/** Lets every `Everview` use these, and import nothing dynamically. */
export function inlineParts(): void {
  Object.assign(parts, {
    wasm: async () => wasm,
    script: async () => script,
    beside: async () => beside,
    pageSide: async () => pageSide,
  });
}
