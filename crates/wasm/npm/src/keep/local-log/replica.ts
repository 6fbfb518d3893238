// One tab's copy of a local log. It reads the records in order and passes them to the engine, starting from a cache.

import { coded } from "../../border.js";
import { eventLines, LocalSteps } from "../../engine/bindings.js";
import type { HostedEngine } from "../../engine/hosted-engine.js";
import { bytesOf, InputReader } from "../../engine/input-reader.js";
import type { Keep } from "../../messages/keep-option.js";
import { EventCache } from "../event-cache.js";
import { StorageQueue } from "../storage-queue.js";
import type { LogStore } from "./store.js";

/** The number of records that are read at a time, and after which the cache is written again. */
const BATCH_RECORDS = 256;

/** The name of the cache, in place of a server's URL. */
const CACHE_NAME = "everview:local-log";

export class LogReplica {
  readonly engine: HostedEngine;
  readonly store: LogStore;
  /** Tasks still read it after `close`, so the garbage collector frees it. */
  readonly steps: LocalSteps;
  #cache: { events: EventCache; storage: StorageQueue } | undefined;
  /** The last record that was passed to the cache. */
  #lastCached = 0;
  #isClosed = false;

  constructor(engine: HostedEngine, store: LogStore, release: number | undefined, criticalViews: readonly string[]) {
    this.engine = engine;
    this.store = store;
    this.steps = new LocalSteps(release, [...criticalViews]);
  }

  /** Reads the cache, and the records after it. */
  async load(keep: Keep): Promise<void> {
    const { engine, steps } = this;
    // A failure of the cache loses nothing, so nobody is told.
    const storage = new StorageQueue(keep, () => {}, false);
    const events = new EventCache(storage, [CACHE_NAME]);
    this.#cache = { events, storage };
    await events.load();
    this.#requireOpen();
    const [head = "", blocks = []] = events.take() ?? [];
    if (steps.restore(head)) new InputReader(engine, "plain").end(blocks);
    this.#lastCached = steps.last;
    events.source = {
      state: { status: "live", rewinds: 0 },
      kept() {
        const head = steps.cacheHead();
        return head === undefined ? undefined : { head, count: engine.confirmed, unchanged: steps.takeRewound() };
      },
      keptBlock: (from, to) => eventLines(engine, from, to),
      keptTables: () => undefined,
    };
    await this.#scan();
  }

  /** Applies the records that other tabs have written. */
  async pull(): Promise<void> {
    if ((await this.#applyAdjacent()).hasGap) await this.#scan();
  }

  /** Applies a stored record. Without a text, it is damaged. */
  apply(number: number, text: string | undefined): void {
    this.#requireOpen();
    this.steps.apply(this.engine, number, text === undefined ? undefined : bytesOf(text));
    if (number - this.#lastCached < BATCH_RECORDS) return;
    this.#lastCached = number;
    void this.#cache?.events.save();
  }

  /** Returns the records whose steps a redo brings back. A damaged one is empty. */
  async readNextRedo(): Promise<string[]> {
    const numbers = [...this.steps.nextRedo];
    const found = await this.store.read(numbers);
    for (const number of numbers) if (!found.has(number)) this.steps.noteMissing(number);
    return numbers.map((number) => found.get(number) ?? "");
  }

  /** Touches the engine no more. */
  close(): void {
    this.#isClosed = true;
    if (!this.#cache) return;
    this.#cache.events.source = undefined;
    this.#cache.storage.close();
  }

  #requireOpen(): void {
    if (this.#isClosed) throw coded("closed", "this Everview was closed");
  }

  /** Applies records up to the first number that has none. This lists no names, which takes long in a long log. */
  async #applyAdjacent(): Promise<{ hasGap: boolean }> {
    // Mostly there is nothing new. Otherwise another tab may have stored a whole batch.
    for (let count = 2; ; count = Math.min(4 * count, BATCH_RECORDS)) {
      const first = this.steps.last + 1;
      const numbers = Array.from({ length: count }, (_, at) => first + at);
      const found = await this.store.read(numbers);
      if (!found.has(first)) return { hasGap: found.size > 0 };
      for (let number = first; found.has(number); number += 1) this.apply(number, found.get(number));
    }
  }

  /** Lists all records, applies the new ones, and notices those that are missing. */
  async #scan(): Promise<void> {
    const { steps } = this;
    const numbers = await this.store.numbers();
    const unbroken = numbers.filter((number, at) => number === at + 1).length;
    if (unbroken < steps.last) steps.noteMissing(unbroken + 1);
    const { last } = steps;
    const unread = numbers.filter((number) => number > last);
    while (unread.length > 0) {
      for (const [number, text] of await this.store.read(unread.splice(0, BATCH_RECORDS))) {
        // The list of a folder can lack a file that was created while it was made.
        if (number > steps.last + 1) await this.#applyAdjacent();
        this.apply(number, text);
      }
    }
  }
}
