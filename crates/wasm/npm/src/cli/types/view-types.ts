// Infers the cells of all views of a module from the schemas of its events.

import type { JsonSchema } from "../../app/json-schema.js";
import type { Clause, Definitions } from "../../definitions.js";
import { outlineOf, type TableOutline, type ViewOutline } from "./outline.js";
import { schemaType } from "./schema-type.js";
import { type RelationType, selectTypes } from "./select-types.js";
import { type JsonAsText, tableTypes } from "./table-types.js";
import { ANY, asParsed, asPlain, UNKNOWN, union, type ValueType } from "./value-type.js";

/** The cells of a column as programs get them. */
export interface ColumnType {
  name: string;
  type: ValueType;
  isNested: boolean;
}

export interface InferredViews {
  /** It has internal views too. */
  views: Map<string, ColumnType[]>;
  outlines: ViewOutline[];
  warnings: string[];
}

/** Throws if a view has a mistake. */
export async function inferViews(
  definitions: Definitions,
  schemas: ReadonlyMap<string, JsonSchema>,
): Promise<InferredViews> {
  const outlines = await outlineOf(definitions);
  const written = JSON.parse(definitions.text ?? "{}");
  const events = new Map(Array.from(schemas, ([type, schema]) => [type, schemaType(schema)]));
  // The rows of a database are events without a schema, which the clauses of `*` get too.
  if (written.tables || events.size === 0) events.set("*", ANY);
  const warnings = new Set<string>();
  const infer = (view: ViewOutline): RelationType => {
    const [name, columns, nested, [kind, fold]] = view;
    if (kind === "code") return { columns: columns.map((_, at) => (at < fold ? UNKNOWN : ANY)) };
    if (kind === "sql") {
      const parts = fold.map((select) => selectTypes(select, viewType));
      const isNeverEmpty = parts.some((part) => part.isNeverEmpty);
      return { columns: columns.map((_, at) => union(...parts.map((part) => part.columns[at]))), isNeverEmpty };
    }
    const table = tableTypes(fold, events);
    const clauses = Object.values<Clause>(written.views[name]?.on ?? {}).flat();
    for (const step of table.asText)
      if (!nested.includes(step.column)) warnings.add(textWarning(view, fold, clauses, step));
    return table;
  };
  const relations: RelationType[] = [];
  const viewType = (view: number): RelationType => (relations[view] ??= infer(outlines[view]));
  const views = new Map<string, ColumnType[]>();
  for (const [view, [name, names, nested]] of outlines.entries()) {
    const columns = viewType(view).columns.map((cell, at) => {
      const isNested = nested.includes(at);
      // A view that the schemas leave without rows can still get some from other events.
      const type = cell.length > 0 ? cell : ANY;
      return { name: names[at], type: isNested ? asParsed(type) : asPlain(type), isNested };
    });
    views.set(name, columns);
  }
  return { views, outlines, warnings: [...warnings] };
}

function textWarning(
  [view, columns]: ViewOutline,
  [, , , compiled]: TableOutline,
  written: Clause[],
  { clause, column, isArray }: JsonAsText,
): string {
  const [place] = compiled[clause];
  const name = columns[column];
  const value = written[clause]?.set?.[name];
  const found = isArray ? "a list" : "an object";
  return `views.${view}.${place}.set.${name}: \`${value}\` is ${found}, but rows have it as a string of JSON: write \`json(${value})\`, or declare the column's type as "text" to keep the string`;
}
