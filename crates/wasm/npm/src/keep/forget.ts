// Deletes what is stored for a user at a logout, except for the commands of which no server has a copy.

import { coded } from "../border.js";
import type { Keep } from "../messages/keep-option.js";
import { EncryptedStore, placeOf } from "./encrypted-store.js";
import { DAMAGED_KEY, storageError } from "./record-store.js";
import { MARK, putCommands, readCommands, type StoredCommand } from "./stored-commands.js";
import { unsentCount } from "./unsent-count.js";

/** The last writes of the clients that were closed. A logout often follows at once, and has to find their commands. */
let closing: Promise<unknown> | undefined;

/** The users that were opened with a folder. Their name alone means another storage, whose deletion would succeed. */
const usersWithFolders = new Set<string>();

export function noteOpening(keep: Keep): void {
  const { user, folder } = placeOf(keep);
  if (folder) usersWithFolders.add(user);
}

export function noteClosing(writes: Promise<unknown> | undefined): void {
  closing = Promise.allSettled([closing, writes]).then(() => undefined);
}

/** Throws `commands-unsent` after all else is deleted, `argument-invalid`, `storage-failed`, and the error of the storage. */
export async function forget(keep: Keep, discardsUnsent: boolean | undefined): Promise<void> {
  const { user, folder } = placeOf(keep);
  if (!folder && usersWithFolders.has(user))
    throw coded("argument-invalid", "expected { user, folder } as it was given to `open`, found no folder");
  if (!(folder || globalThis.indexedDB) || !globalThis.crypto?.subtle) return;
  await closing;
  const backup = backupOf(keep);
  const unsent = discardsUnsent ? [] : await readUnsent(backup, keep);
  await writeUnsent(backup, unsent).catch(() => backUpWithoutCaches(keep, unsent));
  // Only the deletion of the whole store ends its key, and keeps other tabs and processes from storing events again.
  try {
    await EncryptedStore.delete(keep);
  } finally {
    await writeUnsent(keep, unsent);
  }
  await EncryptedStore.delete(backup);
  await unsentCount(keep, unsent.length);
  if (unsent.length === 0) return;
  throw coded(
    "commands-unsent",
    `all is deleted but the unsent commands (${unsent.length}): pass \`discardUnsent\` to delete them too`,
  );
}

/** Makes room for the backup. If that fails again, the store must stay, since it has the only copy of the commands. */
async function backUpWithoutCaches(keep: Keep, unsent: StoredCommand[]): Promise<void> {
  try {
    const store = await EncryptedStore.open(keep);
    await store.removeCaches().finally(() => store.close());
    await writeUnsent(backupOf(keep), unsent);
  } catch (cause) {
    const problem = `the unsent commands (${unsent.length}) have no backup, since ${storageError(cause as Error).message}`;
    throw coded("storage-failed", `${problem}: try again, or pass \`discardUnsent\``, cause);
  }
}

/** Returns the store that has the unsent commands while `forget` replaces the user's own. */
export function backupOf(keep: Keep): Keep {
  const { user, folder } = placeOf(keep);
  return { user: `${user}\nunsent`, folder } as Keep;
}

/** Returns the commands that wait in some stores, each once. */
export async function readUnsent(...places: Keep[]): Promise<StoredCommand[]> {
  const unsent = new Map<string, StoredCommand>();
  for (const keep of places) {
    const store = await EncryptedStore.open(keep).catch((error) => {
      // Nothing can be read without the key.
      if (error?.name !== DAMAGED_KEY) throw error;
    });
    if (!store) continue;
    for (const [name, sent] of await readCommands(store).finally(() => store.close()))
      if (sent && !sent.failure) unsent.set(name, sent);
  }
  return [...unsent.values()];
}

export async function writeUnsent(keep: Keep, commands: StoredCommand[]): Promise<void> {
  if (commands.length === 0) return;
  const store = await EncryptedStore.open(keep);
  try {
    await putCommands(store, commands);
    // Without it, the next visit would report the commands as lost.
    await store.put(...MARK, "");
  } finally {
    store.close();
  }
}
