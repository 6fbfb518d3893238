// The views of a program as objects.

import { coded } from "./border.js";
import type { Projector } from "./exports.js";

/** The effect of an event on a row. Each value is an expression, such as `data.price * data.quantity`. */
export interface Clause {
  /** The condition for the clause to apply. */
  when?: string | undefined;
  set?: Readonly<Record<string, string>> | undefined;
  add?: Readonly<Record<string, string>> | undefined;
  max?: Readonly<Record<string, string>> | undefined;
  min?: Readonly<Record<string, string>> | undefined;
  append?: Readonly<Record<string, { value: string; limit: number }>> | undefined;
  /** Removes the row. */
  delete?: true | undefined;
}

interface Indexed {
  /** The column with the group of each row. Users of a server may read the rows of their groups. */
  group?: string | undefined;
  /** True lets anybody read and follow its current rows on a server, without a token. */
  public?: boolean | undefined;
  /** Columns, or lists of them, by which queries find and sort rows fast. */
  indexes?: readonly (string | readonly string[])[] | undefined;
  unique?: readonly (string | readonly string[])[] | undefined;
}

/** A view whose rows are made by events. */
export interface TableView extends Indexed {
  /** The expressions that say which row an event is about, such as `subject`. */
  key: string | readonly string[];
  /** The clauses for each type of event; `"*"` is every type. */
  on: Readonly<Record<string, Clause | readonly Clause[]>>;
  /** The path of an array in the data. The clauses run for each element. */
  each?: string | undefined;
  columns?: Readonly<Record<string, Column>> | undefined;
  /** The limits beyond which rows leave by themselves. */
  retain?: { time?: string | undefined; rows?: number | undefined } | undefined;
}

/** The type of a column, and the value that it has before an event sets it. */
export interface Column {
  type?: "boolean" | "integer" | "decimal" | "text" | "time" | undefined;
  default?: string | number | boolean | undefined;
}

/**
 * A view that is a `SELECT` over other views.
 *
 * The conditions in `ON` and `WHERE` find a changed row's partners in a join:
 *
 * | Condition | Rows examined |
 * |---|---|
 * | `a.x = b.y`, also if every branch of an `OR` contains it | Rows with equal values |
 * | `a.x < b.y`, `b.y BETWEEN a.low AND a.high`, or overlapping ranges, with one view per side | Rows within one lower and one upper bound |
 * | `a.x = b.y OR a.x = b.z`, `a.x IN (b.y, b.z)`, up to 8 branches | Rows that match a branch |
 * | A condition on one view | Only rows that satisfy it |
 * | `v = (SELECT MAX(v) …)`, `v > (SELECT AVG(v) …)`, also in `HAVING` | Rows or groups between the old and new value |
 * | `EXISTS` with equalities and one other comparison | Rows whose result may change |
 * | Anything else, such as `abs(a.x - b.y) < 5` | All rows that the other conditions allow |
 *
 * Everview chooses the order of joins, unless a `SELECT` has more than 64 views, or a `RIGHT` or `FULL JOIN`.
 *
 * If a `LEFT JOIN` condition fails with an error, the pair of rows is omitted but counts as a match. However, if
 * another part of `ON` is false, Everview may treat the pair as unmatched and report no error.
 *
 * For `SELECT * FROM (SELECT …, ROW_NUMBER() OVER (…) AS n FROM …) WHERE n <= 10`, a change moves at most ten rows.
 * This requires every `SELECT` that reads the subquery to limit the rank in `WHERE` or `ON`, using `<=`, `<`, `=`,
 * `BETWEEN` or `IN` with integers. Other window functions in the subquery, and ranks defined in a separate view, are
 * computed for all rows.
 *
 * Without `ROWS`, a new row in a window also updates the sums of rows that tie with it. `LAG(x, n, default)`, `LEAD`
 * and `ROWS n PRECEDING` read `n` rows on each side of a change.
 *
 * With `EXCEPT ALL` and `INTERSECT ALL`, a change can take time proportional to the number of duplicates.
 *
 * Each version of a list from an aggregate takes a few hundred bytes.
 *
 * In `COLLATE`, names such as `"de-DE-x-icu"` are aliases of `unicode` for the languages `de en fr it nl pt`. Other
 * languages are rejected.
 *
 * Chains of `AND`, `OR`, `||`, or `+` and `-` can have any length. Above 64 operators, a sum may overflow or be rounded
 * at other steps than from left to right.
 *
 * A column computed by `date_trunc`, `tumble` or `hop` stays a local time only if the input has the exact format
 * `2026-07-02T09:00:00.000`. Any other input gives an instant. To keep such values local, write
 * `date_trunc('day', t::TIMESTAMP)`.
 *
 * When clocks change, the following holds. If midnight is skipped, the day starts at the clock change, and if it is
 * repeated, at the first midnight. A repeated hour counts as two separate hours in `date_trunc('hour', t, zone)` and in
 * windows of up to an hour. A longer window contains both hours.
 */
