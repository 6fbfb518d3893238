// Puts the parts of the engine into the importing script. Rollup refuses to write one file if a module is only imported
// dynamically.
//
// No export condition tells Rollup from the bundlers that split by themselves. So `sideEffects` names this file as
// `@(whole).js`, a pattern that only Rollup's matcher knows, and the others drop it as unused. Vite has that matcher too,
// and drops the branch below, with the condition of `parts.ts`.

import { inlineParts } from "./inline.js";

if (!(import.meta.env?.SSR === false && import.meta.env?.MODE !== "test" && !import.meta.hot)) inlineParts();
