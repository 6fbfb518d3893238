// The types of a program's own backend, and the checks of `follow` for it.

import { coded, type OptionKinds, requireKind, requireOptions } from "../border.js";
import type { EventInput } from "../events.js";
import type { Signal } from "../exports.js";
import type { BackendRequest, BackendResponse, BackendSettings, SentCommand } from "../messages/backend.js";
import type { BackendCaller } from "./loaded/backend-caller.js";

/** A place in the backend's order of events. Everview only stores it and passes it back. */
export type BackendCursor = string | number;

/**
 * An event of a backend.
 *
 * Its `subject` is `/` by default, and it may have attributes of your own, such as `metadata`. Events are stored as
 * JSON, so a `Date` in them becomes a string, and a page with a value that JSON would lose counts as a failed pull. A
 * text as `data` stays a text, so parse a column of JSON in `pull`. A `bigint` stays an exact integer, which your
 * functions get as a `number` below 2^53. As an `id`, `cursor`, `source`, `subject` or `commandKey`, it becomes a
 * string. A numeric cursor returns to `pull` as a number; the type of such a backend is `Backend<number>`. Half a
 * surrogate pair, as in a text that was cut within an emoji, becomes U+FFFD.
 */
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

/**
 * The result of `start`. Without `rows`, all views begin empty at the cursor.
 *
 * A row of a table view or a projector has its columns, those of the key included. One that is null may be left out,
 * but not in all rows. A row of a `projection` has `id`, and the fields of its state as plain JSON. A state that is a
 * number, a text or a list is `{ id, value }`, and needs an `initial` to tell it from an object.
 *
 * Lists for unknown views are ignored. A client with stored events calls `start` only after `expired`, a new
 * `generation`, or a change of its table views or of their functions' code. That counts in `db.reloads`. It cannot see
 * a change in how your backend computes the rows, so change `generation` then. Waiting commands are pushed first, since
 * a state does not say which of them it has. If a push fails even then, the command may count twice, so live queries
 * are not current until it is decided.
 *
 * With `start` or `tables`, the log begins with an event `everview.Start`, and `db.earliest` is the position at which
 * its rows are complete. `seek`, `diff`, `history` and the dashboard go back no further, and `queryAt` throws
 * `argument-invalid`. So does `seekTime` before the first event with a time.
 *
 * No stream is known from its beginning then, so a decider predicts only if it reads nothing but rows: its `evolve`
 * ignores the event, and its state stays a constant such as `null`.
 */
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

/**
 * Returns all rows of a table. `cursor` is that of its last result, if that had one.
 *
 * It returns one of these, or a response with it as JSON:
 *
 * | result | meaning |
 * |---|---|
 * | a list | all rows. Any other row is deleted |
 * | `{ rows, deleted, cursor, hasMore }`, called without a cursor | the first rows. While `hasMore` is true, it is called again with `cursor`. A row that none of these pages has is deleted |
 * | the same, called with the cursor of an earlier catch-up | the rows that have changed since, and the keys of the `deleted` ones; a key of several fields is a list or an object |
 * | `{ expired: true }` | that cursor is too old, so all rows are listed again |
 *
 * Without `hasMore`, it is called again until no new rows come. End with `cursor: null` if your cursors only turn
 * pages, and tell no changes. The next catch-up then lists all rows again. A cursor for changes must not skip a row
 * that commits late, as a plain `updated_at` can; rows that come twice do no harm.
 *
 * A response with the status 206 or a `Link` to a `next` page is a failure. A row without its key, or a key that is
 * twice in one result, is an error that names the table and the value. No row changes then, and reads have a doubt
 * until a list is right.
 *
 * Each changed row is an event of the type `everview.rows.NAME` in the stream `$rows`, without a time. Once more than
 * 20,000 of them are superseded, and more than there are rows, all but the latest 10,000 events fold into the state.
 * That lowers all positions, so it waits while you look at the past.
 */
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

/**
 * The result of `pull`. A response or its bytes load faster than objects, since JavaScript does not parse them.
 *
 * A response has the page as JSON in UTF-8. The engine parses it, which keeps long integers exact. A response that is
 * not `ok` is a failed pull. A numeric cursor beyond 2^53 returns to `pull` as a string. The type of such a backend is
 * `Backend<string, Response>`.
 */
export type PullResult<Cursor extends BackendCursor = string> =
  EventPage<Cursor> | CursorPage<Cursor> | Expired | Bytes;

/**
 * The fields of a response that have other names than those of an `EventPage`. Each is a path, such as `meta.key`.
 *
 * Put a name with a dot in double quotes. One field may serve for several parts. An event's other fields stay as
 * attributes, unless they have the name of a part. `db.ignored()` names a field that no event has. If you change the
 * mapping of events, clients reload their stored ones.
 */
