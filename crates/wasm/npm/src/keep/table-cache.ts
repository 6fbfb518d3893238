// The cached rows of the table views, from which a visit is live before it has folded its stored events.
//
// The record has the rows after some whole blocks, and begins with a line that names these blocks. So it is valid for
// whichever tab has the same blocks, and no tab needs to know who wrote it.

import { nameOf } from "./encrypted-store.js";
import type { Bytes } from "./record-store.js";

/** The name of the record, among the blocks. */
export const TABLES = "tables";

/** The record is written anew once the blocks after it are more than this share of all. */
const MAX_UNCOVERED_SHARE = 1 / 16;

const LINE_FEED = 10;

export interface CachedTables {
  bytes: Bytes;
  /** The number of blocks whose events are folded into them. */
  blocks: number;
}

const labelOf = async (names: string[]) => `${names.length} ${await nameOf(names.join())}\n`;

export class TableCache {
  /** The number of blocks that the stored record covers, as far as this tab knows. It is 0 without a record. */
  covered = 0;

  /** Returns the tables in a record, unless they are of other blocks than the first of these. */
  async read(record: Bytes | undefined, names: string[]): Promise<CachedTables | undefined> {
    if (!record) return undefined;
    const label = new TextDecoder().decode(record.subarray(0, record.indexOf(LINE_FEED) + 1));
    const blocks = Number.parseInt(label, 10);
    if (label !== (await labelOf(names.slice(0, blocks)))) return undefined;
    this.covered = blocks;
    return { bytes: record.subarray(label.length), blocks };
  }

  /** Returns true if a record should be written for so many blocks. */
  isDue(blocks: number): boolean {
    return blocks - this.covered > blocks * MAX_UNCOVERED_SHARE;
  }

  /** Lets the next write replace or remove the record. */
  forget(): void {
    this.covered = 0;
  }
}

/** Returns the record for the tables after the blocks with these names. */
export async function tablesRecord(tables: Bytes, names: string[]): Promise<Bytes> {
  const label = new TextEncoder().encode(await labelOf(names));
  const record = new Uint8Array(label.length + tables.length);
  record.set(label);
  record.set(tables, label.length);
  return record;
}
