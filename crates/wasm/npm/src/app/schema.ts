// Checks the data of commands and events by their Standard Schemas. The server runs this file too.

import type { FieldIssue } from "../messages/field-issue.js";
import { exactJson, parseExact } from "./exact-json.js";

/** The output of a schema, or its issues. `field` and `problem` are the first, which the error's message names. */
export type ValidationResult =
  { value: unknown; problem?: undefined } | { field: string; problem: string; issues: FieldIssue[] };

export function refusal([first = { field: "", reason: "it is invalid" }, ...others]: FieldIssue[]): ValidationResult {
  return { field: first.field, problem: first.reason, issues: [first, ...others] };
}

/** Checks the data of a command, as `JSON.parse` gives it. */
export type Validator = (type: string, data: unknown) => ValidationResult;

interface StandardResult {
  value?: unknown;
  issues?: readonly { message: string; path?: readonly (PropertyKey | { key: PropertyKey })[] }[];
  then?: Promise<unknown>["then"];
}

interface StandardSchema {
  "~standard": { vendor?: string; validate(data: unknown): StandardResult };
  validateSync(data: unknown, options: { abortEarly: boolean }): unknown;
}

type YupError = Error & { path?: string; inner?: YupError[] };

function validate(schema: StandardSchema, data: unknown): StandardResult {
  if (schema["~standard"].vendor !== "yup") return schema["~standard"].validate(data);
  // The standard method of yup always returns a promise.
  try {
    return { value: schema.validateSync(data, { abortEarly: false }) };
  } catch (error) {
    const { name, inner } = error as YupError;
    if (name !== "ValidationError") throw error;
    const all = inner?.length ? inner : [error as YupError];
    return { issues: all.map(({ message, path = "" }) => ({ message, path: path.match(/[^.[\]]+/g) ?? [] })) };
  }
}

/** Returns a function that throws for an event which does not fit an application's `events`. */
export function eventChecker(events: Readonly<Record<string, object>>): (type: string, data: unknown) => void {
  const check = checker(events);
  return (type, data) => {
    if (!Object.hasOwn(events, type)) {
      throw new TypeError(`expected one of the events ${Object.keys(events).join(", ")}, found \`${type}\``);
    }
    const checked = check(type, data);
    if (checked.problem !== undefined) {
      throw new TypeError(
        `the event \`${type}\` is invalid: ${checked.field && `field \`${checked.field}\`: `}${checked.problem}`,
      );
    }
    const [unknown] = unknownFields(data, checked.value, (again) => check(type, again));
    if (unknown !== undefined) throw new TypeError(`the schema of the event \`${type}\` has no field \`${unknown}\``);
  };
}

/**
 * Returns the paths of the fields that a schema does not know. Most schemas leave such a field out of their output.
 * A transformation may do that too, so a field counts only if the schema does not even read it.
 */
export function unknownFields(data: unknown, output: unknown, checkAgain: (data: unknown) => unknown): string[] {
  if (droppedFields(data, output).length === 0) return [];
  const copy = parseExact(exactJson(data));
  const unread = new Set<string>();
  for (const { parent, name, path } of droppedFields(copy, output)) {
    const value: unknown = Reflect.get(parent, name);
    const get = () => {
      unread.delete(path);
      return value;
    };
    unread.add(path);
    Object.defineProperty(parent, name, { get });
  }
  checkAgain(copy);
  return [...unread];
}

function droppedFields(input: unknown, output: unknown, prefix = ""): { parent: object; name: string; path: string }[] {
  if (input === output || Object(input) !== input || Object(output) !== output) return [];
  return Object.entries(input as object).flatMap(([name, value]) =>
    Object.hasOwn(output as object, name)
      ? droppedFields(value, Reflect.get(output as object, name), `${prefix}${name}.`)
      : [{ parent: input as object, name, path: prefix + name }],
  );
}

/** Returns the check for an application's `commands`. It accepts a type without a schema, and throws for an asynchronous one. */
export function checker(commands: Readonly<Record<string, object>> = {}): Validator {
  return (type, data) => {
    if (!Object.hasOwn(commands, type)) return { value: data };
    const result = validate(commands[type] as StandardSchema, data);
    if (result.then) {
      // Nobody waits for it, and an unhandled rejection would end Node.js.
      result.then(undefined, () => {});
      throw new TypeError(
        `expected the schema of \`${type}\` to answer at once, found a promise: it is asynchronous, or has thrown`,
      );
    }
    if (!result.issues) return { value: result.value };
    const issues = Array.from(result.issues, ({ path = [], message = "it is invalid" }) => ({
      field: Array.from(path, (part) => String(typeof part === "object" ? part.key : part)).join("."),
      reason: String(message),
    }));
    return refusal(issues);
  };
}
