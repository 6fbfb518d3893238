// Spares a backend the repeats of a stored command, which every tab finds and would push. A tab holds a Web Lock during
// a push, and leaves a receipt before it lets go. The next tab takes the outcome from that receipt.
//
// Only the number of requests depends on the lock and the receipts. Where one fails, the command is pushed again.

import type { Command } from "../exports.js";
import { type EncryptedStore, nameOf } from "./encrypted-store.js";
import type { Outbox } from "./outbox.js";
import type { StorageQueue } from "./storage-queue.js";
import { TabLock } from "./tab-lock.js";

const RECEIPTS = "receipts";
const RECEIPTS_VERSION = 1;

/** Tabs take turns, so one that runs is never far behind. */
const MAX_RECEIPTS = 100;

/** The time that a first push gets. A tab that holds the lock for longer may be frozen, and loses it. */
const LOCK_TIMEOUT_MS = 5_000;

interface Receipt {
  key: string;
  /** Tells commands with one key apart. */
  digest?: string;
  time: number;
  rejected?: string | undefined;
}

export class PushLock {
  #storage: StorageQueue;
  #scope: string;
  #isObsolete: Outbox["isObsolete"];
  #lock: TabLock | undefined;
  #reloads = 0;
  /** The backend may have lost the commands of receipts from before this visit, or before the last reload. */
  #trustedSince = Date.now();

  /** A command for which `isObsolete` holds is not pushed. Its prediction ends with the next catch-up. */
  constructor(storage: StorageQueue, user: string, backend: string, isObsolete: Outbox["isObsolete"]) {
    this.#storage = storage;
    this.#isObsolete = isObsolete;
    this.#scope = JSON.stringify([user, backend]);
  }

  noteReloads(reloads: number): void {
    if (reloads !== this.#reloads) this.#trustedSince = Date.now();
    this.#reloads = reloads;
  }

  /** Pushes a command, unless another tab has. Resolves to the reason for its rejection, as `push` does. */
  async pushOnce(
    { type, stream, data, key }: Command,
    signal: AbortSignal,
    push: () => Promise<string | undefined>,
  ): Promise<string | undefined> {
    if (!globalThis.navigator?.locks || this.#storage.isEnded) return push();
    const name = await nameOf(this.#scope);
    const digest = await nameOf(JSON.stringify([type, stream, data]));
    this.#lock ??= new TabLock(`everview-push-${name}`, LOCK_TIMEOUT_MS);
    const release = await this.#lock.acquire(signal);
    let writing: Promise<unknown> = Promise.resolve();
    try {
      const receipts = (await this.#tryStorage((store) => readReceipts(store, name))) ?? [];
      const isOwn = (receipt: Receipt) => receipt.key === key && (receipt.digest ?? digest) === digest;
      const known = receipts.find((receipt) => isOwn(receipt) && receipt.time > this.#trustedSince);
      if (known) return known.rejected;
      if (await this.#isObsolete(type, key)) return undefined;
      const rejected = await push();
      const latest = [{ key, digest, time: Date.now(), rejected }, ...receipts].slice(0, MAX_RECEIPTS);
      const text = JSON.stringify({ version: RECEIPTS_VERSION, receipts: latest });
      writing = this.#tryStorage((store) => store.put(RECEIPTS, name, text));
      return rejected;
    } finally {
      void writing.then(release);
    }
  }

  /** Runs a task whose failure loses nothing, and so is no problem of the storage. */
  #tryStorage<Result>(task: (store: EncryptedStore) => Promise<Result>): Promise<Result | undefined> {
    return this.#storage.run(undefined, (store) => task(store).catch(() => undefined));
  }
}

async function readReceipts(store: EncryptedStore, name: string): Promise<Receipt[]> {
  const { version, receipts } = JSON.parse((await store.read(RECEIPTS, name)).get(name) ?? "{}");
  return version === RECEIPTS_VERSION ? receipts : [];
}
