// The package for bundlers. All but Rollup drop the first import.

import "./whole.js";

export * from "./everview.js";
