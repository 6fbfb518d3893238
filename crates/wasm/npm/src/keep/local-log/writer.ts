// Stores the records of a tab's calls in their order. Those that wait together are drafted and stored as one batch.

import type { LocalSteps } from "../../engine/bindings.js";
import type { LaterEvents } from "../../engine/releases/later-events.js";
import { newId } from "../../events.js";
import { isFull, storageError, unknownOutcomeError } from "../record-store.js";
import type { LogReplica } from "./replica.js";

/** A decider folds the earlier events of its batch for each command, and no row shows before the batch is stored. */
const MAX_BATCH_WRITES = 64;

/** Returns the record of a call and its result. Without a record, there is nothing to change. */
export type Draft<Result> = (steps: LocalSteps) => [record: string | undefined, result: Result];

interface WriteOptions {
  /** True if it shares its batch with no other call. */
  isAlone?: boolean;
  /** Runs before each draft, when the replica has all records. */
  prepare?: () => Promise<void>;
}

interface Write extends WriteOptions {
  /** Returns the record, and the function that resolves the call once that is stored. */
  draft(steps: LocalSteps): DraftedWrite;
  reject(error: unknown): void;
}

interface DraftedWrite {
  record?: string | undefined;
  settle(): void;
}

export class LogWriter {
  /** The reason for which the store is gone. */
  ended: Error | undefined;
  /** The reason for which the last write has failed. */
  problem: string | undefined;
  /** Resolves when the writes so far are stored or have failed. It is undefined if none waits. */
  #lastWrite: Promise<void> | undefined;
  #replica: () => LogReplica;
  #later: LaterEvents;
  #changed: () => void;
  #lastTask: Promise<unknown> = Promise.resolve();
  /** The writes of the last task, while later ones may join them. */
  #joinable: Write[] | undefined;
  #isPullQueued = false;

  constructor(replica: () => LogReplica, later: LaterEvents, changed: () => void) {
    this.#replica = replica;
    this.#later = later;
    this.#changed = changed;
  }

  /** Runs a task after all earlier tasks and writes. */
  enqueue<Result>(task: () => Promise<Result>): Promise<Result> {
    this.#joinable = undefined;
    const result = this.#lastTask.then(task);
    this.#lastTask = result.catch(() => undefined);
    return result;
  }

