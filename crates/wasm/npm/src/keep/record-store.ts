// The key-value backend for one user's encrypted records. docs/internals/formats.md describes the format.

import { coded } from "../border.js";

/** The version of the format. */
export const FORMAT = 1;

export const CIPHER = { name: "AES-GCM", length: 256 };
export const KEY_USAGES: KeyUsage[] = ["encrypt", "decrypt"];

export type Bytes = Uint8Array<ArrayBuffer>;

/** Records by their names. A write is on the disk when it resolves. */
export interface RecordStore {
  key: CryptoKey;
  /** Returns the records whose names begin with a prefix. */
  read(prefix: string): Promise<[string, Bytes][]>;
  /**
   * Makes these the only records whose names begin with a prefix. Those without bytes stay as they are. If some of
   * them are missing, nothing is written, and their names are returned.
   */
  write(prefix: string, records: Map<string, Bytes | undefined>): Promise<string[]>;
  remove(names: string[]): Promise<void>;
  close(): void;
}

export function isFull(error: Error & { code?: unknown }): boolean {
  return error?.name === "QuotaExceededError" || error?.code === "ENOSPC" || error?.code === "EDQUOT";
}

/** Returns the error for a storage that a later release has written. */
export function newerFormatError(): Error {
  return coded(
    "keep-newer",
    `expected format ${FORMAT}, found a newer one, which stays as it is: reload the page, or update everview`,
  );
}
