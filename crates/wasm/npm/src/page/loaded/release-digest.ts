// Tells the releases of a local application apart.

import { describe } from "../../app/json-schema.js";
import { nameOf } from "../../keep/encrypted-store.js";
import type { OpenOptions } from "../options.js";

/** Returns a digest of all that writes and reads events, with the text of its functions. */
export function releaseDigest({ app, ...given }: OpenOptions): Promise<string> {
  const { views, upcasters, deciders } = app ?? given;
  // The objects of a schema library change as they are used.
  const events = Object.entries(app?.events ?? {}).map(([type, schema]) => [
    type,
    describe(schema),
    Object(schema["~standard"]).validate,
  ]);
  const seen = new Set<unknown>();
  const written = (_: string, value: unknown) => {
    if (typeof value === "function" || typeof value === "bigint") return String(value);
    if (Object(value) !== value) return value;
    // A view may be an instance that refers to itself.
    return seen.has(value) ? null : seen.add(value) && value;
  };
  return nameOf(JSON.stringify([views, upcasters, deciders, events], written));
}
