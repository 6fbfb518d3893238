// The package for Node.js, where the engine costs no download.

import "./whole.js";

export * from "./everview.js";
