// One user's stored texts, encrypted with AES-GCM. It needs no engine, and works on a page, in a worker and in Node.js.

import { coded } from "../border.js";
import type { Keep } from "../messages/keep-option.js";
import { mapConcurrently } from "./concurrency.js";
import { deleteDatabase, openDatabase } from "./indexeddb.js";
import { deleteFolder, openFolder } from "./lazy-folder.js";
import { type Bytes, CIPHER, damagedKeyError, LOG, RELEASES, type RecordStore } from "./record-store.js";

/** The part with the last rows of live queries. The engine empties it whenever events are removed. */
export const ROWS = "rows";

/** The prefix of the parts that cache events. */
export const EVENTS = "events";

const NONCE_BYTES = 12;

const encode = (content: string | Bytes) => (typeof content === "string" ? new TextEncoder().encode(content) : content);

function isSame(one: Bytes, other: Bytes): boolean {
  // With `every`, a long queue would make a million calls at each wake.
  for (let at = 0; at < one.length; at += 1) if (one[at] !== other[at]) return false;
  return one.length === other.length;
}

/** The records of a read, by their whole names. */
export type DecryptionCache = Map<string, { sealed: Bytes; plain: Bytes | undefined }>;

/** Returns the name of a record or a part for any content: 32 hexadecimal digits. */
export async function nameOf(content: string | Bytes): Promise<string> {
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", encode(content)), 0, 16);
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** Returns the parts of the option `keep`. Throws `argument-invalid`. */
export function placeOf(keep: Keep): { user: string; folder: string | undefined } {
  const { user, folder } = typeof keep === "object" && keep ? keep : { user: keep, folder: undefined };
  if (typeof user === "string" && user && (folder === undefined || (typeof folder === "string" && folder)))
    return { user, folder };
  throw coded(
    "argument-invalid",
    `expected the id of a user or { user, folder } for \`keep\`, found ${JSON.stringify(keep)}`,
  );
}

/**
 * Texts in parts, by names from `nameOf`. Any number of stores may be open for a user. All methods throw if the storage
 * is refused, full, deleted or of a newer format.
 */
export class EncryptedStore {
  #records: RecordStore;

  private constructor(records: RecordStore) {
    this.#records = records;
  }

  /** Opens the store of a user. `end` is called if it is deleted or gets a newer format meanwhile. */
  static async open(keep: Keep, end: (error: Error) => void = () => {}, use?: "local log"): Promise<EncryptedStore> {
    const { user, folder } = placeOf(keep);
    if (!globalThis.crypto?.subtle) throw new Error("only pages from https or localhost can encrypt");
    const name = await nameOf(user);
    const store = new EncryptedStore(await (folder ? openFolder(`${folder}/${name}`, end) : openDatabase(name, end)));
    // The first rows of a page must not wait for this check. Only a key in a file is likely to change.
    if (!folder && use !== "local log") return store;
    await store.#requireKey().catch((error) => {
      store.close();
      throw error;
    });
    return store;
  }

  /** Deletes a user's records and their key. Stores that are open write nothing afterwards. */
  static async delete(keep: Keep): Promise<void> {
    const { user, folder } = placeOf(keep);
    const name = await nameOf(user);
    await (folder ? deleteFolder(`${folder}/${name}`) : deleteDatabase(name));
  }

  /**
   * Returns the texts of a part by their names, or only one. A damaged text is undefined. With a cache, it decrypts only
   * the records that have changed since the last read with that cache.
   */
  async read(part: string, name = "", cache?: DecryptionCache): Promise<Map<string, string | undefined>> {
    const decoder = new TextDecoder();
    const records = await this.readBytes(part, name, cache);
    return new Map(Array.from(records, ([name, bytes]) => [name, bytes && decoder.decode(bytes)]));
  }

  /** Does the same for binary records. */
  async readBytes(part: string, name = "", cache?: DecryptionCache): Promise<Map<string, Bytes | undefined>> {
    const records = await this.#records.read(`${part}.${name}`);
    const known = new Map(cache);
    cache?.clear();
    const opened = records.map(async ([whole, sealed]) => {
      const before = known.get(whole);
      const plain = before && isSame(before.sealed, sealed) ? before.plain : await this.#decrypt(whole, sealed);
      cache?.set(whole, { sealed, plain });
      return [whole.slice(part.length + 1), plain] as const;
    });
    return new Map(await Promise.all(opened));
  }

  /** Returns the names in a part, in order. */
  async names(part: string): Promise<string[]> {
    return (await this.#records.names(`${part}.`)).map((whole) => whole.slice(part.length + 1));
  }

  /** Returns the texts with these names, as far as they exist. A damaged text is undefined. */
  async get(part: string, names: string[]): Promise<Map<string, string | undefined>> {
    const records = await this.#records.get(names.map((name) => `${part}.${name}`));
    const opened = records.map(async (sealed, at) => {
      if (sealed === undefined) return [];
      const plain = await this.#decrypt(`${part}.${names[at]}`, sealed);
      return [[names[at], plain && new TextDecoder().decode(plain)] as const];
    });
    return new Map((await Promise.all(opened)).flat());
  }

  /** Writes a text unless its name exists. Returns false if it does. */
  async create(part: string, name: string, text: string): Promise<boolean> {
    return (await this.createAll(part, [[name, text]])) > 0;
  }

  /** Writes new texts in order, and returns how many. It ends at or before the first name that exists. */
  async createAll(part: string, texts: [name: string, text: string][]): Promise<number> {
    const records = await mapConcurrently(texts, async ([name, text]): Promise<[string, Bytes]> => {
      const whole = `${part}.${name}`;
      return [whole, await this.#encrypt(whole, text)];
    });
    return this.#records.create(records);
  }

  put(part: string, name: string, text: string): Promise<void> {
    return this.update(part, [[name, text]]);
  }

  /** Writes texts in order, and removes those that are undefined. With a cache, the next read need not decrypt them. */
  async update(part: string, texts: [string, string | Bytes | undefined][], cache?: DecryptionCache): Promise<void> {
    const records = await mapConcurrently(texts, async ([name, text]): Promise<[string, Bytes | undefined]> => {
      const whole = `${part}.${name}`;
      if (text === undefined) return [whole, undefined];
      const plain = encode(text);
      const sealed = await this.#encrypt(whole, plain);
      cache?.set(whole, { sealed, plain });
      return [whole, sealed];
    });
    if (records.length > 0) await this.#records.update(records);
  }

  /** Removes a text, or all of a part. */
  async remove(part: string, name = ""): Promise<void> {
    await this.#records.write(`${part}.${name}`, new Map());
  }

  /** Removes the cached events and rows, to make room for something of which there is no other copy. */
  async removeCaches(): Promise<void> {
    await this.remove(EVENTS);
    await this.remove(ROWS);
  }

  /**
   * Makes these the only texts of a part. Those that are undefined stay as they are. If some of them are missing,
   * their names are returned, and the others may be written or not.
   */
  async replace(part: string, texts: Map<string, string | undefined>): Promise<string[]> {
    const sealed = new Map<string, Bytes | undefined>(
      await mapConcurrently([...texts], async ([name, text]) => {
        const whole = `${part}.${name}`;
        return [whole, text === undefined ? undefined : await this.#encrypt(whole, text)] as const;
      }),
    );
    const missing = await this.#records.write(`${part}.`, sealed);
    return missing.map((whole) => whole.slice(part.length + 1));
  }

  close(): void {
    this.#records.close();
  }

  /** Throws if there is a local log, and the key opens nothing of it. Any 32 bytes look like a key. */
  async #requireKey(): Promise<void> {
    const opens = async (part: string, name: string) => (await this.get(part, [name])).get(name) !== undefined;
    // This record is short and as old as the log, so it spares the list of all others.
    if (await opens(RELEASES, "000000000001")) return;
    const names = await this.names(LOG);
    for (const name of names) if (await opens(LOG, name)) return;
    if (names.length > 0) throw damagedKeyError();
  }

  async #encrypt(name: string, content: string | Bytes): Promise<Bytes> {
    const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
    const sealed = await crypto.subtle.encrypt(
      { ...CIPHER, iv, additionalData: encode(name) },
      this.#records.key,
      encode(content),
    );
    const bytes = new Uint8Array(NONCE_BYTES + sealed.byteLength);
    bytes.set(iv);
    bytes.set(new Uint8Array(sealed), NONCE_BYTES);
    return bytes;
  }

  async #decrypt(name: string, bytes: Bytes): Promise<Bytes | undefined> {
    try {
      const cipher = { ...CIPHER, iv: bytes.subarray(0, NONCE_BYTES), additionalData: encode(name) };
      return new Uint8Array(await crypto.subtle.decrypt(cipher, this.#records.key, bytes.subarray(NONCE_BYTES)));
    } catch {
      return undefined;
    }
  }
}
