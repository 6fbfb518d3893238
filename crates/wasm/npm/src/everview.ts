/** @module everview */

import { installExactData } from "./engine/exact-data.js";
import { type Input, init as initModule } from "./index.js";

export * from "./client-api.js";
export { connect } from "./connect.js";
export * from "./index.js";

/**
 * Loads the engine. Everything in this package but `Everview` throws until this is done. Calling it again
 * changes nothing.
 *
 * @param input the WebAssembly module, if the one inside the package is not to be used
 */
export function init(input?: Input | Promise<Input>): Promise<void> {
  // The simulator shares `index.ts`, and has no engine.
  installExactData();
  return initModule(input);
}
