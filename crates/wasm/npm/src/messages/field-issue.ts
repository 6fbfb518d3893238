// A file of its own, since the rules of a node import it without the generated declarations.

/** A problem that a schema has found. */
export interface FieldIssue {
  /** A path such as `lines.0.sku`; empty for the data as a whole. */
  readonly field: string;
  /** The message of the schema. */
  readonly reason: string;
}
