// Checks the data of commands by their Standard Schemas. The server runs this file too, so it imports nothing.

/** The output of a schema, or the first thing that it refuses. `field` is a path such as `lines.0.sku`; empty for the whole. */
export type Checked = { value: unknown; problem?: undefined } | { field: string; problem: string };

/** Checks the data of a command, as `JSON.parse` gives it. */
export type Check = (type: string, data: unknown) => Checked;

interface Result {
  value?: unknown;
  issues?: readonly { message: string; path?: readonly (PropertyKey | { key: PropertyKey })[] }[];
  then?: Promise<unknown>["then"];
}

/** Returns the check for an application's `commands`. It accepts a type without a schema, and throws for an asynchronous one. */
export function checker(commands: Readonly<Record<string, object>> = {}): Check {
  return (type, data) => {
    if (!Object.hasOwn(commands, type)) return { value: data };
    const result = (commands[type] as { "~standard": { validate(data: unknown): Result } })["~standard"].validate(data);
    if (result.then) {
      // Nobody waits for it, and an unhandled rejection would end Node.js.
      result.then(undefined, () => {});
      throw new TypeError(
        `expected the schema of \`${type}\` to answer at once, found a promise: it is asynchronous, or has thrown`,
      );
    }
    if (!result.issues) return { value: result.value };
    const [{ path = [], message = "it is invalid" } = {}] = result.issues;
    const field = Array.from(path, (part) => String(typeof part === "object" ? part.key : part)).join(".");
    return { field, problem: String(message) };
  };
}
