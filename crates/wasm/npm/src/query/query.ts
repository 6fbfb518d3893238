// The queries of a page.

import { takeValue } from "../app/take-value.js";
import { coded, type OptionKinds, requireKind, requireOptions } from "../border.js";
import type { Cell } from "../exports.js";
import type { Summary } from "../messages/change.js";
import type { Condition } from "../messages/condition.js";
import type { RowQuery } from "../messages/row-query.js";

export type { RowQuery };

/**
 * Which rows of a `SELECT` over the views are wanted. A result of `sql` is such a query itself.
 *
 * @example
 * everview.live(sql`SELECT status, COUNT(*) AS issues FROM issues WHERE project = ${project} GROUP BY status`);
 */
export interface SelectQuery<Row = Record<string, Cell>> extends Omit<RowQuery<Row, Condition>, "view"> {
  /** Any `SELECT` that a view can have. Put values into it with `sql`. */
  sql: Condition;
  view?: undefined;
}

/** Some rows of a query, with the number of all that match. */
export interface RowPage<Row = Record<string, Cell>> extends Summary {
  rows: Row[];
  /** The number of all rows that match, without regard to `offset` and `limit`. */
  count: number;
}

const QUERY_MEMBERS: OptionKinds<SelectQuery> = {
  view: "string",
  sql: "string or object",
  where: "string or object or null",
  orderBy: "string or null",
  offset: "number or null",
  limit: "number or null",
  count: "boolean",
  dates: "array",
};

/** Returns a copy of a query, or throws `argument-invalid`. Only `live` and the hooks wait for one that is missing. */
export function requireQuery<Query>(query: Query): Query {
  requireOptions(query ?? null, QUERY_MEMBERS, "query");
  const { view, sql, where, limit, dates } = query as SelectQuery;
  if (sql === undefined) requireKind(view, "string", "view");
  if (where && typeof where === "object" && !("sql" in where))
    throw coded("argument-invalid", "expected a text or the result of `sql` for `where`, found another object");
  for (const column of dates ?? []) requireKind(column, "string", "dates");
  return takeValue(limit === Infinity ? { ...query, limit: undefined } : query, "query");
}
