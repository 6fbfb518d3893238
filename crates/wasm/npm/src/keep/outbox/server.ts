// The interface of the server that gets the outbox's commands.

import type { Outcome } from "../../exports.js";
import type { OutgoingCommand } from "../../messages/offline-state.js";
import type { StoredCommand } from "../stored-commands.js";

/** A server that is followed, or is about to be. */
export interface TargetServer {
  servers: string[];
  /** Returns the user, once a node has named them. */
  user(): string | undefined;
}

export interface SendControl {
  signal: AbortSignal;
  /** The result of `currentLogin` when the command was sent. */
  login: Promise<string | undefined>;
}

/** A node whose events have arrived. */
export interface ConnectedServer extends TargetServer {
  /** Shows a command at once, and sends it. */
  send(submitted: OutgoingCommand, control: SendControl): Promise<Outcome>;
  /** Stores the events that have arrived. */
  save(): Promise<void> | undefined;
  /** Stores no events, since the storage is another user's. */
  discard(): void;
}

/** Returns true if a command may go to a target. */
export function isFor(
  { servers, user }: Pick<StoredCommand, "servers" | "user">,
  target: TargetServer | undefined,
): boolean {
  return servers.some((server) => target?.servers.includes(server)) && (user === undefined || user === target?.user());
}
