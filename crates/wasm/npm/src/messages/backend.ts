// The messages between a `BackendProxy` in the host and a `BackendCaller` on the page.

export interface BackendSettings {
  id: number;
  name: string;
  user: string | undefined;
  pollMs: number | undefined;
  /** The JSON of its mapping. */
  mapping: string | undefined;
  shape: BackendShape;
}

/** The calls that a backend has besides `push` and `listen`. */
export interface BackendShape {
  hasPull: boolean;
  hasStart: boolean;
  tables: string[];
}

/** The type of the commands of `adopt`. `sync/src/client/command_queue/adoption.rs` has it too. */
export const ADOPT_TYPE = "everview.Adopt";

/** An event of a local log, with any attributes that `add` has given it. */
export interface AdoptedEvent {
  id: string;
  source: string;
  type: string;
  subject: string;
  data: unknown;
  time?: string;
  [attribute: string]: unknown;
}

/** The data of a command of the type `everview.Adopt`. */
export interface Adoption {
  events: AdoptedEvent[];
  /** The id of the event before them in the local log. The client sends them only once `pull` has returned that. */
  after?: string | undefined;
}

interface CallId {
  /** The `id` of the settings. */
  backend: number;
  call: number;
}

export type BackendCall =
  | { kind: "pull"; after: string | number | undefined }
  | { kind: "start" }
  | { kind: "list"; table: string; after: string | number | undefined }
  | { kind: "listen"; after: string | number | undefined }
  | { kind: "push"; command: SentCommand };

export type BackendRequest = CallId & (BackendCall | { kind: "abort" });

export interface BackendResponse extends CallId {
  kind: "returned" | "threw" | "changed";
  /** The reason for a rejection, or the message of an exception. */
  text?: string | undefined;
  /** The JSON of a page, a state or a list. The bindings copy bytes at once, and a text letter by letter. */
  page?: Uint8Array;
}

/** A command, as `post` gets it. */
export interface SentCommand {
  type: string;
  stream: string;
  data: unknown;
  /** The idempotency key: the same for each attempt. */
  key: string;
}
