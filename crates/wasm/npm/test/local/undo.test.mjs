// Tests the writes that stay out of undo, and those that join into one step.

import assert from "node:assert/strict";
import { test } from "node:test";

import { newKeep, open } from "../backend/bank.mjs";

const deposited = (subject, cents) => ({ type: "Deposited", subject, data: { cents } });
const centsOf = async (db) =>
  Object.fromEntries((await db.query({ view: "accounts" })).map(({ subject, cents }) => [subject, cents]));

async function tabs(context) {
  const keep = newKeep();
  const next = async () => (await open(context, { keep, local: true })).db;
  return [await open(context, { keep, local: true }), next];
}

test("undo leaves the writes that are kept out of it, also later ones", async (context) => {
  const [{ db, deposit }, nextTab] = await tabs(context);
  await db.add([deposited("ann", 100), deposited("bob", 100)], { undo: false });
  assert.deepEqual([db.canUndo, await db.undo()], [false, false]);
  await deposit(1);
  await db.add(deposited("bob", 5), { undo: false });

  assert.equal(await db.undo(), true);
  assert.deepEqual([await centsOf(db), db.canUndo], [{ ann: 100, bob: 105 }, false]);
  const other = await nextTab();
  assert.equal(await other.redo(), true);
  assert.deepEqual(await centsOf(other), { ann: 101, bob: 105 });
});

test("a step stays once a write outside undo has built on its stream", async (context) => {
  for (const others of [1, 5]) {
    const [{ db, deposit }] = await tabs(context);
    await db.add([deposited("bob", 1), deposited("ann", 1)]);
    await db.add(Array(others - 1).fill(deposited("cy", 1)), { undo: false });
    await deposit(2, { undo: false });
    assert.deepEqual([db.canUndo, await db.undo()], [false, false]);
  }
});

test("consecutive writes with one name are one step, for every tab and visit", async (context) => {
  const [{ db, deposit }, nextTab] = await tabs(context);
  await deposit(1, { undo: "first" });
  // The cache of the log is written after 256 records.
  await Promise.all(Array.from({ length: 300 }, () => deposit(10, { undo: "drag" })));
  await db.add(deposited("ann", 10), { undo: "drag" });

  const other = await nextTab();
  const steps = [];
  for (const step of ["undo", "undo", "redo", "redo", "undo"]) {
    await other[step]();
    steps.push((await centsOf(other)).ann);
  }
  assert.deepEqual(steps, [1, undefined, 1, 3_011, 1]);

  await deposit(10, { undo: "drag" });
  await db.undo();
  assert.deepEqual(await centsOf(db), { ann: 1 });
});
