// The options of a `Connection`: its server, and the callbacks of its owner.

import type { Token } from "../browser/login.js";
import type { Command, LiveState, Outcome } from "../exports.js";

export interface ConnectionOptions {
  /** The URLs of nodes or of another server, or the name of the backend. */
  addresses: readonly string[];
  /** True if the engine has views of its own, and takes none from the server. */
  hasViews: boolean;
  /** The text of an application's definitions. */
  app?: string | undefined;
  token?: Token | undefined;
  start?: "first" | "snapshot" | undefined;
  /** Ends the wait for the first events. */
  signal?: AbortSignal | undefined;
  watch?: ((state: LiveState) => void) | undefined;
  /** Called when the engine has the log of a node or a backend. The connection is in the middle of a step then. */
  found?: (() => void) | undefined;
  /** Called when a node has responded and all of its events are still to come. */
  beforeEvents?: ((isSnapshotAdvised: boolean) => void) | undefined;
  /** Reads the messages of another server, and returns how they say to resume. Without it, only nodes are followed. */
  messages?: ((bytes: Uint8Array, isFirst: boolean) => Resumption) | undefined;
  keeping?: Keeping | undefined;
  backend?: BackendTransport | undefined;
}

type Resumption = readonly [id?: string | undefined, retryMs?: number | undefined];

export type StoredLog = readonly [
  head: string,
  blocks: Uint8Array[],
  tables: { bytes: Uint8Array; blocks: number } | undefined,
];

/** The cache of a server's events. */
export interface Keeping {
  take(): StoredLog | undefined;
  /** Called if what was taken cannot be used. */
  refuse(): void;
  /** Called if the engine has not started from the cached tables. */
  refuseTables(): void;
  /** Called if the server has named another user than the cache's. */
  disown(): void;
}

/** The calls of a backend. Each rejects if it fails. */
export interface BackendTransport {
  readonly pollMs: number | undefined;
  /** The JSON that tells the follower which calls it has. */
  readonly shape: string;
  start(request: FollowerRequest): Promise<void>;
  list(request: FollowerRequest, table: string, after: string | undefined): Promise<void>;
  pull(request: FollowerRequest, after: string | undefined): Promise<void>;
  listen(request: FollowerRequest, after: string | undefined): Promise<void>;
  push(request: FollowerRequest, sender: CommandSender): Promise<void>;
}

/** A call of a backend. Its methods pass results to the follower, until it is aborted. */
export interface FollowerRequest {
  number: number;
  signal: AbortSignal;
  pulled(page: Uint8Array, mapping: string | undefined): void;
  listed(json: Uint8Array): void;
  sent(): void;
  pushed(rejection: string | undefined): void;
  changed(): void;
}

/** A queued command, with its outcome once the follower has one. */
export interface CommandSender {
  command: Command;
  outcome?: Outcome;
}

export interface SendControl {
  signal?: AbortSignal | undefined;
  /** The result of `currentLogin` when the command was sent. */
  login?: Promise<string | undefined> | undefined;
}
