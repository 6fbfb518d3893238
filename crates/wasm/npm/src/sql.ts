// Puts values into conditions so that none of them can be read as SQL.

import { coded } from "./border.js";
import type { Sql } from "./messages/condition.js";

type Single = string | number | bigint | boolean | null | Date;

/** A value in `sql`: a single one, a list for `IN`, or another result of `sql`. */
export type SqlValue = Single | readonly Single[] | Sql;

/** Marks the results of `sql`. JSON from outside cannot have it, so it cannot pass for one. */
const FRAGMENT = Symbol.for("everview.sql");

/** Quoted texts, quoted names and comments that are complete. */
const CLOSED = /'[^']*'|"[^"]*"|`[^`]*`|--.*\n|\/\*[\s\S]*?\*\//g;

/**
 * Returns a condition with values, such as sql`project = ${project} AND status IN ${open}`. A nested result of `sql`
 * gets parentheses, unless it is empty or begins with `AND` or `OR`.
 *
 * Throws `argument-invalid` for anything that is no value, and for a value between quotes or in a comment.
 */
export function sql(parts: TemplateStringsArray, ...values: readonly SqlValue[]): Sql {
  if (!Array.isArray(parts?.raw)) throw refused("a template in backticks", "a call");
  const written = parts.map((part, at) => {
    const isLast = at === values.length;
    // The line break ends a comment before the text around a fragment goes on.
    const text = isLast && part?.includes("--") ? `${part}\n` : part;
    if (text === undefined || /['"`]|--|\/\*/.test(text.replace(CLOSED, " "))) {
      throw refused("valid escapes, closed quotes and comments, and values outside of them", `\`${parts.raw[at]}\``);
    }
    if (isLast) return text;
    const value = values[at];
    if (!Array.isArray(value)) return `${text} ${fragment(value) ?? literal(value, `${at}`)} `;
    // Elsewhere an empty list would remove an argument.
    if (value.length === 0 && !/\bin\s*\(?\s*$/i.test(text)) throw refused("`IN` before an empty list", `\`${text}\``);
    const list = Array.from(value, (item, index) => literal(item, `${at}.${index}`)).join(", ");
    return /\(\s*$/.test(text) && /^\s*\)/.test(parts[at + 1]) ? text + list : `${text}(${list})`;
  });
  return Object.freeze(Object.defineProperty({ sql: written.join("") }, FRAGMENT, { value: true }));
}

function fragment(value: unknown): string | undefined {
  if (!(value as Record<symbol, unknown> | null | undefined)?.[FRAGMENT]) return undefined;
  const text = (value as Sql).sql;
  return /^\s*(and\b|or\b|$)/i.test(text) ? text : `(${text})`;
}

/** `path` has the index of the value in the template, and then the one in its list. */
function literal(value: unknown, path: string): string {
  if (value === null || typeof value === "boolean") return String(value).toUpperCase();
  if (value instanceof Date && /^\d/.test(value.toJSON())) return `'${value.toJSON()}'`;
  // Half a surrogate pair would arrive as another character.
  if (typeof value === "string" && !/\p{Surrogate}/u.test(value)) return `'${value.replaceAll("'", "''")}'`;
  // After another minus, a bare one would begin a comment.
  if (typeof value === "bigint" || Number.isFinite(value)) return (value as number) < 0 ? `(${value})` : `${value}`;
  const found = typeof value === "number" ? value : Object.prototype.toString.call(value).slice(8, -1).toLowerCase();
  throw refused(
    "a well-formed text, a finite number, a boolean, null, a valid date or a list of these",
    `${found} in \`values.${path}\``,
  );
}

function refused(expected: string, found: string): Error {
  return coded("argument-invalid", `expected ${expected} for \`sql\`, found ${found}`);
}
