// Functions cannot be posted to a worker. It imports the application itself, and the page only names its functions.

import type { App } from "../app.js";
import { coded } from "../border.js";
import { type Definitions, definitionsOf } from "../definitions.js";
import type { ContextDecider } from "../exports.js";
import { decidersOf } from "./deciders.js";

/** Returns the definitions with the functions that the worker has imported, and its deciders. */
export function withImported(definitions: Definitions, app: App | undefined): [Definitions, readonly ContextDecider[]] {
  const names = app ? functionNames(app) : "no application";
  if (!app || names !== definitions.imported) {
    const hint = 'its file must call `serve(app)` of "everview/worker"';
    throw coded(
      "argument-invalid",
      `expected a worker with ${definitions.imported}, found one with ${names || "no function"}: ${hint}`,
    );
  }
  return [{ ...definitions, projectors: definitionsOf(app.views).projectors }, decidersOf(app)];
}

export function functionNames({ views, deciders = [] }: App): string {
  const commands = deciders.flatMap((decider) => Object.keys(decider?.decide ?? {}));
  return [...definitionsOf(views).projectors.map(([name]) => name), ...commands].join(", ");
}
