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
   *
   * A client ignores `slices`, `reactions` and a view's `group` and `public`.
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
  /**
   * The user for whom the events of an Everview server and unsent commands are stored, so that the page works offline.
   *
   * - Commands that are lost by clearing the site's data or closing a private window go unreported.
   * - Node.js processes that share a folder see each other's commands and withdrawals only when they call `follow`. If
   *   they write events simultaneously, the next start may have to download the events again.
   * - With more than 4,096 events, the next visit starts from stored table views, and replays the events in the
   *   background. Whatever needs old events waits: sending a command, time travel, `history`, `why`, `diff`,
   *   `changes(view)`, `events`, `define`, `ignored`, new definitions, an erasure, a restore or a change of
   *   permissions.
   * - A visit replays all events at its start if your table views or upcasters have changed, if a view or upcaster is a
   *   function, or with two regions.
   *
   * New events are stored within a second. When the client learns that events were erased, revoked or lost in a
   * restore, it deletes the stored events and cached rows. Each URL has its own copy, which is updated only when a
   * client syncs with that URL.
   *
   * A command with its own `post` is never stored.
   *
   * A live query shows the cached rows of the last visit until it has current ones. No empty or partial result appears
   * in between, and unchanged rows keep their object identity. Rows cached under other definitions never show, and
   * those of another server disappear at `follow`.
   *
   * If the engine fails to load behind cached rows, `connection` stays `closed`, with the `problem`, until you open a
   * new client.
   */
  keep?: Keep | undefined;
  /**
   * True for an application without a server. Its commands are final, and it has `undo`, `redo` and `export`. With `keep`,
   * each `send` and `add` is stored when it resolves, or throws `storage-failed`.
   *
   * - A log that an account has begun to adopt takes no writes until an `adopt` has ended.
   * - A command that is still in `pending` may be lost when the tab closes.
   * - A file must fit in memory while it is imported. Other tabs may have to wait with their writes until it is stored,
   *   and for up to 20 s if the importing tab ends meanwhile.
   * - A release that opens the log for the first time counts as the latest, also in a rollback. It decides after the
   *   event types that it does not know, as if it had dropped them.
   *
   * A command without a decider records its `expect`. Like a server, `send` throws `command-unknown`, `key-reused` and,
   * with `view`, `command-breaks-view`. A key is remembered as long as its events are not undone. `connection` is
   * undefined unless the tab is outdated, and the options `post` and `rows` are refused.
   *
   * When the storage fails:
   *
   * | cause | effect |
   * |---|---|
   * | The storage is full. | The update is taken back. Later calls work once there is room. |
   * | A record is damaged or missing, as after a disk cleaner. | Writes stop. Live rows and `export` have the events of all readable records. These rows are not `isCurrent`, and `query` throws `row-stale`. |
   * | The storage is deleted while the page is open. | Writes stop. `export` still returns the page's events. |
   * | The storage is unavailable, or its key is damaged. | `open` throws, and changes nothing. |
   */
  local?: boolean | undefined;
  /**
   * The rows that came with the page, from `fetchRows` of `everview/rows`. They show until the engine has caught up.
   *
   * React and Vue always hydrate with the rendered rows and the status `connecting`. Without `keep`, the engine loads
   * at the first call other than `live`. With `keep`, the newer of the cached and the rendered rows show until the
   * stored events have caught up or, offline, until the user has a pending command or seeks.
   */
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

