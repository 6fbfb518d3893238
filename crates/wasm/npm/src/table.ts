// The answer to a query as lists of cells, and as JSON.

import { cellFromJson, cellToJson, type JsonCell } from "./cell.js";
import { type Condition, textOf } from "./condition.js";
import type { Cell } from "./exports.js";

export interface Table {
  readonly columns: readonly string[];
  readonly rows: readonly Cell[][];
}

export type { JsonCell };

/** The parts of a query that its answer depends on. */
export interface Asked {
  view: string;
  where?: Condition | undefined;
  orderBy?: string | undefined;
  limit?: number | undefined;
}

/** Returns a text that is equal for equal queries. */
export function keyOf({ view, where, orderBy, limit }: Asked): string {
  return JSON.stringify([view, textOf(where), orderBy, limit]);
}

export function toJson(row: readonly Cell[]): JsonCell[] {
  return row.map(cellToJson);
}

export function fromJson(row: readonly JsonCell[]): Cell[] {
  return row.map(cellFromJson) as Cell[];
}
