// Infers the types of expressions, and narrows them by the conditions that are known to hold.

import { equality, objectResult, strictResult, truth } from "./operations.js";
import {
  type Call,
  type Constant,
  type Expression,
  type SelectLeaf,
  STRICT_OPERATIONS,
  type StrictOperation,
  type TableLeaf,
} from "./outline.js";
import {
  arrayOf,
  asParsed,
  asPlain,
  has,
  jsonText,
  literal,
  literalOf,
  mapVariants,
  NULL,
  nonNull,
  nullOf,
  TEXT,
  union,
  type ValueType,
  type Variant,
} from "./value-type.js";

type Leaf = TableLeaf | SelectLeaf;

/** The type that an expression is known to have. */
interface Fact {
  expression: Expression;
  type: ValueType;
}

/** A value of a condition; undefined for NULL. */
type Outcome = boolean | undefined;

const LEAVES = ["data", "item", "row", "previous", "event", "extension", "type", "column", "aggregate", "over"];

const isLeaf = (expression: Expression): expression is Leaf => LEAVES.includes(expression[0]);
const isStrict = (name: string): name is StrictOperation => STRICT_OPERATIONS.some((strict) => strict === name);
const mayBe = (type: ValueType, outcomes: Outcome[]) =>
  truth(type).some((it) => outcomes.includes(literalOf(it) as Outcome));

export function constantType([, value, kind]: Constant): ValueType {
  // JSON loses the point of `1.0`, which is a decimal.
  return kind === "decimal" && typeof value === "number" ? [{ kind, value }] : literal(value);
}

/** The types of leaves, with the facts that conditions have added. It is immutable. */
export class TypeScope {
  readonly facts: ReadonlyMap<string, Fact>;
  readonly #leafType: (leaf: Leaf, scope: TypeScope) => ValueType;
  readonly #cache = new Map<Expression, ValueType>();

  constructor(leafType: (leaf: Leaf, scope: TypeScope) => ValueType, facts = new Map<string, Fact>()) {
    this.#leafType = leafType;
    this.facts = facts;
  }

  /** False if no row meets the conditions. */
  get isPossible(): boolean {
    return [...this.facts.values()].every(({ type }) => type.length > 0);
  }

  /** The expressions that the conditions need to have a value. */
  get present(): Expression[] {
    return [...this.facts.values()].filter(({ type }) => !has(type, "null")).map(({ expression }) => expression);
  }

  typeOf(expression: Expression): ValueType {
    const type =
      this.#cache.get(expression) ?? this.facts.get(JSON.stringify(expression))?.type ?? this.#infer(expression);
    this.#cache.set(expression, type);
    return type;
  }

