// The key-value backend for one user's encrypted records. docs/internals/formats.md describes the format.

import { coded } from "../border.js";

/** The version of the format. */
export const FORMAT = 1;

export const CIPHER = { name: "AES-GCM", length: 256 };
export const KEY_USAGES: KeyUsage[] = ["encrypt", "decrypt"];

/** The part with the local log. Its records are the user's only copy, so nothing but `forget` may remove one. */
export const LOG = "log";

/** The part with the digests of the releases that have opened the local log, by their numbers. */
export const RELEASES = "releases";

export type Bytes = Uint8Array<ArrayBuffer>;

/** Records by their names. A write is on the disk when it resolves. A record whose content is lost reads as empty. */
export interface RecordStore {
  key: CryptoKey;
  /** Returns the records whose names begin with a prefix. */
  read(prefix: string): Promise<[string, Bytes][]>;
  /** Returns only their names, in order. */
  names(prefix: string): Promise<string[]>;
  /** Returns the records with these names, without listing the others. A missing one is undefined. */
  get(names: string[]): Promise<(Bytes | undefined)[]>;
  /**
   * Writes new records in order, and returns how many. It ends at or before the first name that exists. Of all tabs and
   * processes that try the same name, one gets it.
   */
  create(records: [string, Bytes][]): Promise<number>;
  /**
   * Makes these the only records whose names begin with a prefix. Those without bytes stay as they are. If some of
   * them are missing, their names are returned. Nothing is written then, unless they have gone in that very moment.
   */
  write(prefix: string, records: Map<string, Bytes | undefined>): Promise<string[]>;
  /** Writes records, and removes those without bytes. None of the changes takes effect without those before it. */
  update(records: [string, Bytes | undefined][]): Promise<void>;
  close(): void;
}

export function isFull(error: Error & { code?: unknown }): boolean {
  return error?.name === "QuotaExceededError" || error?.code === "ENOSPC" || error?.code === "EDQUOT";
}

/** Returns the error of a call that has stored nothing. */
export function storageError(cause: Error): Error {
  const message = isFull(cause)
    ? "the storage is full"
    : `the storage cannot be used: ${cause?.message || cause?.name}`;
  return coded("storage-failed", message, cause);
}

/** Returns the error of a write that may have taken effect, and cannot be read back. */
export function unknownOutcomeError(cause: Error): Error {
  const error = coded("storage-failed", `the outcome is unknown, since ${storageError(cause).message}`, cause);
  return Object.assign(error, { isOutcomeUnknown: true });
}

/** The name of the error for a local log without its key. */
export const DAMAGED_KEY = "DamagedKeyError";

/** Returns that error. A new key would hide the loss, and split the log between two keys. */
export function damagedKeyError(): Error {
  const message = "the key of the local log is damaged or missing: restore it, or start anew with `Everview.forget`";
  return Object.assign(new Error(message), { name: DAMAGED_KEY });
}

/** Returns the error for a storage that a later release has written. */
export function newerFormatError(): Error {
  return coded(
    "keep-newer",
    `expected format ${FORMAT}, found a newer one, which stays as it is: reload the page, or update everview`,
  );
}