  /** Drafts a record after all others and stores it, as often as it takes to be the first. */
  write<Result>(draft: Draft<Result>, options: WriteOptions = {}): Promise<Result> {
    const result = new Promise<Result>((resolve, reject) => {
      const drafted = (steps: LocalSteps) => {
        const [record, value] = draft(steps);
        return { record, settle: () => resolve(value) };
      };
      this.#queue({ ...options, draft: drafted, reject });
    });
    const forget = () => {
      if (this.#lastWrite === settled) this.#lastWrite = undefined;
    };
    const settled: Promise<void> = result.then(forget, forget);
    this.#lastWrite = settled;
    return result;
  }

  /** Keeps later writes out of the present batch, so that a read sees only earlier ones. Returns the wait for these. */
  endBatch(): Promise<void> | undefined {
    this.#joinable = undefined;
    return this.#lastWrite;
  }

  pullSoon(): void {
    if (this.#isPullQueued || this.ended) return;
    this.#isPullQueued = true;
    void this.enqueue(() => {
      this.#isPullQueued = false;
      return this.pull();
    });
  }

  /** Pulls without a write, within a task. A failure is only reported. */
  async pull(): Promise<void> {
    const replica = this.#replica();
    const { last } = replica.steps;
    const { problem } = this;
    await replica.pull().catch((error) => (this.problem = error.message));
    if (last !== replica.steps.last || problem !== this.problem) this.#changed();
  }

  /** Lets all later drafts fail. */
  end(error: Error): void {
    if (this.ended) return;
    this.ended = error;
    this.#changed();
  }

  #queue(write: Write): void {
    if (this.#joinable && !write.isAlone) {
      this.#joinable.push(write);
      return;
    }
    const writes = [write];
    void this.enqueue(() => this.#settleAll(writes));
    if (!write.isAlone) this.#joinable = writes;
  }

  async #settleAll(writes: Write[]): Promise<void> {
    // The writes of a failed batch are tried one by one, since there may be room for all but a large one.
    let singleAttempts = 0;
    while (writes.length > 0) {
      const isSingle = singleAttempts > 0;
      if (isSingle) singleAttempts -= 1;
      try {
        await this.#attempt(writes, isSingle ? 1 : MAX_BATCH_WRITES);
      } catch (error) {
        this.#noteFailure(error as Error);
        if (isSingle || writes.length === 1) writes.shift()?.reject(error);
        else singleAttempts = Math.min(writes.length, MAX_BATCH_WRITES);
      }
    }
    if (this.#joinable === writes) this.#joinable = undefined;
    await this.#replica().store.turn?.release();
  }

  /** Drafts and stores the first writes, and removes those that it settles. If it throws, the others are not stored. */
  async #attempt(writes: Write[], batchWrites: number): Promise<void> {
    const replica = this.#replica();
    const { turn } = replica.store;
    const began = Date.now();
    const [isTaken] = await Promise.all([turn?.isTaken(), replica.pull()]);
    if (isTaken && !this.ended) {
      this.#changed();
      return turn?.pause();
    }
    if (writes[0].prepare) await writes[0].prepare();
    const batch = await this.#later.whenChecked(() => this.#draft(writes.slice(0, batchWrites)));
    const records = batch.flatMap(({ record }) => record ?? []);
    const failure = await this.#store(records);

    let stored = replica.steps.storedDrafts;
    if (stored > 0) this.problem = undefined;
    this.#changed();
    const lost = batch.findIndex(({ record }) => record !== undefined && stored-- === 0);
    // A result may depend on the earlier records of its batch, so it holds only if all of them are stored.
    const settled = batch.splice(0, lost < 0 ? batch.length : lost);
    writes.splice(0, settled.length);
    for (const { settle } of settled) settle();
    if (batch.length > 0 && failure) {
      if (!("isOutcomeUnknown" in failure)) throw failure;
      this.#noteFailure(failure);
      // The calls without a record have stored nothing, and are drafted again.
      const drafted = writes.splice(0, batch.length);
      writes.unshift(...drafted.filter((_, at) => batch[at].record === undefined));
      for (const write of drafted.filter((_, at) => batch[at].record !== undefined)) write.reject(failure);
    } else if (settled.length > 0) await turn?.release();
    else await turn?.noteLoss(Date.now() - began);
  }

  #draft(writes: Write[]): DraftedWrite[] {
    if (this.ended) throw this.ended;
    const { steps, engine } = this.#replica();
    const batch: DraftedWrite[] = [];
    steps.beginBatch(engine, newId());
    try {
      for (const write of writes) batch.push(write.draft(steps));
    } catch (error) {
      // The engine may have events of this draft, so the batch ends with it.
      const { reject } = writes[batch.length];
      batch.push({ settle: () => reject(error) });
    }
    steps.endBatch(engine);
    return batch;
  }

  /** Stores records and applies them, or those of the tab that was faster. Returns the error of the others. */
  async #store(records: string[]): Promise<Error | undefined> {
    if (records.length === 0) return undefined;
    const replica = this.#replica();
    const first = replica.steps.last + 1;
    let failure: Error | undefined;
    const created = await replica.store.create(first, records).catch((error) => {
      failure = error;
      return 0;
    });
    try {
      for (let at = 0; at < created; at += 1) replica.apply(first + at, records[at]);
      if (created === records.length) return undefined;
      // A write can take effect and still fail, or be repeated on a new connection and then find its own record.
      await replica.pull();
      const { damage, last } = replica.steps;
      if (damage) throw new Error(damage);
      if (!failure && last < first + created) throw new Error(`record ${last + 1} exists, but cannot be read`);
      return failure && storageError(failure);
    } catch (error) {
      const cause = ((error as Error).cause ?? error) as Error;
      return failure && isFull(failure) ? storageError(failure) : unknownOutcomeError(failure ?? cause);
    }
  }

  #noteFailure({ code, message }: Error & { code?: string }): void {
    if (code === "storage-failed") this.problem = message;
    this.#changed();
  }
}
