// Writes the events of an engine for `export`.

import { eventLines } from "./bindings.js";
import type { HostedEngine } from "./hosted-engine.js";

const CHUNK_EVENTS = 4_096;

/** Returns the events that are not predicted, in chunks of NDJSON. */
export function confirmedChunks(engine: HostedEngine): Uint8Array[] {
  const { confirmed } = engine;
  const chunks = [];
  for (let after = 0; after < confirmed; after += CHUNK_EVENTS)
    chunks.push(eventLines(engine, after, Math.min(after + CHUNK_EVENTS, confirmed)));
  return chunks;
}
