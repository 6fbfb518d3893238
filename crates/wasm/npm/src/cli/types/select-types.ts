// Infers the columns of a SELECT from those of its sources.

import { aggregateResult } from "./operations.js";
import type { Expression, SelectLeaf, SelectOutline } from "./outline.js";
import { TypeScope } from "./type-scope.js";
import {
  ANY,
  asCell,
  asParsed,
  has,
  INTEGER,
  jsonText,
  mapVariants,
  NULL,
  nonNull,
  nullOf,
  TEXT,
  union,
  type ValueType,
} from "./value-type.js";

export interface RelationType {
  columns: ValueType[];
  /** True if it has a row whatever the events are. */
  isNeverEmpty?: boolean;
}

type LeafOf<Name> = Extract<SelectLeaf, { 0: Name }>;

export function selectTypes(select: SelectOutline, viewType: (view: number) => RelationType): RelationType {
  const [from, where, having, items, isTotal, mayBeCut] = select;
  const sources = from.map(([view]) => viewType(view));
  const hasLaterRightJoin = (at: number) => from.slice(at + 1).some(([, , , isRightJoin]) => isRightJoin);
  const mayBeMissing = from.map(([, on, isLeftJoin], at) => {
    return hasLaterRightJoin(at) || (isLeftJoin && (on.length > 0 || !sources[at].isNeverEmpty));
  });
  const leafType = (leaf: SelectLeaf, scope: TypeScope): ValueType => {
    if (leaf[0] === "aggregate") return aggregateType(leaf, scope, isTotal ? ofRows : undefined);
    if (leaf[0] === "over") return windowType(leaf, scope, ofResult);
    const [, source, column] = leaf;
    // If one column of an outer join has a value, the row has a partner.
    const isMatched = scope.present.some(([name, other]) => name === "column" && other === source);
    return union(sources[source].columns[column], mayBeMissing[source] && !isMatched ? NULL : []);
  };
  const unfiltered = new TypeScope((leaf, scope) => leafType(leaf as SelectLeaf, scope));
  const inner = from.filter(
    ([, , isLeftJoin, isRightJoin], at) => !isLeftJoin && !isRightJoin && !hasLaterRightJoin(at),
  );
  const ofRows = unfiltered.where(...inner.flatMap(([, on]) => on), ...where);
  // A total has its row even if no row can meet the conditions.
  const ofGroups = isTotal && !ofRows.isPossible ? unfiltered : ofRows;
  const ofResult = ofGroups.where(...having);
  if (items[0][0] === "json_each") return { columns: jsonEachColumns(asParsed(nonNull(ofRows.typeOf(items[0][1])))) };
  const mayBeDropped = mayBeCut || items.some(divides) || having.some((it) => ofGroups.unless(it).isPossible);
  return { columns: items.map((item) => ofResult.typeOf(item)), isNeverEmpty: isTotal && !mayBeDropped };
}

/** A division by zero leaves its row out. */
function divides(part: unknown): boolean {
  return Array.isArray(part) && ((["/", "%"].includes(part[0]) && part[2][0] !== "constant") || part.some(divides));
}

/** `ofTotal` has the rows of a SELECT without GROUP BY, of which there may be none. */
function aggregateType(
  [, aggregate, , argument]: LeafOf<"aggregate">,
  scope: TypeScope,
  ofTotal?: TypeScope,
): ValueType {
  if (!argument) return INTEGER;
  const rows = ofTotal ?? scope;
  if (aggregate.startsWith("json")) {
    // A list keeps NULL, so it matters that its FILTER, which is a CASE around the entry, yields none.
    const [, filter, entry] = argument[0] === "CASE" ? argument : [undefined, undefined, argument];
    const values = (filter ? rows.where(filter) : rows).typeOf(entry);
    return aggregateResult(aggregate, values, Boolean(ofTotal || filter) || aggregate === "json_object_agg");
  }
  // Where another MAX has a value, the group has a row in which its argument has one.
  const witnesses = scope.present.flatMap((it) =>
    it[0] === "aggregate" && it[1] === "MAX" && it[3] ? [rows.whereNotNull(it[3])] : [],
  );
  const hasValue = [...witnesses, ...(ofTotal ? [] : [rows])].some((row) => !has(row.typeOf(argument), "null"));
  return aggregateResult(aggregate, rows.typeOf(argument), !hasValue);
}

/** The argument is computed for `rows`, to which the facts about the current row do not apply. */
function windowType([, call, , target, argument]: LeafOf<"over">, current: TypeScope, rows: TypeScope): ValueType {
  const values = argument ? rows.typeOf(argument) : INTEGER;
  if (call === "first") return values;
  // Each frame has the current row.
  if (call !== "lag") return aggregateResult(call, values, has(values, "null"));
  const findsEachRow = (it: Expression) =>
    it[0] === "over" && it[1] === "lag" && `${it[3]}` === `${target}` && it[4] && !has(rows.typeOf(it[4]), "null");
  const isMissing = [...current.facts.values()].some(
    (it) => nonNull(it.type).length === 0 && findsEachRow(it.expression),
  );
  return isMissing ? NULL : union(values, NULL);
}

/** Returns `key`, `value`, `type` and `atom`, and two hidden columns: the value as JSON, and the number of its row. */
function jsonEachColumns(json: ValueType): ValueType[] {
  const key = mapVariants(json, ({ kind }) => {
    if (kind === "array" || kind === "object") return kind === "array" ? INTEGER : TEXT;
    return kind === "unknown" ? ANY : NULL;
  });
  const element = mapVariants(json, (it) => {
    if (it.kind === "object") return union(it.others, ...it.fields.map(({ type }) => type));
    return it.kind === "array" ? it.element : [it];
  });
  const atom = mapVariants(element, (it) => (has([it], "array", "object") ? NULL : [it]));
  return [key, asCell(element), TEXT, atom, union(jsonText(nonNull(element)), nullOf(element)), INTEGER];
}
