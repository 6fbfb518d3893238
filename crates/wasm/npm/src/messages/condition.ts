/** SQL with its values in place, as `sql` returns it. It survives JSON and structured cloning. */
export interface Sql {
  readonly sql: string;
}

/** A condition over the columns of a view: a text without values from outside, or the result of `sql`. */
export type Condition = string | Sql;

/** Returns the text of a condition. Anything else stays as it is, for the engine or the node to refuse. */
export function textOf(where: Condition | undefined): string | undefined {
  const text = (where as Sql | undefined)?.sql;
  return typeof text === "string" ? text.trim() || undefined : (where as string | undefined);
}
