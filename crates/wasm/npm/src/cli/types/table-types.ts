// Infers the columns of a table view. Events may come in any order, so each type of event is applied to a new row and
// to any existing one, until no column gets a further type.

import { numeric, sumOrTime } from "./operations.js";
import type { ClauseOutline, ColumnStep, DeclaredType, TableLeaf, TableOutline } from "./outline.js";
import { constantType, TypeScope } from "./type-scope.js";
import {
  ANY,
  arrayOf,
  asCell,
  asParsed,
  asPlain,
  atPath,
  BOOLEAN,
  DECIMAL,
  elementsOf,
  has,
  INTEGER,
  jsonText,
  literal,
  mapVariants,
  NULL,
  nonNull,
  nullOf,
  TEXT,
  union,
  type ValueType,
} from "./value-type.js";

/** The data of each type of event. */
export type EventTypes = ReadonlyMap<string, ValueType>;

type Row = ValueType[];

/** A step that stores an array or an object as a text. */
export interface JsonAsText {
  clause: number;
  column: number;
  isArray: boolean;
}

/** One form that an event can have. Each variant of a union is one, so a condition on its tag selects its fields. */
interface EventForm {
  type: ValueType;
  data: ValueType;
  item: ValueType;
  clauses: number[];
}

/** A column whose type grows more often contains itself, as in `x = json_array(x)`, and gets the widest type. */
const MAX_WIDENINGS = 8;

/** The attribute that `caused_by` reads. */
const USER_ATTRIBUTE = "everviewuser";

export function tableTypes(table: TableOutline, events: EventTypes): { columns: Row; asText: JsonAsText[] } {
  const [, , defaults] = table;
  const forms = [...eventForms(table, events)];
  const widenings = defaults.map(() => 0);
  const asText: JsonAsText[] = [];
  let columns: Row = defaults.map(() => []);
  for (let hasGrown = true; hasGrown;) {
    const rows = forms.flatMap((form) => [undefined, columns].map((row) => afterEvent(table, form, row, asText)));
    hasGrown = false;
    columns = columns.map((known, at) => {
      const type = union(known, ...rows.map((row) => row?.[at] ?? []));
      if (JSON.stringify(type) === JSON.stringify(known)) return known;
      hasGrown = true;
      return ++widenings[at] > MAX_WIDENINGS ? ANY : type;
    });
  }
  return { columns, asText };
}

function* eventForms([, [each], , , plans]: TableOutline, events: EventTypes): Generator<EventForm> {
  const others = [...events].filter(([type]) => plans.every(([name]) => name !== type || name === "*"));
  for (const [name, ...clauses] of plans.filter((plan) => plan.length > 1)) {
    for (const [type, whole] of name === "*" ? others : [[name, events.get(name) ?? ANY] as const]) {
      for (const data of whole) {
        for (const item of each ? elementsOf(atPath([data], each)) : NULL) {
          yield { type: name === "*" ? TEXT : literal(type), data: [data], item: [item], clauses };
        }
      }
    }
  }
}

/** Returns the row after an event, or undefined if there is none. Without `before`, there was none. */
function afterEvent(
  table: TableOutline,
  event: EventForm,
  before: Row | undefined,
  asText: JsonAsText[],
): Row | undefined {
  const [key, [each], defaults, clauses] = table;
  if (before?.some((type) => type.length === 0)) return undefined;
  // An earlier element of the same event may have made the row.
  const previous = defaults.map((_, at) => union(before?.[at] ?? NULL, each ? NULL : []));
  // An event whose key is NULL is refused.
  const scopeOver = (row: Row) =>
    key.reduce(
      (scope, [part]) => scope.whereNotNull(part),
      new TypeScope((leaf, scope) => leafType(leaf as TableLeaf, scope, event, { row, previous })),
    );
  const newRow = defaults.map(constantType);
  const ofNewRow = scopeOver(newRow);
  for (const [part, declared, column] of key) {
    if (column !== undefined) newRow[column] = converted(ofNewRow.typeOf(part), declared);
  }
  let row = before;
  let mayBeMissing = !before;
  for (const index of event.clauses) {
    const [, when, , deletes] = clauses[index];
    const maySkip = (scope: TypeScope) => when.some((condition) => scope.unless(condition).isPossible);
    const starts = [...(row ? [scopeOver(row)] : []), ...(mayBeMissing ? [ofNewRow] : [])];
    const applied: TypeScope[] = starts.map((scope) => scope.where(...when)).filter((scope) => scope.isPossible);
    const rows = deletes ? [] : applied.map((scope) => afterClause(clauses[index], scope, newRow));
    if (row && maySkip(starts[0])) rows.push(rowIn(starts[0].unless(when[0]), newRow));
    for (const scope of applied) asText.push(...jsonAsText(clauses[index], index, scope));
    mayBeMissing = (mayBeMissing && maySkip(ofNewRow)) || (deletes && applied.length > 0);
    row = rows[0]?.map((_, at) => union(...rows.map((one) => one[at])));
  }
  return row;
}

