// `everview/app`: describes an application. It has no engine, so pages, workers and servers can import the same module.

import { coded } from "./border.js";
import type { Upcasters, Views } from "./definitions.js";
import type { Decider } from "./exports.js";
import type { DataOf, Schema, Unknown } from "./typing.js";

export type { Condition, Sql } from "./condition.js";
export { type SqlValue, sql } from "./sql.js";
export type { AppTypes, Cells, Schema, TypesOf } from "./typing.js";

/** The queries that give streams and users their groups. Only a server uses them. */
export interface Slices {
  /** A `SELECT` of two columns: a stream and its group. */
  streams: string;
  /** A `SELECT` of two columns: a user and one of their groups. */
  members?: string | undefined;
}

/** An application. Each part may be left out. */
export interface App {
  /** By default, those of the server that is followed. */
  views?: Views | undefined;
  upcasters?: Upcasters | undefined;
  slices?: Slices | undefined;
  /** A schema for the data of each command. It gives the types; the data is not checked when the program runs. */
  commands?: Readonly<Record<string, Schema>> | undefined;
  deciders?: readonly Decider[] | undefined;
}

type Decision = ReturnType<Decider["decide"][string]>;

/** A decider for some of an application's commands. */
type DeciderOf<Commands> = [Commands] extends [object]
  ? Omit<Decider, "decide"> & {
      decide: {
        [Name in keyof Commands]?: (state: Unknown, data: DataOf<Commands>[Name & keyof DataOf<Commands>]) => Decision;
      };
    }
  : Decider;

const PARTS = ["views", "upcasters", "slices", "commands", "deciders"];

/**
 * Returns the application, with the types of its views and commands.
 *
 * Throws `argument-invalid` for an unknown part, and for a command that is decided but is not among `commands`.
 */
export function defineApp<const Given extends App["views"], Commands extends App["commands"]>(
  app: Pick<App, "upcasters" | "slices"> & {
    views?: Given;
    commands?: Commands;
    deciders?: readonly DeciderOf<Commands>[];
  },
): Omit<App, "views" | "commands"> & { views: Given; commands: Commands } {
  const refuse = (expected: string, found: unknown) => {
    throw coded("argument-invalid", `expected ${expected} for \`defineApp\`, found \`${found}\``);
  };
  if (app === null || typeof app !== "object") refuse("an object", app);
  const { commands, deciders = [] } = app as App;
  for (const part of Object.keys(app)) if (!PARTS.includes(part)) refuse(`only ${PARTS.join(", ")}`, part);
  if (!Array.isArray(deciders)) refuse("a list of deciders", typeof deciders);
  for (const [name, schema] of Object.entries(commands ?? {})) {
    if (!schema?.["~standard"]) refuse("a Standard Schema for each command", name);
  }
  for (const name of deciders.flatMap((decider) => Object.keys(decider?.decide ?? {}))) {
    if (commands && !Object.hasOwn(commands, name)) refuse(`deciders for ${Object.keys(commands).join(", ")}`, name);
  }
  return app as never;
}
