// Reads and writes JSON without rounding large integers. Pages and the server both run this file.

/** Most texts have no large integer, and need only `JSON.parse`. */
const MAY_HAVE_LARGE_INTEGER = /(?:^|[[:,\s])-?\d{16}/;

/** A string, or an integer that may be unsafe. No view holds more than 309 digits, and `BigInt` is slow for far more. */
const STRING_OR_INTEGER = /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\d.eE+-])-?\d{16,309}(?![\d.eE])/g;

export interface JsonCodec {
  parse(text: string): unknown;
  stringify(value: unknown): string;
}

/** Returns the functions that read and write the data of an application's commands and events. */
export function jsonCodecOf(app: { bigints?: boolean | undefined } | undefined): JsonCodec {
  if (app?.bigints) return { parse: (text) => parseWith(text, isLarge), stringify: exactJson };
  return { parse: JSON.parse, stringify: withoutBigints };
}

function withoutBigints(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    // This throws again, unless a `bigint` was the cause.
    jsonWithBigints(value);
    const message = "expected a number, found a bigint: add `bigints: true` to `defineApp`";
    throw Object.assign(new TypeError(message), { code: "argument-invalid" });
  }
}

/** Returns the first integer of a JSON text that `JSON.parse` rounds. */
export function findRounded(text: string): string | undefined {
  if (!MAY_HAVE_LARGE_INTEGER.test(text)) return undefined;
  return text.match(STRING_OR_INTEGER)?.find((it) => it[0] !== '"' && losesDigits(it));
}

/** Parses JSON so that `exactJson` writes the same integers again. All that was written as a number stays one. */
export const parseLossless = (text: string): unknown => parseWith(text, losesDigits);

/** Returns JSON as `JSON.stringify` does, and writes a `bigint` as a number with all its digits. */
export function exactJson(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    // A replacer is slow, so data without a `bigint` does without it.
    return jsonWithBigints(value);
  }
}

function jsonWithBigints(value: unknown): string {
  const withMark = (mark: string) =>
    JSON.stringify(value, (_, part) => (typeof part === "bigint" ? `${mark}${part}` : part));
  // No string of the data may look like a marked integer.
  const unmarked = withMark("");
  let mark = "~";
  while (unmarked?.includes(mark)) mark += mark;
  return withMark(mark)?.replace(/"(~+)(-?\d+)"/g, (text, found, digits) => (found === mark ? digits : text));
}

/** Returns true if the nearest number prints other digits. */
function losesDigits(integer: string): boolean {
  const digits = (text: string) => text.replace(/e.*|\./g, "").replace(/0+$/, "");
  return digits(String(Number(integer))) !== digits(integer);
}

/** As in cells, every unsafe integer of 64 bits counts, so that the type of an id does not depend on its last digits. */
function isLarge(integer: string): boolean {
  const number = Number(integer);
  return Math.abs(number) < 2 ** 63 ? !Number.isSafeInteger(number) : losesDigits(integer);
}

function parseWith(text: string, isBigInt: (integer: string) => boolean): unknown {
  const rounded: unknown = JSON.parse(text);
  if (!MAY_HAVE_LARGE_INTEGER.test(text)) return rounded;
  // Not every host gives a reviver the digits. So the text is parsed again, with these integers in quotes.
  const quoted = text.replace(STRING_OR_INTEGER, (it) => (it[0] !== '"' && isBigInt(it) ? `"${it}"` : it));
  return quoted === text ? rounded : withDigits(rounded, JSON.parse(quoted));
}

function withDigits(rounded: unknown, quoted: unknown): unknown {
  if (typeof rounded === "number" && typeof quoted === "string") return BigInt(quoted);
  if (typeof rounded !== "object" || rounded === null) return rounded;
  const parts = rounded as Record<string, unknown>;
  for (const name of Object.keys(parts)) parts[name] = withDigits(parts[name], Object(quoted)[name]);
  return parts;
}
