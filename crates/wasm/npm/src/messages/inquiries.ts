// The reads of an `Everview` other than queries: a row's history, Why, Diff, and the events of a stream.

import type { Cell, Engine, RecordedEvent } from "../exports.js";

/** The key of a row: its value, or a list of its parts. */
export type Key = Cell | readonly Cell[];

/** A row before and after. One of them is undefined if it came or went. */
export interface RowChange<Row = Record<string, Cell>> {
  key: Cell[];
  before: Row | undefined;
  after: Row | undefined;
}

/** The latest changes to a row, each with the position of its event. */
export interface History<Row = Record<string, Cell>> {
  changes: (RowChange<Row> & { position: number })[];
  hasEarlier: boolean;
}

/** An event of a stream, as it came. */
export interface StreamEvent extends Omit<RecordedEvent, "data"> {
  // biome-ignore lint/suspicious/noExplicitAny: only `any` lets typed and untyped programs mix
  data: any;
  /** True for the predicted event of a command that the server has not confirmed. */
  isPending: boolean;
}

export interface Inquiries {
  history(view: string, key: Key, limit: number | undefined): History;
  why(view: string, key: Key, column: string, limit: number | undefined): ReturnType<Engine["why"]>;
  diff(view: string, from: number, to: number | undefined): RowChange[];
  events(stream: string, after: number | undefined, limit: number | undefined): StreamEvent[];
}
