// One tab's copy of a local log: the events in its engine, and the steps that can be undone and redone.

import { eventLines } from "../../engine/bindings.js";
import type { HostedEngine } from "../../engine/hosted-engine.js";
import { InputReader } from "../../engine/input-reader.js";
import { type LogStep, StepAuthorship } from "../../engine/releases/authorship.js";
import type { InputPart } from "../../messages/input.js";
import type { Keep } from "../../messages/keep-option.js";
import { EventCache } from "../event-cache.js";
import { StorageQueue } from "../storage-queue.js";
import { type FoundRecord, LOG_FORMAT, type LogRecord } from "./record.js";
import type { LogStore } from "./store.js";

/** The number of records that are read at a time, and after which the cache is written again. */
const BATCH_RECORDS = 256;

/** The name of the cache, in place of a server's URL. */
const CACHE_NAME = "everview:local-log";

/** What the records amount to, besides their events. It is also the head of the cache. */
interface StepHistory {
  /** The number of the last record. */
  last: number;
  /** The steps in the engine. */
  done: LogStep[];
  /** The records of the steps that can be redone. The next one is last. */
  undone: number[];
}

export class LogReplica {
  history: StepHistory = { last: 0, done: [], undone: [] };
  /** Says which record cannot be read. The others are still applied, so that they can be exported. */
  damage: string | undefined;
  readonly authorship: StepAuthorship;
  #engine: HostedEngine;
  #store: LogStore;
  #cache: { events: EventCache; storage: StorageQueue } | undefined;
  /** The last record that was passed to the cache, and the lowest position that an undo has reached since. */
  #lastCached = 0;
  #rewoundTo: number | undefined;

  constructor(engine: HostedEngine, store: LogStore, release?: number) {
    this.authorship = new StepAuthorship(release);
    this.authorship.reset(this.history.done);
    this.#engine = engine;
    this.#store = store;
  }

  /** Reads the cache, and the records after it. */
  async load(keep: Keep): Promise<void> {
    // A failure of the cache loses nothing, so nobody is told.
    const storage = new StorageQueue(keep, () => {}, false);
    const events = new EventCache(storage, [CACHE_NAME]);
    await events.load();
    const [head = "{}", blocks = []] = events.take() ?? [];
    const { format, ...history } = JSON.parse(head);
    if (format === LOG_FORMAT) {
      this.#append(blocks);
      this.history = history;
      this.authorship.reset(history.done);
      this.#lastCached = history.last;
    } else this.#rewoundTo = 0;
    events.source = {
      state: { status: "live", rewinds: 0 },
      kept: () => this.#takeCacheHead(),
      keptBlock: (from, to) => eventLines(this.#engine, from, to),
      keptTables: () => undefined,
    };
    this.#cache = { events, storage };
    await this.#scan();
  }

  /** Applies the records that other tabs have written. */
  async pull(): Promise<void> {
    if ((await this.#applyAdjacent()).hasGap) await this.#scan();
  }

  /** Applies the record after the last one. */
  apply(record: LogRecord | FoundRecord | undefined): void {
    const { done, undone } = this.history;
    const number = this.history.last + 1;
    if (!record || record.kind === "unreadable") this.noteDamage(number, record?.cause);
    else if (record.kind === "undo") this.#undo(record.undoes);
    else {
      const after = this.#engine.confirmed;
      this.#append([record.lines]);
      if (this.#engine.confirmed !== after + record.count) this.noteDamage(number, "has events that cannot be read");
      const step: LogStep = record.release === undefined ? [number, after] : [number, after, record.release];
      done.push(step);
      this.authorship.note(step);
      if (record.kind === "redo") undone.pop();
      else undone.length = 0;
    }
    this.history.last = number;
    if (number - this.#lastCached < BATCH_RECORDS) return;
    this.#lastCached = number;
    void this.#cache?.events.save();
  }

  noteDamage(number: number, cause = "is missing"): void {
    this.damage ??= `record ${number} of the local log ${cause}, so nothing more is written: \`export\` returns what is readable`;
  }

  close(): void {
    if (!this.#cache) return;
    this.#cache.events.source = undefined;
    this.#cache.storage.close();
  }

  /** Applies records up to the first number that has none. This lists no names, which takes long in a long log. */
  async #applyAdjacent(): Promise<{ hasGap: boolean }> {
    for (;;) {
      const { last } = this.history;
      const [next, later] = await this.#store.read([last + 1, last + 2]);
      if (!next) return { hasGap: later !== undefined };
      this.apply(next);
      if (later) this.apply(later);
    }
  }

  /** Lists all records, applies the new ones, and notices those that are missing. */
  async #scan(): Promise<void> {
    const { history } = this;
    const numbers = await this.#store.numbers();
    const unbroken = numbers.filter((number, at) => number === at + 1).length;
    if (unbroken < history.last) this.noteDamage(unbroken + 1);
    const unread = numbers.filter((number) => number > history.last);
    while (unread.length > 0) {
      const batch = unread.splice(0, BATCH_RECORDS);
      const records = await this.#store.read(batch);
      for (const [at, number] of batch.entries()) {
        // The list of a folder can lack a file that was created while it was made.
        if (number > history.last + 1) await this.#applyAdjacent();
        if (number > history.last + 1) {
          this.noteDamage(history.last + 1);
          history.last = number - 1;
        }
        if (number > history.last) this.apply(records[at]);
      }
    }
  }

  #undo(record: number): void {
    const { done, undone } = this.history;
    // This is exactly the last step, unless records are unreadable.
    for (let step = done.at(-1); step && step[0] >= record; step = done.at(-1)) {
      const [number, after] = step;
      this.#engine.rewind(after);
      this.#rewoundTo = Math.min(after, this.#rewoundTo ?? after);
      done.pop();
      undone.push(number);
    }
    this.authorship.noteUndo();
  }

  #append(lines: InputPart[]): void {
    new InputReader(this.#engine, "plain").end(lines);
  }

  #takeCacheHead(): [head: string, count: number, unchanged: number | undefined] | undefined {
    // Such a cache would hide the damage from the next visit, and also a repair.
    if (this.damage) return undefined;
    const unchanged = this.#rewoundTo;
    this.#rewoundTo = undefined;
    return [JSON.stringify({ format: LOG_FORMAT, ...this.history }), this.#engine.confirmed, unchanged];
  }
}
