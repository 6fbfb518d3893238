// A `RecordStore` in IndexedDB.
//
// A transaction that ends by itself does so only after its tab has handled the last result. A frozen tab never does, and
// blocks all others. So each transaction makes all its requests at once and commits, and none writes what it has read.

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

/** Makes the requests of a transaction, and returns the promise of their results. */
type Task<Value> = (records: IDBObjectStore) => Promise<Value>;

/** Chromium has long records in files of their own. For one that is cut short, its error has only this message. */
const isContentLost = (error: Error) => error?.name === "NotReadableError" || /read large/.test(error?.message);

const isNameTaken = (error: Error) => error?.name === "ConstraintError";

function result<Value>(request: IDBRequest<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error?.name === "VersionError" ? newerFormatError() : request.error);
  });
}

const readKey = (records: IDBObjectStore) => result(records.get(KEY));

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
  return (await withTimeout(indexedDB.databases?.() ?? Promise.resolve([]))).some(
    (database) => database.name === `everview-${name}`,
  );
}

export async function deleteDatabase(name: string): Promise<void> {
  await withTimeout(result(indexedDB.deleteDatabase(`everview-${name}`)));
}

async function transact<Value>(database: IDBDatabase, mode: IDBTransactionMode, run: Task<Value>): Promise<Value> {
  const transaction = database.transaction(RECORDS, mode, { durability: "strict" });
  let value: Promise<Value>;
  try {
    value = run(transaction.objectStore(RECORDS));
    transaction.commit?.();
  } catch (error) {
    transaction.abort();
    throw error;
  }
  const end = new Promise((resolve, reject) => {
    transaction.oncomplete = resolve;
    transaction.onabort = () => reject(transaction.error);
  });
  // After an abort, Chromium leaves some requests without a result, and gives others an error that hides the cause.
  await Promise.all([value, end]).catch(async (error) => {
    const cause = (await end.catch((reason) => reason)) as Error;
    throw isFull(cause) || isNameTaken(cause) ? cause : error;
  });
  return value;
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
      if (isNameTaken(error as Error) || isContentLost(error as Error)) throw error;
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

const under = (prefix: string) => IDBKeyRange.bound(prefix, `${prefix}~`);

const listNames = (records: IDBObjectStore, prefix: string) =>
  result(records.getAllKeys(under(prefix))) as Promise<string[]>;

/** Deletes the records with a prefix, except for some whose names are given in order. */
function deleteOthers(records: IDBObjectStore, prefix: string, kept: string[]): void {
  for (const [at, upper] of [...kept, `${prefix}~`].entries())
    records.delete(IDBKeyRange.bound(kept[at - 1] ?? prefix, upper, at > 0, true));
}

export async function openDatabase(name: string, end: (error: Error) => void): Promise<RecordStore> {
  if (!globalThis.indexedDB) throw new Error("there is no IndexedDB: in Node.js, pass `{ user, folder }` as `keep`");
  const database = new Database(name, end);
  const within = database.within.bind(database);
  const names = (prefix: string) => within("readonly", (records) => listNames(records, prefix));
  // A name that exists aborts the whole transaction.
  const create = (all: [string, Bytes | CryptoKey][]) =>
    within("readwrite", (records) => Promise.all(all.map(([one, value]) => result(records.add(value, one))))).then(
      () => all.length,
      (error) => (isNameTaken(error) ? 0 : Promise.reject(error)),
    );
  const get = (all: string[]): Promise<(Bytes | undefined)[]> =>
    within("readonly", (records) => Promise.all(all.map((one) => result(records.get(one))))).catch(async (error) => {
      if (!isContentLost(error)) throw error;
      return all.length > 1 ? (await Promise.all(all.map((one) => get([one])))).flat() : [new Uint8Array()];
    });
  const openKey = async (): Promise<CryptoKey> => {
    let known = await within("readonly", readKey);
    if (known instanceof CryptoKey) return known;
    const made = await crypto.subtle.generateKey(CIPHER, false, KEY_USAGES);
    const hasLog = (await names(`${LOG}.`)).length > 0;
    // Another tab may have written a key and a first record meanwhile.
    known = await within("readonly", readKey);
    if (known instanceof CryptoKey) return known;
    if (hasLog) throw damagedKeyError();
    // Tabs that start together end with the same key.
    if (known === undefined) await create([[KEY, made]]);
    else await within("readwrite", (records) => result(records.put(made, KEY)));
    return within("readonly", readKey);
  };

  database.key = await openKey().catch((error) => {
    database.close();
    throw error;
  });
  return {
    key: database.key,
    async read(prefix) {
      const [found, values] = await within("readonly", (records) =>
        Promise.all([listNames(records, prefix), result<(Bytes | undefined)[]>(records.getAll(under(prefix)))]),
      ).catch(async (error) => {
        if (!isContentLost(error)) throw error;
        const listed = await names(prefix);
        return [listed, await get(listed)] as const;
      });
      return found.flatMap((one, at): [string, Bytes][] => (values[at] === undefined ? [] : [[one, values[at]]]));
    },
    names,
    get,
    create,
    async write(prefix, wanted) {
      const kept = [...wanted.keys()].filter((one) => !wanted.get(one));
      const missingIn = (found: string[]) => kept.filter((one) => !found.includes(one));
      const missing = kept.length > 0 ? missingIn(await names(prefix)) : [];
      if (missing.length > 0) return missing;
      return within("readwrite", (records) => {
        const found = listNames(records, prefix);
        deleteOthers(records, prefix, [...kept].sort());
        for (const [one, bytes] of wanted) if (bytes) records.put(bytes, one);
        return found;
      }).then(missingIn);
    },
    update: (all) =>
      within("readwrite", (records) => {
        for (const [one, bytes] of all) {
          if (bytes) records.put(bytes, one);
          else records.delete(one);
        }
        return Promise.resolve();
      }),
    close: () => database.close(),
  };
}
