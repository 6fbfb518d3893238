// A shelf in IndexedDB.

import { coded } from "../border.js";
import { type Bytes, CIPHER, FORMAT, newer, type Shelf, USES } from "./shelf.js";

const RECORDS = "records";
const KEY = "key";

/** The time for opening or deleting a database, in milliseconds. A frozen tab can block both. */
const BLOCKED_MS = 10_000;

function result<Value>(request: IDBRequest<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error?.name === "VersionError" ? newer() : request.error);
  });
}

function soon<Value>(wait: Promise<Value>): Promise<Value> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new Error("IndexedDB does not answer: close the other tabs of this site")),
      BLOCKED_MS,
    );
    wait.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

export async function deleteDatabase(name: string): Promise<void> {
  await soon(result(indexedDB.deleteDatabase(`everview-${name}`)));
}

export async function openDatabase(name: string, end: (error: Error) => void): Promise<Shelf> {
  const request = indexedDB.open(`everview-${name}`, FORMAT);
  let ended: Error | undefined;
  request.onupgradeneeded = () => request.result.createObjectStore(RECORDS);
  const opening = result(request).then((opened) => {
    opened.onversionchange = ({ newVersion }) => {
      ended = newVersion ? newer() : coded("keep-forgotten", "it was deleted");
      opened.close();
      end(ended);
    };
    opened.onclose = () => {
      ended = coded("keep-evicted", "the browser has removed it");
      end(ended);
    };
    return opened;
  });
  const database = await soon(opening);

  const within = async <Value>(mode: IDBTransactionMode, run: (records: IDBObjectStore) => Promise<Value>) => {
    if (ended) throw ended;
    const transaction = database.transaction(RECORDS, mode, { durability: "strict" });
    const end = new Promise((resolve, reject) => {
      transaction.oncomplete = resolve;
      transaction.onabort = () => reject(ended ?? transaction.error);
    });
    return (await Promise.all([run(transaction.objectStore(RECORDS)), end]))[0];
  };
  const under = (prefix: string) => IDBKeyRange.bound(prefix, `${prefix}~`);
  const names = (records: IDBObjectStore, prefix: string) =>
    result(records.getAllKeys(under(prefix))) as Promise<string[]>;

  let key = await within("readonly", (records) => result(records.get(KEY)));
  if (!(key instanceof CryptoKey)) {
    const made = await crypto.subtle.generateKey(CIPHER, false, USES);
    // Tabs that start together end with the same key.
    key = await within("readwrite", async (records) => {
      const known = await result(records.get(KEY));
      if (known instanceof CryptoKey) return known;
      records.put(made, KEY);
      return made;
    });
  }
  return {
    key,
    read: (prefix) =>
      within("readonly", async (records) => {
        const [found, values] = await Promise.all([names(records, prefix), result(records.getAll(under(prefix)))]);
        return found.map((one, at): [string, Bytes] => [one, values[at]]);
      }),
    write: (prefix, wanted) =>
      within("readwrite", async (records) => {
        const found = new Set(await names(records, prefix));
        const missing = [...wanted.keys()].filter((one) => !wanted.get(one) && !found.has(one));
        if (missing.length > 0) return missing;
        for (const one of found) if (!wanted.has(one)) records.delete(one);
        for (const [one, bytes] of wanted) if (bytes) records.put(bytes, one);
        return [];
      }),
    close: () => database.close(),
  };
}
