// Finds the mistakes of an application that a node would take, or would find only at its release.

import { eventSchemas } from "../../app/json-schema.js";
import { listed, tablesOf, unknownNames } from "../../app/unknown-names.js";
import { versionNotices } from "../../app/version-ambiguities.js";
import { definitionsOf } from "../../definitions.js";
import { inferViews } from "../types/view-types.js";
import { lostGroups } from "./lost-groups.js";
import { pageViewsOf } from "./page-views.js";
import { type LoadedApp, loadInSandbox } from "./sandbox.js";

/** The calls that fail in a node. */
const UNAVAILABLE =
  /^async\b|\b(Math\.random|localeCompare|toLocale\w+)(?=\()|(?<![.\w])(Intl\.\w+|crypto\.\w+|fetch|setTimeout)(?=\()/;

/** Texts and comments in the code of a function. */
const NO_CODE = /"(\\.|[^"\\\n])*"|'(\\.|[^'\\\n])*'|\/\/.*|\/\*[\s\S]*?\*\//g;

/** Returns the mistakes in the text of a built module. Throws if a node could not load it. */
export async function lintApp(
  text: string,
  folder: string,
): Promise<Record<"errors" | "warnings" | "pageViews", string[]>> {
  const loaded = loadInSandbox(text, folder);
  const { app } = loaded;
  const { errors, warnings, outlines } = await inSql(loaded);
  const ofPages = pageViewsOf(app, outlines);
  const mistakes = [...errors, ...unknownNames(app), ...inRules(loaded, text), ...versionNotices(app, "refused")];
  const doubts = app.events ? warnings : unmatchedEvents(loaded);
  return {
    errors: [...mistakes, ...ofPages.errors],
    warnings: [...doubts, ...versionNotices(app), ...lostGroups(loaded), ...ofPages.warnings],
    pageViews: ofPages.names,
  };
}

async function inSql({ app, definitions }: LoadedApp) {
  const schemas = eventSchemas(app.events);
  try {
    const { warnings, outlines } = await inferViews({ ...definitionsOf(app.views), text: definitions }, schemas);
    return { errors: [], warnings, outlines };
  } catch (error) {
    return { errors: [(error as Error).message], warnings: [], outlines: [] };
  }
}

/** Returns the types that the code of decide functions gives to events, as far as it spells them out. */
function writtenTypes({ app: { deciders = [] } }: LoadedApp): string[] {
  const code = deciders.flatMap(({ decide }) => Object.values(decide)).join();
  return Array.from(
    code.matchAll(/(?<!= |\w: |\w: \[\s*)\{\s*type: "([^"]+)",\s*data\b|(?:=>|return|\?) \[\s*\{ type: "([^"]+)" \}/g),
    (found) => found[1] ?? found[2],
  );
}

function* inRules(loaded: LoadedApp, text: string): Generator<string> {
  const { commands = {}, deciders = [], events } = loaded.app;
  for (const type of Object.keys(commands)) {
    if (!deciders.some(({ decide }) => Object.hasOwn(decide, type))) yield `the command \`${type}\` has no decider`;
  }
  for (const type of new Set(writtenTypes(loaded))) {
    if (events && !Object.hasOwn(events, type)) yield `a decider writes \`${type}\`, which is not among \`events\``;
  }
  for (const [name, code] of deciders.flatMap(({ evolve, decide }) => Object.entries({ evolve, ...decide }))) {
    const call = String(code).replace(NO_CODE, "").match(UNAVAILABLE)?.[0];
    // If the module used the global too, esbuild would have renamed its own function.
    if (call && !new RegExp(`\\b(const|let|var|function) ${call.split(".")[0]}\\b`).test(text))
      yield `\`${name}\` uses \`${call}\`, which rules cannot: send the value with the command`;
  }
}

/** Yields the events that no view reads, if a view waits for one that no decider names. One of them is misspelt then. */
function* unmatchedEvents(loaded: LoadedApp): Generator<string> {
  const { deciders = [], upcasters = {} } = loaded.app;
  const code = deciders.flatMap(({ decide }) => Object.values(decide)).join();
  const read = new Set(tablesOf(loaded.app).flatMap(([, { on }]) => Object.keys(on).flatMap(listed)));
  const unwritten = [...read].filter((type) => type !== "*" && !code.includes(JSON.stringify(type)));
  for (const type of new Set(unwritten.length > 0 ? writtenTypes(loaded) : [])) {
    if (!read.has(type) && !(type in upcasters))
      yield `no view reads \`${type}\`, and no decider writes ${unwritten.join(", ")}: is one misspelt?`;
  }
}
