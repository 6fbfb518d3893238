// Tests what happens to unsent commands while the storage is slow or fails, over a folder.

import assert from "node:assert/strict";
import { promises } from "node:fs";
import { test } from "node:test";

import { Bank, follow, inPackage, newKeep } from "../backend/bank.mjs";
import { until } from "../network.mjs";

const { Everview } = await import(inPackage("everview.js"));
const { EncryptedStore, nameOf } = await import(inPackage("keep/encrypted-store.js"));

/** Runs before a file is opened, and may throw or wait. */
let beforeOpen;
const { open } = promises;
promises.open = async (path, ...rest) => {
  await beforeOpen?.(path);
  return open(path, ...rest);
};

function interceptFiles(context, intercept) {
  beforeOpen = intercept;
  context.after(() => (beforeOpen = undefined));
}

const fullDisk = () => Promise.reject(Object.assign(new Error("no space left on device"), { code: "ENOSPC" }));

/** Returns a storage with a balance of 1 and an unsent deposit of 2, and the name of its backup's folder. */
async function withUnsent(context) {
  const bank = new Bank([1]);
  const keep = newKeep();
  const { db, deposit } = await follow(context, bank, { keep });
  const reopen = bank.fail();
  await new Promise((onQueued) => deposit(2, { onQueued }).catch(() => undefined));
  db.close();
  reopen();
  return { bank, keep, backup: await nameOf(`${keep.user}\nunsent`) };
}

async function assertArrives(context, bank, keep) {
  const { db, balance } = await follow(context, bank, { keep });
  await until(() => balance() === 3 && db.pending.length === 0);
  assert.deepEqual([db.rejected, db.storage.problem], [[], undefined]);
}

test("a command neither shows nor leaves before it is stored, and a query after it waits for that", async (context) => {
  const bank = new Bank([1]);
  const { db, balance, deposit } = await follow(context, bank, { keep: newKeep() });
  let resume;
  interceptFiles(context, (path) => path.includes("/commands.") && new Promise((resolve) => (resume = resolve)));

  const sent = deposit(2);
  const rows = db.query({ view: "accounts" });
  await until(() => resume);
  assert.deepEqual([balance(), bank.pushes, db.pending.map(({ isKept }) => isKept)], [1, [], [false]]);
  resume();

  assert.deepEqual([(await rows)[0].cents, (await sent).status], [3, "accepted"]);
});

test("a withdrawn command does not blame the backend", async (context) => {
  const bank = new Bank([1]);
  const { db, deposit } = await follow(context, bank, { keep: newKeep() });
  bank.fail();
  const sent = assert.rejects(deposit(2, { key: "k" }), { code: "aborted", message: "the command was withdrawn" });
  await until(() => db.connection.problem && bank.pushes.length > 0);

  await Promise.all([db.withdraw("k"), sent]);
});

test("without room for a backup, `forget` deletes the events, keeps the commands, and says so", async (context) => {
  const { bank, keep } = await withUnsent(context);
  interceptFiles(context, (path) => path.includes("/commands.") && fullDisk());

  await assert.rejects(Everview.forget(keep), { code: "storage-failed", message: /\(1\) have no backup.*is full/ });

  beforeOpen = undefined;
  assert.deepEqual(await (await EncryptedStore.open(keep)).names("events"), []);
  await assertArrives(context, bank, keep);
});

test("a backup that cannot be moved back is reported, and stays for the next visit", async (context) => {
  const { bank, keep, backup } = await withUnsent(context);
  interceptFiles(context, (path) => path.includes("/commands.") && !path.includes(backup) && fullDisk());
  await assert.rejects(Everview.forget(keep), { code: "ENOSPC" });

  const { db } = await follow(context, bank, { keep });

  assert.match(db.storage.problem, /unsent commands of the last logout .* is full/);
  db.close();
  beforeOpen = undefined;
  await assertArrives(context, bank, keep);
});
