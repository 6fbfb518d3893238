// Answers the `Inquiries` of a page.

import { parseExact } from "../app/exact-json.js";
import { counted } from "../border.js";
import type { Cell, Delta } from "../exports.js";
import type { History, Inquiries, Key, RowChange, StreamEvent } from "../messages/inquiries.js";
import { requireFirstRows } from "./bindings.js";
import type { HostedEngine } from "./hosted-engine.js";
import type { ProjectionStates } from "./projection.js";

export interface InquirySource {
  engine: HostedEngine;
  states: ProjectionStates;
}

const partsOf = (key: Key) => [key].flat() as Cell[];

function rowChange(columns: string[], { key, before, after }: Delta, states: ProjectionStates): RowChange {
  const rowOf = (cells: Cell[]) => states.rowOf(Object.fromEntries(cells.map((cell, at) => [columns[at], cell])));
  return { key, before: before && rowOf(before), after: after && rowOf(after) };
}

export const inquiries = {
  history({ engine, states }: InquirySource, view: string, key: Key, limit: number | undefined): History {
    requireFirstRows(engine, view);
    const { columns, written, hasEarlier } = engine.history(view, partsOf(key), counted(limit, "limit"));
    const changes = written.map(({ position, delta }) => ({ position, ...rowChange(columns, delta, states) }));
    return { changes, hasEarlier };
  },

  why({ engine }: InquirySource, view: string, key: Key, column: string, limit: number | undefined) {
    requireFirstRows(engine, view);
    return engine.why(view, partsOf(key), column, counted(limit, "limit"));
  },

  diff({ engine, states }: InquirySource, view: string, from: number, to: number | undefined): RowChange[] {
    requireFirstRows(engine, view);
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
} satisfies {
  [Name in keyof Inquiries]: (
    source: InquirySource,
    ...values: Parameters<Inquiries[Name]>
  ) => ReturnType<Inquiries[Name]>;
};
