// The types of a program's own backend, and the checks of `follow` for it.

import { coded, type OptionKinds, requireKind, requireOptions } from "../border.js";
import type { EventInput } from "../events.js";
import type { Signal } from "../exports.js";
import type { BackendRequest, BackendResponse, BackendSettings, SentCommand } from "../messages/backend.js";
import type { BackendCaller } from "./loaded/backend-caller.js";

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

/** A page with a cursor of its own, which `pull` gets back as `after`. Its events need none. */
export interface CursorPage<Cursor extends BackendCursor = string> extends Omit<EventPage, "events"> {
  events: readonly (Pick<PulledEvent, "id" | "type" | "subject" | "data" | "time" | "commandKey"> & object)[];
  cursor: Cursor;
}

/** The backend no longer has what follows the cursor that it was given. */
export interface Expired {
  expired: true;
}

/** The result of `start`. Without `rows`, all views begin empty at the cursor. */
export interface StartState<Cursor extends BackendCursor = string> {
  cursor: Cursor;
  /** The rows of each table view and projection at the cursor. */
  rows?: Readonly<Record<string, readonly object[]>> | undefined;
}

/** A page of a long table: its rows that have changed after the given cursor, or without one its first rows. */
export interface RowChanges {
  rows: readonly object[];
  /** The keys of the rows that were deleted. */
  deleted?: readonly unknown[] | undefined;
  /** The cursor for the next call. With null, that lists all rows again. */
  cursor: BackendCursor | null;
  hasMore?: boolean | undefined;
}

/** A response of `fetch`, or its bytes. */
type Bytes = PulledResponse | ArrayBuffer | ArrayBufferView;

type Awaitable<Value> = Value | PromiseLike<Value>;

/** Returns all rows of a table. `cursor` is that of its last result, if that had one. */
export type TableFunction = (
  signal: Signal,
  // biome-ignore lint/suspicious/noExplicitAny: each table has its own type of cursor
  cursor: any,
) => Awaitable<readonly object[] | RowChanges | Expired | Bytes>;

/** A response of `fetch` whose body is JSON. */
export interface PulledResponse {
  readonly ok: boolean;
  readonly status: number;
  readonly headers?: { get(name: string): string | null };
  arrayBuffer(): Promise<ArrayBuffer>;
}

/** The result of `pull`. A response or its bytes load faster than objects, since JavaScript does not parse them. */
export type PullResult<Cursor extends BackendCursor = string> =
  EventPage<Cursor> | CursorPage<Cursor> | Expired | Bytes;

/** The fields of a response that have other names than those of an `EventPage`. Each is a path, such as `meta.key`. */
export interface BackendMapping {
  /** With null, the response is the list itself, and has no `hasMore`. */
  events?: string | null | undefined;
  /** With null, the client pulls until no new event comes. */
  hasMore?: string | null | undefined;
  generation?: string | undefined;
  /** The cursor of the whole page; `cursor` by default. With null, such a field is not taken for one. */
  pageCursor?: string | null | undefined;
  expired?: string | undefined;
  id?: string | undefined;
  cursor?: string | undefined;
  /** With null, a field named `source` is not taken for the source. The same holds for `subject` and `time`. */
  source?: string | null | undefined;
  type?: string | undefined;
  subject?: string | null | undefined;
  time?: string | null | undefined;
  commandKey?: string | undefined;
  /** With null, the whole event is its data. */
  data?: string | null | undefined;
}

const MAPPING_FIELDS: OptionKinds<BackendMapping> = {
  events: "string or null",
  hasMore: "string or null",
  generation: "string",
  pageCursor: "string or null",
  expired: "string",
  id: "string",
  cursor: "string",
  source: "string or null",
  type: "string",
  subject: "string or null",
  time: "string or null",
  commandKey: "string",
  data: "string or null",
};

/** The result of `push`: nothing or a successful response if the backend has accepted the command, or the reason for its rejection. */
export type PushOutcome =
  // biome-ignore lint/suspicious/noConfusingVoidType: a function without `return` gives `void`, which is not `undefined`
  void | { rejected?: string | null | undefined; details?: unknown } | { status: number } | { ok: boolean };

