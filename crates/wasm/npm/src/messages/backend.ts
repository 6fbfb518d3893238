// The messages between a `BackendProxy` in the host and a `BackendCaller` on the page.

export interface BackendSettings {
  id: number;
  name: string;
  user: string | undefined;
  pollMs: number | undefined;
  /** The JSON of its mapping. */
  mapping: string | undefined;
}

interface CallId {
  /** The `id` of the settings. */
  backend: number;
  call: number;
}

export type BackendCall =
  | { kind: "pull"; after: string | number | undefined }
  | { kind: "listen"; after: string | number | undefined }
  | { kind: "push"; command: SentCommand };

export type BackendRequest = CallId & (BackendCall | { kind: "abort" });

export interface BackendResponse extends CallId {
  kind: "returned" | "threw" | "changed";
  /** The reason for a rejection, or the message of an exception. */
  text?: string | undefined;
  /** The JSON of a page. The bindings copy bytes at once, and a text letter by letter. */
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
