// The questions of an `Everview` beyond live rows.

import { coded, takeNumber } from "./border.js";
import type { RowQuery } from "./client.js";
import { type Condition, textOf } from "./condition.js";
import type { Cell, Delta, Engine, RecordedEvent } from "./exports.js";
import type { AnyRow, Unknown } from "./typing.js";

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

type Asked = Omit<RowQuery<AnyRow, Condition>, "dates">;

const partsOf = (key: Key) => [key].flat() as Cell[];
const rowOf = (columns: string[], cells: Cell[]): AnyRow =>
  Object.fromEntries(cells.map((cell, at) => [columns[at], cell]));

function rowChange(columns: string[], { key, before, after }: Delta): RowChange {
  return { key, before: before && rowOf(columns, before), after: after && rowOf(columns, after) };
}

function counted<Count extends number | undefined>(value: Count, name: string): Count {
  if (value === undefined || (takeNumber(value, name) as number) >= 0) return value;
  throw coded("argument-invalid", `expected a number from 0 for \`${name}\`, found ${value}`);
}

export const inquiries = {
  history(engine: Engine, view: string, key: Key, limit: number | undefined): History {
    const { columns, written, hasEarlier } = engine.history(view, partsOf(key), counted(limit, "limit"));
    return { changes: written.map(({ position, delta }) => ({ position, ...rowChange(columns, delta) })), hasEarlier };
  },

  why: (engine: Engine, view: string, key: Key, column: string, limit: number | undefined) =>
    engine.why(view, partsOf(key), column, counted(limit, "limit")),

  diff(engine: Engine, view: string, from: number, to: number | undefined): RowChange[] {
    const { columns, deltas } = engine.diff(view, counted(from, "from"), counted(to, "to") ?? engine.position);
    return deltas.map((delta) => rowChange(columns, delta));
  },

  aggregate(engine: Engine, query: Asked, aggregates: Readonly<Record<string, string>>): AnyRow {
    const texts = typeof aggregates === "object" ? Object.values(aggregates ?? {}) : [];
    const invalid = () =>
      coded("argument-invalid", 'expected one aggregate for each name, such as { cents: "SUM(cents)" }');
    if (texts.length === 0 || texts.some((text) => typeof text !== "string")) throw invalid();
    const named = texts.map((text, at) => `${text} AS result${at}`).join(", ");
    const [cells] = engine.aggregate({ ...query, where: textOf(query.where) }, named).rows;
    if (cells?.length !== texts.length) throw invalid();
    return rowOf(Object.keys(aggregates), cells);
  },

  queryAt: (engine: Engine, position: number, query: Asked) =>
    engine.queryAt(counted(position, "position"), { ...query, where: textOf(query.where) }),

  events(engine: Engine, stream: string, after: number | undefined, limit: number | undefined): StreamEvent[] {
    const events = engine.streamEvents(stream, counted(after, "after"), counted(limit, "limit"));
    return events.map((event) => ({
      ...event,
      data: JSON.parse(event.data),
      isPending: event.position > engine.confirmed,
    }));
  },
};

export type Inquiries = typeof inquiries;

/** The arguments of an inquiry after the engine. */
export type Values<Name extends keyof Inquiries> =
  Parameters<Inquiries[Name]> extends [Engine, ...infer Rest] ? Rest : never;
