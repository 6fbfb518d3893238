// The package for Rollup without `browser: true`. Rollup refuses to write one file if a module is only imported
// dynamically, so this has the parts of the engine from the start.

import * as beside from "./beside.js";
import * as inquired from "./inquired.js";
import { parts, zonePart } from "./parts.js";
import * as script from "./script.js";
import * as wasm from "./wasm.js";
import * as zones from "./zonedata.js";

Object.assign(parts, {
  wasm: async () => wasm,
  inquired: async () => inquired,
  script: async () => script,
  beside: async () => beside,
});
zonePart.load = async () => zones;

export * from "./everview.js";
