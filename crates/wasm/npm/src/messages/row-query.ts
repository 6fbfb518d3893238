// A query of one view, as a program writes it.

import type { Cell } from "../exports.js";

/** Which rows of a view are wanted. */
export interface RowQuery<Row = Record<string, Cell>, Where = string> {
  view: string;
  /** The condition that rows must meet: an SQL expression over the view's columns. Put values into it with `sql`. */
  where?: Where | undefined;
  /** The columns to sort by, such as `total DESC, region`. */
  orderBy?: string | undefined;
  /** The number of rows to leave out before the first one. */
  offset?: number | undefined;
  /** The maximum number of rows. */
  limit?: number | undefined;
  /** True to also get the number of all rows that match, as `count` of a live query. */
  count?: boolean | undefined;
  /** The columns with times that become `Date` objects. */
  dates?: readonly (keyof Row & string)[] | undefined;
}
