// The package for Node.js, where the data of time zones costs no download.

import "./zones.js";

export * from "./everview.js";
