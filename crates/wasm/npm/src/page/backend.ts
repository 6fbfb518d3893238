// The types of a program's own backend, and the checks of `follow` for it.

import { coded } from "../border.js";
import type { EventInput } from "../events.js";
import type { Signal } from "../exports.js";
import type { BackendRequest, BackendResponse, BackendSettings, SentCommand } from "../messages/backend.js";
import type { BackendCaller } from "./backend-caller.js";
import type { FollowOptions } from "./options.js";

/** A place in the backend's order of events. Everview only stores it and passes it back. */
export type BackendCursor = string | number;

/** An event of a backend. */
export interface PulledEvent<Cursor extends BackendCursor = string> extends EventInput {
  /** An id that no other event ever gets. */
  id: string;
  /** The value of `after` for which `pull` returns the events that follow this one. */
  cursor: Cursor;
  /** The `key` of the command that has caused it. */
  commandKey?: string | null | undefined;
  // biome-ignore lint/suspicious/noExplicitAny: with `unknown`, events whose type is an interface would not fit
  [attribute: string]: any;
}

/** The result of `pull`. */
export interface EventPage<Cursor extends BackendCursor = string> {
  events: readonly PulledEvent<Cursor>[];
  /** True if more events may follow these already. */
  hasMore: boolean;
  /** When this changes, the client drops its events and pulls all of them again. */
  generation?: string | number | undefined;
}

/** The result of `push`: nothing or a successful response if the backend has accepted the command, or the reason for its rejection. */
// biome-ignore lint/suspicious/noConfusingVoidType: a function without `return` gives `void`, which is not `undefined`
export type PushOutcome = void | { rejected?: string | null | undefined } | { status: number } | { ok: boolean };

/** Your own server, for `follow`. A function that throws is called again, and its message is the connection's `problem`. */
export interface Backend<Cursor extends BackendCursor = string> {
  /** The name under which `keep` stores its events and commands. */
  readonly name: string;
  /** The milliseconds between two checks for events that `listen` has not announced; 10,000 by default. */
  readonly pollMs?: number | undefined;
  /** Returns the next events after a cursor, or the first ones. A page must have room for at least two. */
  pull(after: Cursor | undefined, signal: Signal): EventPage<Cursor> | PromiseLike<EventPage<Cursor>>;
  /** Lets the backend decide a command. All attempts with one `key` must have one outcome. */
  push?(command: SentCommand, signal: Signal): PushOutcome | PromiseLike<PushOutcome>;
  /** Calls `changed` whenever there may be new events, until the signal is aborted. */
  listen?(changed: () => void, after: Cursor | undefined, signal: Signal): unknown;
}

/** The options of `follow` with a backend. */
export interface BackendOptions {
  /** Ends the wait for the first events. */
  signal?: Signal | undefined;
  /** Overrides the backend's `pollMs`. */
  pollMs?: number | undefined;
}

type AnyBackend = Backend<BackendCursor>;

export type FollowTarget = string | URL | readonly (string | URL)[] | AnyBackend;

/** Returns true unless the target of `follow` is one or several URLs. */
export function isBackend(target: unknown): target is AnyBackend {
  return Object(target) === target && ("pull" in Object(target) || String(target) === "[object Object]");
}

/** Returns the whole URLs of a target. Stored records have these, so a backend gets one from its name. */
export function addressOf(target: FollowTarget): string | string[] {
  if (isBackend(target)) return `backend:${encodeURIComponent(target.name)}`;
  const whole = (url: string | URL) => new URL(url, globalThis.location?.href).href;
  return Array.isArray(target) ? target.map(whole) : whole(target as string | URL);
}

/** The backend of one `follow`, which a program may call before the engine has loaded. */
export class FollowedBackend {
  readonly settings: BackendSettings;
  readonly backend: AnyBackend;
  readonly respond: (response: BackendResponse) => Promise<void>;
  #caller: BackendCaller | undefined;

  /** `id` differs for each `follow`. Throws `argument-invalid`. */
  constructor(
    id: number,
    backend: AnyBackend,
    options: BackendOptions & FollowOptions,
    respond: (response: BackendResponse) => Promise<void>,
  ) {
    const { pollMs = backend.pollMs } = options;
    check(backend, { ...options, pollMs });
    this.settings = { id, name: backend.name, pollMs };
    this.backend = backend;
    this.respond = respond;
  }

  /** Throws `not-following` for a backend that only has events. */
  requirePush(): void {
    if (this.backend.push) return;
    throw coded("not-following", `expected a \`push\` function in the backend \`${this.settings.name}\`, found none`);
  }

  /** Carries out the engine's requests. The class that does so loads with the engine. */
  take(requests: readonly BackendRequest[], Caller: typeof BackendCaller): void {
    this.#caller ??= new Caller(this);
    this.#caller.take(requests);
  }

  close(): void {
    this.#caller?.close();
  }
}

function check(backend: AnyBackend, { pollMs, token, start }: BackendOptions & FollowOptions): void {
  const invalid = (expected: string, name: string, found: unknown) =>
    coded("argument-invalid", `expected ${expected} for the \`${name}\` of a backend, found ${found}`);
  const { name } = backend;
  if (typeof name !== "string" || !name) throw invalid("a string", "name", name === "" ? "an empty one" : typeof name);
  for (const method of ["pull", "push", "listen"] as const) {
    const found = typeof backend[method];
    if (found !== "function" && (method === "pull" || found !== "undefined"))
      throw invalid("a function", method, found);
  }
  if (pollMs !== undefined && !(typeof pollMs === "number" && pollMs >= 1))
    throw invalid("a number from 1", "pollMs", `the ${typeof pollMs} ${pollMs}`);
  if (token !== undefined || start === "snapshot")
    throw coded(
      "argument-invalid",
      "expected no `token` or `start` with a backend: its own functions make the requests",
    );
}
