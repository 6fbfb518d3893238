// Puts the parts of the engine into the importing script. Rollup refuses to write one file if a module is only imported
// dynamically.
//
// No export condition tells Rollup from the bundlers that split by themselves. So `sideEffects` names this file as
// `@(whole).js`, a pattern that only Rollup's matcher knows, and the others drop it as unused. Vite has that matcher too,
// and drops the branch below, with the condition of `parts.ts`.

import * as beside from "./beside.js";
import { parts, zonePart } from "./parts.js";
import * as script from "./script.js";
import * as wasm from "./wasm.js";
import * as zones from "./zonedata.js";

if (!(import.meta.env?.SSR === false && import.meta.env?.MODE !== "test" && !import.meta.hot)) {
  Object.assign(parts, {
    wasm: async () => wasm,
    script: async () => script,
    beside: async () => beside,
  });
  zonePart.load = async () => zones;
}