export interface SqlView extends Indexed {
  sql: string;
}

/** Views by their names. Functions can be views too: the engine then runs beside them, not in a worker. */
export type Views = Readonly<Record<string, TableView | SqlView | Projector>>;

/** Converts the data of events of one version to the next, before views see them. */
export interface Upcaster {
  /** The version that the events become. */
  to: string;
  /** The expression with the version of events whose type has none, such as `data.version`. */
  version?: string | undefined;
  rename?: Readonly<Record<string, string>> | undefined;
  split?: Readonly<Record<string, { by: string; into: readonly string[] }>> | undefined;
  default?: Readonly<Record<string, string>> | undefined;
  compute?: Readonly<Record<string, string>> | undefined;
  remove?: readonly string[] | undefined;
}

/** Upcasters by the versions that they convert, such as `OrderPlaced.v1`. */
export type Upcasters = Readonly<Record<string, Upcaster>>;

/** Views as the engine takes them. */
export interface Definitions {
  /** The text of a definitions file; undefined for the views of the server that is followed. */
  text: string | undefined;
  projectors: readonly (readonly [name: string, projector: Projector])[];
  /** True if a view is a `table`. */
  hasTables?: boolean;
  /** The names of the functions that the worker must have imported itself. */
  imported?: string;
  /** For an application: the text with its slices, which tells its versions apart. */
  ofNode?: string | undefined;
  /** True for an application whose views are checked against the schemas of its events. */
  hasEventSchemas?: boolean;
  /** The types of these events. */
  eventTypes?: readonly string[];
}

/** Separates views that are functions from those that can be written down. */
export function definitionsOf(given: string | Views | undefined, upcasters?: Upcasters, tables?: object): Definitions {
  const views = given === undefined && tables ? {} : given;
  if (upcasters !== undefined && typeof views !== "object") {
    throw coded("argument-invalid", "expected `views` as an object beside `upcasters`: a text or a server has its own upcasters");
  }
  if (views === undefined || typeof views === "string") return { text: views, projectors: [] };
  if (views === null || typeof views !== "object" || Array.isArray(views)) {
    throw coded("argument-invalid", `expected an object or a string for \`views\`, found ${views && typeof views}`);
  }
  const all = Object.entries(views);
  const projectors = all.filter((entry): entry is [string, Projector] => isProjector(entry[1]));
  const written = all.filter(([, view]) => !isProjector(view));
  const hasTables = written.some(([, view]) => Object.keys((view as TableView)?.on ?? [view]).length === 0);
  return { text: JSON.stringify({ views: Object.fromEntries(written), upcasters, tables }), projectors, hasTables };
}

export function isProjector(view: Views[string]): view is Projector {
  const { project, on } = (view ?? {}) as { project?: unknown; on?: object };
  return [project, ...Object.values(on ?? {})].some((handler) => typeof handler === "function");
}
