// The error for data that a command's schema refuses.

import type { FieldIssue } from "../messages/field-issue.js";

/** Its own `field` and `reason` are those of the first issue. */
export interface CommandInvalidError extends Error, FieldIssue {
  readonly code: "command-invalid";
  readonly issues: readonly FieldIssue[];
}

/**
 * Returns true if `send` has thrown because the data is invalid.
 *
 * @example
 * if (isCommandInvalid(error)) for (const { field, reason } of error.issues) showAt(field, reason);
 */
export function isCommandInvalid(error: unknown): error is CommandInvalidError {
  const { code, issues } = Object(error);
  return code === "command-invalid" && Array.isArray(issues);
}

/** Returns the words with which a node begins to say that the data of a command is invalid. */
export const errorPrefix = (type: string, field: string) =>
  `the command \`${type}\` cannot be read: ${field && `field \`${field}\`: `}`;

/** Completes a node's error for invalid data. Deciders in Rust name only one problem. */
export function withIssues(error: Error & Partial<CommandInvalidError>, type: string): Error {
  const { field = "" } = error;
  const reason = error.message.split(errorPrefix(type, field)).at(-1);
  return Object.assign(error, { field, reason, issues: error.issues ?? [{ field, reason }] });
}
