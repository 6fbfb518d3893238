// The package for Node.js, where the engine costs no download. It compiles the module's file, which is quicker than
// unpacking the copy in its scripts.

import "./whole.js";

import { whole } from "./compile.js";
import { part as seldom } from "./seldom.js";
import { sizeOf, unpack } from "./unpack.js";
import * as wasm from "./wasm.js";

/** The part of `process` that is used. Bundlers would stumble over an import. */
interface NodeProcess {
  getBuiltinModule?(name: "fs"): { readFileSync(file: URL): Uint8Array };
}

/** Returns the module's file. In a bundle, this script may have no such file beside it, or one of another build. */
function readModule(): Uint8Array | undefined {
  // With a name in place, bundlers would copy the file.
  const name = ["everview_bg", "wasm"].join(".");
  try {
    const files = (globalThis as { process?: NodeProcess }).process?.getBuiltinModule?.("fs");
    const bytes = files?.readFileSync(new URL(name, import.meta.url));
    return bytes?.length === sizeOf(wasm) ? bytes : undefined;
  } catch {
    return undefined;
  }
}

whole.replacement = () => readModule() ?? unpack(wasm, seldom);

export * from "./everview.js";
