// Decides what the engine of an `Everview` gets.

import { decidersOf } from "../../app/deciders.js";
import { withDerivedVersions } from "../../app/derived-versions.js";
import { functionNames } from "../../app/imported-functions.js";
import type { Definitions } from "../../definitions.js";
import type { ContextDecider } from "../../exports.js";
import type { OpenOptions } from "../options.js";

interface EnginePlan {
  definitions: Definitions;
  deciders: readonly ContextDecider[];
}

/** Returns the plan for the options of `open`. Functions cannot be passed to the program's worker: it imports them. */
export function planOf(options: OpenOptions, given: Definitions, hasOwnWorker: boolean): EnginePlan {
  const { app } = options;
  const deciders = app ? decidersOf(app) : (options.deciders ?? []);
  const definitions: Definitions = {
    ...withDerivedVersions(given, (app ?? options).upcasters),
    hasEventSchemas: app?.events !== undefined,
    eventTypes: Object.keys(app?.events ?? {}),
  };
  if (typeof app?.views === "object" || app?.tables) {
    definitions.ofNode = JSON.stringify({ ...JSON.parse(`${definitions.text}`), slices: app.slices });
  }
  if (!app || !hasOwnWorker || definitions.projectors.length + deciders.length === 0) return { definitions, deciders };
  return { definitions: { ...definitions, projectors: [], imported: functionNames(app) }, deciders: [] };
}