/** Your own server, for `follow`. A function that throws is called again, and its message is the connection's `problem`. */
export interface Backend<Cursor extends BackendCursor = string, Pulled = EventPage<Cursor>> {
  /** The name under which `keep` stores its events and commands. */
  readonly name: string;
  /** The signed-in user, whom deciders see as `user.id`. Without it, a rule that reads `user` makes no prediction. */
  readonly user?: string | undefined;
  /** The milliseconds between two checks for events that `listen` has not announced; 10,000 by default. */
  readonly pollMs?: number | undefined;
  /** The names that the fields have in the responses of `pull`. */
  readonly mapping?: BackendMapping | undefined;
  /** Returns the next events after a cursor, or the first ones. A page must have room for at least two. */
  pull(after: Cursor | undefined, signal: Signal): Pulled | PromiseLike<Pulled>;
  /** Returns the state from which `pull` goes on, for a log that is too long or is trimmed. */
  start?(signal: Signal): Awaitable<StartState<Cursor> | Bytes>;
  /** A function for each view whose rows the backend lists. */
  readonly tables?: Readonly<Record<string, TableFunction>> | undefined;
  /** Lets the backend decide a command. All attempts with one `key` must have one outcome. */
  push?(command: SentCommand, signal: Signal): PushOutcome | PromiseLike<PushOutcome>;
  /** Calls `changed` whenever there may be new events, until the signal is aborted. */
  listen?(changed: () => void, after: Cursor | undefined, signal: Signal): unknown;
}

/** Your own server, if it has rows and no events. */
export interface TableBackend extends Omit<Backend, "pull" | "start" | "mapping"> {
  readonly tables: Readonly<Record<string, TableFunction>>;
}

/** The options of `follow` with a backend. */
export interface BackendOptions {
  /** Ends the wait for the first events. */
  signal?: Signal | undefined;
  /** Overrides the backend's `pollMs`. */
  pollMs?: number | undefined;
}

export const BACKEND_OPTIONS: OptionKinds<BackendOptions> = { signal: "AbortSignal or null", pollMs: "number" };

type AnyBackend = Partial<Backend<BackendCursor, unknown>> & { name: string };

const BACKEND_MEMBERS: OptionKinds<AnyBackend> = {
  name: "string",
  user: "string",
  pollMs: "number",
  mapping: "object",
  pull: "function",
  start: "function",
  tables: "object",
  push: "function",
  listen: "function",
};

export type FollowTarget = string | URL | readonly (string | URL)[] | AnyBackend;

/** Returns true unless the target of `follow` is one or several URLs. */
export function isBackend(target: unknown): target is AnyBackend {
  return Object(target) === target && ("pull" in Object(target) || String(target) === "[object Object]");
}

/** Returns the whole URLs of a target. Stored records have these, so a backend gets one from its name. */
export function addressOf(target: FollowTarget): string | string[] {
  if (isBackend(target)) return `backend:${encodeURIComponent(target.name)}`;
  const whole = (url: string | URL) => {
    requireKind(url, "string or URL", "url");
    try {
      return new URL(url, globalThis.location?.href).href;
    } catch (cause) {
      throw coded("argument-invalid", `expected a URL for \`url\`, found ${url}`, cause);
    }
  };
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
    options: BackendOptions,
    respond: (response: BackendResponse) => Promise<void>,
  ) {
    const { pollMs = backend.pollMs } = options;
    check(backend, pollMs);
    const { name, user, mapping, pull, start, tables = {} } = backend;
    const shape = { hasPull: Boolean(pull), hasStart: Boolean(start), tables: Object.keys(tables).sort() };
    this.settings = { id, name, user, pollMs, mapping: JSON.stringify(mapping), shape };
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

function check(backend: AnyBackend, pollMs: number | undefined): void {
  const { name, user, mapping, pull, start, tables, push, listen } = backend;
  // A backend may have members of its own. But one that differs from ours only in case is a slip.
  const known = Object.keys(BACKEND_MEMBERS).map((member) => member.toLowerCase());
  const alike = Object.entries(backend).filter(([member]) => known.includes(member.toLowerCase()));
  requireOptions({ ...Object.fromEntries(alike), user, start, tables, push, listen }, BACKEND_MEMBERS, "backend");
  if (mapping) requireOptions(mapping, MAPPING_FIELDS, "mapping");
  requireKind(name, "string", "name");
  const lists = Object.entries(tables ?? {});
  if (lists.length === 0 || start) requireKind(pull, "function", "pull");
  for (const [table, list] of lists) requireKind(list, "function", `tables.${table}`);
  if (!name) throw coded("argument-invalid", "expected a `name` for the backend, found an empty one");
  if (pollMs !== undefined && !(typeof pollMs === "number" && pollMs >= 1))
    throw coded("argument-invalid", `expected a number from 1 for \`pollMs\`, found the ${typeof pollMs} ${pollMs}`);
}
