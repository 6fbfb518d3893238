// Checks the parts of an application that say what its commands may do. `defineApp` and the server both run this file.

export const PARTS = ["views", "upcasters", "slices", "commands", "deciders", "reactions", "writes", "critical"];

interface Declarations {
  views?: unknown;
  deciders?: readonly { decide: object }[] | undefined;
  writes?: object | undefined;
  critical?: readonly string[] | undefined;
}

/** Calls `refuse` for the first mistake. A misspelt name would leave a view or a command without its rule. */
export function checkDeclarations(app: Declarations, refuse: (expected: string, found: unknown) => never): void {
  const { views, deciders = [], writes = {}, critical = [] } = app;
  if (Object(writes) !== writes) refuse("an object as `writes`", writes);
  for (const [type, reach] of Object.entries(writes)) {
    const isDecided = deciders.some((decider) => Object.hasOwn(decider?.decide ?? {}, type));
    if (!isDecided) refuse("a command with a decider in `writes`", type);
    if (reach !== "own-groups" && reach !== "any-group") refuse('"own-groups" or "any-group" in `writes`', reach);
  }
  if (!Array.isArray(critical)) refuse("a list of views as `critical`", critical);
  for (const name of critical) if (!Object.hasOwn(views ?? {}, name)) refuse("one of its views in `critical`", name);
}
