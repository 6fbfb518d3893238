// Sends only the changed rows of a query, so that the page makes no other objects anew.

import { cellToJson } from "./cell.js";
import type { Cell } from "./exports.js";

/** The rows of a query in terms of its previous ones. */
export interface Change {
  columns: readonly string[];
  /** For each row, its place among the previous rows, or -1 if it is the next of `added`. */
  places: Int32Array;
  added: Cell[][];
}

/** Objects and lists are new in each answer, so their texts are compared. */
const compared = (cell: Cell) => (typeof cell === "object" && cell ? JSON.stringify(cellToJson(cell)) : cell);

const isSameCell = (one: Cell, other: Cell) =>
  one === other || (typeof one === typeof other && compared(one) === compared(other));

/** Returns the change between two answers, or undefined if they are equal. */
export function changeOf(
  before: readonly Cell[][],
  after: readonly Cell[][],
  columns: readonly string[],
): Change | undefined {
  const text = (row: readonly Cell[]) => row.map(compared).join("\0");
  const known = new Map(before.map((row, place) => [text(row), place]));
  const added: Cell[][] = [];
  const places = Int32Array.from(after, (row) => {
    const place = known.get(text(row));
    if (place !== undefined && row.every((cell, at) => isSameCell(cell, before[place][at]))) return place;
    added.push(row);
    return -1;
  });
  const isSame = before.length === after.length && places.every((place, at) => place === at);
  return isSame ? undefined : { columns, places, added };
}

/** Returns the rows after a change, as objects. Rows that stayed are the same objects. */
export function applied<Row>(
  rows: readonly Row[],
  { columns, places, added }: Change,
  dates: ReadonlySet<string>,
): Row[] {
  const object = (row: Cell[]) => {
    const entries = row.map((cell, at) => {
      const column = columns[at];
      return [column, dates.has(column) && typeof cell === "string" ? new Date(cell) : cell];
    });
    return Object.fromEntries(entries) as Row;
  };
  let next = 0;
  return Array.from(places, (place) => (place < 0 ? object(added[next++]) : rows[place]));
}
