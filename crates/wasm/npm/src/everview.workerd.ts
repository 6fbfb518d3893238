// The package for Cloudflare Workers. They compile no bytes, but import a file as a compiled module.

import { whole } from "./compile.js";
// @ts-expect-error Only their bundlers know what this import gives.
import module from "./everview_bg.wasm";

whole.replacement = () => module;

export * from "./everview.js";
