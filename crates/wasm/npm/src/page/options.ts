// The options of the calls of an `Everview`.

import { takeValue } from "../app/take-value.js";
import type { App } from "../app.js";
import { type OptionKinds, requireOptions } from "../border.js";
import type { Token } from "../browser/login.js";
import { type Definitions, definitionsOf, isProjector, type Upcasters, type Views } from "../definitions.js";
import type { Decider, Signal } from "../exports.js";
import type { SentCommand } from "../messages/backend.js";
import type { Keep } from "../messages/keep-option.js";
import type { Expected, ExpectedRow } from "../messages/news.js";
import type { UndoOption } from "../messages/offline-state.js";
import type { PageWorker } from "../platform.js";
import type { SavedRows } from "../query/initial-rows.js";

export interface OpenOptions {
  /**
   * The result of `defineApp`, in place of `views`, `upcasters` and `deciders`. If it has functions, the engine runs
   * beside them, unless `worker` is one whose file calls `serve(app)` of `everview/worker`.
   */
  app?: App | undefined;
  /**
   * The views: an object, or the text of a definitions file (TOML or JSON). By default, those of the Everview server
   * that is followed.
   */
  views?: string | Views | undefined;
  /** Converts events of old versions for `views` that are an object. */
  upcasters?: Upcasters | undefined;
  /** The rules that commands are decided by, as on the server. The engine then runs beside them, not in a worker. */
  deciders?: readonly Decider[] | undefined;
  /**
   * False to run the engine beside your code. By default, it runs in a worker where there is one. A page whose policy
   * refuses workers from a `blob:` can start one from the file `everview/worker.js`, and pass it.
   */
  worker?: boolean | PageWorker | undefined;
  /** The user for whom the events of an Everview server and unsent commands are stored, so that the page works offline. */
  keep?: Keep | undefined;
  /**
   * True for an application without a server. Its commands are final, and it has `undo`, `redo` and `export`. With `keep`,
   * each `send` and `add` is stored when it resolves, or throws `storage-failed`.
   */
  local?: boolean | undefined;
  /** The rows that came with the page, from `fetchRows` of `everview/rows`. They show until the engine has caught up. */
  rows?: readonly SavedRows[] | undefined;
}

export const OPEN_OPTIONS: OptionKinds<OpenOptions> = {
  app: "object",
  views: "string or object",
  upcasters: "object",
  deciders: "array",
  worker: "boolean or object",
  keep: "string or object",
  local: "boolean",
  rows: "array",
};

/** Returns the definitions of a program. Throws for a part that their text would lack, such as a function as a condition. */
export function takeDefinitions(
  { views, upcasters }: Pick<OpenOptions, "views" | "upcasters">,
  tables?: object,
): Definitions {
  for (const [name, view] of typeof views === "object" ? Object.entries(views ?? {}) : []) {
    if (!isProjector(view)) takeValue({ [name]: view });
  }
  return definitionsOf(views, takeValue(upcasters, "upcasters"), tables);
}

/** Returns a copy of the option `keep`, which is read for as long as a client lives. */
export function takeKeep(keep: Keep): Keep {
  if (typeof keep !== "object") return keep;
  requireOptions(keep, { user: "string", folder: "string" }, "keep");
  return { user: keep.user, folder: keep.folder };
}

export interface FollowOptions {
  token?: Token | undefined;
  signal?: Signal | undefined;
  start?: "first" | "snapshot" | undefined;
}

export const FOLLOW_OPTIONS: OptionKinds<FollowOptions> = {
  token: "string or function or null",
  signal: "AbortSignal or null",
  start: '"first" or "snapshot"',
};

export interface SendOptions<EventType extends string = string, Entry = Expected<EventType> | ExpectedRow> {
  /** The events or changes of rows that the command will presumably cause. They show until the server's arrive. */
  expect?: Entry | readonly Entry[] | undefined;
  /** In a local log, false keeps the command out of undo. Consecutive writes with the same text are one step. */
  undo?: UndoOption | undefined;
  key?: string | undefined;
  /**
   * Called once when this page has accepted the command, also offline: its schema and deciders have no objection, its
   * result shows, and with `keep` it is stored. The server may still refuse it. If only the server accepts it, this is
   * called just before `send` resolves.
   */
  onQueued?: (() => void) | undefined;
  /** Ends the wait and takes back what is shown. A command that was sent may still be done. */
  signal?: Signal | undefined;
}

export type PostOptions = SendOptions & { post?: (command: SentCommand) => Promise<unknown> };

export const SEND_OPTIONS: OptionKinds<PostOptions> = {
  expect: "object or array",
  undo: "boolean or string",
  key: "string",
  onQueued: "function",
  signal: "AbortSignal or null",
  post: "function",
};

export const EXPECTED_EVENT: OptionKinds<Expected> = { type: "string", stream: "string", data: "any" };

export const EXPECTED_ROW: OptionKinds<ExpectedRow> = { table: "string", key: "any", set: "object", delete: "boolean" };

export interface ForgetOptions {
  /** True to also delete the commands that no server has confirmed. Ask the user first. */
  discardUnsent?: boolean | undefined;
}
