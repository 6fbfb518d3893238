// Reads a JSON Schema as a type.

import type { JsonSchema } from "../../app/json-schema.js";
import {
  ANY,
  arrayOf,
  BOOLEAN,
  DECIMAL,
  has,
  INTEGER,
  literal,
  mapVariants,
  NULL,
  TEXT,
  union,
  type ValueType,
} from "./value-type.js";

const SCALARS = new Map(
  Object.entries({ string: TEXT, integer: INTEGER, number: DECIMAL, boolean: BOOLEAN, null: NULL }),
);

/** Schemas that all refer to each other would be expanded in every order. */
const MAX_NESTED_REFERENCES = 4;

/** `open` has the references that lead here. A schema that refers to itself is unknown from there on. */
export function schemaType(schema: JsonSchema | boolean, root = schema, open: string[] = []): ValueType {
  if (typeof schema === "boolean") return schema ? ANY : [];
  const read = (part: JsonSchema | boolean) => schemaType(part, root, open);
  const { $ref, anyOf = schema.oneOf, allOf, type, properties, required = [], prefixItems = [] } = schema;
  if ($ref && (open.includes($ref) || open.length === MAX_NESTED_REFERENCES)) return ANY;
  if ($ref) return schemaType(referenced(root, $ref), root, [...open, $ref]);
  if ("const" in schema) return literal(schema.const);
  if (schema.enum) return union(...schema.enum.map(literal));
  const parts = [...(allOf ?? []).map(read), ...(anyOf ? [union(...anyOf.map(read))] : [])];
  if (parts.length > 0 && !properties) return parts.reduce(intersection);
  const ofName = (name: string): ValueType => {
    if (name === "array") return arrayOf(union(...[...prefixItems, schema.items ?? !schema.prefixItems].map(read)));
    if (name !== "object") return SCALARS.get(name) ?? ANY;
    const fields = Object.entries(properties ?? {}).map(([name, field]) => {
      return { name, type: read(field), isOptional: !required.includes(name) };
    });
    // Unlike in JSON Schema, an object is closed by default: a decider cannot write a field that its schema lacks.
    const others = [schema.additionalProperties ?? !properties, ...Object.values(schema.patternProperties ?? {})];
    return [{ kind: "object", fields, others: union(...others.map(read)) }];
  };
  return parts.reduce(intersection, union(...[type ?? (properties ? "object" : "any")].flat().map(ofName)));
}

function referenced(root: JsonSchema | boolean, reference: string): JsonSchema | boolean {
  const [start, ...names] = reference.split("/").map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"));
  return start === "#" ? names.reduce((parent, name) => Reflect.get(Object(parent), name) ?? true, root) : true;
}

/** Returns a type that has at least the values which fit both. Objects get the fields of both. */
function intersection(one: ValueType, other: ValueType): ValueType {
  if (has(one, "unknown")) return other;
  return mapVariants(one, (a) =>
    mapVariants(other, (b) => {
      if (a.kind !== "object" || b.kind !== "object") return [a];
      const added = b.fields.filter(({ name }) => a.fields.every((field) => field.name !== name));
      return [{ kind: "object", fields: [...a.fields, ...added], others: union(a.others, b.others) }];
    }),
  );
}
