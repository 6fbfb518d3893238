// A `RecordStore` in IndexedDB.

import { coded } from "../border.js";
import {
  type Bytes,
  CIPHER,
  damagedKeyError,
  FORMAT,
  isFull,
  KEY_USAGES,
  LOG,
  newerFormatError,
  type RecordStore,
} from "./record-store.js";

const RECORDS = "records";
const KEY = "key";

/** The time for opening or deleting a database, in milliseconds. A frozen tab can block both. */
const BLOCKED_MS = 10_000;

/** The delay before reopening a database that the browser has closed. Chromium opens none while it is clearing them. */
const REOPEN_MS = 1_000;

type Task<Value> = (records: IDBObjectStore) => Promise<Value>;

function result<Value>(request: IDBRequest<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error?.name === "VersionError" ? newerFormatError() : request.error);
  });
}

const readKey = (records: IDBObjectStore) => result(records.get(KEY));

/** Adds a record, and resolves to false if its name exists. */
function add(records: IDBObjectStore, name: string, bytes: Bytes): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const request = records.add(bytes, name);
    request.onsuccess = () => resolve(true);
    request.onerror = (event) => {
      if (request.error?.name !== "ConstraintError") return reject(request.error);
      // Otherwise the transaction would be aborted.
      event.preventDefault();
      resolve(false);
    };
  });
}

function withTimeout<Value>(wait: Promise<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new Error("IndexedDB does not answer: close the other tabs of this site")),
      BLOCKED_MS,
    );
    wait.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

export async function hasDatabase(name: string): Promise<boolean> {
  return (await withTimeout(indexedDB.databases())).some((database) => database.name === `everview-${name}`);
}

export async function deleteDatabase(name: string): Promise<void> {
  await withTimeout(result(indexedDB.deleteDatabase(`everview-${name}`)));
}

function transact<Value>(database: IDBDatabase, mode: IDBTransactionMode, run: Task<Value>): Promise<Value> {
  const transaction = database.transaction(RECORDS, mode, { durability: "strict" });
  const end = new Promise((resolve, reject) => {
    transaction.oncomplete = resolve;
    transaction.onabort = () => reject(transaction.error);
  });
  return Promise.all([run(transaction.objectStore(RECORDS)), end]).then(([value]) => value);
}

/** Returns true if two keys are equal. Scripts cannot read them. */
async function isSameKey(one: CryptoKey, other: CryptoKey): Promise<boolean> {
  const cipher = { ...CIPHER, iv: crypto.getRandomValues(new Uint8Array(12)) };
  const sealed = await crypto.subtle.encrypt(cipher, one, new Uint8Array(1));
  return crypto.subtle.decrypt(cipher, other, sealed).then(
    () => true,
    () => false,
  );
}

/** A database that is opened again when the browser has closed it, as Safari does in the background. */
class Database {
  /** The key in it. A database with another one was deleted meanwhile, perhaps at a logout. */
  key: CryptoKey | undefined;
  #name: string;
  #onEnd: (error: Error) => void;
  #ended: Error | undefined;
  #connection: Promise<IDBDatabase> | undefined;

  constructor(name: string, onEnd: (error: Error) => void) {
    this.#name = name;
    this.#onEnd = onEnd;
  }

  /** Runs a transaction, and once more on a new connection if it fails: browsers do not always report that one is lost. */
  async within<Value>(mode: IDBTransactionMode, run: Task<Value>, mayRetry = true): Promise<Value> {
    if (this.#ended) throw this.#ended;
    this.#connection ??= withTimeout(this.#connect());
    const connection = this.#connection;
    let database: IDBDatabase | undefined;
    try {
      database = await connection;
      return await transact(database, mode, run);
    } catch (error) {
      if (this.#connection === connection) this.#disconnect();
      if (!database || !mayRetry || isFull(error as Error)) throw this.#ended ?? error;
      return this.within(mode, run, false);
    }
  }

  close(): void {
    this.#ended ??= coded("closed", "it was closed");
    this.#disconnect();
  }

  #disconnect(): void {
    this.#connection?.then((database) => database.close()).catch(() => undefined);
    this.#connection = undefined;
  }

  #end(error: Error): Error {
    if (!this.#ended) this.#onEnd(error);
    this.#ended ??= error;
    return error;
  }

  async #connect(): Promise<IDBDatabase> {
    const evicted = () => this.#end(coded("keep-evicted", "the browser has removed it"));
    const request = indexedDB.open(`everview-${this.#name}`, FORMAT);
    request.onupgradeneeded = () => {
      if (!this.key) return void request.result.createObjectStore(RECORDS);
      request.transaction?.abort();
      evicted();
    };
    const database = await result(request).catch((error) => {
      throw error?.code === "keep-newer" ? this.#end(error) : error;
    });
    database.onversionchange = ({ newVersion }) => {
      database.close();
      this.#end(newVersion ? newerFormatError() : coded("keep-forgotten", "it was deleted"));
    };
    database.onclose = () => {
      this.#disconnect();
      // This finds out if the records are gone.
      setTimeout(() => this.within("readonly", readKey).catch(() => undefined), REOPEN_MS);
    };
    if (!this.key || (await isSameKey(this.key, await transact(database, "readonly", readKey)))) return database;
    database.close();
    throw evicted();
  }
}

export async function openDatabase(name: string, end: (error: Error) => void): Promise<RecordStore> {
  const database = new Database(name, end);
  const within = database.within.bind(database);
  const under = (prefix: string) => IDBKeyRange.bound(prefix, `${prefix}~`);
  const names = (records: IDBObjectStore, prefix: string) =>
    result(records.getAllKeys(under(prefix))) as Promise<string[]>;

  let key = await within("readonly", readKey);
  if (!(key instanceof CryptoKey)) {
    const made = await crypto.subtle.generateKey(CIPHER, false, KEY_USAGES);
    // Tabs that start together end with the same key.
    key = await within("readwrite", async (records) => {
      const known = await readKey(records);
      if (known instanceof CryptoKey) return known;
      if ((await names(records, `${LOG}.`)).length > 0) throw damagedKeyError();
      records.put(made, KEY);
      return made;
    });
  }
  database.key = key;
  return {
    key,
    read: (prefix) =>
      within("readonly", async (records) => {
        const [found, values] = await Promise.all([names(records, prefix), result(records.getAll(under(prefix)))]);
        return found.map((one, at): [string, Bytes] => [one, values[at]]);
      }),
    names: (prefix) => within("readonly", (records) => names(records, prefix)),
    get: (all) => within("readonly", (records) => Promise.all(all.map((one) => result(records.get(one))))),
    create: (one, bytes) => within("readwrite", (records) => add(records, one, bytes)),
    write: (prefix, wanted) =>
      within("readwrite", async (records) => {
        const found = new Set(await names(records, prefix));
        const missing = [...wanted.keys()].filter((one) => !wanted.get(one) && !found.has(one));
        if (missing.length > 0) return missing;
        for (const one of found) if (!wanted.has(one)) records.delete(one);
        for (const [one, bytes] of wanted) if (bytes) records.put(bytes, one);
        return [];
      }),
    remove: (all) =>
      within("readwrite", async (records) => {
        for (const one of all) records.delete(one);
      }),
    close: () => database.close(),
  };
}
