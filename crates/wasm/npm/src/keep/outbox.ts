// The commands of an engine that are not settled. With a storage, each tab sends all that it finds there, in order: their
// keys make that harmless.
//
// A command is written by `CommandRecords`, and only then passed on by the `Dispatcher`. So a row that has shown
// survives a reload.

import { detailsOf } from "../app/rejection.js";
import { coded } from "../border.js";
import type { Command, Outcome } from "../exports.js";
import { ADOPT_TYPE } from "../messages/backend.js";
import type { PendingCommand, RejectedCommand, Submitted } from "../messages/offline-state.js";
import { Dispatcher } from "./outbox/dispatcher.js";
import type { OutboxEntry, QueuedCommand } from "./outbox/entry.js";
import { CommandRecords } from "./outbox/records.js";
import { type ConnectedServer, isFor, type SendControl, type TargetServer } from "./outbox/server.js";
import type { StorageQueue } from "./storage-queue.js";
import {
  type CommandFailure,
  isOutdated,
  isRepeat,
  type StoredCommand,
  shownOf,
  withdrawnError,
} from "./stored-commands.js";

const LOST = {
  type: "",
  stream: "",
  data: undefined,
  time: 0,
  code: "command-lost",
  reason: "the storage has lost a command that may not have been sent",
};

const keyReused = (key: string) =>
  coded("key-reused", `expected a key of its own for each command, found \`${key}\`, with which another one waits`);

export class Outbox {
  #changed: () => void;
  #records: CommandRecords | undefined;
  #dispatcher: Dispatcher;
  #target: TargetServer | undefined;
  #entries = new Set<OutboxEntry>();
  /** The last command of this program. */
  #latest: QueuedCommand | undefined;
  /** The keys of commands that are being withdrawn, or belong to another login. */
  #skipped = new Set<string>();
  /** The keys of commands that are sent or settled here. */
  #taken = new Set<string>();
  /** The rejections that the storage has not taken, by their keys. */
  #unwritten = new Map<string, RejectedCommand>();

  constructor(changed: () => void) {
    this.#changed = changed;
    this.#dispatcher = new Dispatcher(changed);
  }

