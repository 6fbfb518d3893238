// A command in the outbox.

import type { PendingCommand } from "../../messages/offline-state.js";
import type { StoredCommand } from "../stored-commands.js";
import type { SendControl } from "./server.js";

/** The commands that are predicted or written in one batch, so that a page with a long queue can draw in between. */
export const BATCH_COMMANDS = 100;

export interface OutboxEntry {
  shown: PendingCommand;
}

/** A command that the program does not post itself. */
export interface QueuedCommand extends OutboxEntry {
  sent: StoredCommand;
  login: SendControl["login"];
  stop: AbortController;
  /** True if a `send` of this program waits for it. The others were found in the storage. */
  isOwn: boolean;
  /** Present until it is stored, or the first attempt at that has failed. It neither shows nor leaves before. */
  storing?: Promise<void> | undefined;
  /** True while the storage lacks its record, or the user in that. */
  isUnwritten?: boolean;
  /** True if only a node can identify its sender, and none has yet. */
  needsUser?: boolean;
  /** True if another tab has announced that a node has accepted it. */
  isAccepted?: boolean;
  /** True if any tab has withdrawn it. */
  isWithdrawn?: boolean;
  /** True if another tab has stored a different command with its key. */
  isKeyTaken?: boolean;
}
