// The reads of an `Everview` other than queries: a row's history, Why, Diff, and the events of a stream.

import { parseExact } from "../app/exact-json.js";
import type { AnyRow, Unknown } from "../app/typing.js";
import { counted } from "../border.js";
import type { Cell, Delta, RecordedEvent } from "../exports.js";
import type { HostedEngine } from "./hosted-engine.js";
import type { ProjectionStates } from "./projection.js";

export interface InquirySource {
  engine: HostedEngine;
  states: ProjectionStates;
}

/** The key of a row: its value, or a list of its parts. */
export type Key = Cell | readonly Cell[];

/** A row before and after. One of them is undefined if it came or went. */
export interface RowChange<Row = AnyRow> {
  key: Cell[];
  before: Row | undefined;
  after: Row | undefined;
}

/** The latest changes to a row, each with the position of its event. */
export interface History<Row = AnyRow> {
  changes: (RowChange<Row> & { position: number })[];
  hasEarlier: boolean;
}

/** An event of a stream, as it came. */
export interface StreamEvent extends Omit<RecordedEvent, "data"> {
  data: Unknown;
  /** True for the predicted event of a command that the server has not confirmed. */
  isPending: boolean;
}

const partsOf = (key: Key) => [key].flat() as Cell[];

function rowChange(columns: string[], { key, before, after }: Delta, states: ProjectionStates): RowChange {
  const rowOf = (cells: Cell[]) => states.rowOf(Object.fromEntries(cells.map((cell, at) => [columns[at], cell])));
  return { key, before: before && rowOf(before), after: after && rowOf(after) };
}

export const inquiries = {
  history({ engine, states }: InquirySource, view: string, key: Key, limit: number | undefined): History {
    const { columns, written, hasEarlier } = engine.history(view, partsOf(key), counted(limit, "limit"));
    return {
      changes: written.map(({ position, delta }) => ({ position, ...rowChange(columns, delta, states) })),
      hasEarlier,
    };
  },

  why: ({ engine }: InquirySource, view: string, key: Key, column: string, limit: number | undefined) =>
    engine.why(view, partsOf(key), column, counted(limit, "limit")),

  diff({ engine, states }: InquirySource, view: string, from: number, to: number | undefined): RowChange[] {
    const { columns, deltas } = engine.diff(view, counted(from, "from"), counted(to, "to") ?? engine.position);
    return deltas.map((delta) => rowChange(columns, delta, states));
  },

  events(
    { engine }: InquirySource,
    stream: string,
    after: number | undefined,
    limit: number | undefined,
  ): StreamEvent[] {
    const events = engine.streamEvents(stream, counted(after, "after"), counted(limit, "limit"));
    return events.map((event) => ({
      ...event,
      data: parseExact(event.data),
      isPending: event.position > engine.confirmed,
    }));
  },
};

export type Inquiries = typeof inquiries;

/** The arguments of an inquiry after its source. */
export type Values<Name extends keyof Inquiries> =
  Parameters<Inquiries[Name]> extends [InquirySource, ...infer Rest] ? Rest : never;
