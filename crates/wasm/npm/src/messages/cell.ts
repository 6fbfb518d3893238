// Cells with objects and lists, and cells in JSON, which has no `bigint`. The rules of a node use this too.

/** The same as the engine's `Cell`, which the bindings of the simulator lack. */
export type Cell = null | boolean | number | bigint | string;

/** A value within a column that `json_object`, `json_group_array` or their like make. Numbers are as exact as in cells. */
export type Nested =
  null | boolean | number | bigint | string | readonly Nested[] | { readonly [name: string]: Nested };

/** A cell in JSON. An object is wrapped, so that it is never taken for an integer. */
export type JsonCell =
  null | boolean | number | string | JsonCell[] | { integer: string } | { object: { [name: string]: JsonCell } };

function mapped<From, To>(object: { readonly [name: string]: From }, map: (value: From) => To): { [name: string]: To } {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, map(value)]));
}

export function cellToJson(cell: Nested): JsonCell {
  if (typeof cell === "bigint") return { integer: `${cell}` };
  if (typeof cell !== "object" || !cell) return cell;
  return Array.isArray(cell) ? cell.map(cellToJson) : { object: mapped(cell as Record<string, Nested>, cellToJson) };
}

export function cellFromJson(cell: JsonCell): Nested {
  if (typeof cell !== "object" || !cell) return cell;
  if (Array.isArray(cell)) return cell.map(cellFromJson);
  return "object" in cell ? mapped(cell.object, cellFromJson) : BigInt(cell.integer);
}
