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
 * Throws `not-loaded`. The input may be a URL, a `Response`, bytes or a `WebAssembly.Module`.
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
 * `command` is what `push` got, and may come from a request unchecked. A stored event that cannot be read also throws
 * `argument-invalid`, and an upcaster that fails `command-undecided`. The page then repeats such a command until you
 * deploy a fix, unless you respond with a rejection. In a rule, `Date.now()` is the real clock, so read `time` from its
 * context.
 *
 * With `writes`, the `subject` of an event may be another stream. Views, `unique`, `critical`, `slices` and reactions
 * have no part in the decision.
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
