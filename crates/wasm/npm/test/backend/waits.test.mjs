// Tests what waits for a backend: queries for its events, and commands for the next visit.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "../network.mjs";
import { Bank, follow, inPackage, never, newKeep, open } from "./bank.mjs";

test("a query waits for the first load and for a reload, instead of summing some pages", async (context) => {
  const bank = new Bank(Array(10).fill(1));
  const { db } = await open(context);
  const sums = [];
  bank.aroundPull = async (run) => {
    if (db.connection?.status !== "live") sums.push(db.query({ view: "accounts" }).then(([{ cents }]) => cents));
    await new Promise((resolve) => setImmediate(resolve));
    return run();
  };
  await db.follow(bank);
  bank.generation = "next";
  bank.announce();
  await until(() => db.reloads === 1 && db.connection.status === "live");

  assert.ok(sums.length >= 6);
  assert.deepEqual(new Set(await Promise.all(sums)), new Set([10]));
});

test("a query that waits for the first load throws its error", async (context) => {
  const { db } = await open(context);
  const stop = new AbortController();
  const following = db.follow({ name: "bank", pull: never }, { signal: stop.signal });
  const rows = db.query({ view: "accounts" });
  await db.ignored();
  stop.abort();

  await Promise.all([following, rows].map((result) => assert.rejects(result, { code: "aborted" })));
});

test("`forget` deletes events and rows, but unsent commands only if it is told to", async (context) => {
  const { Everview } = await import(inPackage("everview.js"));
  const { EncryptedStore } = await import(inPackage("keep/encrypted-store.js"));
  for (const discardUnsent of [false, true]) {
    const bank = new Bank([1]);
    const keep = newKeep();
    const first = await follow(context, bank, { keep });
    const reopen = bank.fail();
    first.deposit(2).catch(() => undefined);
    first.db.close();

    await assert.rejects(Everview.forget(keep.user), { code: "argument-invalid" });
    const code = await Everview.forget(keep, { discardUnsent }).catch((error) => error.code);

    const store = await EncryptedStore.open(keep);
    assert.deepEqual([await store.names("events"), await store.names("rows")], [[], []]);
    assert.equal(code, discardUnsent ? undefined : "commands-unsent");
    reopen();
    const { db, balance } = await follow(context, bank, { keep });
    await until(() => db.pending.length === 0 && db.storage.held === 0);
    assert.deepEqual([balance(), db.rejected], [discardUnsent ? 1 : 3, []]);
  }
});
