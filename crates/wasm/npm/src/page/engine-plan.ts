// Decides what the engine of an `Everview` gets, and where it runs.

import { decidersOf } from "../app/deciders.js";
import { functionNames } from "../app/imported-functions.js";
import { derivedOnes, inPlaceRefusal, withVersions } from "../app/versions.js";
import { coded } from "../border.js";
import { type Definitions, definitionsOf, type Upcasters } from "../definitions.js";
import type { ContextDecider } from "../exports.js";
import type { PageWorker } from "../platform.js";
import type { OpenOptions } from "./options.js";

export interface EnginePlan {
  definitions: Definitions;
  deciders: readonly ContextDecider[];
  worker: boolean | PageWorker;
}

/** Returns the plan for the options of `open`. Functions cannot be passed to a worker: it has to import them. */
export function planOf({ app, worker = true, ...given }: OpenOptions): EnginePlan {
  if (app && (given.views ?? given.upcasters ?? given.deciders)) {
    throw coded(
      "argument-invalid",
      "expected either the result of `defineApp` for `app`, or `views`, `upcasters` and `deciders`",
    );
  }
  if (app && "default" in app && !app.views)
    throw coded("argument-invalid", "expected an application for `app`, found a module: pass its `default` export");
  const deciders = app ? decidersOf(app) : (given.deciders ?? []);
  const definitions = app
    ? definitionsOf(app.views, upcastersOf(app.upcasters), app.tables)
    : definitionsOf(given.views, upcastersOf(given.upcasters));
  definitions.hasEventSchemas = app?.events !== undefined;
  definitions.eventTypes = Object.keys(app?.events ?? {});
  if (typeof app?.views === "object" || app?.tables) {
    definitions.ofNode = JSON.stringify({ ...JSON.parse(`${definitions.text}`), slices: app.slices });
  }
  if (definitions.projectors.length + deciders.length === 0) return { definitions, deciders, worker };
  if (!app || typeof worker !== "object") return { definitions, deciders, worker: false };
  return { definitions: { ...definitions, projectors: [], imported: functionNames(app) }, deciders: [], worker };
}

/** Returns the upcasters with their derived versions. Throws for one whose version cannot be derived. */
export function upcastersOf(upcasters: Upcasters | undefined): Upcasters | undefined {
  if (!upcasters) return upcasters;
  for (const from of derivedOnes(upcasters)) {
    const refusal = inPlaceRefusal(from, upcasters[from]);
    if (refusal) throw coded("definitions-invalid", refusal);
  }
  return withVersions(upcasters);
}