const rowIn = (scope: TypeScope, columns: Row): Row => columns.map((_, at) => scope.typeOf(["row", at]));

function afterClause([, , steps]: ClauseOutline, scope: TypeScope, columns: Row): Row {
  const row = rowIn(scope, columns);
  for (const [action, column, value, declared] of steps) {
    // `append` skips a NULL, but not the JSON `null`.
    const skipped = nullOf(scope.typeOf(value[0] === "embed" ? value[1] : value));
    const element = value[0] === "embed" ? asParsed(nonNull(scope.typeOf(value[1]))) : nonNull(scope.typeOf(value));
    row[column] = converted(afterStep(action, row[column], element, skipped), declared);
  }
  return row;
}

/** `missing` is NULL if the value may be. */
function afterStep(action: ColumnStep[0], before: ValueType, value: ValueType, missing: ValueType): ValueType {
  const unchanged = missing.length > 0 ? before : [];
  switch (action) {
    case "set":
      return union(value, missing);
    case "add":
      return has([...before, ...value], "text")
        ? sumOrTime("+", before, union(value, missing))
        : numeric(before, value);
    case "max":
      return union(nonNull(before), value, unchanged);
    case "append":
      return union(jsonText(arrayOf(union(elementsOf(asParsed(before)), asPlain(value)))), unchanged);
  }
}

function* jsonAsText([, , steps]: ClauseOutline, clause: number, scope: TypeScope): Generator<JsonAsText> {
  for (const [action, column, value, declared] of steps) {
    const json = asParsed(scope.typeOf(value).filter(({ kind }) => kind === "jsonText"));
    if (action === "set" && declared === "any" && has(json, "array", "object")) {
      yield { clause, column, isArray: has(json, "array") };
    }
  }
}

/** Returns the values that a column with a declared type stores. It refuses or converts the others. */
function converted(type: ValueType, declared: DeclaredType): ValueType {
  if (declared === "any") return type;
  return mapVariants(type, (variant) => {
    if (variant.kind === "null" || (declared === "text" && has([variant], "text", "jsonText"))) return [variant];
    return { boolean: BOOLEAN, integer: INTEGER, decimal: numeric([variant], DECIMAL), text: TEXT, time: TEXT }[
      declared
    ];
  });
}

function leafType(leaf: TableLeaf, scope: TypeScope, event: EventForm, rows: { row: Row; previous: Row }): ValueType {
  switch (leaf[0]) {
    case "data":
    case "item": {
      const [root, ...path] = leaf;
      let type = event[root];
      for (const [depth, step] of path.entries()) {
        // A field has a value only if each object on the way to it is there.
        const isOnWay = (known: readonly unknown[]) => leaf.slice(0, depth + 2).every((it, at) => known[at] === it);
        type = scope.present.some(isOnWay) ? nonNull(atPath(type, [step])) : atPath(type, [step]);
      }
      return asCell(type);
    }
    case "row":
    case "previous":
      return rows[leaf[0]][leaf[1]];
    case "event":
      return leaf[1] === "integer" ? INTEGER : TEXT;
    case "extension":
      return leaf[1] === USER_ATTRIBUTE ? union(TEXT, NULL) : ANY;
    case "type":
      return event.type;
  }
}
