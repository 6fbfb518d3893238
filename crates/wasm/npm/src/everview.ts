/** @module everview */

import type { DecideOptions, Decision } from "./app/backend-decision.js";
import type { App } from "./app.js";
import { decideCommand } from "./engine/backend-decider.js";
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

/**
 * Decides a command in your own backend, by the rules that pages predict it with: its version, conversions, schema,
 * upcasters and decider. It stores nothing. A command that is malformed, unknown or invalid is rejected.
 *
 * Throws `command-undecided` if a rule throws, `argument-invalid` if it reads an option that is missing, and whatever
 * `events`, `row` or `rows` throw.
 *
 * @example
 * const decision = await decide(app, request.body, { user: session.user, events: (stream) => store.read(stream) });
 * if ("rejected" in decision) return response.status(422).send(decision.rejected);
 * await store.append(decision.events);
 */
export async function decide<Module extends App>(
  app: Module,
  command: unknown,
  options: DecideOptions,
): Promise<Decision<Module>> {
  await init();
  return (await decideCommand(app, command, options)) as Decision<Module>;
}
