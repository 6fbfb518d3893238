// A query of one view, as a program writes it.

import type { Cell } from "../exports.js";

/** Which rows of a view are wanted. */
export interface RowQuery<Row = Record<string, Cell>, Where = string> {
  view: string;
  /** The condition that rows must meet: an SQL expression over the view's columns. Put values into it with `sql`. */
  where?: Where | undefined;
  /** The columns to sort by, such as `total DESC, region`, each with an optional `COLLATE`. */
  orderBy?: string | undefined;
  /** The number of rows to leave out before the first one. */
  offset?: number | undefined;
  /** The maximum number of rows; `Infinity` is none. */
  limit?: number | undefined;
  /** True to also get the number of all rows that match, as `count` of a live query. */
  count?: boolean | undefined;
  /**
   * The columns with times that become `Date` objects.
   *
   * It converts instants, which have `Z` or an offset, as an event's `time` and a stored `Date` do. For a date or a
   * local time, such as `2026-03-01` or `2026-03-01T09:00`, the query throws `query-invalid`. A condition reads such a
   * text as UTC, and in New York, that `Date` would show 28 February. It also throws for a text that is no time. An
   * empty text becomes `null`.
   */
  dates?: readonly (keyof Row & string)[] | undefined;
}
