// Caches the last rows of live queries for the next visit.

import { type EncryptedStore, nameOf, ROWS } from "../keep/encrypted-store.js";
import { hasStates } from "../messages/change.js";
import type { Table } from "../messages/table.js";
import type { PageSide } from "../start.js";
import { InitialRows, type SavedRows } from "./initial-rows.js";
import type { DueRows } from "./row-cache-writer.js";

/** The time for which changes are collected, and that for which a page waits for its storage, in milliseconds. */
const [WRITE_DELAY_MS, READ_TIMEOUT_MS] = [250, 1_000];

interface CacheEntry extends SavedRows {
  /** The name of the definitions. With others, the rows may lack columns that the page needs. */
  views: string;
  server: string;
  time: number;
}

/** A user's cached rows. Storage errors are ignored here: the cache only saves time, and the engine reports them. */
export class RowCache {
  /** The rows of the last visit, by their queries. */
  readonly found = new Map<string, { first: InitialRows; server: string }>();
  #store: Promise<EncryptedStore>;
  #views: Promise<string>;
  /** The lengths of the records by their names, the oldest first. */
  #lengths = new Map<string, number>();
  #due: DueRows = new Map();
  #pageSide: () => PageSide;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #work: Promise<unknown>;

  constructor(store: Promise<EncryptedStore>, definitions: string, pageSide: () => PageSide) {
    this.#pageSide = pageSide;
    this.#store = store;
    this.#views = this.#store.then(() => nameOf(definitions));
    this.#work = this.#read().catch(() => undefined);
  }

  /** Resolves when `found` is filled, or the storage has taken too long. */
  ready(): Promise<unknown> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, READ_TIMEOUT_MS);
      void this.#work.then(resolve).then(() => clearTimeout(timer));
    });
  }

  save(query: string, table: Table, position: number, server: string): void {
    // JSON would lose the Dates and Maps of a state, and its index means nothing to the next visit.
    if (hasStates(table)) return;
    // The next visit would throw before it learns of a repair.
    if (table.doubt) return;
    this.#due.set(query, { table, position, server });
    this.#timer ??= setTimeout(() => this.flush(), WRITE_DELAY_MS);
  }

  flush(): Promise<unknown> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#work = this.#work.then(() => this.#write()).catch(() => undefined);
    return this.#work;
  }

  async #read(): Promise<void> {
    const [views, texts] = await Promise.all([this.#views, this.#store.then((store) => store.read(ROWS))]);
    const all = Array.from(texts, ([name, text = "{}"]) => ({ name, text, entry: JSON.parse(text) as CacheEntry }));
    for (const { name, text, entry } of all.sort((one, other) => (one.entry.time ?? 0) - (other.entry.time ?? 0))) {
      this.#lengths.set(name, text.length);
      if (entry.views === views) this.found.set(entry.query, { first: new InitialRows(entry), server: entry.server });
    }
  }

  async #write(): Promise<void> {
    const [store, views] = await Promise.all([this.#store, this.#views]);
    if (this.#due.size > 0) await this.#pageSide().writeRows(store, views, this.#due, this.#lengths);
  }
}
