import { type Input, whole } from "./compile.js";
import { loadOnce } from "./load.js";
import { part as seldom } from "./seldom.js";
import { unpack } from "./unpack.js";
import * as wasm from "./wasm.js";

export type { Input };
export * from "./exports.js";

/**
 * Loads the engine. Everything in this package but `Everview` throws until this is done. Calling it again
 * changes nothing.
 *
 * @param input the WebAssembly module, if the one inside the package is not to be used
 */
export function init(input?: Input | Promise<Input>): Promise<void> {
  // If this function is written in place, the minifier of webpack 5.114 drops its call of `unpack`.
  const find = () => input ?? whole.replacement?.() ?? unpack(wasm, seldom);
  return loadOnce(() => whole.compile(find));
}
