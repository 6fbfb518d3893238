/** Returns JSON as `JSON.stringify` does, and writes a `bigint` as a number with all its digits. */
export function exactJson(value: unknown): string {
  // Node.js 20 has no `JSON.rawJSON`. So such numbers pass as strings with a mark that no other string has.
  const mark = crypto.randomUUID();
  const json = JSON.stringify(value, (_, part) => (typeof part === "bigint" ? `${mark}${part}` : part));
  return json?.replace(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1");
}
