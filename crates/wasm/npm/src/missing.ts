// Remembers the queries that have left rows out, for `ignored`.

import type { Summary } from "./change.js";
import { type Asked, keyOf } from "./table.js";

/** The most queries that are remembered. */
const MAX_QUERIES = 100;

export class MissingRows {
  #sentences = new Map<string, string>();

  /** Notes the latest answer to a query. */
  note(query: Asked, { leftOut }: Summary): void {
    if (!leftOut && this.#sentences.size === 0) return;
    const key = keyOf(query);
    this.#sentences.delete(key);
    if (!leftOut) return;
    const rows = leftOut.rows === 1 ? "1 row" : `${leftOut.rows} rows`;
    this.#sentences.set(
      key,
      `a query of \`${query.view ?? query.sql}\` lacks ${rows} that cannot be computed: ${leftOut.reason}`,
    );
    if (this.#sentences.size > MAX_QUERIES) this.#sentences.delete([...this.#sentences.keys()][0]);
  }

  get sentences(): string[] {
    return [...new Set(this.#sentences.values())];
  }
}
