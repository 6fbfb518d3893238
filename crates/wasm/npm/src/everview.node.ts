// The package for Node.js, where the engine costs no download. It compiles the module's file. Importing and unpacking
// the copy in its scripts takes longer than all the rest, so that is only a fallback.

import type { DecideOptions, Decision } from "./app/backend-decision.js";
import type { App } from "./app.js";
import { type Input, whole } from "./compile.js";
import { installExactData } from "./engine/exact-data.js";
import { loadOnce } from "./load.js";
import { MODULE_BYTES } from "./module-size.js";
import { unpack } from "./unpack.js";

export * from "./client-api.js";
export { connect } from "./connect.js";
export * from "./exports.js";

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
    return bytes?.length === MODULE_BYTES ? bytes : undefined;
  } catch {
    return undefined;
  }
}

async function findModule(): Promise<Uint8Array> {
  return readModule() ?? unpack(await import("./wasm.js"), (await import("./seldom.js")).part);
}

whole.replacement = findModule;

/** Loads the engine, like the `init` of `index.ts`. */
export function init(input?: Input | Promise<Input>): Promise<void> {
  installExactData();
  return loadOnce(() => whole.compile(() => input ?? (whole.replacement ?? findModule)()));
}

/** Decides a command, like the `decide` of `everview.ts`. */
export async function decide(app: App, command: unknown, options: DecideOptions): Promise<Decision> {
  // Node.js loads each script by itself, and only backends need these.
  const [{ decideCommand }] = await Promise.all([import("./engine/backend-decider.js"), init()]);
  return decideCommand(app, command, options);
}
