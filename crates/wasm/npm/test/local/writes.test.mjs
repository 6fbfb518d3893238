// Tests what a local application shows and reports while its records are on their way to a folder.

import assert from "node:assert/strict";
import { promises } from "node:fs";
import { test } from "node:test";

import { until } from "../network.mjs";
import { Folder } from "./folder.mjs";

const add = (db, n) => db.send("Add", "a", { all: [n] });
const sum = async (db) => (await db.query({ view: "sums" }))[0]?.n;
const failure = (code) => Object.assign(new Error(code), { code });

/** Passes the calls of a function of `node:fs/promises` for the log's records to `replace`, in stores that open later. */
function intercept(context, name, replace) {
  const original = promises[name];
  context.mock.method(promises, name, (...values) => {
    const call = () => original(...values);
    return /log\.\d{12}[^/]*$/.test(values[0]) ? replace(call, values[0]) : call();
  });
}

test("a command is pending, and shows only once it is stored", async (context) => {
  let store;
  intercept(context, "link", (link) => new Promise((resolve) => (store = resolve)).then(link));
  const db = await new Folder(context).open();
  const live = db.live({ view: "sums" });

  const sending = add(db, 1);
  await until(() => store && db.pending.length === 1);
  assert.deepEqual([live.rows, db.head], [[], 0]);
  store();
  await sending;

  assert.deepEqual([live.rows, db.pending], [[{ subject: "a", n: 1 }], []]);
});

test("commands that wait are stored together, each as a step that has seen the earlier ones", async (context) => {
  const folder = new Folder(context);
  const db = await folder.open();
  const heads = new Set();
  db.subscribe(() => heads.add(db.head));
  const take = () => db.send("Take", "b", { name: "x" });

  const calls = [take(), take(), add(db, "x"), ...Array.from({ length: 100 }, () => add(db, 1))];
  const results = await Promise.allSettled(calls);

  const codes = results.map(({ reason }) => reason?.code);
  assert.deepEqual(codes, [undefined, "command-rejected", "command-breaks-view", ...Array(100).fill(undefined)]);
  assert.ok(heads.size < 10, `${heads.size} writes`);
  await db.undo();
  assert.equal(await sum(await folder.open()), 99);
});

test("a query sees the writes that were called before it, and no later one", async (context) => {
  for (const options of [{}, { keep: undefined }]) {
    const db = await new Folder(context).open(options);
    const calls = [add(db, 1), sum(db), add(db, 10), sum(db), add(db, 100)];
    const [, first, , second] = await Promise.all(calls);
    assert.deepEqual([first, second], [1, 11]);
  }
});

test("a write that `close` interrupts says that its outcome is unknown, and a later one does not", async (context) => {
  const db = await new Folder(context).open();
  const sending = add(db, 1);
  db.close();
  await assert.rejects(sending, { code: "closed", isOutcomeUnknown: true });
  await assert.rejects(add(db, 1), (error) => error.code === "closed" && !error.isOutcomeUnknown);
});

test("a record that is too large for the storage fails alone", async (context) => {
  intercept(context, "link", async (link, draft) => {
    if ((await promises.stat(draft)).size > 10_000) throw failure("ENOSPC");
    return link();
  });
  const db = await new Folder(context).open();
  const take = (name) => db.send("Take", "b", { name }).catch(({ code, isOutcomeUnknown }) => [code, isOutcomeUnknown]);

  const [, large] = await Promise.all([add(db, 1), take("x".repeat(20_000)), add(db, 10)]);

  assert.deepEqual([large, await sum(db), db.head], [["storage-failed", undefined], 11, 2]);
});

test("a write that fails is read back, and its outcome is unknown only if that fails too", async (context) => {
  let fault;
  let isUnreadable = false;
  intercept(context, "link", async (link) => {
    if (fault !== "before") await link();
    isUnreadable = fault === "for good";
    throw failure("EIO");
  });
  intercept(context, "readFile", (read) => (isUnreadable ? Promise.reject(failure("EIO")) : read()));
  const db = await new Folder(context).open();

  fault = "before";
  await assert.rejects(add(db, 1), (error) => error.code === "storage-failed" && !error.isOutcomeUnknown);
  fault = "after";
  await add(db, 10);
  fault = "for good";
  await assert.rejects(add(db, 100), { code: "storage-failed", isOutcomeUnknown: true });
  assert.equal(await sum(db), 10);

  isUnreadable = false;
  await db.export();
  assert.equal(await sum(db), 110);
});

test("a slow write ends beside a tab that would win every race", async (context) => {
  const folder = new Folder(context);
  let typed = 0;
  let isDone = false;
  // The large record is late until the other tab has stored one more, or has paused for long.
  intercept(context, "link", async (link, draft) => {
    if ((await promises.stat(draft)).size < 10_000) return link();
    const [before, began] = [typed, Date.now()];
    await until(() => typed > before + 1 || Date.now() > began + 200);
    return link();
  });
  const [importing, typing] = [await folder.open(), await folder.open()];
  const type = async () => {
    for (; !isDone; typed += 1) await add(typing, 1);
  };
  const typist = type();
  context.after(() => (isDone = true));

  await importing.send("Take", "b", { name: "x".repeat(20_000) });
  isDone = true;
  await typist;

  assert.deepEqual([await sum(await folder.open()), folder.files().length], [typed, typed + 1]);
});
