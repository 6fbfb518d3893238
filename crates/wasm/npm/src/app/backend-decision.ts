// The types of `decide`, with which a program's own backend runs the rules of an application.

import type { RowRange } from "../app.js";
import type { DecideContext, RowKey } from "../exports.js";
import type { AnyRow, DataOf } from "./typing.js";

/** The sender of a command. Deciders get all of it as `user`. */
export interface BackendUser {
  id: string;
  role?: string | undefined;
  groups?: readonly string[] | undefined;
  claims?: Readonly<Record<string, unknown>> | undefined;
}

/** An event that a backend has stored. Upcasters can read its other attributes too. */
export interface StoredEvent {
  type: string;
  data?: unknown;
  time?: string | number | Date | null | undefined;
  /** The id of its sender, which `evolve` gets as `user.id`. */
  everviewuser?: string | null | undefined;
}

/** An event to store. With a `cursor`, it is one that `pull` can return. */
export interface EventToStore {
  id: string;
  source: string;
  type: string;
  /** Its stream. */
  subject: string;
  data: unknown;
  time: string;
  commandKey: string;
  /** The id of the sender, if `decide` has got one. */
  everviewuser?: string;
}

type Awaitable<Value> = Value | PromiseLike<Value>;

/**
 * What a decision may read. A part can be left out unless a rule reads it. The functions may be asynchronous, and must
 * return values that JSON can hold. A rule runs again after each read of a row, and gets a `Date` as an ISO string.
 */
export interface DecideOptions {
  /** Returns all events of a stream, oldest first. */
  events(stream: string): Awaitable<readonly StoredEvent[]>;
  /** The sender, or their id. */
  user?: string | BackendUser | null | undefined;
  /** Returns the row of a view with a key, or undefined. */
  row?: ((view: string, key: RowKey) => Awaitable<object | null | undefined>) | undefined;
  /** Returns the rows of a view in a range, such as `{ gte: { day }, limit }`. */
  rows?: ((view: string, range: RowRange) => Awaitable<readonly object[]>) | undefined;
  /** The time of the command; by default, now. */
  time?: Date | undefined;
}

/** An event to store, with the data that an application's schema gives its type. */
type TypedEvent<Module> = Module extends { events: infer Events extends object }
  ? { [Type in keyof DataOf<Events>]: EventToStore & { type: Type; data: DataOf<Events>[Type] } }[keyof DataOf<Events>]
  : EventToStore;

/** The events to store, or the reason for which no repeat of the command can succeed. */
export type Decision<Module = unknown> = { events: TypedEvent<Module>[] } | { rejected: string; details?: unknown };

/** The context of a decider in an application. */
export type RuleContext = DecideContext & { rows(view: string, range: RowRange): AnyRow[] };
