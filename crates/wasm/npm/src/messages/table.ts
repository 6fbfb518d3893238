// The result of a query as lists of cells, and as JSON.

import { type Cell, cellFromJson, cellToJson, type JsonCell } from "./cell.js";
import type { Summary } from "./change.js";
import { type Condition, textOf } from "./condition.js";

export interface Table extends Summary {
  readonly columns: readonly string[];
  readonly rows: readonly Cell[][];
}

export type { JsonCell };

/** The parts of a query that its result depends on. */
export interface Asked {
  view?: string | undefined;
  sql?: Condition | undefined;
  where?: Condition | undefined;
  orderBy?: string | undefined;
  offset?: number | undefined;
  limit?: number | undefined;
  count?: boolean | undefined;
}

/** A query, or none while a page waits for one of its values. */
export type OptionalQuery = Asked | null | undefined;

/** Returns a text that is equal for equal queries. */
export function keyOf({ view, sql, where, orderBy, offset, limit, count }: Asked): string {
  // The keys of rows that an earlier release cached or rendered have only the first four parts.
  const more = sql || offset || count ? [textOf(sql), offset || 0, Boolean(count)] : [];
  return JSON.stringify([view, textOf(where), orderBy, limit, ...more]);
}

/** Returns a query as the engine reads it. */
export function withTexts(query: Asked): Asked {
  return { ...query, where: textOf(query.where), sql: textOf(query.sql) };
}

export function toJson(row: readonly Cell[]): JsonCell[] {
  return row.map(cellToJson);
}

export function fromJson(row: readonly JsonCell[]): Cell[] {
  return row.map(cellFromJson) as Cell[];
}
