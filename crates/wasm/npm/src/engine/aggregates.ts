// Aggregates by their names, such as `{ cents: "SUM(cents)" }`.

import { coded } from "../border.js";
import type { Cell } from "../messages/cell.js";
import { certainRows } from "../messages/change.js";
import type { Table } from "../messages/table.js";

/** Returns the values of aggregates. `find` computes a list of them in SQL. Throws `argument-invalid` and `row-stale`. */
export function findAggregates(
  aggregates: Readonly<Record<string, string>>,
  find: (list: string) => Table,
): Record<string, Cell> {
  const named = typeof aggregates === "object" ? Object.entries(aggregates ?? {}) : [];
  if (named.length === 0 || named.some(([, text]) => typeof text !== "string")) throw invalidAggregates();
  const [cells] = certainRows(find(named.map(([, text], at) => `${text} AS result${at}`).join(", ")));
  if (cells?.length !== named.length) throw invalidAggregates();
  return Object.fromEntries(named.map(([name], at) => [name, cells[at]]));
}

function invalidAggregates(): Error {
  return coded("argument-invalid", 'expected one aggregate for each name, such as { cents: "SUM(cents)" }');
}
