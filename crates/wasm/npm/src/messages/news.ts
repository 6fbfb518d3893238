// The news that the engine of an `Everview` sends to its page.

import type { Intake, LoadProgress, Refusal } from "../exports.js";
import type { BackendRequest } from "./backend.js";
import type { Watch } from "./change.js";
import type { Key } from "./inquiries.js";
import type { OfflineState } from "./offline-state.js";

/** An event that a command is expected to cause. */
export interface Expected<EventType extends string = string> {
  /** By default, the stream of the command. */
  stream?: string | undefined;
  type: EventType;
  data?: unknown;
}

/**
 * A change of a row that a command is expected to cause.
 *
 * If neither `key`, `set` nor the stream names a row, `send` throws `argument-invalid`. A command's update stays until
 * a list has come that was requested after its `push` had resolved.
 */
export type ExpectedRow<Name extends string = string, Row = Record<string, unknown>> = {
  table: Name;
  /** By default, the key that `set` has, or else the stream of the command. */
  key?: Key | undefined;
} & ({ set: Partial<Row>; delete?: undefined } | { delete: true; set?: undefined });

/** The state of a connection to a server. */
export interface Connection {
  /** `stale` means that the server has been silent for longer than it should. */
  readonly status: "live" | "stale" | "reconnecting" | "closed";
  /** The cause of a wait for events or for a command, or what else is wrong. */
  readonly problem: string | undefined;
  /** The address of the Everview node that is followed, or the name of the backend. */
  readonly node?: string;
  /**
   * Present while the log of a node is loaded, and while the engine is at least 1,000 events behind.
   *
   * Both numbers are positions in the server's log, even with partial sync or a filter. Live queries update less often
   * meanwhile.
   */
  readonly progress?: LoadProgress;
  /** Present while the rows come from a snapshot, and the events before it are loaded. Predictions and the past wait for them. */
  readonly past?: LoadProgress;
  /** Present if the node runs another version of something that this page uses, or a later release has written events for it. */
  readonly outdated?: Outdated;
}

/** The state of the engine, with the changes since it was last told. */
export interface News {
  position: number;
  head: number;
  /** The first position whose rows are known. */
  earliest: number;
  /** The position of the last event that is not predicted, and its position in the log of a followed node. */
  confirmed: number;
  serverPosition: number | undefined;
  reloads: number;
  connection: Connection | undefined;
  /** True while the views are still those of definitions that the followed node has replaced. */
  hasOldViews?: boolean | undefined;
  /** True while the followed node lacks the latest changes of its database, or a visit those since the last one. */
  lacksLatest?: boolean | undefined;
  /** The views of the application whose rows differ from the node's. */
  outdatedViews?: readonly string[] | undefined;
  /** The views that lack events of a later release. */
  laterViews?: readonly string[] | undefined;
  /** Events for `giveVerdicts`, since schemas cannot be passed to a worker. Such news has nothing else that is new. */
  checks?: EventCheck[] | undefined;
  /** Changes by the numbers of queries. */
  queries: (readonly [number, Watch])[];
  /** The numbers of new requests for a token, which `giveToken` answers. A function cannot be passed to a worker. */
  tokens: number[];
  backendRequests?: BackendRequest[] | undefined;
  /** The commands and the storage, if they have changed. */
  keeping: OfflineState | undefined;
}

/** The result of adding events. */
export interface Added extends Pick<Intake, "accepted" | "duplicates" | "refused"> {
  /** The first 1,000 records that `skipRefused` has left out, each with the code that `add` would have thrown. */
  refusals: (Refusal & { code: "event-invalid" | "id-taken" })[];
  /** With `skipRefused`, what was guessed in place of throwing `input-ambiguous`. */
  guess?: string;
  /** For a stream with `skipRefused`, whose events have stayed: how their times contradict their order. */
  disorder?: string;
}

/**
 * The parts of a page's application that another release has changed. A reload should bring that.
 *
 * Any change to the text of a SQL view makes its clients outdated. New views, indexes, permissions, reactions and
 * deciders do not. A new column is harmless only if it has no `type` and just counts, copies a field or sets a
 * constant.
 *
 * With `keep`, a client remembers offline that it is outdated, but learns of new releases only when it reconnects.
 * Detection requires an `app` with `views` or `tables`. A client with neither uses the server's views.
 *
 * A backend and a local log have no definitions to compare, so the page sets aside the events of later releases that it
 * cannot read. With a backend, these are the events that arrive after the page has caught up. In a local log, they are
 * those of a release that first opened the log after this one. Any change to views, upcasters, deciders or `events`
 * makes a new release.
 *
 * Earlier events are history, and so are files that a local app adds. They are read even if they fail a schema that you
 * have tightened since, and are set aside only for a higher version, or if they have a new field in place of a required
 * one, such as `cents` for `euros`.
 */
export interface Outdated {
  /** The views that the page has read, and whose rows would differ in that release. */
  readonly views: readonly string[];
  /** The commands that the page has sent, and that the node does not take in this form, or that a local log has refused. */
  readonly commands: readonly string[];
}

/** Upcast events in the order of the log, each with its data as JSON. */
export interface EventCheck {
  events: { type: string; data: string }[];
  /** True if any release may have written them, also one whose schemas were looser. */
  isHistory: boolean;
}

/** A token, or the reason why there is none. */
export type TokenAnswer = string | { code: string; message: string };
