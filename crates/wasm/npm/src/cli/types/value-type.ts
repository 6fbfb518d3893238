// The types of cells and of JSON, as unions.

import type { Step } from "./outline.js";

export type Variant =
  /** `unknown` is any value but null. */
  | { kind: "null" | "unknown" | "boolean" | "integer" | "decimal" | "text"; value?: Literal }
  /** A cell holds an array or an object only as a text. */
  | { kind: "jsonText"; content: ValueType }
  | { kind: "array"; element: ValueType }
  | { kind: "object"; fields: Field[]; others: ValueType };

type Literal = boolean | number | string;

export interface Field {
  name: string;
  type: ValueType;
  isOptional: boolean;
}

/** The empty union is the type of an expression that is never computed. */
export type ValueType = readonly Variant[];

export const NULL: ValueType = [{ kind: "null" }];
export const UNKNOWN: ValueType = [{ kind: "unknown" }];
export const ANY: ValueType = [...UNKNOWN, ...NULL];
export const BOOLEAN: ValueType = [...literal(true), ...literal(false)];
export const INTEGER: ValueType = [{ kind: "integer" }];
export const DECIMAL: ValueType = [{ kind: "decimal" }];
export const TEXT: ValueType = [{ kind: "text" }];

/** The longest description of a variant. JSON that is nested into itself would double with each step. */
const MAX_VARIANT_LENGTH = 200_000;

/** Returns the type of one value of JSON. */
export function literal(value: unknown): ValueType {
  if (value === null) return NULL;
  if (typeof value === "string") return [{ kind: "text", value }];
  if (typeof value === "boolean") return [{ kind: "boolean", value }];
  if (typeof value === "number") return [{ kind: Number.isInteger(value) ? "integer" : "decimal", value }];
  if (Array.isArray(value)) return arrayOf(union(...value.map(literal)));
  const fields = Object.entries(value as object).map(([name, it]) => ({ name, type: literal(it), isOptional: false }));
  return [{ kind: "object", fields, others: [] }];
}

export const arrayOf = (element: ValueType): ValueType => [{ kind: "array", element }];
export const recordOf = (others: ValueType): ValueType => [{ kind: "object", fields: [], others }];
export const jsonText = (content: ValueType): ValueType => (content.length > 0 ? [{ kind: "jsonText", content }] : []);

export const has = (type: ValueType, ...kinds: Variant["kind"][]) => type.some(({ kind }) => kinds.includes(kind));
export const nonNull = (type: ValueType): ValueType => type.filter(({ kind }) => kind !== "null");
export const nullOf = (...types: ValueType[]): ValueType => (has(types.flat(), "null") ? NULL : []);
export const literalOf = (variant: Variant) => ("value" in variant ? variant.value : undefined);
export const onlyLiteral = (type: ValueType) => (type.length === 1 ? literalOf(type[0]) : undefined);
export const mapVariants = (type: ValueType, map: (variant: Variant) => ValueType) => union(type.flatMap(map));

/** Returns a union without repeats. Its order is fixed, so equal types have equal JSON. */
export function union(...types: ValueType[]): ValueType {
  const all = types.flat();
  const wholeKinds = new Set(all.filter((it) => literalOf(it) === undefined).map(({ kind }) => kind));
  const distinct = new Map<string, Variant>();
  const add = (type: ValueType) => {
    for (const variant of type) distinct.set(JSON.stringify(variant), variant);
  };
  add(all.filter((it) => !("element" in it || "content" in it || ("value" in it && wholeKinds.has(it.kind)))));
  if (wholeKinds.has("array")) add(arrayOf(union(elementsOf(all))));
  if (wholeKinds.has("jsonText")) add(jsonText(union(all.flatMap((it) => ("content" in it ? it.content : [])))));
  if (wholeKinds.has("unknown") || [...distinct.keys()].some((key) => key.length > MAX_VARIANT_LENGTH)) {
    return [...UNKNOWN, ...nullOf(all)];
  }
  return [...distinct].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, variant]) => variant);
}

export function elementsOf(json: ValueType): ValueType {
  return json.flatMap((it) => (it.kind === "array" ? it.element : it.kind === "unknown" ? ANY : []));
}

/** Returns the type at a path in JSON. A missing part is null. */
export function atPath(json: ValueType, [step, ...rest]: Step[]): ValueType {
  if (step === undefined) return json;
  const child = mapVariants(json, (parent) => {
    if (parent.kind === "unknown") return ANY;
    if (parent.kind === "array" && typeof step === "number") return [...parent.element, ...NULL];
    if (parent.kind !== "object") return NULL;
    const { type = parent.others, isOptional = true } = parent.fields.find(({ name }) => name === step) ?? {};
    return isOptional ? [...type, ...NULL] : type;
  });
  return atPath(child, rest);
}

/** Returns the type of JSON when it is read into a cell. */
export function asCell(json: ValueType): ValueType {
  return mapVariants(json, (it) => (it.kind === "array" || it.kind === "object" ? jsonText([it]) : [it]));
}

/** Returns the type of a cell whose texts stay strings. */
export function asPlain(cell: ValueType): ValueType {
  return mapVariants(cell, (it) => (it.kind === "jsonText" ? TEXT : [it]));
}

/** Returns the type of a cell whose texts are parsed as JSON. */
export function asParsed(cell: ValueType): ValueType {
  return mapVariants(cell, (variant) => {
    if (variant.kind === "jsonText") return variant.content;
    if (variant.kind !== "text" && variant.kind !== "unknown") return [variant];
    try {
      return variant.value === undefined ? ANY : literal(JSON.parse(String(variant.value)));
    } catch {
      // The engine leaves a text that is no JSON as it is.
      return [variant];
    }
  });
}
