// Tests tabs that share a storage, of which one has earlier events than the other.

import assert from "node:assert/strict";
import { readdirSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { until } from "../network.mjs";
import { Bank, follow, inPackage, never, newKeep } from "./bank.mjs";

const { nameOf } = await import(inPackage("keep/encrypted-store.js"));

const HOUR_MS = 3_600_000;

/** Opens a tab that pulls a deposit of 2, and receives that response only with `release`. It receives no other. */
async function openLagging(context, bank, keep) {
  const response = Promise.withResolvers();
  let pull = (after) => bank.pull(after);
  const backend = {
    name: bank.name,
    pull: (after) => pull(after),
    push: (command) => bank.push(command),
    listen: (...values) => bank.listen(...values),
  };
  const tab = await follow(context, backend, { keep });
  await until(() => tab.live.isCurrent);
  await new Promise((resolve) => {
    pull = async (after) => {
      const page = await bank.pull(after);
      if (bank.log.length < 2) return page;
      pull = never;
      resolve();
      return response.promise.then(() => page);
    };
    bank.append(2);
  });
  return async () => {
    response.resolve();
    await until(() => tab.balance() >= 3);
    // New events are stored within a second.
    await pause(1_500);
    tab.db.close();
  };
}

async function offlineBalance(context, bank, keep) {
  bank.fail();
  const { db } = await follow(context, bank, { keep });
  assert.deepEqual([db.pending, db.storage.problem], [[], undefined]);
  return (await db.query({ view: "accounts" }))[0].cents;
}

test("a late response in one tab leaves the events of another's command stored", async (context) => {
  const [bank, keep] = [new Bank([1]), newKeep()];
  const release = await openLagging(context, bank, keep);
  const { db, deposit } = await follow(context, bank, { keep });
  await deposit(4);
  db.close();

  await release();

  assert.equal(await offlineBalance(context, bank, keep), 7);
});

test("it does not bring back events that the backend has removed", async (context) => {
  const [bank, keep] = [new Bank([1]), newKeep()];
  const release = await openLagging(context, bank, keep);
  Object.assign(bank, { log: [], generation: "second" });
  const { db, deposit } = await follow(context, bank, { keep });
  await deposit(40);
  db.close();

  await release();

  assert.equal(await offlineBalance(context, bank, keep), 40);
});

test("events that were stored before the clock was set back are replaced", async (context) => {
  const [bank, keep] = [new Bank([1]), newKeep()];
  const [early, late] = [await follow(context, bank, { keep }), await follow(context, bank, { keep })];
  const { now } = Date;
  const clock = context.mock.method(Date, "now", () => now() + HOUR_MS);
  await early.deposit(2);
  early.db.close();
  clock.mock.restore();

  await late.deposit(4);
  late.db.close();

  assert.equal(await offlineBalance(context, bank, keep), 7);
});

test("a visit removes the drafts of a killed process, and spares those of a running one", async (context) => {
  const [bank, keep] = [new Bank([1]), newKeep()];
  const first = await follow(context, bank, { keep });
  await first.deposit(2);
  first.db.close();
  const store = join(keep.folder, await nameOf(keep.user));
  const block = readdirSync(store).find((name) => name.startsWith("events."));
  for (const draft of ["killed", "running"]) writeFileSync(join(store, `${block}~${draft}`), "");
  const past = new Date(Date.now() - HOUR_MS);
  utimesSync(join(store, `${block}~killed`), past, past);

  assert.equal(await offlineBalance(context, bank, keep), 3);

  const drafts = readdirSync(store).filter((name) => name.startsWith(`${block}~`));
  assert.deepEqual(drafts, [`${block}~running`]);
});
