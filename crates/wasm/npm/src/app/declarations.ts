// Checks the parts of an application that say what its commands may do. `defineApp` and the server both run this file.

import { type Conversions, latestVersion, plainType, versionedTypes } from "./versions.js";

/** The kinds of the parts, as `requireOptions` takes them. */
export const APP_PARTS = {
  views: "object or string",
  upcasters: "object",
  slices: "object",
  commands: "object",
  deciders: "array",
  reactions: "object",
  writes: "object",
  critical: "array",
  events: "object",
  conversions: "object",
  tables: "object",
  eventTables: "object",
  strict: "boolean",
};

interface Declarations {
  views?: unknown;
  deciders?: readonly { decide: object; alsoFromUsers?: readonly string[] | undefined }[] | undefined;
  events?: object | undefined;
  conversions?: Conversions | undefined;
  writes?: object | undefined;
  critical?: readonly string[] | undefined;
}

/** Calls `refuse` for the first mistake. A misspelt name would leave a view or a command without its rule. */
export function checkDeclarations(app: Declarations, refuse: (expected: string, found: unknown) => never): void {
  const { views, deciders = [], writes = {}, critical = [], events = {}, conversions = {} } = app;
  const isDecided = (type: string) => deciders.some((decider) => Object.hasOwn(decider?.decide ?? {}, type));
  for (const [type, schema] of Object.entries(events)) {
    if (!schema?.["~standard"]) refuse("a Standard Schema for each event", type);
  }
  for (const [name, convert] of Object.entries(conversions)) {
    const type = plainType(name);
    const version = Number(name.match(/\.v([1-9]\d*)$/)?.[1]);
    if (typeof convert !== "function") refuse("a function for each version in `conversions`", name);
    if (!isDecided(type)) refuse("a command with a decider in `conversions`", type);
    if (!(version < latestVersion(type, conversions)))
      refuse(`\`${type}.v1\`, \`${type}.v2\` and so on in \`conversions\``, name);
    const taken = versionedTypes(type, conversions).slice(1).find(isDecided);
    if (taken) refuse("no decider for a version that `conversions` makes", taken);
  }
  if (Object(writes) !== writes) refuse("an object as `writes`", writes);
  for (const [type, reach] of Object.entries(writes)) {
    if (!isDecided(type)) refuse("a command with a decider in `writes`", type);
    if (reach !== "own-groups" && reach !== "any-group") refuse('"own-groups" or "any-group" in `writes`', reach);
  }
  for (const decider of deciders) {
    const { alsoFromUsers = [], decide } = decider ?? {};
    if (!Array.isArray(alsoFromUsers)) refuse("a list of commands as `alsoFromUsers`", alsoFromUsers);
    for (const type of alsoFromUsers) {
      if (!Object.hasOwn(decide ?? {}, type)) refuse("a command of the same decider in `alsoFromUsers`", type);
    }
  }
  if (!Array.isArray(critical)) refuse("a list of views as `critical`", critical);
  for (const name of critical) if (!Object.hasOwn(views ?? {}, name)) refuse("one of its views in `critical`", name);
}