  get pending(): PendingCommand[] {
    const isEnded = this.#records?.isEnded;
    const all = Array.from(this.#entries, ({ shown }) => (isEnded ? { ...shown, isKept: false } : shown));
    return [...new Map(all.map((shown) => [shown.key, shown])).values()];
  }

  /** The keys of the commands that are predicted, and stored unless there is no working storage. */
  get queuedKeys(): string[] {
    const aborted = this.#queued.filter(({ stop }) => stop.signal.aborted);
    const waiting = new Set<OutboxEntry>([...this.#dispatcher.waiting, ...aborted]);
    return [...this.#entries].filter((entry) => !waiting.has(entry)).map(({ shown }) => shown.key);
  }

  get rejected(): RejectedCommand[] {
    const stored = new Map<string, RejectedCommand>();
    for (const [name, sent] of this.#foundInOrder()) {
      if (!sent) stored.set(name, { ...LOST, key: name });
      else if (sent.failure && isFor(sent, this.#dispatcher.destination))
        stored.set(sent.command.key, { ...shownOf(sent), ...sent.failure });
    }
    return [...new Map([...stored, ...this.#unwritten]).values()];
  }

  get held(): number {
    if (!this.#records || this.#records.isEnded) return 0;
    const found = [...this.#records.found.values()];
    return found.filter((sent) => sent && !sent.failure && !this.#taken.has(sent.command.key)).length;
  }

  get #queued(): QueuedCommand[] {
    return [...this.#entries].filter((entry): entry is QueuedCommand => "sent" in entry);
  }

  /** Reads the commands of a storage. `expected` is the number of those that it had at the last visit. */
  keep(storage: StorageQueue, user: string, expected: Promise<number>): Promise<void> {
    this.#records = new CommandRecords(storage, {
      queued: () => this.#queued,
      found: () => this.#adopt(),
      written: () => {
        this.#dispatcher.dispatchSome();
        this.#changed();
      },
      saveEvents: () => this.#dispatcher.destination?.save(),
    });
    return this.#records.open(user, expected);
  }

  /** Takes commands for a server before its events have arrived. Those that wait for another one throw an error. */
  expect(target: TargetServer | undefined, error = coded("closed", "the server is not followed any more")): void {
    this.#target = target;
    for (const entry of this.#dispatcher.waiting)
      if (!isFor({ servers: entry.sent.servers }, target)) this.#dispatcher.reject(entry, error);
  }

  /** Sets the server, and sends it the commands that wait for it. */
  follow(destination: ConnectedServer | undefined): void {
    this.#target = this.#dispatcher.destination = destination;
    this.#skipped.clear();
    this.noteUser();
    this.#adopt();
  }

  /** Gives commands without a sender to the first user whom a node names. */
  noteUser(): void {
    const user = this.#target?.user();
    const unnamed = user === undefined ? [] : this.#dispatcher.waiting.filter(({ needsUser }) => needsUser);
    for (const entry of unnamed) {
      entry.sent.user = user;
      entry.needsUser = false;
      entry.isUnwritten = true;
    }
    if (unnamed.length > 0) void this.#records?.flush();
  }

  /** Reads the storage again, for the changes of other tabs. */
  read(): void {
    this.#records?.read();
  }

  wake(): void {
    this.#records?.wake();
  }

  /** Resolves when no command that was sent so far waits for the storage. Returns undefined if none does. */
  whenShown(): Promise<void> | undefined {
    return this.#latest?.storing;
  }

  /** Lists a command that the program posts itself. */
  list(command: Command): void {
    this.#entries.add({ shown: { ...shownOf({ command, time: Date.now() }), isKept: false } });
    this.#changed();
  }

  unlist(key: string): void {
    for (const entry of this.#entries) if (entry.shown.key === key) this.#remove(entry);
  }

  /** Sends a command of this program. Returns undefined if there is no server for it. */
  send(submitted: Submitted, { signal, login }: SendControl): Promise<Outcome> | undefined {
    const target = this.#target;
    const records = this.#records;
    if (!target) return undefined;
    const hasKey = (other: Submitted | undefined) => other?.command.key === submitted.command.key;
    const stored = [...(records?.found.values() ?? [])].find((found) => hasKey(found) && !found?.failure);
    // The storage has one record for each key, so a second command could not be kept.
    const first = stored ?? this.#queued.find(({ sent }) => hasKey(sent))?.sent;
    if (first && !isRepeat(first, submitted)) return Promise.reject(keyReused(submitted.command.key));
    // With a storage, the user of a connection cannot change.
    const user = records && target.user();
    const sent: StoredCommand = { ...submitted, order: 0, servers: target.servers, user };
    const noteLogin = (known: string | undefined) => {
      sent.login = known;
      entry.needsUser = known === undefined;
      this.noteUser();
      return known;
    };
    // If the storage fails, the page goes on in memory.
    const release = () => {
      entry.storing = undefined;
      this.#dispatcher.dispatchSome();
    };
    const entry: QueuedCommand = {
      // The page has written it if it was sent before this engine had loaded.
      shown: { ...shownOf(sent), isKept: stored !== undefined },
      sent,
      login: user === undefined ? login.then(noteLogin) : Promise.resolve(undefined),
      storing: records?.flush().then(release),
      stop: new AbortController(),
      isOwn: true,
      isUnwritten: true,
    };
    this.#latest = entry;
    signal.addEventListener("abort", () => entry.stop.abort());
    const outcome = this.#carryOut(entry);
    this.#dispatcher.dispatchSome();
    if (records?.isWithdrawn(entry)) stopWithdrawn(entry);
    return outcome;
  }

  /** Ends a command that waits, in all tabs. Returns false if there is none. */
  async withdraw(key: string): Promise<boolean> {
    const queued = this.#queued.filter(({ shown }) => shown.key === key);
    this.#skipped.add(key);
    for (const entry of queued) stopWithdrawn(entry);
    const wasKept = await this.#records?.withdraw(key);
    this.#skipped.delete(key);
    return wasKept || queued.length > 0;
  }

  /**
   * Resolves to true for a part of an adoption that another tab has ended. A frozen tab or another process receives no
   * message about that, and the key does not protect the backend: after a failure, the same events go with new keys.
   */
  async isObsolete(type: string, key: string): Promise<boolean> {
    if (type !== ADOPT_TYPE) return false;
    const wasKept = this.#queued.some(({ shown }) => shown.key === key && shown.isKept);
    return wasKept && (await this.#records?.lacks(key)) === true;
  }

  /** Removes a rejected command for good. */
  async dismiss(key: string): Promise<void> {
    if (this.rejected.some((rejected) => rejected.key === key)) await this.#records?.dismiss(key);
    this.#unwritten.delete(key);
    this.#changed();
  }

  close(): void {
    this.#records?.close();
  }

  #remove(entry: OutboxEntry): void {
    if (this.#entries.delete(entry)) this.#changed();
  }

  #foundInOrder() {
    return [...(this.#records?.found ?? [])].sort(([, one], [, other]) => (one?.order ?? 0) - (other?.order ?? 0));
  }

  async #carryOut(entry: QueuedCommand): Promise<Outcome> {
    const { key } = entry.shown;
    this.#entries.add(entry);
    if (this.#records) this.#taken.add(key);
    this.#changed();
    const outcome = await this.#dispatcher.add(entry).catch(async (error) => {
      if (entry.isKeyTaken) {
        // The record is the other command's, which this tab may send too.
        this.#entries.delete(entry);
        this.#taken.delete(key);
        this.read();
        throw keyReused(key);
      }
      await this.#settle(entry, {
        code: error.code,
        reason: error.message,
        ...(error.field !== undefined && { field: error.field }),
        ...(error.issues && { issues: error.issues }),
      });
      throw entry.isWithdrawn && error.code === "aborted" ? withdrawnError() : error;
    });
    const failure =
      outcome.status === "rejected"
        ? { code: "command-rejected", reason: outcome.reason, ...detailsOf(outcome) }
        : undefined;
    await this.#settle(entry, failure);
    return outcome;
  }

  async #settle(entry: QueuedCommand, failure: CommandFailure | undefined): Promise<void> {
    const { sent, isOwn } = entry;
    const { key } = sent.command;
    const isHeld = failure?.code === "closed" || failure?.code === "user-changed";
    if (failure?.code === "user-changed") {
      this.#skipped.add(key);
      this.#dispatcher.destination?.discard();
    }
    if (isHeld) await entry.storing;
    // It waits in the storage for the next connection of its user, or another tab has settled it.
    if (isHeld || (failure?.code === "aborted" && !isOwn)) {
      this.#remove(entry);
      this.#taken.delete(key);
      return;
    }
    if (!failure) this.#records?.announce(key);
    // An outdated command stays in `rejected`: this page cannot correct it, but the page of the new release can.
    const stays = !isOwn || isOutdated(sent, failure?.code) || (sent.isResent && failure?.code !== "aborted");
    const rejection = stays ? failure : undefined;
    // Otherwise it is pending until `rejected` has it, so that no page says in between that all is saved.
    if (!rejection) this.#remove(entry);
    const isStored = this.#records && (await this.#records.settle(sent, rejection));
    if (rejection && !isStored) this.#unwritten.set(key, { ...shownOf(sent), ...rejection });
    if (!rejection && isStored) this.#taken.delete(key);
    this.#remove(entry);
    if (this.#records) this.#changed();
  }

  /** Makes the queue agree with the commands that were found in the storage. */
  #adopt(): void {
    const { destination } = this.#dispatcher;
    for (const entry of this.#queued) if (this.#records?.isWithdrawn(entry)) stopWithdrawn(entry);
    this.#changed();
    if (!destination) return;
    const waiting: StoredCommand[] = [];
    for (const [, sent] of this.#foundInOrder()) {
      if (!sent || sent.failure) continue;
      if (isFor(sent, destination)) waiting.push(sent);
      else if (isFor({ servers: sent.servers }, destination)) destination.discard();
    }
    const orders = new Map(waiting.map(({ command, order }) => [command.key, order]));
    for (const { shown, stop, isOwn, isAccepted } of this.#queued)
      if (!isOwn && !isAccepted && !orders.has(shown.key)) stop.abort();
    const adopted = waiting.filter(({ command: { key } }) => !this.#taken.has(key) && !this.#skipped.has(key));
    const orderOf = ({ shown }: QueuedCommand) => orders.get(shown.key) ?? Number.MAX_VALUE;
    const all = [...adopted.map(entryOf), ...this.#dispatcher.waiting];
    for (const entry of all.sort((one, other) => orderOf(one) - orderOf(other))) {
      // `pending` has the order of the queue.
      this.#entries.delete(entry);
      this.#entries.add(entry);
      // The failure of an adopted command is in `rejected`.
      if (!this.#dispatcher.moveToEnd(entry)) this.#carryOut(entry).catch(() => undefined);
    }
    this.#dispatcher.dispatchSome();
  }
}

function stopWithdrawn(entry: QueuedCommand): void {
  entry.isWithdrawn = true;
  entry.stop.abort();
}

/** Returns the entry for a command of another tab or an earlier visit. */
function entryOf(sent: StoredCommand): QueuedCommand {
  const shown = { ...shownOf(sent), isKept: true };
  return { shown, sent, login: Promise.resolve(sent.login), stop: new AbortController(), isOwn: false };
}
