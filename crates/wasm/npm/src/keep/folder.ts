// A `RecordStore` in a folder, with a file for each record.

import { coded } from "../border.js";
import { mapConcurrently } from "./concurrency.js";
import { retryWhileBusy } from "./file-retry.js";
import {
  type Bytes,
  CIPHER,
  damagedKeyError,
  FORMAT,
  KEY_USAGES,
  LOG,
  newerFormatError,
  type RecordStore,
} from "./record-store.js";

/** The age from which a draft counts as left behind by a killed process. */
const ABANDONED_MS = 60_000;

interface Handle {
  writeFile(content: Bytes | string): Promise<void>;
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** The part of `node:fs/promises` that is used. */
interface Files {
  mkdir(path: string, options: object): Promise<unknown>;
  open(path: string, flags: string, mode?: number): Promise<Handle>;
  readdir(path: string): Promise<string[]>;
  readFile(path: string): Promise<Bytes>;
  rename(from: string, to: string): Promise<void>;
  link(from: string, to: string): Promise<void>;
  rm(path: string, options: object): Promise<void>;
  stat(path: string): Promise<{ mtimeMs: number }>;
}

function files(): Files {
  // Bundlers for browsers would stumble over an import.
  const found = (globalThis as { process?: { getBuiltinModule?(name: string): Files } }).process?.getBuiltinModule?.(
    "fs/promises",
  );
  if (!found) throw new Error("a folder needs the file system of Node.js");
  return found;
}

/** Returns a handler that ignores the errors with a code. */
const ignoreCode = (code: string) => (error: { code?: string }) => {
  if (error.code !== code) throw error;
  return undefined;
};

export async function hasFolder(parent: string, name: string): Promise<boolean> {
  return (await files().readdir(parent)).includes(name);
}

export function deleteFolder(path: string): Promise<void> {
  return files().rm(path, { recursive: true, force: true, maxRetries: 3 });
}

export async function openFolder(path: string, end: (error: Error) => void): Promise<RecordStore> {
  const { mkdir, open, readdir, readFile, rename, link, rm, stat } = files();
  const at = (name: string) => `${path}/${name}`;
  const list = async (prefix: string) => (await readdir(path)).filter((name) => name.startsWith(prefix)).sort();
  const remove = (name: string) => rm(at(name), { force: true });
  const draftOf = (name: string) => `${name}~${crypto.randomUUID()}`;
  const removeIfAbandoned = async (draft: string) => {
    if ((await stat(at(draft))).mtimeMs < Date.now() - ABANDONED_MS) await remove(draft);
  };
  const writeDraft = async (draft: string, content: Bytes | string) => {
    const file = await open(at(draft), "wx", 0o600);
    // While it is open here, no other process could replace it on Windows.
    await file
      .writeFile(content)
      .then(() => file.sync())
      .finally(() => file.close());
  };
  const put = async (name: string, content: Bytes | string, place = rename) => {
    const draft = draftOf(name);
    try {
      await writeDraft(draft, content);
      await retryWhileBusy(() => place(at(draft), at(name)));
    } finally {
      await remove(draft);
    }
  };
  // A link fails if the file is there, so processes that start together end with the same content.
  const first = async (name: string, content: Bytes | string) => {
    const known = await readFile(at(name)).catch(ignoreCode("ENOENT"));
    return (
      known ??
      put(name, content, link)
        .catch(ignoreCode("EEXIST"))
        .then(() => readFile(at(name)))
    );
  };

  await mkdir(path, { recursive: true, mode: 0o700 });
  if (Number(String(await first("format", `${FORMAT}\n`))) > FORMAT) throw newerFormatError();
  const made = crypto.getRandomValues(new Uint8Array(32));
  const hasKey = async () => (await readFile(at("key")).catch(ignoreCode("ENOENT")))?.length === made.length;
  // The key is read after the names, since another process may write it and a first record meanwhile.
  if ((await list(`${LOG}.`)).length > 0 && !(await hasKey())) throw damagedKeyError();
  if ((await first("key", made)).length !== made.length) await put("key", made);
  const secret = await readFile(at("key"));

  const checkKey = async () => {
    const present = await readFile(at("key")).catch(ignoreCode("ENOENT"));
    if (present?.join() !== secret.join()) {
      const error = coded("keep-forgotten", "it was deleted");
      end(error);
      throw error;
    }
  };
  const names = (prefix: string) => checkKey().then(() => list(prefix));
  const syncFolder = async () => {
    // Windows cannot open a folder.
    const folder = await open(path, "r").catch(ignoreCode("EISDIR")).catch(ignoreCode("EPERM"));
    await folder
      ?.sync()
      .catch(ignoreCode("EPERM"))
      .finally(() => folder.close());
  };
  /** Writes the drafts of records together, places them in order until that returns false, and returns their number. */
  const commit = async (
    records: [string, Bytes | undefined][],
    place: (draft: string, name: string) => Promise<boolean>,
  ) => {
    await checkKey();
    const all = records.map(([name, bytes]) => ({ name, bytes, draft: draftOf(name) }));
    let count = 0;
    try {
      await mapConcurrently(all, async ({ draft, bytes }) => bytes && writeDraft(draft, bytes));
      for (const { name, bytes, draft } of all) {
        if (!bytes) await remove(name);
        else if (!(await place(at(draft), at(name)))) break;
        count += 1;
      }
    } finally {
      await mapConcurrently(all, async ({ draft, bytes }) => bytes && remove(draft));
    }
    if (count > 0) await syncFolder();
    return count;
  };
  return {
    key: await crypto.subtle.importKey("raw", secret, CIPHER, false, KEY_USAGES),
    async read(prefix) {
      const found = await mapConcurrently(await names(prefix), async (name): Promise<[string, Bytes][]> => {
        if (name.includes("~")) {
          // The records must stay readable in a folder that refuses changes. The next write reports that.
          await removeIfAbandoned(name).catch(() => undefined);
          return [];
        }
        const bytes = await readFile(at(name)).catch(ignoreCode("ENOENT"));
        return bytes ? [[name, bytes]] : [];
      });
      return found.flat();
    },
    names: async (prefix) => (await names(prefix)).filter((name) => !name.includes("~")),
    async get(all) {
      await checkKey();
      return mapConcurrently(all, (name) => readFile(at(name)).catch(ignoreCode("ENOENT")));
    },
    create: (records) =>
      commit(records, (draft, name) =>
        retryWhileBusy(() => link(draft, name)).then(
          () => true,
          (error) => ignoreCode("EEXIST")(error) ?? false,
        ),
      ),
    async write(prefix, wanted) {
      const found = new Set(await names(prefix));
      const missing = [...wanted.keys()].filter((name) => !wanted.get(name) && !found.has(name));
      if (missing.length > 0) return missing;
      // If another process removes a temporary file, only the write of that file fails.
      await mapConcurrently([...wanted], async ([name, bytes]) => {
        if (bytes) await put(name, bytes).catch(found.has(name) ? ignoreCode("ENOENT") : undefined);
      });
      for (const name of found) if (!wanted.has(name)) await remove(name);
      await syncFolder();
      return [];
    },
    async update(records) {
      await commit(records, (draft, name) => retryWhileBusy(() => rename(draft, name)).then(() => true));
    },
    close() {},
  };
}
