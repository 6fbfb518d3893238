// The rows that a query shows before its first result: cached at the last visit, or rendered by a server.

import { coded } from "../border.js";
import { appliedShared, certainRows, type Summary, summaryOf } from "../messages/change.js";
import { shareValue } from "../messages/share-value.js";
import { fromJson, type JsonCell, type Table } from "../messages/table.js";

/**
 * The rows of a live query, with what is known about them.
 *
 * When a hook's query changes, the hook sets `isLoading` and shows the previous rows until the new ones are ready. It
 * starts empty only if you change `db`, `view`, `dates` or the part of a `SELECT` before `WHERE`.
 *
 * A list that React's `Activity` or Vue's `KeepAlive` hides keeps its rows, and so the state of their components. In
 * React, the hook sets `isLoading` when it shows again, until it has the present rows.
 *
 * In React, a value such as `new Date()` in a query makes it change at every rendering. The hook then settles on the
 * rows of its last value, but runs the query anew whenever the component renders, so keep such a value in state. If the
 * rows differ each time too, or `db` is created during rendering, the hook throws `query-unstable`.
 *
 * React and Vue treat the error of a query as an error of the component. Svelte's `useLive` becomes empty, and the
 * error is uncaught.
 *
 * `stale` and `leftOut: { rows, reason }` count all stale and uncomputable rows behind a query, whether they may match
 * or not.
 */
export interface LiveResult<Row> extends Summary {
  readonly rows: readonly Row[];
  /** True while it is not known which rows there are. Otherwise an empty `rows` means that there are none. */
  readonly isLoading: boolean;
  /** False for rows that were cached or came with the page, while a followed server is not `live`, and with a `doubt`. */
  readonly isCurrent: boolean;
  /** In Vue and Svelte, present if the query has failed. In React, the error is thrown. */
  readonly error?: Error & { code?: string };
}

export const LOADING: LiveResult<never> = shareValue({ rows: [], isLoading: true, isCurrent: false });

/** Returns only the rows of a result. Throws `row-stale`, unless the rows that are loading may still end the doubt. */
export function rowsOfResult<Row>(result: LiveResult<Row>): readonly Row[] {
  return result.isLoading && result.doubt ? LOADING.rows : certainRows(result);
}

/** The result of a query at a position of a server, as plain JSON. */
export interface SavedRows extends Summary {
  readonly query: string;
  readonly position: number;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly JsonCell[])[];
}

/** Saved rows that can be shown. */
export class InitialRows {
  readonly position: number;
  readonly table: Table;
  #results = new Map<string, LiveResult<unknown>>();

  constructor(saved: SavedRows) {
    this.position = saved.position;
    this.table = { columns: [...saved.columns], rows: saved.rows.map(fromJson), ...summaryOf(saved) };
  }

  /** Returns the rows as a result, the same one each time. Throws `query-invalid`. */
  result<Row>(dates: ReadonlySet<string>): LiveResult<Row> {
    const key = JSON.stringify([...dates]);
    if (!this.#results.has(key)) {
      const rows = appliedShared([], this.table, dates);
      this.#results.set(key, shareValue({ rows, isLoading: false, isCurrent: false, ...summaryOf(this.table) }));
    }
    return this.#results.get(key) as LiveResult<Row>;
  }
}

/** Returns the rows that came with a page by their queries. Throws `argument-invalid`. */
export function initialRowsOf(saved: readonly SavedRows[] = []): Map<string, InitialRows> {
  try {
    return new Map(saved.map((one) => [one.query, new InitialRows(one)]));
  } catch (cause) {
    throw coded("argument-invalid", `expected the result of \`fetchRows\` for \`rows\`, found ${typeof saved}`, cause);
  }
}
