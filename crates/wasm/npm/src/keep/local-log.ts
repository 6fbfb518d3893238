// The backend of an application without a server: a log on the device, in which commands are final.
//
// `everview_sync::local_log` has its logic, and describes how tabs share it. This side takes the calls in order, and
// stores their records. Nothing shows before it is stored.
//
// It shares the event cache with other backends, but not their follower and outbox. Those store and retry commands,
// and reload a log that differs. Here a failed write must throw, and no other copy exists.

import { coded } from "../border.js";
import type { LocalSteps } from "../engine/bindings.js";
import { confirmedChunks } from "../engine/export.js";
import type { HostedEngine } from "../engine/hosted-engine.js";
import { InputReader } from "../engine/input-reader.js";
import { BlockedStreams } from "../engine/releases/blocked-streams.js";
import type { LaterEvents } from "../engine/releases/later-events.js";
import type { Outcome } from "../exports.js";
import type { InputForm, InputPart } from "../messages/input.js";
import type { Keep } from "../messages/keep-option.js";
import type { Added } from "../messages/news.js";
import type { OfflineState, PendingCommand, Submitted, UndoOption } from "../messages/offline-state.js";
import { LogReplica } from "./local-log/replica.js";
import { type LogStore, memoryLogStore, openLogStore } from "./local-log/store.js";
import { type Draft, LogWriter } from "./local-log/writer.js";
import { shownOf, withdrawnError } from "./stored-commands.js";

interface WaitingCommand {
  shown: PendingCommand;
  /** True once it may be in the log, so that it cannot be withdrawn. */
  isDecided?: boolean;
}

/** Returns the streams of a record's events, which are the lines between its header and its end. */
function streamsOf(record = ""): string[] {
  const lines = record.split("\n").slice(1, -1);
  return lines.map((line) => JSON.parse(line).subject);
}

export class LocalLog {
  #engine: HostedEngine;
  #criticalViews: readonly string[];
  #later: LaterEvents;
  #changed: () => void;
  #replica!: LogReplica;
  #blocked!: BlockedStreams;
  #writer: LogWriter;
  #waiting = new Set<WaitingCommand>();
  /** The inputs that are not complete yet, by their numbers. */
  #inputs = new Map<number, InputReader>();
  #isStored = false;
  #isClosed = false;
  #isPersistent = false;
  #hasNews = true;

