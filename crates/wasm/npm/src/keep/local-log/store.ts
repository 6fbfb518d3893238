// The numbered records of a local log, in a user's storage or in memory.

import type { Keep } from "../../messages/keep-option.js";
import { EncryptedStore, nameOf, placeOf } from "../encrypted-store.js";
import { isFull, LOG, RELEASES, storageError } from "../record-store.js";
import { Turn } from "./turn.js";

/** Announcements do not reach other processes, and a tab may end between a write and its announcement. */
const POLL_MS = 1_000;

/** Texts by their numbers, from 1. No method replaces or removes one. */
export interface LogStore {
  /** Present if other tabs may write too. */
  readonly turn?: Turn;
  /** Returns the numbers of all records, in order. Throws `storage-failed`, as do `read` and `releaseNumber`. */
  numbers(): Promise<number[]>;
  /** Returns those of these records that exist, in the same order. A damaged one is undefined. */
  read(numbers: number[]): Promise<Map<number, string | undefined>>;
  /** Writes records from a number on, up to one that exists, and returns how many. Throws the storage's own error. */
  create(first: number, records: string[]): Promise<number>;
  /** Returns the number of the release with a digest. One that opens the log for the first time gets the next. */
  releaseNumber(digest: string): Promise<number | undefined>;
  close(): void;
}

export interface LogListener {
  /** Another tab may have written a record. */
  changed(): void;
  /** The storage was deleted, or has got a newer format. */
  ended(error: Error): void;
}

export function memoryLogStore(): LogStore {
  const texts: string[] = [];
  return {
    numbers: async () => texts.map((_, at) => at + 1),
    read: async (numbers) =>
      new Map(numbers.filter((number) => number <= texts.length).map((number) => [number, texts[number - 1]])),
    async create(_, records) {
      texts.push(...records);
      return records.length;
    },
    releaseNumber: async () => undefined,
    close: () => texts.splice(0),
  };
}

/** With leading zeros, names sort like numbers. */
const recordName = (number: number) => String(number).padStart(12, "0");

const fail = (cause: Error) => Promise.reject(storageError(cause));

export async function openLogStore(keep: Keep, listener: LogListener): Promise<LogStore> {
  const { user } = placeOf(keep);
  const store = await EncryptedStore.open(keep, (error) => listener.ended(storageError(error)), "local log").catch(
    fail,
  );
  const channel = new BroadcastChannel(`everview-${await nameOf(user)}-${LOG}`);
  channel.onmessage = listener.changed;
  const timer = setInterval(listener.changed, POLL_MS);
  for (const handle of [channel, timer]) (handle as { unref?(): void }).unref?.();

  const releaseNumber = async (digest: string): Promise<number> => {
    const known = await store.read(RELEASES);
    const own = [...known].find(([, text]) => text === digest);
    if (own) return Number(own[0]);
    const next = Math.max(0, ...Array.from(known.keys(), (name) => Number(name) || 0)) + 1;
    // A full storage must still open. The release counts as the latest then, as it would anyway.
    const isCreated = await store.create(RELEASES, recordName(next), digest).catch(() => true);
    return isCreated ? next : releaseNumber(digest);
  };
  return {
    turn: new Turn(store),
    releaseNumber: (digest) => releaseNumber(digest).catch(fail),
    numbers: () => store.names(LOG).then((names) => names.filter((name) => /^\d{12}$/.test(name)).map(Number), fail),
    async read(numbers) {
      const texts = await store.get(LOG, numbers.map(recordName)).catch(fail);
      return new Map(Array.from(texts, ([name, text]) => [Number(name), text]));
    },
    async create(first, records) {
      const named = records.map((record, at): [string, string] => [recordName(first + at), record]);
      const created = await store.createAll(LOG, named).catch(async (error) => {
        if (!isFull(error)) throw error;
        await store.removeCaches();
        return store.createAll(LOG, named);
      });
      if (created > 0) channel.postMessage(undefined);
      return created;
    },
    close() {
      clearInterval(timer);
      channel.close();
      store.close();
    },
  };
}
