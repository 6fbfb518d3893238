// Recovers the unsent commands of a `forget` that ended before it had written them back.

import type { Keep } from "../messages/keep-option.js";
import { EncryptedStore, nameOf, placeOf } from "./encrypted-store.js";
import { hasFolder } from "./folder.js";
import { backupOf, readUnsent, writeUnsent } from "./forget.js";
import { hasDatabase } from "./indexeddb.js";

/** Moves the commands of a user's backup into their store. If that fails, the backup stays for the next visit. */
export function recoverUnsent(keep: Keep): Promise<void> {
  // Of tabs that start together, one may delete the backup while another reads it.
  return moveBack(keep).catch(() => moveBack(keep));
}

async function moveBack(keep: Keep): Promise<void> {
  const backup = backupOf(keep);
  const { user, folder } = placeOf(backup);
  const name = await nameOf(user);
  // Opening it would create it.
  if (!(await (folder ? hasFolder(folder, name) : hasDatabase(name)))) return;
  await writeUnsent(keep, await readUnsent(backup));
  await EncryptedStore.delete(backup);
}
