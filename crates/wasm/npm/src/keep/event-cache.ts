// The cached events of one server URL, in content-addressed blocks. A manifest, the head, lists the blocks in order.
//
// Tabs at different cursors need no lock. The name of a head has the rank of its events, and a visit starts from the
// highest. A tab writes the blocks that are missing and its own head, unless there is a higher one, and removes only
// records that it has listed before. So a write that arrives late leaves the higher head in place.

import { type EncryptedStore, EVENTS, nameOf } from "./encrypted-store.js";
import { type Bytes, isFull } from "./record-store.js";
import type { StorageQueue } from "./storage-queue.js";
import { type CachedTables, TABLES, TableCache, tablesRecord } from "./table-cache.js";

/** The number of events in each block but the last. */
const BLOCK_EVENTS = 4_096;

/** The delay for which new events are collected before a write. Removals do not wait. */
const WRITE_INTERVAL_MS = 1_000;

const HEAD = "head";

const DAMAGED = "the kept events were damaged, so they are loaded from the server again";

/** The follower's `KeptEvents`. The cache of a local log needs no rank, since it is only a shortcut. */
interface SourceState {
  head: string;
  count: number;
  /** After a removal, the number of events before it. */
  unchanged?: number | undefined;
  rank?: string;
  replacesAll?: boolean;
}

/** The source of the events: a `Connection`, or a local log. */
export interface EventProvider {
  readonly state?: { status: string; rewinds: number } | undefined;
  kept(): SourceState | undefined;
  keptBlock(from: number, to: number): Bytes | undefined;
  keptTables(count: number): Bytes | undefined;
}

export type StoredLog = [head: string, blocks: Bytes[], tables: CachedTables | undefined];

/** The records of a cache by their names. Those without content are stored already. */
type CacheRecords = Map<string, string | Bytes | undefined>;

interface BlockManifest {
  client: string;
  count: number;
  blocks: string[];
  /** `BLOCK_EVENTS`. Earlier releases, whose blocks are 512 lines of JSON, leave it out. */
  blockEvents?: number;
}

/** Returns true if one head has later events than another. A date in the future shows a clock that was set back. */
function outranks(name: string, other: string): boolean {
  const [, scope, time] = name.split("-");
  return name > other && scope === other.split("-")[1] && Number(time) <= Date.now();
}

export class EventCache {
  source: EventProvider | undefined;
  readonly tables = new TableCache();
  #storage: StorageQueue;
  #urls: string;
  #part = "";
  #loaded: StoredLog | undefined;
  /** The last head that was read or written. Its count ends before the first event that has changed since. */
  #head: BlockManifest = { client: "", count: 0, blocks: [] };
  /** The name of the last head that was read or written. The engine has its events, whatever its rank. */
  #headName = "";
  /** The names of the records that were last listed or written. */
  #listed = new Set<string>();
  /** The number of events at the last read or write. Further ones have come from the server since. */
  #seenCount = 0;
  /** True if the storage may have something that the engine no longer has. */
  #hasRemoved = true;
  /** True if removed events must go even from a head with a higher rank. */
  #replacesAll = false;
  /** True once the storage is another user's, or has had no room: trying again would take it from the commands. */
  #isGivenUp = false;
  #isResumed = false;
  #rewinds = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isQueued = false;

