// Remembers the latest queries, so that `ignored` can report their probable mistakes.

import { spellingAdvice } from "../everview_bg.js";
import type { Summary } from "../query/change.js";
import { type Asked, keyOf } from "../query/table.js";
import type { HostedEngine } from "./hosted-engine.js";

/** The most queries that are remembered. */
const MAX_QUERIES = 100;

export class QueryNotices {
  #queries = new Map<string, Summary & { query: Asked }>();

  /** Records the latest result of a query. */
  note(query: Asked, { leftOut, stale }: Summary): void {
    const key = keyOf(query);
    this.#queries.delete(key);
    this.#queries.set(key, { query, leftOut, stale });
    if (this.#queries.size <= MAX_QUERIES) return;
    // Many harmless queries must not hide one that lacks rows.
    const all = [...this.#queries];
    const [oldest] = all.find(([, { leftOut, stale }]) => !leftOut && !stale) ?? all[0];
    this.#queries.delete(oldest);
  }

  sentences(engine: HostedEngine): string[] {
    const sentences = new Set<string>();
    for (const { query, leftOut, stale } of this.#queries.values()) {
      const subject = `a query of \`${query.view ?? query.sql}\``;
      const rows = leftOut?.rows === 1 ? "1 row" : `${leftOut?.rows} rows`;
      if (leftOut) sentences.add(`${subject} lacks ${rows} that cannot be computed: ${leftOut.reason}`);
      const sourceRows = stale === 1 ? "1 stale source row" : `${stale} stale source rows`;
      if (stale) sentences.add(`${subject} has ${sourceRows}: a view behind it has quarantined events`);
      for (const advice of spellingAdvice(engine, query)) sentences.add(`${subject}: unlike in PostgreSQL, ${advice}`);
    }
    return [...sentences];
  }
}