/**
 * The options of `follow` with a URL.
 *
 * A client waits and retries as follows:
 *
 * | setting | `Everview` and `connect` | `Rows` |
 * |---|---|---|
 * | silence until rows are not current | 2 s | 3 s |
 * | timeout for a silent node | 1.2 s, or 3 s with no other node | 5 s |
 * | maximum timeout, after doubling | 20 s | 30 s |
 * | delay after losing a node | up to 2 ms per client of that node, at most 3 s | up to 250 ms |
 * | backoff when all nodes fail | 0.25 to 1 s, at random | doubles from 0.5 to 30 s, minus up to half at random |
 *
 * All clients honour `Retry-After` for each node. Any other backoff ends when the device comes online or the tab
 * becomes visible. The following applies to `Everview` and `connect`:
 *
 * - The timeout grows with the observed latency, and doubles while all nodes are silent. Time spent waiting for a token
 *   does not count.
 * - The first connection throws immediately if no node is reachable or a node rejects the request. Otherwise it throws
 *   after 15 s and three attempts without an event.
 *
 * A client that is far behind receives binary blocks, or JSON if its connection drops before a whole block has arrived.
 *
 * Outside browsers, the client requests uncompressed events from `localhost`, for speed. If you tunnel to a distant
 * server, use another host name or a path to keep compression.
 *
 * If the server has lost events, as after a restore, the client removes them too. A client with the server's views and
 * the whole log also reloads the log if its digest differs from the server's for two seconds, at most once in ten
 * minutes. `db.reloads` counts these reloads.
 *
 * To sync only some events, use the URL of a stream (`/streams/o-1/events`) or a filter (`/events?type=OrderPaid`,
 * `/events?stream=o-1`). Other query strings are rejected. If the API key grants access to nothing but those events,
 * the client must supply its own `views`.
 *
 * With `?type=`, the client also receives the older types that its upcasters convert to the requested types. If new
 * upcasters change that set of types, the client reloads its events.
 *
 * A client without `views` uses the server's definitions, and follows their changes. A client with its own `views`
 * keeps them. Its notices name any view that the server defines differently, and `problem` reports a switch to such a
 * definition.
 *
 * Without HTTP/2, all tabs share six connections to a host, and each subscription uses one. For `http:` URLs, a site
 * therefore keeps only its three most recently used subscriptions open, including `Rows` queries. The others poll once
 * a second, which does not delay their own commands. A page holds no connection while the user has navigated away.
 *
 * `db.follow` can read server-sent events from any server. It resumes and stops as an `EventSource` does, but also
 * retries after server errors, with a backoff of up to 10 s. `keep` does not store such events, and commands need
 * `post`. A backend has neither limit.
 *
 * A message can contain an event or an array of events. Any other content becomes the `data` of an event whose type is
 * the message's name. Numbers stay exact. A message with a repeated `id` is dropped, except that consecutive messages
 * may share an `id`.
 */
export interface FollowOptions {
  /**
   * An API key, or a function that returns the current token. It is called at each `send`, before each request and
   * after a 401. If the new token also gets a 401 before any events have loaded, `follow` throws. Later, the client
   * keeps retrying. Keys and tokens travel in headers, so one with a character beyond ASCII is refused at once.
   *
   * A command is sent only on behalf of the user who called `send`. If another user has signed in since, `send` throws
   * `user-changed`, although an earlier attempt may have succeeded. The new user's commands proceed.
   *
   * The client attributes a command to the user whom the server last identified. If the token at the time of `send` is
   * a different API key, or has a different `iss` or `sub`, the command belongs to that identity instead. For this
   * check, your token function must return within 100 ms.
   *
   * With cookies, the client asks the server for the user before every attempt, so only a sign-in during that request
   * goes unnoticed.
   *
   * With `keep`, a change of user closes the connection and drops the events from memory, and a waiting `follow` throws
   * `user-changed`. The first user's events and commands stay in storage. A command sent before the server's first
   * response belongs to its token's identity or, failing that, to the first user whom the server identifies. While that
   * command waits, no other user's events are stored.
   */
  token?: Token | undefined;
  signal?: Signal | undefined;
  /**
   * With "snapshot", the client starts from the node's current rows. With `keep`, it loads the events meanwhile, as it
   * does by itself at a first visit to a slice of over 10,000 events. Until that history has loaded:
   *
   * - `live`, `query`, `page` and `aggregate` return current rows.
   * - `follow`, `define`, `serverPosition` and all calls that read the past wait.
   * - Commands are sent immediately, but show only after the server has decided them. An accepted command stays in
   *   `pending`, and its `send` resolves when the history has loaded. Aborting its `signal` ends only that wait.
   * - `keep` stores commands, but no events or rows yet.
   * - If the connection drops, the rows stay and `follow` keeps retrying.
   * - If there is no usable snapshot, or the server is silent for 15 s, the rows wait for the events, without a
   *   warning.
   * - While the snapshot is reloaded, live queries are empty and loading, and other queries wait for the history.
   *
   * Without `keep`, the client has no events from before the snapshot:
   *
   * - `seek`, `diff`, `history`, `why` and `events` reach back only to the snapshot. For an earlier position,
   *   `Everview.queryAt` throws `argument-invalid`. With partial sync, `serverPosition` is undefined for such a
   *   position.
   * - `define` accepts new SQL views, but throws `definitions-invalid` for new or changed table views.
   * - A command on a stream that is older than the snapshot shows only after the server has decided it, even with
   *   `expect`.
   *
   * The client reloads the snapshot, and has empty views meanwhile, in these cases:
   *
   * - The server's definitions change, and the client has no `views` of its own.
   * - A failover, restore or compaction changes the log before the snapshot.
   * - A stream is erased, or the client's rows differ from the server's.
   * - The user gains or loses access to a stream that is older than the snapshot. From the fourth reload on, the client
   *   loads all events instead.
   *
   * The client falls back to loading events, and gives the reason in `db.ignored()` or `live.notices()`, if:
   *
   * - its table views or upcasters differ from the server's, or either side has views written as functions or in Rust;
   * - it uses a filter;
   * - the rows of the user's slice take more than 256 MiB;
   * - the server has been busy with other slices for 2 s, or for 30 s if this one has over 500,000 events;
   * - the server is one of two regions;
   * - the request fails, or the snapshot is damaged or larger than 512 MiB.
   */
  start?: "first" | "snapshot" | undefined;
}

