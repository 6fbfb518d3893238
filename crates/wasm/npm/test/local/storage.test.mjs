// Tests that a local log in a folder outlasts everything but `forget`.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import { order, Shop, token } from "../keep/shop.mjs";
import { until } from "../network.mjs";
import { disk, Everview, Folder } from "./folder.mjs";
import { exported } from "./names.mjs";

const FAILED = { code: "storage-failed" };

const add = (db, n) => db.send("Add", "a", { all: [n] });
const sum = async (db) => (await db.query({ view: "sums" }))[0]?.n;
const numbersOf = async (db) => Array.from((await exported(db)).matchAll(/"n":(\d+)/g), ([, n]) => Number(n));
const recordName = (number) => `log.${String(number).padStart(12, "0")}`;

async function folderWith(context, numbers) {
  const folder = new Folder(context);
  const db = await folder.open();
  await Promise.all(numbers.map((n) => add(db, n)));
  return { folder, db };
}

test("a full disk takes the update back, and later writes go on", async (context) => {
  const { folder, db } = await folderWith(context, [1]);
  context.after(() => (disk.isFull = false));

  disk.isFull = true;
  await assert.rejects(add(db, 10), FAILED);
  await assert.rejects(db.undo(), FAILED);
  assert.deepEqual([await sum(db), db.pending, db.storage.problem], [1, [], "the storage is full"]);
  disk.isFull = false;
  await add(db, 100);

  assert.deepEqual(db.storage, { status: "kept", problem: undefined, held: 0, isPersistent: true });
  assert.deepEqual(await numbersOf(await folder.open()), [1, 100]);
});

for (const [state, harm] of Object.entries({ damaged: (path) => writeFileSync(path, ""), missing: rmSync })) {
  test(`a ${state} record stops writes, and the others can be exported`, async (context) => {
    const { folder, db: first } = await folderWith(context, [1, 2, 3, 4]);
    await first.undo();
    harm(folder.path(recordName(2)));
    const files = folder.files();

    const db = await folder.open();

    assert.match(db.storage.problem, new RegExp(`record 2 of the local log is ${state}`));
    for (const call of [() => add(db, 5), () => db.add({ type: "A" }), () => db.undo()])
      await assert.rejects(call, FAILED);
    assert.deepEqual([await numbersOf(db), db.canUndo, folder.files()], [[1, 3], false, files]);
    const live = db.live({ view: "sums" });
    await assert.rejects(sum(db), { code: "row-stale", message: /record 2/ });
    assert.deepEqual([live.rows[0].n, live.isCurrent], [4, false]);
  });

  test(`a ${state} key is not replaced, with or without \`local\``, async (context) => {
    const { folder } = await folderWith(context, [1]);
    const path = folder.path("key");
    const key = readFileSync(path);
    harm(path);

    await assert.rejects(folder.open(), { ...FAILED, message: /key of the local log/ });
    const other = await folder.open({ local: false });
    await until(() => other.storage?.status === "memory");

    assert.ok(!existsSync(path) || readFileSync(path).length === 0);
    writeFileSync(path, key);
    assert.equal(await sum(await folder.open()), 1);
  });
}

test("a key with a flipped bit opens nothing and changes nothing, with or without `local`", async (context) => {
  const { folder, db } = await folderWith(context, [1, 2]);
  db.close();
  const key = readFileSync(folder.path("key"));
  writeFileSync(folder.path("key"), Buffer.from([key[0] ^ 1, ...key.subarray(1)]));
  const files = readdirSync(folder.path());

  await assert.rejects(folder.open(), { ...FAILED, message: /key of the local log/ });
  const other = await folder.open({ local: false });
  await until(() => other.storage?.status === "memory");

  assert.deepEqual(readdirSync(folder.path()), files);
  writeFileSync(folder.path("key"), key);
  assert.equal(await sum(await folder.open()), 3);
});

test("a log whose only record is damaged still opens, since its key is whole", async (context) => {
  const { folder } = await folderWith(context, [1]);
  writeFileSync(folder.path(recordName(1)), "damaged");

  assert.match((await folder.open()).storage.problem, /record 1 of the local log is damaged/);
});

test("other views, servers, users and a lack of room leave the log alone", async (context) => {
  const { folder } = await folderWith(context, [1, 2]);
  const files = folder.files();
  const shop = await Shop.open(context);
  const openClient = () => folder.open({ app: undefined, local: false });
  context.after(() => (disk.isFull = false));

  await folder.open({ app: { views: { other: { key: "subject", on: { Other: {} } } } } });
  const client = await openClient();
  await client.follow(shop.url, { token: token("ann") });
  const intruder = await openClient();
  await intruder.follow(shop.url, { token: token("bob") }).catch(() => undefined);
  await until(() => intruder.connection.status === "closed");
  disk.isFull = true;
  await client.send(...order("new-3"));
  disk.isFull = false;
  await Everview.forget({ ...folder.keep, user: "another" });

  assert.deepEqual([folder.files(), await sum(await folder.open())], [files, 3]);
});

test("without `local`, `add` throws since it would store nothing", async (context) => {
  const db = await new Folder(context).open({ local: false });
  await assert.rejects(db.add({ type: "Added", subject: "a", data: { n: 1 } }), {
    code: "add-refused",
    message: /`local: true`/,
  });
  assert.equal(db.head, 0);
});

test("after `forget`, an open application writes nothing, also into the next log", async (context) => {
  const { folder, db } = await folderWith(context, [1]);
  await Everview.forget(folder.keep);
  const next = await folder.open();

  await assert.rejects(add(db, 2), FAILED);
  assert.deepEqual([await numbersOf(db), await numbersOf(next), db.storage.status], [[1], [], "memory"]);
});

test("the cache spares a start from decrypting every record, and is disposable", async (context) => {
  const { folder, db } = await folderWith(context, Array(260).fill(1));
  await until(() => folder.files("events").some(([name]) => name.endsWith("head")));
  db.close();
  const decrypt = context.mock.method(crypto.subtle, "decrypt");

  const cached = await folder.open();
  assert.ok(decrypt.mock.callCount() < 10);
  for (let count = 0; count < 10; count++) await cached.undo();
  await cached.redo();
  assert.equal(await sum(await folder.open()), 251);

  const [[name, bytes]] = folder.files();
  rmSync(folder.path(name));
  await assert.rejects(add(await folder.open(), 1), /record 1 of the local log is missing/);
  writeFileSync(folder.path(name), bytes);

  writeFileSync(folder.path(folder.files("events")[0][0]), "damaged");
  const uncached = await folder.open();
  assert.deepEqual([await exported(uncached), uncached.storage.problem], [await exported(cached), undefined]);
});

test("a log of format 1 opens with its undo history, and a record of a later format stops writes", async (context) => {
  const folder = new Folder(context);
  const { files, later } = JSON.parse(readFileSync(new URL("format-1.json", import.meta.url), "utf8"));
  mkdirSync(folder.path());
  for (const [name, bytes] of Object.entries(files)) writeFileSync(folder.path(name), bytes, "base64");

  const db = await folder.open();
  assert.deepEqual(await numbersOf(db), [1, 2]);
  await db.redo();
  assert.deepEqual(await numbersOf(db), [1, 2, 3]);

  writeFileSync(folder.path(recordName(8)), later, "base64");
  await assert.rejects(add(db, 4), { ...FAILED, message: /record 8 of the local log needs a newer release/ });
});
