// The backend of an application without a server: a log on the device, in which commands are final.
//
// Each `send`, `add`, `undo` and `redo` is one numbered, immutable record. A tab pulls the records of the others, drafts
// its own after the last one, and creates it under the next number. If another tab was faster, it starts over. So all
// tabs agree without a lock, and a decider has always seen every earlier event.
//
// The engine's confirmed events come only from records that are stored. Until then, a command shows as a prediction.
//
// It shares predictions and the event cache with other backends, but not their follower and outbox. Those store and
// retry commands, and reload a log that differs. Here a failed write must throw, and no other copy exists.

import { coded } from "../border.js";
import { draftCommand, eventLines, notePosted, showPosted } from "../engine/bindings.js";
import type { HostedEngine } from "../engine/hosted-engine.js";
import { bytesOf, InputReader } from "../engine/input-reader.js";
import { IMPORTED } from "../engine/releases/authorship.js";
import { BlockedStreams } from "../engine/releases/blocked-streams.js";
import type { LaterEvents } from "../engine/releases/later-events.js";
import type { Outcome } from "../exports.js";
import type { InputForm, InputPart } from "../messages/input.js";
import type { Keep } from "../messages/keep-option.js";
import type { Added } from "../messages/news.js";
import type { OfflineState, PendingCommand, Submitted } from "../messages/offline-state.js";
import type { EventLines, LogRecord } from "./local-log/record.js";
import { LogReplica } from "./local-log/replica.js";
import { type LogStore, memoryLogStore, openLogStore } from "./local-log/store.js";
import { shownOf } from "./stored-commands.js";

/** The stage of `notePosted` that ends a prediction. */
const DONE = 2;

/** Each record replays the predictions after it. So in a long queue, only this many commands have one. */
const MAX_PREDICTED = 32;

const EXPORT_CHUNK_EVENTS = 4_096;

/** A record that is not written yet, and the result of its call. Without a record, there is nothing to change. */
interface RecordDraft<Result> {
  record: LogRecord | undefined;
  result: Result;
}

interface WaitingCommand {
  submitted: Submitted;
  shown: PendingCommand;
  isPredicted?: boolean;
  /** True once it may be in the log, so that it cannot be withdrawn. */
  isDecided?: boolean;
}

const streamsOf = (lines: string): string[] =>
  lines.split("\n").flatMap((line) => (line ? JSON.parse(line).subject : []));

export function requireLocal(log: LocalLog | undefined): LocalLog {
  if (!log) throw coded("not-local", "expected an application that was opened with `local: true`");
  return log;
}

export class LocalLog {
  #engine: HostedEngine;
  #criticalViews: readonly string[];
  #later: LaterEvents;
  #blocked: BlockedStreams;
  #changed: () => void;
  #store: LogStore = memoryLogStore();
  #replica: LogReplica;
  #lastTask: Promise<unknown> = Promise.resolve();
  #waiting = new Set<WaitingCommand>();
  /** The parts of the inputs that are not complete yet, by their numbers. */
  #inputs = new Map<number, InputPart[]>();
  /** The reason for which the store is gone. */
  #ended: Error | undefined;
  /** The reason for which the last write has failed. */
  #problem: string | undefined;
  #isStored = false;
  #isClosed = false;
  #isPersistent = false;
  #isPullQueued = false;
  #hasNews = true;

