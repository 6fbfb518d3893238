// Reads and writes JSON without rounding large integers. Pages and the server both run this file.

import { takeValue } from "./take-value.js";

/** Most texts have no large integer, and need only `JSON.parse`. */
const MAY_HAVE_LARGE_INTEGER = /(?:^|[[:,\s])-?\d{16}/;

/**
 * A string, or an integer that may be unsafe. A whole `numeric` of PostgreSQL ends in `.0`. No view holds more than 309
 * digits, and `BigInt` is slow for far more.
 */
const STRING_OR_INTEGER = /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\d.eE+-])(-?\d{16,309})(?:\.0)?(?![\d.eE])/g;

type Replacer = (name: string, value: unknown) => unknown;

/** Parses JSON as `JSON.parse` does, and gives a `bigint` for each integer from 2^53 on. */
export function parseExact(text: string): unknown {
  const rounded: unknown = JSON.parse(text);
  if (!MAY_HAVE_LARGE_INTEGER.test(text)) return rounded;
  // Not every host gives a reviver the digits. So the text is parsed again, with these integers in quotes.
  const quoted = text.replace(STRING_OR_INTEGER, (it, digits?: string) =>
    digits === undefined || Number.isSafeInteger(+digits) ? it : `"${digits}"`,
  );
  return quoted === text ? rounded : withDigits(rounded, JSON.parse(quoted));
}

function withDigits(rounded: unknown, quoted: unknown): unknown {
  if (typeof rounded === "number" && typeof quoted === "string") return BigInt(quoted);
  if (typeof rounded !== "object" || rounded === null) return rounded;
  const parts = rounded as Record<string, unknown>;
  for (const name of Object.keys(parts)) parts[name] = withDigits(parts[name], Object(quoted)[name]);
  return parts;
}

/** Returns JSON as `JSON.stringify` does, and writes a `bigint` as a number with all its digits. */
export function exactJson(value: unknown, replacer?: Replacer): string {
  try {
    return JSON.stringify(value, replacer);
  } catch {
    // A replacer is slow, so data without a `bigint` does without it.
    return jsonWithBigints(value, replacer);
  }
}

/** Returns `exactJson` of a program's data. Throws as `takeValue` does. */
export function dataJson(data: unknown): string {
  return exactJson(takeValue(data));
}

function jsonWithBigints(value: unknown, replacer: Replacer = (_, part) => part): string {
  const withMark = (mark: string) =>
    JSON.stringify(value, (name, part) => (typeof part === "bigint" ? `${mark}${part}` : replacer(name, part)));
  // No string of the data may look like a marked integer.
  const unmarked = withMark("");
  let mark = "~";
  while (unmarked?.includes(mark)) mark += mark;
  return withMark(mark)?.replace(/"(~+)(-?\d+)"/g, (text, found, digits) => (found === mark ? digits : text));
}
