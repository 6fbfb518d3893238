// Describes the rows of an API as a view.

import { coded, requireKind, requireOptions } from "../border.js";
import type { TableView } from "../definitions.js";
import { STATE_INDEX } from "../messages/change.js";
import type { AnyRow, Fixed } from "./typing.js";

/** A view whose rows come whole from a backend. */
export interface Table<Row = AnyRow> extends TableView {
  /** @hidden */
  readonly "~row": Row;
}

type Fields<Field> = Field | readonly Field[];

interface TableOptions<Field> {
  /** The field that tells rows apart, or several. */
  key: Fields<Field>;
  /** The fields that conditions, sorting and SQL can use beside the key. */
  columns?: readonly Field[] | undefined;
  /** Columns, or lists of them, by which queries find and sort rows fast. */
  indexes?: readonly Fields<Field>[] | undefined;
}

/**
 * Makes a view for one of a backend's `tables`. Its rows have all the fields that the backend returns.
 *
 * Throws `argument-invalid`.
 *
 * `7` and `"7"` are one key. `db.ignored()` names a column that no row of a whole list has.
 *
 * @example
 * const spendings = table<Spending>({ key: "id", columns: ["day", "cents"] });
 */
export function table<Row extends object = AnyRow>(options: TableOptions<keyof Fixed<Row> & string>): Table<Row> {
  requireOptions(options ?? null, { key: "string or array", columns: "array", indexes: "array" });
  const { key, columns = [], indexes } = options;
  const fields = [key ?? []].flat() as string[];
  if (fields.length === 0) throw coded("argument-invalid", "expected a field as the `key` of a table, found none");
  for (const field of fields) requireKind(field, "string", "key");
  for (const column of columns) requireKind(column, "string", "columns");
  // A view without clauses gets rows, and has the whole of each in its last column.
  const view: TableView = {
    key: fields.map((field) => `data."${field.replaceAll('"', '""')}"`),
    columns: Object.fromEntries([...columns, STATE_INDEX].map((column) => [column, {}])),
    on: {},
    ...(indexes && { indexes }),
  };
  return view as Table<Row>;
}