  /** Returns the scope in which all conditions are true. */
  where(...conditions: Expression[]): TypeScope {
    return conditions.reduce<TypeScope>((scope, condition) => scope.#assume(condition, [true]), this);
  }

  /** Returns the scope in which a condition is false or NULL. */
  unless(condition: Expression): TypeScope {
    return this.#assume(condition, [false, undefined]);
  }

  whereNotNull(expression: Expression): TypeScope {
    const [name, ...operands] = expression as Call;
    const scope = (isStrict(name) ? operands : []).reduce<TypeScope>((scope, it) => scope.whereNotNull(it), this);
    return scope.#narrow(expression, ({ kind }) => kind !== "null");
  }

  #narrow(expression: Expression, stays: (variant: Variant) => boolean): TypeScope {
    const fact = { expression, type: this.typeOf(expression).filter(stays) };
    return new TypeScope(this.#leafType, new Map(this.facts).set(JSON.stringify(expression), fact));
  }

  #assume(condition: Expression, outcomes: Outcome[]): TypeScope {
    const [name, left, right, ...rest] = condition as Call;
    if (name === "NOT")
      return this.#assume(
        left,
        outcomes.map((it) => (it === undefined ? it : !it)),
      );
    if (name === "AND" || name === "OR") {
      const ofLeft = this.#assume(left, outcomes);
      const needsBoth = outcomes.includes(name === "AND");
      return needsBoth ? ofLeft.#assume(right, outcomes) : ofLeft.#either(this.#assume(right, outcomes));
    }
    let scope = outcomes.includes(undefined) ? this : this.whereNotNull(condition);
    if (["=", "<>", "IS", "IN", "quoted"].includes(name) && right) {
      const others = [right, ...rest].map((it) => this.typeOf(it));
      scope = scope.#narrow(left, (it) => mayBe(resultOf(name, [[it], ...others]), outcomes));
      if (!has(scope.typeOf(left), "null")) scope = scope.whereNotNull(left);
    }
    return scope.#narrow(condition, (it) => mayBe([it], outcomes));
  }

  #either(other: TypeScope): TypeScope {
    if (!this.isPossible || !other.isPossible) return this.isPossible ? this : other;
    const facts = new Map<string, Fact>();
    for (const [key, { expression, type }] of this.facts) {
      const fact = other.facts.get(key);
      if (fact) facts.set(key, { expression, type: union(type, fact.type) });
    }
    return new TypeScope(this.#leafType, facts);
  }

  #infer(expression: Expression): ValueType {
    if (expression[0] === "constant") return constantType(expression);
    if (isLeaf(expression)) return this.#leafType(expression, this);
    const [name, ...operands] = expression;
    if (name === "CASE") return this.#caseType(operands);
    if (name === "coalesce") return this.#coalesceType(operands);
    // By such a comparison, `IN (SELECT …)` finds out if one of its values is NULL.
    if (name === ">" && operands.every((it) => this.#countsAllRows(it))) return literal(false);
    return resultOf(
      name,
      operands.map((operand) => this.typeOf(operand)),
    );
  }

  #countsAllRows(call: Expression): boolean {
    return call[0] === "aggregate" && call[1] === "COUNT" && !(call[3] && has(this.typeOf(call[3]), "null"));
  }

  #caseType([when, then, ...rest]: Expression[]): ValueType {
    if (!then) return this.#branchType(when);
    return union(this.where(when).#branchType(then), this.unless(when).#caseType(rest));
  }

  #coalesceType([first, ...rest]: Expression[]): ValueType {
    if (rest.length === 0) return this.#branchType(first);
    return union(nonNull(this.#branchType(first)), this.#narrow(first, (it) => it.kind === "null").#coalesceType(rest));
  }

  /** A constant counts even where the schemas rule its branch out: it is the author's fallback for erased events. */
  #branchType(result: Expression): ValueType {
    if (this.isPossible) return this.typeOf(result);
    return result[0] === "constant" ? nonNull(constantType(result)) : [];
  }
}

/** Returns the result of an operation from the types of its operands alone. */
function resultOf(name: Call[0], operands: ValueType[]): ValueType {
  const [first, ...rest] = operands;
  if (isStrict(name)) {
    const values = operands.map(nonNull);
    return union(values.every((it) => it.length > 0) ? strictResult(name, values) : [], nullOf(...operands));
  }
  switch (name) {
    case "AND":
    case "OR":
      return overPairs(truth(first), truth(rest[0]), (a, b) => {
        if (mayBe([a, b], [name === "OR"])) return literal(name === "OR");
        return has([a, b], "null") ? NULL : [a];
      });
    case "IS":
      return overPairs(first, rest[0], (a, b) =>
        has([a, b], "null") ? literal(a.kind === b.kind) : equality([a], [b]),
      );
    case "least":
      return union(...operands.map(nonNull), operands.every((it) => has(it, "null")) ? NULL : []);
    case "quoted":
    case "IN":
      return rest.reduce(
        (found, it) => resultOf("OR", [found, resultOf("=", [first, it])]),
        union(rest.length > 0 ? [] : nullOf(first), literal(false)),
      );
    case "nullif":
      return union(first, NULL);
    case "concat":
      return TEXT;
    case "concat_ws":
      return union(TEXT, nullOf(first));
    case "first":
      return first;
    case "embed":
      return asParsed(first);
    case "json_array":
      return jsonText(arrayOf(asPlain(operands.flat())));
    case "json_object":
      return objectResult(operands);
    case "json_quote":
      return jsonText(asPlain(first));
    default:
      throw new TypeError(`expected an operation with a rule for its type, found \`${name}\``);
  }
}

function overPairs(left: ValueType, right: ValueType, result: (a: Variant, b: Variant) => ValueType): ValueType {
  return mapVariants(left, (a) => right.flatMap((b) => result(a, b)));
}
