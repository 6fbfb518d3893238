// The changes of a query's rows. Only rows that are new arrive, so that the page makes no other objects anew.

import { coded } from "../border.js";
import { type Cell, cellToJson } from "./cell.js";
import { shareValue } from "./share-value.js";

/** The rows that are missing because they could not be computed. It is not known whether they would match. */
export interface LeftOut {
  readonly rows: number;
  /** The error of the first one, such as a division by zero. */
  readonly reason: string;
}

/** What is known of a result beside its rows. */
export interface Summary {
  /** The number of all rows that match, without regard to `offset` and `limit`. Present if the query has `count: true`. */
  readonly count?: number | undefined;
  /** Present while rows are missing because they could not be computed. */
  readonly leftOut?: LeftOut | undefined;
  /** The number of source rows that quarantined events make stale, whether they match or not. */
  readonly stale?: number | undefined;
  /** The reason why the rows may be wrong: one that is stale or left out may match the query. */
  readonly doubt?: string | undefined;
}

/** The last column of a projection in the engine. In a `table`, it has the whole row as JSON. `sql/state_index.rs` of core has this name too. */
export const STATE_INDEX = "(state index)";

/** The cells of a row. Those of a projection carry the object that programs get in their place. */
type RowCells = Cell[] & { state?: object };

/** A new row, or the previous rows from one index up to another. */
export type RowEdit = RowCells | { readonly from: number; readonly to: number };

/** The rows of a query in terms of its previous ones. The engine and nodes both send this. */
export interface Change extends Summary {
  readonly columns: readonly string[];
  readonly rows: readonly RowEdit[];
}

/** Returns true for the rows of a projection. */
export function hasStates({ columns }: Change): boolean {
  return columns.at(-1) === STATE_INDEX;
}

/** Returns only the properties of a summary that are present. */
export function summaryOf({ count, leftOut, stale, doubt }: Summary = {}): Summary {
  return {
    ...(count !== undefined && { count }),
    ...(leftOut && { leftOut }),
    ...(stale && { stale }),
    ...(doubt && { doubt }),
  };
}

/** Returns the rows of a result for a reader who gets nothing else. Throws `row-stale` if it has a doubt. */
export function certainRows<Rows>({ rows, doubt }: Summary & { rows: Rows }): Rows {
  if (doubt) throw coded("row-stale", `the result may be wrong, since ${doubt}`);
  return rows;
}

/** Returns the rows after a change. Rows that stayed are the same objects, and so is a list that stayed. */
export function edited<Row>(
  before: readonly Row[],
  parts: readonly RowEdit[],
  make: (row: RowCells) => Row,
): readonly Row[] {
  let length = 0;
  for (const part of parts) length += Array.isArray(part) ? 1 : part.to - part.from;
  // A long list that grows row by row is copied many times.
  const rows = new Array<Row>(length);
  let at = 0;
  for (const part of parts) {
    if (Array.isArray(part)) rows[at++] = make(part);
    else for (let index = part.from; index < part.to; index += 1) rows[at++] = before[index];
  }
  return rows.length === before.length && rows.every((row, index) => row === before[index]) ? before : rows;
}

/** A date, or a time of day with it, that has no offset. */
const LOCAL_TIME = /^\d{4}-\d\d-\d\d(?:[T ][\d:.]+)?$/i;

/** Refuses a local time. A condition reads it as UTC, and a `Date` with that meaning shows another day in most zones. */
function dateOf(text: string, column: string): Date | null {
  // A form's empty date field gives this text.
  if (text === "") return null;
  const date = new Date(text);
  if (!LOCAL_TIME.test(text) && !Number.isNaN(+date)) return date;
  const hint = `keep it as a text, or select \`${column} AT TIME ZONE zone\``;
  throw coded("query-invalid", `expected times with an offset for \`dates\`, found ${text} in \`${column}\`: ${hint}`);
}

/** Returns a function that makes an object of a row. It throws `query-invalid` for a local time in `dates`. */
function rowMaker<Row>(columns: readonly string[], dates: ReadonlySet<string>): (row: RowCells) => Row {
  let blank: Record<string, unknown> | undefined;
  return (row) => {
    if (row.state && dates.size === 0) return row.state as Row;
    // A copy has the columns as its own properties, also one named `__proto__`.
    blank ??= Object.fromEntries(columns.map((column) => [column, null]));
    const made: Record<string, unknown> = { ...(row.state ?? blank) };
    if (!row.state) for (let at = 0; at < row.length; at += 1) made[columns[at]] = row[at];
    for (const name of dates) {
      if (typeof made[name] === "string") made[name] = dateOf(made[name], name);
      // The state of a reducer may lack a field.
      else if (!row.state && !(name in made)) throw coded("query-invalid", `\`dates\` names no column: \`${name}\``);
    }
    return made as Row;
  };
}

/** Returns the rows after a change as objects, for one reader. Throws `query-invalid`. */
export function applied<Row>(before: readonly Row[], change: Change, dates: ReadonlySet<string>): readonly Row[] {
  return edited(before, change.rows, rowMaker<Row>(change.columns, dates));
}

/** Does the same for several readers. Only the new rows have to be frozen. */
export function appliedShared<Row>(before: readonly Row[], change: Change, dates: ReadonlySet<string>): readonly Row[] {
  const make = rowMaker<Row>(change.columns, dates);
  return Object.freeze(edited(before, change.rows, (row) => shareValue(make(row))));
}

/**
 * Returns rows in terms of others that came from elsewhere: from the last visit, with the page, or from another node. So
 * their components need not render again.
 */
export function diffRows(known: readonly Cell[][], rows: readonly Cell[][]): readonly RowEdit[] {
  if (known.length === 0) return rows;
  const text = (row: readonly Cell[]) => JSON.stringify(row.map(cellToJson));
  const texts = known.map(text);
  const indexes = new Map(texts.map((row, index) => [row, index]));
  return rows.map((row, index) => {
    const own = text(row);
    const from = texts[index] === own ? index : indexes.get(own);
    return from === undefined ? row : { from, to: from + 1 };
  });
}

/** The error of a query. */
export type Failure = { code: string | undefined; message: string };

/** A change of the answer to a query, or its error. */
export type Watch = Change | Failure;