export interface BackendMapping {
  /** With null, the response is the list itself, and has no `hasMore`. */
  events?: string | null | undefined;
  /** With null, the client pulls until no new event comes, which takes one more request. */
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

/**
 * The result of `push`: nothing or a successful response if the backend has accepted the command, or the reason for its
 * rejection.
 *
 * `push` accepts a command by returning nothing, an outcome whose `rejected` is empty, or a successful response. That
 * is a `Response` or any other object whose `status` or `statusCode` is from 200 to 299, or one that has no status and
 * whose `ok` is `true`. After any other result without `rejected`, the client reports the problem and repeats the
 * command.
 */
export type PushOutcome =
  // biome-ignore lint/suspicious/noConfusingVoidType: a function without `return` gives `void`, which is not `undefined`
  void | { rejected?: string | null | undefined; details?: unknown } | { status: number } | { ok: boolean };

/**
 * Your own server, for `follow`. A function that throws is called again, and its message is the connection's `problem`.
 *
 * - Each catch-up calls the functions of all tables, and one that fails holds back the others.
 * - A command that your backend has confirmed and then loses stays lost.
 * - Without `events`, only a version in an event's type shows that a page is outdated. No schema notices a field that
 *   changes its meaning.
 * - A reload of the events ends time travel.
 * - `decide` reads and folds the whole stream for each command.
 *
 * It may be an instance of a class, and have members of its own, unless they differ from those below only in case. Its
 * functions run on the page, also when the engine runs in a worker.
 *
 * A *catch-up* lists all tables side by side, calls `pull` until `hasMore` is false, and applies all that in one step.
 * One runs after `changed`, after an accepted or failed push, at each poll, and when the device comes online or the tab
 * becomes visible.
 *
 * If a catch-up goes on for two seconds after its first page, the client is `stale` until it ends, and applies the
 * events twice a second. Events with the same `commandKey` stay together. Meanwhile only that key confirms a command.
 * So a backend that grows as fast as the client pulls needs larger pages.
 *
 * The client waits at most this long:
 *
 * | wait | limit |
 * |---|---|
 * | `pull`, `start`, a table | 15 s, doubling to 60 s |
 * | `push` | 5 s, doubling to 40 s |
 * | the backoff after a failed `pull` | 0.25 s, doubling to 2 s |
 * | the backoff after a failed `push` | 0.25 s, doubling to 10 s. It ends with an outage of `pull` |
 * | a push for the end of a running catch-up, and a catch-up for the end of a running push | 2 s |
 * | a push for the lock of another tab, which may be frozen | 5 s |
 */
export interface Backend<Cursor extends BackendCursor = string, Pulled = EventPage<Cursor>> {
  /** The name under which `keep` stores its events and commands, and which is `connection.node`. */
  readonly name: string;
  /**
   * The signed-in user, whom deciders see as `user.id`, and views as `caused_by` of predicted events. It is not sent.
   * Without it, a rule that reads `user` makes no prediction.
   */
  readonly user?: string | undefined;
  /** The milliseconds between two checks for events that `listen` has not announced; 10,000 by default, or `Infinity`. */
  readonly pollMs?: number | undefined;
  /** The names that the fields have in the responses of `pull`. */
  readonly mapping?: BackendMapping | undefined;
  /**
   * Returns the next events after a cursor, or the first ones. A page must have room for at least two.
   *
   * If pages have a `cursor` of their own, only a new `generation` tells the client of a restored backup. Otherwise
   * each pull passes the last cursor but one, and expects the last event first, with the same id, type, subject and
   * data.
   *
   * If the page has another event first, or a new `generation`, the client reloads all events. If it has no events, the
   * client is `stale`, since a replica may lag, and reloads after 5 s. `reloads` counts the reloads, and `ignored()`
   * names the event that was lost. Pending commands survive them, and are pushed again.
   *
   * A reload drops the client's events at once, also the stored ones, since the user may no longer see them. Until it
   * is complete, live queries are loading, or with `keep` show their last rows. As during the first load, `db.query`
   * waits, so do not await it inside `pull`.
   *
   * For a result other than an `EventPage`, the type of the backend is `Backend<Cursor, PullResult<Cursor>>`.
   */
  pull(after: Cursor | undefined, signal: Signal): Pulled | PromiseLike<Pulled>;
  /** Returns the state from which `pull` goes on, for a log that is too long or is trimmed. */
  start?(signal: Signal): Awaitable<StartState<Cursor> | Bytes>;
  /** A function for each view whose rows the backend lists. */
  readonly tables?: Readonly<Record<string, TableFunction>> | undefined;
  /**
   * Lets the backend decide a command. All attempts with one `key` must have one outcome.
   *
   * From version 2 of a command on, its `type` ends in the version, as in `Deposit.v2`.
   *
   * A command is confirmed by a catch-up that began after its `push` resolved, or by an event with its `commandKey`, in
   * any stream, that arrives after a live client has pushed it. `send` returns the client's `positions` of the events
   * with its key.
   *
   * A command whose key is in the log already shows nothing, but is pushed. Accept it if it repeats the first command
   * with that key, and reject it otherwise.
   *
   * With `keep`, tabs use a Web Lock to push each stored command once, unless there is a fault. Without Web Locks, as
   * in a sandboxed frame or between processes, each client may push it.
   */
  push?(command: SentCommand, signal: Signal): PushOutcome | PromiseLike<PushOutcome>;
  /**
   * Calls `changed` whenever there may be new events, until the signal is aborted.
   *
   * It reports a failure by throwing or rejecting. It starts after the first catch-up. It restarts after a failure of
   * `pull` or `listen`, after a reload or a `stale` catch-up, and when a poll finds events that it has not announced.
   */
  listen?(changed: () => void, after: Cursor | undefined, signal: Signal): unknown;
}

/**
 * Your own server, if it has rows and no events.
 *
 * Without `pull`, any table view or projection can be listed, so that deciders and expected events can change its rows.
 */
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
