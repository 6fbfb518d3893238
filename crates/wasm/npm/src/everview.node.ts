// The package for Node.js, where the engine and the data of time zones cost no download.

import "./whole.js";
import "./zones.js";

export * from "./everview.js";
