// The outbox's side of the storage: it reads, writes and removes the records of commands, and notifies the other tabs.

import { coded } from "../../border.js";
import { type DecryptionCache, type EncryptedStore, nameOf } from "../encrypted-store.js";
import { isFull } from "../record-store.js";
import type { StorageQueue } from "../storage-queue.js";
import {
  COMMANDS,
  type CommandFailure,
  channelOf,
  getCommands,
  isRepeat,
  MARK,
  putCommands,
  readCommands,
  removeCommands,
  type StoredCommand,
  type StoredCommands,
  WITHDRAWN,
  type Withdrawal,
  withdrawCommand,
} from "../stored-commands.js";
import { BATCH_COMMANDS, type QueuedCommand } from "./entry.js";

/** The part under which failed reads and removals are reported, so that their success hides no failed write of a command. */
const UPKEEP = "upkeep";

/** The exponential backoff after a failed write of commands. */
const BACKOFF_MS = { first: 500, max: 60_000 };

/** The maximum number of commands that are reported as lost after an eviction. */
const MAX_LOST = 1_000;

/** The queue whose commands are stored. */
export interface RecordOwner {
  queued(): QueuedCommand[];
  /** The storage was read again. */
  found(): void;
  /** Some commands are stored now. */
  written(): void;
  /** Stores the events that have arrived. */
  saveEvents(): Promise<void> | undefined;
}

/** The record that a command is going to have. */
interface PlannedRecord {
  entry: QueuedCommand;
  name: string;
  sent: StoredCommand;
  isNew: boolean;
  /** The command's sender when this was planned. A node may name one during the write. */
  user: string | undefined;
}

type SettledCommands = Map<StoredCommand, CommandFailure | undefined>;

export class CommandRecords {
  /** The commands in the storage when it was last read or written. */
  found: StoredCommands = new Map();
  #withdrawals: Withdrawal[] = [];
  #storage: StorageQueue;
  #owner: RecordOwner;
  #channel: BroadcastChannel | undefined;
  /** The storage is read at each wake and each message of another tab, and few commands have changed by then. */
  #decrypted: DecryptionCache = new Map();
  /** The settled commands whose records are updated in the next batch. */
  #settled: { commands: SettledCommands; done: Promise<boolean> } | undefined;
  #order = 0;
  #isReading = false;
  #isClosed = false;
  #retry: ReturnType<typeof setTimeout> | undefined;
  #backoffMs = BACKOFF_MS.first;

  constructor(storage: StorageQueue, owner: RecordOwner) {
    this.#storage = storage;
    this.#owner = owner;
  }

  /** True once the storage is refused or deleted, so that it has no command. */
  get isEnded(): boolean {
    return this.#storage.isEnded;
  }

