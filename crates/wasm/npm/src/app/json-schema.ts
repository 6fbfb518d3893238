// Describes the data of a command or an event as JSON Schema, as far as its schema tells. The server runs this file too.

/** The keywords that the checks and the inference of types read. */
export interface JsonSchema {
  type?: string | string[];
  properties?: Record<string, JsonSchema>;
  required?: string[];
  additionalProperties?: JsonSchema | boolean;
  items?: JsonSchema;
  anyOf?: JsonSchema[];
  oneOf?: JsonSchema[];
  allOf?: JsonSchema[];
  prefixItems?: JsonSchema[];
  patternProperties?: Record<string, JsonSchema>;
  const?: unknown;
  enum?: unknown[];
  $ref?: string;
}

type Keywords = Record<string, unknown>;

/** A schema of any library, with the fields that valibot's have. */
interface Schema {
  "~standard"?: { vendor?: string; jsonSchema?: { input(options: object): Keywords } };
  kind?: string;
  type: string;
  entries?: Record<string, Schema>;
  wrapped?: Schema;
  item?: Schema;
  items?: Schema[];
  value?: Schema;
  rest?: Schema;
  options?: unknown[];
  literal?: unknown;
  default?: unknown;
  pipe?: Schema[];
  requirement?: unknown;
  title?: string;
  description?: string;
}

const OPTIONAL = ["optional", "exact_optional", "nullish"];
const FORMATS = new Map(
  Object.entries({ email: "email", url: "uri", uuid: "uuid", iso_date: "date", iso_timestamp: "date-time" }),
);

/** Returns the keywords for a step of a pipe. */
function ofAction({ type, requirement, title, description }: Schema, { type: of }: Keywords): Keywords {
  const [least, most] = of === "array" ? ["minItems", "maxItems"] : ["minLength", "maxLength"];
  if (FORMATS.has(type)) return { format: FORMATS.get(type) };
  if (type === "integer" || type === "safe_integer") return { type: "integer" };
  if (type === "non_empty") return { [least]: 1 };
  if (type === "title") return { title };
  if (type === "description") return { description };
  if (typeof requirement !== "number") return {};
  const names = { min_length: least, max_length: most, min_value: "minimum", max_value: "maximum" };
  return Object.hasOwn(names, type) ? { [names[type as keyof typeof names]]: requirement } : {};
}

function ofType(schema: Schema): Keywords {
  const { type, entries, wrapped, item, items, value, rest, options = [], literal, default: usual } = schema;
  if (["string", "number", "boolean", "null"].includes(type)) return { type };
  if (type === "literal") return { const: literal };
  if (type === "picklist" || type === "enum") return { enum: options };
  if (type === "union" || type === "variant") return { anyOf: (options as Schema[]).map(ofValibot) };
  if (type === "intersect") return { allOf: (options as Schema[]).map(ofValibot) };
  if (type === "record") return { type: "object", additionalProperties: value && ofValibot(value) };
  const others = type.startsWith("loose_") ? {} : rest && ofValibot(rest);
  if (items) return { type: "array", prefixItems: items.map(ofValibot), items: others };
  if (item) return { type: "array", items: ofValibot(item) };
  if (entries) {
    const fields = Object.entries(entries);
    return {
      type: "object",
      properties: Object.fromEntries(fields.map(([name, field]) => [name, ofValibot(field)])),
      required: fields.filter(([, field]) => !OPTIONAL.includes(field.type)).map(([name]) => name),
      additionalProperties: others,
    };
  }
  if (!wrapped) return {};
  const inner = ofValibot(wrapped);
  return {
    ...(type === "nullable" || type === "nullish" ? { anyOf: [inner, { type: "null" }] } : inner),
    default: usual,
  };
}

function ofValibot(schema: Schema): Keywords {
  const described = ofType(schema);
  for (const action of schema.pipe?.slice(1) ?? []) {
    // Later steps check something else than the data that is sent.
    if (action.kind === "schema" || (action.kind === "transformation" && action.type !== "trim")) break;
    Object.assign(described, ofAction(action, described));
  }
  return described;
}

/** Returns `{}`, which allows anything, for a schema that cannot be described. */
export function describe(given: object | undefined): JsonSchema {
  const standard = (given as Schema | undefined)?.["~standard"];
  try {
    const options = { target: "draft-2020-12", libraryOptions: { unrepresentable: "any" } };
    const own = standard?.jsonSchema?.input(options);
    return JSON.parse(JSON.stringify(own ?? (standard?.vendor === "valibot" ? ofValibot(given as Schema) : {})));
  } catch {
    return {};
  }
}

/** Returns the JSON Schema of each type of event. */
export function eventSchemas(events: Readonly<Record<string, object>> = {}): Map<string, JsonSchema> {
  return new Map(Object.entries(events).map(([type, schema]) => [type, describe(schema)]));
}