  constructor(storage: StorageQueue, urls: string[]) {
    [this.#storage, this.#urls] = [storage, urls.join(" ")];
  }

  async load(): Promise<void> {
    await this.#storage.run(undefined, async (store) => {
      this.#part = `${EVENTS}.${await nameOf(this.#urls)}`;
      // In a folder, another process may be in the middle of a write. So lower heads are tried only the second time.
      if ((await this.#read(store, 1)) || (await this.#read(store))) return;
      this.#storage.note(DAMAGED);
      await this.#remove(store);
    });
  }

  /** Hands over the head of the client and the blocks, if there are any. */
  take(): StoredLog | undefined {
    const loaded = this.#loaded;
    this.#loaded = undefined;
    this.#isResumed = loaded !== undefined;
    return loaded;
  }

  /** Notes that the client cannot use the cached events. */
  refuse(): void {
    [this.#head, this.#hasRemoved] = [{ client: "", count: 0, blocks: [] }, true];
    this.#storage.note(DAMAGED);
    void this.#storage.run(undefined, (store) => this.#remove(store));
  }

  /** Stores no first copy of these events, since that would lock out the user whose commands are in the storage. */
  discard(): void {
    if (this.#isResumed || this.#isGivenUp) return;
    this.#isGivenUp = true;
    void this.#storage.run(EVENTS, async (store) => {
      await this.#remove(store);
      throw new Error("it has commands of another user: give each user their own `keep`, or forget what is kept");
    });
  }

  /** Notes that the connection has changed. */
  changed(): void {
    const rewinds = this.source?.state?.rewinds ?? 0;
    if (rewinds !== this.#rewinds && !this.#isQueued) void this.save();
    else this.#timer ??= setTimeout(() => void this.save(), WRITE_INTERVAL_MS);
    this.#rewinds = rewinds;
  }

  /** Writes the events that the engine has now. */
  async save(): Promise<void> {
    clearTimeout(this.#timer);
    [this.#timer, this.#isQueued] = [undefined, true];
    await this.#storage.run(undefined, (store) => {
      this.#isQueued = false;
      return this.#prepare()?.(store) ?? Promise.resolve();
    });
  }

  /** Writes the events for the last time. The engine may be freed when this returns. */
  end(): void {
    clearTimeout(this.#timer);
    const write = this.#storage.isEnded ? undefined : this.#prepare();
    this.source = undefined;
    if (write) void this.#storage.run(undefined, write);
  }

  /** Reads the highest head whose blocks are all there. Returns false if there are records, but no such head. */
  async #read(store: EncryptedStore, maxHeads?: number): Promise<boolean> {
    const records = await store.readBytes(this.#part);
    const heads = [...records.keys()].filter((name) => name.startsWith(HEAD));
    for (const headName of heads.reverse().slice(0, maxHeads)) {
      const headBytes = records.get(headName);
      const head: BlockManifest | undefined = headBytes && JSON.parse(new TextDecoder().decode(headBytes));
      const blocks = head?.blocks.map((name) => records.get(name));
      if (!head || !blocks?.every((block) => block !== undefined)) continue;
      const tables = await this.tables.read(records.get(TABLES), head.blocks);
      this.#loaded = [head.client, blocks, tables];
      this.#headName = headName;
      this.#listed = new Set(records.keys());
      this.#seenCount = head.count;
      this.#hasRemoved = false;
      // Blocks of an earlier release are read, and all written anew with the next save.
      if (head.blockEvents !== BLOCK_EVENTS) head.count = 0;
      // Records that other writes have left behind are removed by the next save, even without a new event.
      if (records.size > blocks.length + (tables ? 2 : 1)) head.client = "";
      this.#head = head;
      return true;
    }
    return records.size === 0;
  }

  async #remove(store: EncryptedStore): Promise<void> {
    await store.remove(this.#part);
    await this.#storage.removeRows(store);
  }

  /** Writes the records that have content, in order, and then removes those that were found and are unused. */
  async #write(store: EncryptedStore, records: CacheRecords, found: string[], hasRemoved: boolean): Promise<void> {
    const unused = found.filter((name) => !records.has(name));
    // A new block may belong to a head that another process is about to write.
    const removed = unused.filter((name) => hasRemoved || name.startsWith(HEAD) || this.#listed.has(name));
    const written = [...records].filter(([, content]) => content !== undefined);
    await store.update(this.#part, [...written, ...removed.map((name): [string, undefined] => [name, undefined])]);
    this.#listed = new Set([...found, ...records.keys()]);
  }

  /** Takes the changed blocks from the engine, and returns the task that writes them. */
  #prepare(): ((store: EncryptedStore) => Promise<void>) | undefined {
    const [source, known] = [this.source, this.#head];
    const kept = source?.kept();
    if (!source || !kept) return undefined;
    const { head: client, count, unchanged, rank } = kept;
    if (unchanged !== undefined) [known.count, this.#hasRemoved] = [Math.min(known.count, unchanged), true];
    const hasRemoved = this.#hasRemoved;
    const replacesAll = this.#replacesAll || kept.replacesAll === true;
    if (hasRemoved) this.tables.forget();
    // A tab without a connection may have events that another one has removed for good. But one that has just got
    // events must store them, even if the connection has ended since: they may stand for a command that is settled.
    if (!hasRemoved && source.state?.status !== "live" && count <= this.#seenCount) return undefined;
    this.#hasRemoved = this.#replacesAll = false;
    this.#seenCount = count;
    if (this.#isGivenUp) return hasRemoved ? (store) => this.#remove(store) : undefined;
    // The tables end before the last block, which the next visit can then write anew without having the past.
    const covered = Math.max(Math.ceil(count / BLOCK_EVENTS) - 1, 0);
    const tables = this.tables.isDue(covered) ? source.keptTables(covered * BLOCK_EVENTS) : undefined;
    if (!hasRemoved && !tables && client === known.client && count === known.count) return undefined;
    const blocks = known.blocks.slice(0, Math.floor(known.count / BLOCK_EVENTS));
    const changed: { block: Bytes | undefined; name: Promise<string> | undefined }[] = [];
    for (let from = blocks.length * BLOCK_EVENTS; from < count; from += BLOCK_EVENTS) {
      const block = source.keptBlock(from, Math.min(from + BLOCK_EVENTS, count));
      // Another thread hashes it while the engine writes the next one.
      changed.push({ block, name: block && nameOf(block) });
    }

    return async (store) => {
      try {
        if (hasRemoved) await this.#storage.removeRows(store);
        const records: CacheRecords = new Map(blocks.map((name) => [name, undefined]));
        for (const { block, name } of changed) {
          if (name === undefined) throw new Error("the engine cannot read its events");
          records.set(await name, block);
        }
        const head = { client, count, blocks: [...records.keys()], blockEvents: BLOCK_EVENTS };
        if (tables) records.set(TABLES, await tablesRecord(tables, head.blocks.slice(0, covered)));
        else if (this.tables.covered > 0) records.set(TABLES, undefined);
        const headName = rank ? `${HEAD}-${rank}` : HEAD;
        const found = await store.names(this.#part);
        const isBehind = !replacesAll && found.some((name) => name !== this.#headName && outranks(name, headName));
        const missing = [...records.keys()].find((name) => !records.get(name) && !found.includes(name));
        if (isBehind) {
          // The higher head presumably has the same whole blocks, so the next save need not make them again.
          this.#head = { ...head, client: "" };
        } else if (missing === undefined) {
          await this.#write(store, records.set(headName, JSON.stringify(head)), found, hasRemoved);
          this.#head = head;
          this.#headName = headName;
        } else {
          // Another tab has written other blocks, or has removed the tables.
          this.tables.forget();
          if (missing !== TABLES) known.count = blocks.indexOf(missing) * BLOCK_EVENTS;
          known.client = "";
          this.#hasRemoved = hasRemoved;
          this.#replacesAll = replacesAll;
          return await (this.#prepare()?.(store) ?? (hasRemoved ? this.#remove(store) : undefined));
        }
        if (tables) this.tables.covered = covered;
        this.#storage.recover(EVENTS);
      } catch (error) {
        this.#isGivenUp ||= isFull(error as Error);
        this.#hasRemoved ||= hasRemoved;
        this.#replacesAll ||= replacesAll;
        // An earlier copy is still good to start from, unless it has something that must go.
        if (hasRemoved) await this.#remove(store);
        throw error;
      }
    };
  }
}
