// The module with the code for inquiries. It is imported at the first one.

import { Compiled } from "./compile.js";
import { part } from "./inquired.js";
import type { Module } from "./platform.js";
import { unpack } from "./unpack.js";

const completed = new Compiled();

export const compiled = (): Promise<Module> => completed.compile(() => unpack({ inquired: part }));
