// The types of the results of operators, functions and aggregates.

import type { Aggregate, Step, StrictOperation } from "./outline.js";
import {
  ANY,
  arrayOf,
  asCell,
  asParsed,
  asPlain,
  atPath,
  BOOLEAN,
  DECIMAL,
  has,
  INTEGER,
  jsonText,
  literal,
  literalOf,
  mapVariants,
  NULL,
  nonNull,
  nullOf,
  onlyLiteral,
  recordOf,
  TEXT,
  UNKNOWN,
  union,
  type ValueType,
} from "./value-type.js";

/** Returns the result of an operation whose operands are not null. */
export function strictResult(operation: StrictOperation, operands: ValueType[]): ValueType {
  const [first, second] = operands;
  switch (operation) {
    case "=":
      return equality(first, second);
    case "<>":
      return negation(equality(first, second));
    case "NOT":
      return negation(first);
    case "<":
    case "<=":
    case ">":
    case ">=":
    case "boolean":
      return BOOLEAN;
    case "||":
    case "text":
      return TEXT;
    case "integer":
      return INTEGER;
    case "decimal":
    case "/":
      return DECIMAL;
    case "+":
    case "-":
      return sumOrTime(operation, first, second);
    case "*":
    case "%":
    case "number":
      return numeric(...operands);
    case "round":
      return numeric(first) === INTEGER ? INTEGER : DECIMAL;
    case "min":
      return union(...operands);
    case "json":
      return jsonText(asParsed(first));
    case "->":
      return union(jsonText(partOf(first, second)), nullOf(partOf(first, second)));
    case "->>":
      return asCell(partOf(first, second));
    case "any":
      return UNKNOWN;
  }
}

/** Returns the type of a sum or product. Operands that are no numbers give an error, and so no cell. */
export function numeric(...operands: ValueType[]): ValueType {
  return has(operands.flat(), "decimal", "unknown") ? DECIMAL : INTEGER;
}

/** A time is a text. Days can be added to it, and the difference of two is a fraction of days. */
export function sumOrTime(operation: "+" | "-", left: ValueType, right: ValueType): ValueType {
  return mapVariants(left, (a) =>
    mapVariants(right, (b) => {
      if (has([a, b], "unknown")) return UNKNOWN;
      if (operation === "-" && b.kind === "text") return DECIMAL;
      return has([a, b], "text") ? TEXT : numeric([a, b]);
    }),
  );
}

/** Returns the values of a condition. A number counts as one too. */
export function truth(condition: ValueType): ValueType {
  return mapVariants(condition, (it) => (has([it], "boolean", "null") ? [it] : BOOLEAN));
}

const negation = (condition: ValueType) => mapVariants(truth(condition), (it) => literal(!literalOf(it)));

/** Returns the values of `=` for operands that are not null. */
export function equality(left: ValueType, right: ValueType): ValueType {
  return mapVariants(left, (one) =>
    mapVariants(right, (other) => {
      const a = literalOf(one);
      const b = literalOf(other);
      if (a === undefined || typeof a !== typeof b) return BOOLEAN;
      // Different texts are equal if they mean the same moment.
      return a !== b && typeof a === "string" && /^\d{4}/.test(a) ? BOOLEAN : literal(a === b);
    }),
  );
}

function partOf(json: ValueType, place: ValueType): ValueType {
  const path = onlyLiteral(place);
  if (path === undefined || typeof path === "boolean") return ANY;
  if (typeof path === "number" || !path.startsWith("$")) return atPath(asParsed(json), [path]);
  // All elements of an array have one type, so the index does not matter.
  const steps = Array.from(
    path.matchAll(/\."([^"]*)"|\.([^.[]*)|\[/g),
    ([, quoted, plain]): Step => quoted ?? plain ?? 0,
  );
  return atPath(asParsed(json), steps);
}

/** Returns the result of `json_object`, whose operands are names and values in turn. */
export function objectResult(operands: ValueType[]): ValueType {
  const names = operands.filter((_, at) => at % 2 === 0).map(onlyLiteral);
  const values = operands.filter((_, at) => at % 2 === 1).map(asPlain);
  if (names.some((name, at) => typeof name !== "string" || names.indexOf(name) !== at)) {
    return jsonText(recordOf(union(...values)));
  }
  const fields = values.map((type, at) => ({ name: String(names[at]), type, isOptional: false }));
  return jsonText([{ kind: "object", fields, others: [] }]);
}

/** Returns the result of an aggregate. `mayBeEmpty` is false if at least one value counts. */
export function aggregateResult(aggregate: Aggregate, values: ValueType, mayBeEmpty: boolean): ValueType {
  const ofNothing = mayBeEmpty ? NULL : [];
  switch (aggregate) {
    case "COUNT":
    case "DISTINCT":
      return INTEGER;
    case "SUM":
      return union(numeric(values), ofNothing);
    case "median":
      return union(numeric(values, DECIMAL), ofNothing);
    case "AVG":
      return union(DECIMAL, ofNothing);
    case "variance":
      return union(DECIMAL, NULL);
    case "MAX":
      return union(nonNull(values), ofNothing);
    case "group_concat":
      return union(TEXT, ofNothing);
    case "json_group_array":
    case "json_agg":
      return union(jsonText(arrayOf(asPlain(values))), aggregate === "json_agg" ? ofNothing : []);
    case "json_group_object":
    case "json_object_agg":
      return union(jsonText(recordOf(asPlain(values))), aggregate === "json_object_agg" ? ofNothing : []);
  }
}