  /** Reads the commands. `expected` is the number of those that the storage had at the last visit. */
  open(user: string, expected: Promise<number>): Promise<void> {
    return this.#storage.run(undefined, async (store) => {
      if ((await store.read(...MARK)).size === 0) {
        for (let lost = 0; lost < Math.min(await expected, MAX_LOST); lost += 1)
          await store.put(COMMANDS, `${await nameOf(` ${lost}`)}.sent`, "null");
        await store.put(...MARK, "");
      }
      this.#channel = await channelOf(user);
      (this.#channel as { unref?(): void }).unref?.();
      this.#channel.onmessage = ({ data: accepted }) => {
        // The prediction stays until this tab has the command's events too. The server's receipt says which they are.
        for (const entry of this.#owner.queued()) if (entry.shown.key === accepted) entry.isAccepted = true;
        this.read();
      };
      await this.#read(store);
    });
  }

  /** Reads the storage again, for the changes of other tabs. */
  read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    void this.#storage.run(UPKEEP, (store) => {
      this.#isReading = false;
      return this.#read(store);
    });
  }

  /** Catches up after a sleep, in which a tab misses the messages of the others and may have no storage. */
  wake(): void {
    this.read();
    if (this.#retry) void this.flush();
  }

  /** Lets the other tabs read the storage again. `accepted` is the key of a command that the server has accepted. */
  announce(accepted?: string): void {
    this.#channel?.postMessage(accepted);
  }

  isWithdrawn({ shown }: QueuedCommand): boolean {
    return this.#withdrawals.some(({ key, time }) => key === shown.key && time === shown.time);
  }

  /** Resolves to true if the storage has no record of a command now, and to undefined if it cannot tell. */
  lacks(key: string): Promise<boolean | undefined> {
    return this.#storage.run(UPKEEP, async (store) => (await getCommands(store, [await nameOf(key)])).size === 0);
  }

  /** Writes the commands that are not stored yet, and retries with backoff if that fails. */
  async flush(): Promise<void> {
    const isWritten = await this.#storage.run(COMMANDS, (store) => this.#write(store).then(() => true));
    clearTimeout(this.#retry);
    const isDone = isWritten || this.isEnded || this.#isClosed;
    this.#retry = isDone ? undefined : setTimeout(() => void this.flush(), this.#backoffMs);
    this.#backoffMs = isDone ? BACKOFF_MS.first : Math.min(2 * this.#backoffMs, BACKOFF_MS.max);
  }

  /** Removes a command that waits. Returns false if the storage has none, and throws `storage-failed`. */
  async withdraw(key: string): Promise<boolean> {
    const wasKept = await this.#storage.run(UPKEEP, async (store) => {
      const isRemoved = await withdrawCommand(store, key);
      this.announce();
      await this.#read(store);
      return isRemoved;
    });
    if (wasKept === undefined && !this.isEnded)
      throw coded("storage-failed", `the command may still be in the storage: ${this.#storage.problem}`);
    return wasKept ?? false;
  }

  /** Removes a rejected command. A lost one has the name of its record as its key. */
  async dismiss(key: string): Promise<void> {
    const isLost = this.found.has(key) && !this.found.get(key);
    await this.#storage.run(undefined, async (store) => store.remove(COMMANDS, isLost ? key : await nameOf(key)));
    for (const [name, sent] of this.found) if ((sent?.command.key ?? name) === key) this.found.delete(name);
    this.announce();
  }

  /** Removes a command, or stores its failure. Returns false if the storage has failed. */
  settle(sent: StoredCommand, failure: CommandFailure | undefined): Promise<boolean> {
    if (!this.#settled) {
      const commands: SettledCommands = new Map();
      this.#settled = { commands, done: this.#settleAll(commands) };
    }
    this.#settled.commands.set(sent, failure);
    return this.#settled.done;
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#retry);
    void this.#storage
      .run(undefined, async () => {})
      .then(() => {
        this.#channel?.close();
        this.#channel = undefined;
      });
  }

  async #read(store: EncryptedStore): Promise<void> {
    [this.found, this.#withdrawals] = await Promise.all([readCommands(store, this.#decrypted), readWithdrawals(store)]);
    for (const sent of this.found.values()) this.#order = Math.max(this.#order, sent?.order ?? 0);
    this.#owner.found();
  }

  /** Writes the commands in order, so that none outlives an earlier one. */
  async #write(store: EncryptedStore): Promise<void> {
    const unwritten = this.#owner.queued().filter(({ isUnwritten }) => isUnwritten);
    while (unwritten.length > 0) {
      // Each notice costs the length of the queue, in every tab.
      await this.#writeBatch(store, unwritten.splice(0, BATCH_COMMANDS)).finally(() => {
        this.#owner.written();
        this.announce();
      });
    }
  }

  async #writeBatch(store: EncryptedStore, entries: QueuedCommand[]): Promise<void> {
    const planned = await this.#plan(store, entries);
    const stored: PlannedRecord[] = [];
    const put = async (records: PlannedRecord[]) => {
      const added = records.filter(({ isNew }) => isNew).map(({ sent }) => sent);
      await putCommands(store, added, this.#decrypted);
      stored.push(...records);
    };
    try {
      await put(planned);
    } catch (error) {
      if (!isFull(error as Error)) throw error;
      await this.#storage.makeRoom(store);
      // A command that is too large must not keep those before it out.
      for (const record of planned) await put([record]);
    } finally {
      for (const { entry, name, sent, user } of stored) {
        this.found.set(name, sent);
        entry.shown = { ...entry.shown, isKept: true };
        entry.isUnwritten = user !== entry.sent.user;
        entry.storing = undefined;
      }
    }
  }

  /** Compares commands with the records that have their keys. */
  async #plan(store: EncryptedStore, entries: QueuedCommand[]): Promise<PlannedRecord[]> {
    const names = await Promise.all(entries.map(({ shown }) => nameOf(shown.key)));
    await Promise.all(entries.map(({ login }) => login));
    const records = await getCommands(store, names);
    const planned: PlannedRecord[] = [];
    for (const [at, entry] of entries.entries()) {
      // The page writes what a closed engine leaves, since a worker is ended at once.
      if (this.#isClosed || entry.stop.signal.aborted) continue;
      const name = names[at];
      const found = records.get(name);
      // An earlier command that has failed may have left its key unused.
      const first = found?.failure && found.time !== entry.sent.time ? undefined : found;
      if (first !== found) {
        await removeCommands(store, [name]);
        this.found.delete(name);
      } else if (first && !isRepeat(first, entry.sent)) {
        entry.isKeyTaken = true;
        entry.stop.abort();
        continue;
      }
      // Only now is it certain that the earlier commands were read.
      this.#order = Math.max(this.#order + 1, entry.sent.time);
      entry.sent.order = this.#order;
      const { user } = entry.sent;
      // The same key again leaves the first command as it is, but for a sender that it lacks.
      const lacksUser = first && !first.failure && !first.user && !first.login && user !== undefined;
      const sent = lacksUser ? { ...first, user } : (first ?? entry.sent);
      records.set(name, sent);
      planned.push({ entry, name, sent, isNew: sent !== first, user });
    }
    return planned;
  }

  async #settleAll(commands: SettledCommands): Promise<boolean> {
    // More commands end while the storage is busy.
    await this.#storage.run(undefined, async () => {});
    this.#settled = undefined;
    // Otherwise a page that opens offline would have neither a command nor its events.
    await this.#owner.saveEvents();
    const isDone = await this.#storage.run(UPKEEP, async (store) => {
      const all = await Promise.all(
        Array.from(commands, async ([{ command }, failure]) => ({ name: await nameOf(command.key), failure })),
      );
      const over = all.filter(({ failure }) => !failure).map(({ name }) => name);
      await removeCommands(store, over);
      for (const name of over) {
        this.found.delete(name);
        this.#decrypted.delete(`${COMMANDS}.${name}.sent`);
      }
      for (const { name, failure } of all) if (failure) await putFailure(store, name, failure);
      if (over.length < all.length) await this.#read(store);
      this.announce();
      return true;
    });
    return isDone ?? false;
  }
}

/** Stores the failure of a command, unless the sending tab has received the result and removed the command meanwhile. */
async function putFailure(store: EncryptedStore, name: string, failure: CommandFailure): Promise<void> {
  const texts = new Map(Object.entries({ sent: undefined, failure: JSON.stringify(failure) }));
  const missing = await store.replace(`${COMMANDS}.${name}`, texts);
  // Left alone, it would count against the next command with this key.
  if (missing.length > 0) await store.remove(COMMANDS, `${name}.failure`);
}

/** Returns the withdrawals, and removes old ones. */
async function readWithdrawals(store: EncryptedStore): Promise<Withdrawal[]> {
  const withdrawals = [];
  for (const [name, text] of await store.read(WITHDRAWN)) {
    const withdrawal = JSON.parse(text ?? "null");
    if (withdrawal?.until > Date.now()) withdrawals.push(withdrawal);
    else await store.remove(WITHDRAWN, name);
  }
  return withdrawals;
}