  constructor(engine: HostedEngine, criticalViews: readonly string[], later: LaterEvents, changed: () => void) {
    this.#engine = engine;
    this.#criticalViews = criticalViews;
    this.#later = later;
    this.#changed = () => {
      this.#hasNews = true;
      changed();
    };
    this.#writer = new LogWriter(() => this.#replica, later, this.#changed);
    this.#use(this.#replicaOf(memoryLogStore()));
  }

  /** Reads the log in a user's storage, and writes there from now on. `release` is the digest of the application, if it writes events. */
  keep(keep: Keep, release: string | undefined): Promise<void> {
    const writer = this.#writer;
    return writer.enqueue(async () => {
      const store = await openLogStore(keep, { changed: () => writer.pullSoon(), ended: (error) => writer.end(error) });
      const numbering = release === undefined ? undefined : store.releaseNumber(release);
      const number = await numbering?.catch((error) => {
        store.close();
        throw error;
      });
      const replica = this.#replicaOf(store, number);
      // From here on, `close` ends it. Its events are checked only after the load.
      this.#replica = replica;
      if (this.#isClosed) return;
      await replica.load(keep);
      if (this.#isClosed) return;
      this.#use(replica);
      this.#isStored = true;
      this.#changed();
    });
  }

  /** Returns the state if it has changed. */
  news(): OfflineState | undefined {
    if (!this.#hasNews) return undefined;
    this.#hasNews = false;
    const { steps } = this.#replica;
    const failure = this.#writer.ended?.message ?? steps.damage;
    const status = failure ? "memory" : "kept";
    const problem = failure ?? this.#writer.problem;
    return {
      pending: Array.from(this.#waiting, ({ shown }) => shown),
      queued: [],
      rejected: [],
      storage: this.#isStored ? { status, problem, held: 0, isPersistent: this.#isPersistent } : undefined,
      unsent: 0,
      removals: 0,
      canUndo: !failure && steps.canUndo(this.#engine),
      canRedo: !failure && steps.nextRedo.length > 0,
    };
  }

  notePersistence(isPersistent: boolean): void {
    this.#isPersistent = isPersistent;
    this.#changed();
  }

  send(submitted: Submitted, signal: AbortSignal): Promise<Outcome> {
    const entry: WaitingCommand = { shown: { ...shownOf(submitted), isKept: false } };
    const remove = () => this.#remove(entry);
    this.#waiting.add(entry);
    signal.addEventListener("abort", remove);
    // In memory its rows follow at once, and news without them would only delay them.
    if (this.#isStored) this.#changed();
    const draft: Draft<Outcome> = (steps) => {
      if (!this.#waiting.has(entry)) throw withdrawnError();
      entry.isDecided = true;
      const { command, expected, time, undo } = submitted;
      setUndoPart(steps, undo);
      this.#requireKnown(() => [command.stream]);
      const drafted = steps.draftCommand(this.#engine, command, expected, time);
      this.#requireKnown(() => streamsOf(drafted[0]));
      return drafted;
    };
    const outcome = this.#writer.write(draft);
    outcome.then(remove, remove);
    return outcome;
  }

  /** Says which record cannot be read. The engine has the events of all others. */
  get damage(): string | undefined {
    return this.#replica.steps.damage;
  }

  /** Resolves when the writes so far are stored or have failed. It is undefined if none waits. */
  sent(): Promise<void> | undefined {
    return this.#writer.endBatch();
  }

  async withdraw(key: string): Promise<boolean> {
    const found = [...this.#waiting].filter(({ shown, isDecided }) => shown.key === key && !isDecided);
    for (const entry of found) this.#remove(entry);
    return found.length > 0;
  }

  /** Holds a part of an input that goes on. If this throws, call `dropInput`. */
  collect(input: number, part: InputPart, form: InputForm): void {
    this.#reader(input, form).hold(part);
  }

  dropInput(input: number): void {
    this.#inputs.get(input)?.free();
    this.#inputs.delete(input);
  }

  /** Makes one step of an input, with its last part. */
  async add(input: number, part: InputPart, form: InputForm): Promise<Added> {
    const reader = this.#reader(input, form);
    this.#inputs.delete(input);
    try {
      reader.hold(part);
      // The events of a file may be of a later release, so a command after it waits for their check.
      const draft: Draft<Added> = (steps) => {
        setUndoPart(steps, reader.undo);
        return reader.draft(steps);
      };
      return await this.#writer.write(draft, { isAlone: reader.isFile });
    } finally {
      reader.free();
    }
  }

  undo(): Promise<boolean> {
    return this.#writer.write((steps) => withResult(steps.draftUndo(this.#engine)), { isAlone: true });
  }

  redo(): Promise<boolean> {
    let records: string[] = [];
    const prepare = async () => {
      records = await this.#replica.readNextRedo();
    };
    return this.#writer.write((steps) => withResult(steps.draftRedo(records)), { isAlone: true, prepare });
  }

  /** Ends the writes of all tabs, or lets them go on. Resolves to the number of the record that has sealed it. */
  async seal(isSealed: boolean): Promise<number | undefined> {
    await this.#writer.write((steps) => withResult(steps.draftSeal(isSealed)), { isAlone: true });
    return this.#replica.steps.seal;
  }

  /** Returns the events of all steps that are not undone, in chunks of NDJSON. */
  export(): Promise<Uint8Array[]> {
    return this.#writer.enqueue(async () => {
      // If the storage has failed, this tab's events may be the last copy.
      await this.#writer.pull();
      return confirmedChunks(this.#engine);
    });
  }

  /** Starts no more writes. The engine may be freed when this returns, and the storage is closed when it resolves. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#writer.end(coded("closed", "this Everview was closed"));
    this.#waiting.clear();
    for (const input of this.#inputs.keys()) this.dropInput(input);
    this.#replica.close();
    return this.#writer.enqueue(async () => this.#replica.store.close());
  }

  #replicaOf(store: LogStore, release?: number): LogReplica {
    return new LogReplica(this.#engine, store, release, this.#criticalViews);
  }

  #use(replica: LogReplica): void {
    this.#replica = replica;
    this.#later.watch(this.#engine, () => replica.steps);
    this.#blocked = new BlockedStreams(this.#engine, this.#later, replica.steps);
  }

  #reader(input: number, form: InputForm): InputReader {
    const reader = this.#inputs.get(input) ?? new InputReader(this.#engine, form, "local");
    this.#inputs.set(input, reader);
    return reader;
  }

  #requireKnown(streams: () => string[]): void {
    const refusal = this.#blocked.refusal(streams);
    if (refusal) throw refusal;
  }

  #remove(entry: WaitingCommand): void {
    if (this.#waiting.delete(entry)) this.#changed();
  }
}

function setUndoPart(steps: LocalSteps, undo: UndoOption | undefined): void {
  steps.setUndoPart(undo !== false, typeof undo === "string" ? undo : undefined);
}

/** `undo` and `redo` resolve to true if they have a record. */
function withResult(record: string | undefined): [string | undefined, boolean] {
  return [record, record !== undefined];
}
