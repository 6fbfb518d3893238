// Writes the rows of live queries for the next visit. They come from the engine, so this loads with it.

import { type EncryptedStore, nameOf, ROWS } from "../keep/encrypted-store.js";
import { type Table, toJson } from "../messages/table.js";

/** The bounds, in queries and characters of JSON. All is read before the first rows show, so it must be little. */
const [MAX_QUERIES, MAX_ENTRY_CHARS, MAX_TOTAL_CHARS] = [64, 500_000, 2_000_000];

/** The rows that are not written yet, by their queries. */
export type DueRows = Map<string, { table: Table; position: number; server: string }>;

/** Writes and removes the due rows. `lengths` has those of the records by their names, the oldest first. */
export async function writeRows(
  store: EncryptedStore,
  views: string,
  all: DueRows,
  lengths: Map<string, number>,
): Promise<void> {
  for (const query of [...all.keys()]) {
    const name = await nameOf(query);
    const due = all.get(query);
    if (!due) continue;
    all.delete(query);
    lengths.delete(name);
    const { table, ...place } = due;
    // A cell takes at least two characters.
    const mayFit = table.rows.length * table.columns.length * 2 < MAX_ENTRY_CHARS;
    const rows = mayFit && table.rows.map(toJson);
    const text = rows && JSON.stringify({ query, views, time: Date.now(), ...place, ...table, rows });
    if (text && text.length <= MAX_ENTRY_CHARS) {
      await store.put(ROWS, name, text);
      lengths.set(name, text.length);
    } else {
      await store.remove(ROWS, name);
    }
  }
  let total = [...lengths.values()].reduce((sum, length) => sum + length, 0);
  for (const [name, length] of lengths) {
    if (lengths.size <= MAX_QUERIES && total <= MAX_TOTAL_CHARS) break;
    await store.remove(ROWS, name);
    lengths.delete(name);
    total -= length;
  }
}
