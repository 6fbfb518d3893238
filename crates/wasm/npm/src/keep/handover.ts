// The commands on their way from a page to its engine. The page writes them itself while there is no engine to do so:
// before that has loaded, and when it ends.

import { coded } from "../border.js";
import type { PendingCommand, Submitted } from "../messages/offline-state.js";
import { type EncryptedStore, nameOf } from "./encrypted-store.js";
import {
  channelOf,
  isRepeat,
  putCommands,
  readCommands,
  type StoredCommand,
  serverOf,
  shownOf,
  withdrawCommand,
  withdrawnError,
} from "./stored-commands.js";

/** A call of `send`. */
export interface SendCall {
  submitted: Submitted;
  login: Promise<string | undefined>;
  signal: AbortSignal | undefined;
  /** True if it waits on the page for an earlier write. */
  isHeld: boolean;
  /** True if that write is of commands too, which must be stored first. */
  isPreparing: boolean | undefined;
  /** Makes the call throw `aborted`. */
  abort(): void;
}

interface TrackedCommand extends SendCall {
  servers: string[] | undefined;
  isKept: boolean;
  /** True until the engine lists it, if it could not go there at once. */
  isEarly: boolean;
  isWithdrawn?: boolean;
}

/** A withdrawal that the engine has not confirmed. */
interface PendingWithdrawal {
  key: string;
  alone?: Promise<boolean>;
}

/** The codes of errors after which the record with a command's key stays in the storage. */
const STILL_STORED = ["closed", "key-reused", "not-loaded", "user-changed", "worker-failed"];

export class CommandHandover {
  /** The commands that the engine lists, and then those that wait for it. */
  pending: readonly PendingCommand[] = [];
  isLoaded = false;
  #listed: readonly PendingCommand[] = [];
  #entries = new Set<TrackedCommand>();
  #withdrawals = new Set<PendingWithdrawal>();
  #servers: string[] | undefined;
  #user = "";
  #store: Promise<EncryptedStore | undefined> | undefined;
  #work: Promise<unknown> = Promise.resolve();
  /** The commands of the last task, until it begins. Each write reads all records, so later commands join it. */
  #nextWrite: TrackedCommand[] | undefined;
  #changed: () => void;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  keep(user: string, store: Promise<EncryptedStore>): void {
    this.#user = user;
    // The engine opens the same store, and reports its failure.
    this.#store = store.catch(() => undefined);
  }

  follow(addresses: string[]): void {
    this.#servers = addresses.map(serverOf);
  }

  /** Tracks a command until the engine has settled it, and returns the result. */
  async track<Result>(sending: SendCall, result: Promise<Result>): Promise<Result> {
    const entry: TrackedCommand = {
      ...sending,
      servers: this.#servers,
      isKept: false,
      isEarly: !this.isLoaded || sending.isHeld,
    };
    this.#entries.add(entry);
    if (entry.isEarly) {
      if (!sending.isPreparing) this.#write([entry]);
      this.#notify();
    }
    try {
      return await result;
    } catch (error) {
      const { code } = error as { code: string };
      if (code === "worker-failed") void this.end();
      if (entry.isEarly && !STILL_STORED.includes(code))
        void this.#run((store) => withdrawCommand(store, entry.submitted.command.key));
      await this.#work;
      throw entry.isWithdrawn && code === "aborted" ? withdrawnError() : error;
    } finally {
      this.#entries.delete(entry);
      if (entry.isEarly) this.#notify();
    }
  }

  /** Leaves the commands to the engine. It must not settle one that the page has yet to write. */
  async finish(): Promise<void> {
    for (let awaited: unknown; awaited !== this.#work; await awaited) awaited = this.#work;
    this.isLoaded = true;
  }

  /** Takes the commands that the engine lists. */
  take(listed: readonly PendingCommand[]): void {
    this.#listed = listed;
    const byKey = new Map(listed.map((shown) => [shown.key, shown]));
    for (const entry of this.#entries) {
      const shown = byKey.get(entry.submitted.command.key);
      if (shown) entry.isEarly = false;
      if (shown?.isKept) this.#entries.delete(entry);
    }
    this.#list();
  }

  /** Withdraws a command through the engine, or by itself if that has not loaded or ends meanwhile. */
  async withdraw(key: string, inEngine: () => Promise<boolean>): Promise<boolean> {
    for (const entry of this.#withKey(key)) entry.servers = undefined;
    if (!this.isLoaded) return this.#withdrawAlone(key);
    const withdrawal: PendingWithdrawal = { key };
    this.#withdrawals.add(withdrawal);
    return inEngine()
      .catch((error) => withdrawal.alone ?? Promise.reject(error))
      .finally(() => this.#withdrawals.delete(withdrawal));
  }

  async #withdrawAlone(key: string): Promise<boolean> {
    const own = this.#withKey(key);
    for (const entry of own) {
      this.#entries.delete(entry);
      entry.isWithdrawn = true;
      entry.abort();
    }
    this.#notify();
    const wasKept = await this.#run((store) => withdrawCommand(store, key)).catch((cause) => {
      throw coded("storage-failed", `the command may still be in the storage: ${cause?.message}`, cause);
    });
    return wasKept || own.length > 0;
  }

  /** Writes the commands that an engine has left unwritten, and takes no more. */
  end(): Promise<unknown> {
    this.#write([...this.#entries].filter(({ isKept }) => !isKept));
    for (const withdrawal of this.#withdrawals) withdrawal.alone ??= this.#withdrawAlone(withdrawal.key);
    this.#store = undefined;
    this.isLoaded = true;
    return this.#work;
  }

  #withKey(key: string): TrackedCommand[] {
    return [...this.#entries].filter(({ submitted }) => submitted.command.key === key);
  }

  #write(entries: TrackedCommand[]): void {
    if (entries.length === 0) return;
    if (this.#nextWrite) {
      this.#nextWrite.push(...entries);
      return;
    }
    void this.#run(async (store) => {
      if (this.#nextWrite === entries) this.#nextWrite = undefined;
      const found = await readCommands(store);
      let order = [...found.values()].reduce((last, sent) => Math.max(last, sent?.order ?? 0), 0);
      for (const entry of entries) {
        const { submitted, servers } = entry;
        if (!servers || entry.signal?.aborted) continue;
        order = Math.max(order + 1, submitted.time);
        const name = await nameOf(submitted.command.key);
        const first = found.get(name);
        const sent: StoredCommand = first ?? { ...submitted, order, servers, login: await entry.login };
        if (!first) await putCommands(store, [sent]);
        found.set(name, sent);
        // The engine refuses another command with the key, or replaces a rejected one.
        entry.isKept = !first?.failure && isRepeat(sent, submitted);
        if (entry.isEarly) this.#notify();
      }
    });
    this.#nextWrite = this.#store && entries;
  }

  /** Changes the records after all earlier changes, and notifies the other tabs. */
  #run<Result>(change: (store: EncryptedStore) => Promise<Result>): Promise<Result | undefined> {
    this.#nextWrite = undefined;
    const result = Promise.all([this.#store, this.#work]).then(async ([store]) => {
      if (!store) return undefined;
      const value = await change(store);
      const channel = await channelOf(this.#user);
      channel.postMessage(undefined);
      channel.close();
      return value;
    });
    this.#work = result.catch(() => undefined);
    return result;
  }

  #list(): void {
    const early = [...this.#entries].filter(({ isEarly }) => isEarly);
    this.pending = [...this.#listed, ...early.map(({ submitted, isKept }) => ({ ...shownOf(submitted), isKept }))];
  }

  #notify(): void {
    this.#list();
    this.#changed();
  }
}
