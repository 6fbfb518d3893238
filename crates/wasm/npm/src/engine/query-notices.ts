// Remembers the latest queries, so that `ignored` can report their probable mistakes.

import { spellingAdvice } from "../everview_bg.js";
import { type Asked, keyOf } from "../messages/table.js";
import type { HostedEngine } from "./hosted-engine.js";

/** The most queries that are remembered. */
const MAX_QUERIES = 100;

export class QueryNotices {
  #queries = new Map<string, Asked>();

  note(query: Asked): void {
    const key = keyOf(query);
    this.#queries.delete(key);
    this.#queries.set(key, query);
    const [oldest] = this.#queries.keys();
    if (this.#queries.size > MAX_QUERIES) this.#queries.delete(oldest);
  }

  sentences(engine: HostedEngine): string[] {
    const sentences = new Set<string>();
    for (const query of this.#queries.values()) {
      const subject = `a query of \`${query.view ?? query.sql}\``;
      for (const advice of spellingAdvice(engine, query)) sentences.add(`${subject}: unlike in PostgreSQL, ${advice}`);
    }
    return [...sentences];
  }
}