export const FOLLOW_OPTIONS: OptionKinds<FollowOptions> = {
  token: "string or function or null",
  signal: "AbortSignal or null",
  start: '"first" or "snapshot"',
};

/**
 * The options of `send`.
 *
 * With an Everview server, a command ends when the client receives its outcome, or an error whose `type` begins with
 * `urn:everview:problem:`. Your proxy must therefore pass error bodies through unchanged.
 *
 * After any other response, such as a proxy's 404 or a captive portal, the client retries and reports the HTTP status
 * in `problem`. It also retries after `body-broken`, `host-unknown`, `method-unknown` and `not-found`.
 *
 * A command that a proxy always rejects, for example with 413, blocks later commands. Cancel it with
 * `db.withdraw(db.pending[0].key)`.
 *
 * With the option `post`, the command goes to your own API instead. The update is rolled back if your `post` function
 * throws or returns an HTTP error response: a `Response` that is not `ok`, or any object with a `status` or
 * `statusCode` from 400 to 599. Unlike the `push` of a backend, it is neither retried nor stored.
 *
 * After a local rejection, `send` throws `command-rejected` without calling `post` if the client syncs with no server,
 * or is connected and has the whole log. With `Everview.open({ deciders })` instead of an app definition, a client of
 * the whole log need not be connected.
 *
 * With a PostgreSQL source, a client that receives no event drops the update once the server has read everything
 * committed before `post` returned. With `synchronous_commit = off`, that can be just before the real event arrives.
 */
export interface SendOptions<EventType extends string = string, Entry = Expected<EventType> | ExpectedRow> {
  /**
   * The events or changes of rows that the command will presumably cause. They show until the server's arrive.
   *
   * With an Everview server, matching is exact. The confirmed events replace the whole optimistic update in one step,
   * even if the client receives only some of them.
   *
   * With `post`, give your events the command's `key` as their `commandKey` or id, or the ids `command/KEY/1`,
   * `command/KEY/2` and so on. They may be in any stream. An event with `commandKey` replaces the whole update. If the
   * log already has such an event, a repeated command shows nothing.
   *
   * If your events lack the key, each incoming event replaces the first optimistic event with the same stream, type and
   * data. An event with different data may be another user's, so it counts only after `post` has returned:
   *
   * - With an Everview server, it counts once the client has caught up with the events that the server had when `post`
   *   returned.
   * - With another server, it counts immediately if it has the expected type and arrives after the response. Otherwise
   *   it counts after 3 s.
   *
   * An event that carries another command's key cannot confirm your command before that wait is over.
   *
   * Optimistic events that nothing has replaced go 3 s after `post` has returned or, with an Everview server, 3 s after
   * the client has caught up. Until then, an event that your API writes without the key into another stream counts
   * twice.
   */
  expect?: Entry | readonly Entry[] | undefined;
  /**
   * In a local log, false keeps the command out of undo. Consecutive writes with the same text are one step.
   *
   * An undo skips the writes with `undo: false`. But a step stays for good once such a write has followed it in one of
   * its streams.
   */
  undo?: UndoOption | undefined;
  /** Its idempotency key; by default a random one. */
  key?: string | undefined;
  /**
   * Called once when this page has accepted the command, also offline: its schema and deciders have no objection, its
   * result shows, and with `keep` it is stored. The server may still refuse it. If only the server accepts it, this is
   * called just before `send` resolves.
   *
   * It is also called if the storage has failed, and for a command that the page cannot predict. If the page's decider
   * rejects the command, its entry in `db.pending` has the reason as `rejection`, and `onQueued` is called only if the
   * server accepts it. So if the decider needs a row that the page lacks, pass the expected events as `expect`, and the
   * page does not ask its decider.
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
