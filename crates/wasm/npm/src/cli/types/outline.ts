// The bound form of views, as `Engine::outline` of core writes it. Names are resolved, and subqueries are joins.

import type { Definitions } from "../../definitions.js";
import { ProjectionStates } from "../../engine/projection.js";
import { Engine, init } from "../../index.js";

/** A step of a path into JSON. */
export type Step = string | number;
export type DeclaredType = "boolean" | "integer" | "decimal" | "text" | "time" | "any";

/** These return NULL if an operand is NULL. A type's name stands for all functions that return it. */
export const STRICT_OPERATIONS = [
  ...(["=", "<>", "<", "<=", ">", ">=", "NOT", "||", "+", "-", "*", "/", "%", "->", "->>", "round", "min"] as const),
  ...(["json", "boolean", "integer", "decimal", "number", "text", "any"] as const),
];

export type StrictOperation = (typeof STRICT_OPERATIONS)[number];

/**
 * `first` returns its first operand. `embed` marks an operand that goes into JSON as JSON, and not as a string.
 * `least` skips NULL. `quoted` is an `IN` in which a text may also stand for a boolean or a number.
 */
type Operation =
  | StrictOperation
  | ("AND" | "OR" | "IS" | "IN" | "CASE" | "coalesce" | "nullif" | "concat" | "concat_ws" | "first")
  | ("least" | "quoted" | "embed" | "json_array" | "json_object" | "json_quote" | "json_each");

/** Each stands for the aggregates with the same type. `DISTINCT` is a count, and `variance` is that of a sample. */
export type Aggregate =
  | ("COUNT" | "DISTINCT" | "SUM" | "AVG" | "MAX" | "median" | "variance" | "group_concat")
  | ("json_group_array" | "json_group_object" | "json_agg" | "json_object_agg");

export type TableLeaf =
  | [name: "data" | "item", ...path: Step[]]
  | [name: "row" | "previous", column: number]
  | [name: "event", type: "text" | "time" | "integer", field?: number]
  | [name: "extension", attribute: string]
  | [name: "type"];

/** Calls of `lag` with the same `target` read the same row. */
export type SelectLeaf =
  | [name: "column", source: number, column: number]
  | [name: "aggregate", aggregate: Aggregate, id: number, argument?: Expression]
  | [name: "over", call: Aggregate | "lag" | "first", id: number, target: number[], argument?: Expression];

export type Constant = [name: "constant", value: null | boolean | number | string, kind: string];
export type Call = [name: Operation, ...operands: Expression[]];
export type Expression = Constant | Call | TableLeaf | SelectLeaf;

export type ColumnStep = [
  action: "set" | "add" | "max" | "append",
  column: number,
  value: Expression,
  declared: DeclaredType,
];

export type ClauseOutline = [place: string, when: Expression[], steps: ColumnStep[], deletes: boolean];

export type TableOutline = [
  key: [value: Expression, declared: DeclaredType, column?: number][],
  each: [path?: Step[]],
  defaults: Constant[],
  clauses: ClauseOutline[],
  plans: [eventType: string, ...clauses: number[]][],
];

export type SelectOutline = [
  from: [view: number, on: Expression[], isLeftJoin: boolean, isRightJoin: boolean][],
  where: Expression[],
  having: Expression[],
  items: Expression[],
  /** True for aggregates without GROUP BY, which have a row even if they read none. */
  isTotal: boolean,
  mayBeCut: boolean,
];

export type ViewOutline = [
  name: string,
  columns: string[],
  nestedColumns: number[],
  fold: ["table", TableOutline] | ["sql", SelectOutline[]] | [kind: "code", keyColumns: number],
];

/** Calls `use` with an engine that has the views in JavaScript, and no others yet. */
export async function withEngine<Result>(
  { projectors }: Definitions,
  use: (engine: Engine) => Result,
): Promise<Result> {
  await init();
  const engine = new Engine();
  try {
    const states = new ProjectionStates();
    for (const [name, view] of projectors) engine.register(name, states.projectorOf(view));
    return use(engine);
  } finally {
    engine.free();
  }
}

/** Compiles the views of a module. Throws an error that names the part of the module with a mistake. */
export function outlineOf(definitions: Definitions): Promise<ViewOutline[]> {
  return withEngine(definitions, (engine) => JSON.parse(engine.outlineModule(definitions.text ?? "")));
}
