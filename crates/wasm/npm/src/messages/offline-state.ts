import type { Command } from "../exports.js";
import type { FieldIssue } from "./field-issue.js";

/** A command for a connection. Its predicted events get its time, so they keep that over a reload. */
export type OutgoingCommand = Pick<Submitted, "command" | "expected" | "time">;

/** False keeps a write of a local log out of undo. Consecutive writes with the same text are one step. */
export type UndoOption = boolean | string;

/** A command as the application has sent it. */
export interface Submitted {
  command: Command;
  expected: string | undefined;
  time: number;
  /** Its version, if the page's application decides it. The type of `command` includes it. */
  version?: number | undefined;
  /** True if it was in `rejected`, to which it returns if it fails again. */
  isResent?: boolean;
  undo?: UndoOption | undefined;
}

/** A command that the server has not decided, or whose events have not arrived. */
export interface PendingCommand {
  readonly type: string;
  readonly stream: string;
  readonly data: unknown;
  /** Its idempotency key. */
  readonly key: string;
  /** The time at which `send` was called, as from `Date.now()`. */
  readonly time: number;
  /** True once it is in the storage, so that it outlives this page. */
  readonly isKept: boolean;
  /** The version of its data. It is present from 2 on. */
  readonly version?: number;
  /** Present while the page's own decider rejects it, with the reason. The server has the last word. */
  readonly rejection?: string;
}

/** A command that has failed while no `send` waited for it, as after a reload, or that a new release has refused. */
export interface RejectedCommand extends Omit<PendingCommand, "isKept" | "rejection"> {
  /** The code that `send` would have thrown. With `command-lost`, the storage has lost it, and its type and stream are empty. */
  readonly code: string;
  readonly reason: string;
  /** The field of the data that is refused, with `command-invalid`. */
  readonly field?: string;
  /** All problems of the data, if the node has listed them. */
  readonly issues?: readonly FieldIssue[];
  /** The data that a rule or a backend has given with its rejection. */
  // biome-ignore lint/suspicious/noExplicitAny: a form reads its fields, as it does on the error of `send`
  readonly details?: any;
}

/**
 * The state of the storage of `keep`.
 *
 * The storage is unusable, and new commands show without being `isKept`, when:
 *
 * - The browser denies storage, or the page is served from neither HTTPS nor localhost.
 * - The storage is full. No more events are written during this visit. Commands are still stored if they fit, if
 *   necessary by deleting the stored events and cached rows.
 * - The browser has closed the storage, as Safari does in background tabs. The client reopens it and stores the waiting
 *   commands.
 * - The storage was deleted while the page was open.
 * - A newer release of Everview wrote the storage. The commands in it are left for that release.
 *
 * Damaged or evicted events are downloaded again, with a `problem` but the status `kept`.
 */
export interface StorageState {
  /** `memory` means that some or all of the data is not in the storage. */
  readonly status: "kept" | "memory";
  /** The cause of that, or of a reload from the server. */
  readonly problem: string | undefined;
  /** The number of stored commands that wait for `follow` with their own server and user. */
  readonly held: number;
  /** Present with `local`. True once the browser has promised not to evict the storage, and in a folder. */
  readonly isPersistent?: boolean;
}

/** What `undo` and `redo` can do now. */
export interface UndoState {
  readonly canUndo: boolean;
  readonly canRedo: boolean;
}

/** The commands and the storage of an engine. */
export interface OfflineState extends Partial<UndoState> {
  pending: readonly PendingCommand[];
  /** The keys of the pending commands that wait for neither the page's deciders nor its storage. */
  queued: readonly string[];
  rejected: readonly RejectedCommand[];
  storage: StorageState | undefined;
  /** The number of commands that the next visit has to find in the storage. */
  unsent: number;
  /** The number of times that the cached rows were deleted. Those of live queries have to be written again then. */
  removals: number;
}