  constructor(engine: HostedEngine, criticalViews: readonly string[], later: LaterEvents, changed: () => void) {
    this.#later = later;
    this.#engine = engine;
    this.#criticalViews = criticalViews;
    this.#replica = new LogReplica(engine, this.#store);
    this.#blocked = this.#watchReleases();
    this.#changed = () => {
      this.#hasNews = true;
      changed();
    };
  }

  /** Reads the log in a user's storage, and writes there from now on. `release` is the digest of the application. */
  keep(keep: Keep, release: string): Promise<void> {
    const ended = (error: Error) => {
      if (this.#ended) return;
      this.#ended = error;
      this.#changed();
    };
    return this.#enqueue(async () => {
      this.#store = await openLogStore(keep, { changed: () => this.#pullSoon(), ended });
      this.#replica = new LogReplica(this.#engine, this.#store, await this.#store.releaseNumber(release));
      await this.#replica.load(keep);
      if (this.#isClosed) return;
      this.#blocked = this.#watchReleases();
      this.#isStored = true;
      this.#changed();
    });
  }

  /** Returns the state if it has changed. */
  news(): OfflineState | undefined {
    if (!this.#hasNews) return undefined;
    this.#hasNews = false;
    const { history, damage } = this.#replica;
    const failure = this.#ended?.message ?? damage;
    const status = failure ? "memory" : "kept";
    const storage = { status, problem: failure ?? this.#problem, held: 0, isPersistent: this.#isPersistent } as const;
    return {
      pending: Array.from(this.#waiting, ({ shown }) => shown),
      queued: [],
      rejected: [],
      storage: this.#isStored ? storage : undefined,
      unsent: 0,
      removals: 0,
      canUndo: !failure && history.done.length > 0,
      canRedo: !failure && history.undone.length > 0,
    };
  }

  notePersistence(isPersistent: boolean): void {
    this.#isPersistent = isPersistent;
    this.#changed();
  }

  async send(submitted: Submitted, signal: AbortSignal): Promise<Outcome> {
    const entry: WaitingCommand = { submitted, shown: { ...shownOf(submitted), isKept: false } };
    this.#waiting.add(entry);
    signal.addEventListener("abort", () => this.#remove(entry));
    this.#predict();
    const draft = () => {
      if (!this.#waiting.has(entry)) throw coded("aborted", "the command was withdrawn");
      entry.isDecided = true;
      const { command, expected, time } = submitted;
      this.#requireKnown(() => [command.stream]);
      const [lines, count, result] = draftCommand<Outcome>(this.#engine, command, expected, time, this.#criticalViews);
      this.#requireKnown(() => streamsOf(lines));
      return { record: this.#stepOf({ lines, count }), result };
    };
    return this.#enqueue(() => this.#commit(draft).finally(() => this.#remove(entry)));
  }

  async withdraw(key: string): Promise<boolean> {
    const found = [...this.#waiting].filter(({ shown, isDecided }) => shown.key === key && !isDecided);
    for (const entry of found) this.#remove(entry);
    return found.length > 0;
  }

  /** Holds a part of an input that goes on. */
  collect(input: number, part: InputPart): void {
    const parts = this.#inputs.get(input) ?? [];
    // The program may reuse its buffer.
    parts.push(typeof part === "string" ? part : new Uint8Array(bytesOf(part)));
    this.#inputs.set(input, parts);
  }

  dropInput(input: number): void {
    this.#inputs.delete(input);
  }

  /** Makes one step of an input, with its last part. */
  async add(input: number, part: InputPart, form: InputForm): Promise<Added> {
    this.collect(input, part);
    const parts = this.#inputs.get(input) ?? [];
    this.#inputs.delete(input);
    const draft = () => {
      const [lines, count, result] = new InputReader(this.#engine, form).draft(parts);
      return { record: this.#stepOf({ lines, count }, form === "plain" ? undefined : IMPORTED), result };
    };
    return this.#enqueue(() => this.#commit(draft));
  }

  undo(): Promise<boolean> {
    const draft = (): RecordDraft<boolean> => {
      const step = this.#replica.history.done.at(-1);
      return { record: step && { kind: "undo", undoes: step[0] }, result: step !== undefined };
    };
    return this.#enqueue(() => this.#commit(draft));
  }

  redo(): Promise<boolean> {
    const draft = async (): Promise<RecordDraft<boolean>> => {
      const number = this.#replica.history.undone.at(-1);
      if (number === undefined) return { record: undefined, result: false };
      const [step] = await this.#store.read([number]);
      if (step && "count" in step)
        return { record: { kind: "redo", lines: step.lines, count: step.count, release: step.release }, result: true };
      this.#replica.noteDamage(number, step && "is damaged");
      throw coded("storage-failed", `${this.#replica.damage}`);
    };
    return this.#enqueue(() => this.#commit(draft));
  }

  /** Returns the events of all steps that are not undone, in chunks of NDJSON. */
  export(): Promise<Uint8Array[]> {
    return this.#enqueue(async () => {
      // If the storage has failed, this tab's events may be the last copy.
      await this.#pull();
      const { confirmed } = this.#engine;
      const chunks = [];
      for (let after = 0; after < confirmed; after += EXPORT_CHUNK_EVENTS)
        chunks.push(eventLines(this.#engine, after, Math.min(after + EXPORT_CHUNK_EVENTS, confirmed)));
      return chunks;
    });
  }

  /** Starts no more writes. The engine may be freed when this returns. */
  close(): void {
    this.#ended = coded("closed", "this Everview was closed");
    this.#isClosed = true;
    this.#waiting.clear();
    this.#replica.close();
    void this.#lastTask.then(() => this.#store.close());
  }

  #watchReleases(): BlockedStreams {
    const { authorship } = this.#replica;
    this.#later.watch(this.#engine, () => authorship);
    return new BlockedStreams(this.#engine, this.#later, authorship);
  }

  #stepOf({ lines, count }: EventLines, release = this.#replica.authorship.release): LogRecord | undefined {
    return count > 0 ? { kind: "step", lines, count, release } : undefined;
  }

  #requireKnown(streams: () => string[]): void {
    const refusal = this.#blocked.refusal(streams);
    if (refusal) throw refusal;
  }

  #enqueue<Result>(task: () => Promise<Result>): Promise<Result> {
    const result = this.#lastTask.then(task);
    this.#lastTask = result.catch(() => undefined);
    return result;
  }

  /** Drafts a record after all others and writes it, as often as it takes to be the first. */
  async #commit<Result>(draft: () => RecordDraft<Result> | Promise<RecordDraft<Result>>): Promise<Result> {
    const replica = this.#replica;
    try {
      for (;;) {
        await replica.pull();
        const { record, result } = await this.#later.whenChecked(() => {
          if (this.#ended) throw this.#ended;
          if (replica.damage) throw coded("storage-failed", replica.damage);
          return draft();
        });
        if (!record) return result;
        if (!(await this.#store.create(replica.history.last + 1, record))) continue;
        this.#problem = undefined;
        replica.apply(record);
        return result;
      }
    } catch (error) {
      const { code, message } = error as Error & { code?: string };
      if (code === "storage-failed") this.#problem = message;
      throw error;
    } finally {
      this.#changed();
    }
  }

  #pullSoon(): void {
    if (this.#isPullQueued || this.#ended) return;
    this.#isPullQueued = true;
    void this.#enqueue(() => {
      this.#isPullQueued = false;
      return this.#pull();
    });
  }

  /** Pulls without a write. A failure is only reported. */
  async #pull(): Promise<void> {
    const { last } = this.#replica.history;
    const problem = this.#problem;
    await this.#replica.pull().catch((error) => (this.#problem = error.message));
    if (last !== this.#replica.history.last || problem !== this.#problem) this.#changed();
  }

  #remove(entry: WaitingCommand): void {
    if (!this.#waiting.delete(entry)) return;
    if (entry.isPredicted) notePosted(this.#engine, entry.shown.key, DONE);
    this.#predict();
  }

  #predict(): void {
    for (const entry of [...this.#waiting].slice(0, MAX_PREDICTED)) {
      if (entry.isPredicted) continue;
      try {
        const { command, expected } = entry.submitted;
        this.#requireKnown(() => [command.stream]);
        showPosted(this.#engine, command, expected);
        entry.isPredicted = true;
      } catch {
        // The command is malformed or outdated. Its decision throws the same error, to the right caller.
      }
    }
    this.#changed();
  }
}
