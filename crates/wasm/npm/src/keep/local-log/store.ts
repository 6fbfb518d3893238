// The numbered records of a local log, in a user's storage or in memory.

import { coded } from "../../border.js";
import { newId } from "../../events.js";
import type { Keep } from "../../messages/keep-option.js";
import { EncryptedStore, nameOf, placeOf, ROWS } from "../encrypted-store.js";
import { isFull, LOG } from "../record-store.js";
import { EVENTS } from "../storage-queue.js";
import { decodeRecord, encodeRecord, type FoundRecord, type LogRecord } from "./record.js";

/** Announcements do not reach other processes, and a tab may end between a write and its announcement. */
const POLL_MS = 1_000;

/** The part with the digests of the releases that have opened the log, by their numbers. */
const RELEASES = "releases";

/** Records by their numbers, from 1. No method replaces or removes one. All throw `storage-failed`. */
export interface LogStore {
  /** Returns the numbers of all records, in order. */
  numbers(): Promise<number[]>;
  /** Returns the records with these numbers. A missing one is undefined. */
  read(numbers: number[]): Promise<(FoundRecord | undefined)[]>;
  /** Writes a record, and returns false if another tab has taken its number. */
  create(number: number, record: LogRecord): Promise<boolean>;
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
  const records = new Map<number, FoundRecord>();
  return {
    numbers: async () => [...records.keys()],
    read: async (numbers) => numbers.map((number) => records.get(number)),
    async create(number, record) {
      records.set(number, { ...record, id: newId() });
      return true;
    },
    releaseNumber: async () => undefined,
    close: () => records.clear(),
  };
}

/** With leading zeros, names sort like numbers. */
const recordName = (number: number) => String(number).padStart(12, "0");

function storageError(cause: Error): Error {
  const message = isFull(cause)
    ? "the storage is full"
    : `the storage cannot be used: ${cause?.message || cause?.name}`;
  return coded("storage-failed", message, cause);
}

const fail = (cause: Error) => Promise.reject(storageError(cause));

export async function openLogStore(keep: Keep, listener: LogListener): Promise<LogStore> {
  const { user } = placeOf(keep);
  const store = await EncryptedStore.open(keep, (error) => listener.ended(storageError(error))).catch(fail);
  const channel = new BroadcastChannel(`everview-${await nameOf(user)}-${LOG}`);
  channel.onmessage = listener.changed;
  const timer = setInterval(listener.changed, POLL_MS);
  for (const handle of [channel, timer]) (handle as { unref?(): void }).unref?.();

  const read = async (numbers: number[]) => {
    const names = numbers.map(recordName);
    const texts = await store.get(LOG, names);
    return names.map((name) => (texts.has(name) ? decodeRecord(texts.get(name)) : undefined));
  };
  const create = async (number: number, record: LogRecord) => {
    const id = newId();
    const attempt = () => store.create(LOG, recordName(number), encodeRecord(record, id));
    const retryWithoutCaches = async (error: Error) => {
      if (!isFull(error)) throw error;
      await store.remove(EVENTS);
      await store.remove(ROWS);
      return attempt();
    };
    const [result] = await Promise.allSettled([attempt().catch(retryWithoutCaches)]);
    if (result.status === "fulfilled" && result.value) return true;
    // A write can take effect and still fail, or be repeated on a new connection and then find its own record.
    const [found] = await read([number]);
    if (found) return found.kind !== "unreadable" && found.id === id;
    throw result.status === "rejected" ? result.reason : new Error(`record ${number} exists, but cannot be read`);
  };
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
    releaseNumber: (digest) => releaseNumber(digest).catch(fail),
    numbers: () => store.names(LOG).then((names) => names.filter((name) => /^\d{12}$/.test(name)).map(Number), fail),
    read: (numbers) => read(numbers).catch(fail),
    async create(number, record) {
      const isCreated = await create(number, record).catch(fail);
      if (isCreated) channel.postMessage(undefined);
      return isCreated;
    },
    close() {
      clearInterval(timer);
      channel.close();
      store.close();
    },
  };
}
