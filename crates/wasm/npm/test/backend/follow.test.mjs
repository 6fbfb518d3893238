// Tests `follow` with a backend that works.

import assert from "node:assert/strict";
import files from "node:fs/promises";
import { test } from "node:test";

import { until } from "../network.mjs";
import { inThread } from "../thread.mjs";
import { Bank, follow, inPackage, never, newKeep, open, views } from "./bank.mjs";

const { Everview } = await import(inPackage("everview.js"));
const { nameOf } = await import(inPackage("keep/encrypted-store.js"));

for (const place of ["beside the page", "in a worker"]) {
  test(`events, commands and time travel work ${place}`, async (context) => {
    const bank = new Bank([1, 2, 3, 4, 5]);
    const worker = place === "in a worker" && inThread(inPackage("worker.js"));
    const { db, live, balance, shown, deposit } = await follow(context, bank, { worker });
    assert.deepEqual([balance(), live.isCurrent, db.connection.status], [15, true, "live"]);

    bank.aroundPush = (run) => until(() => db.head > bank.log.length).then(run);
    const { status, positions } = await deposit(10, { key: "k" });
    assert.deepEqual([status, positions], ["accepted", [6]]);
    assert.deepEqual(bank.pushes, [{ type: "Deposit", stream: "ann", data: { cents: 10 }, key: "k" }]);
    await assert.rejects(deposit(-1), { code: "command-rejected", message: "no amount" });
    bank.aroundPush = (run) => run();
    await deposit(10, { key: "k" });
    bank.append(100);
    await until(() => balance() === 125, 5_000);
    await db.seek(2);
    assert.deepEqual(shown, [15, 25, 24, 25, 125, 3]);
    await assert.rejects(db.add({ type: "Deposited" }), { code: "add-refused" });

    assert.equal(bank.listeners.size, 1);
    db.close();
    assert.equal(bank.listeners.size, 0);
  });
}

test("a decider predicts a command, and the backend has the last word", async (context) => {
  const Deposit = (_, { cents }, { user }) =>
    cents > 9 ? { rejected: "too much" } : [{ type: "Deposited", data: { cents: cents + 1, by: user.id } }];
  const app = { views, deciders: [{ source: "/bank", initial: () => 0, evolve: () => 0, decide: { Deposit } }] };
  const bank = Object.assign(new Bank(), { user: "ann" });
  const { db, shown } = await follow(context, bank, { views: undefined, app });
  await db.send("Deposit", "ann", { cents: 1 });
  await db.send("Deposit", "ann", { cents: 10 });
  assert.deepEqual(shown, [2, 1, 11]);
});

test("`push` gets a large integer exactly", async (context) => {
  const bank = new Bank();
  const { db } = await follow(context, bank, { views: undefined, app: { views } });
  const data = { cents: 1, account: 1234567890123456789n };
  await db.send("Deposit", "ann", data, { expect: { type: "Deposited", data } });
  assert.deepEqual(bank.pushes[0].data, data);
});

test("the backend decides a command whose key it has used", async (context) => {
  const bank = new Bank();
  const { shown, deposit } = await follow(context, bank, { keep: newKeep() });
  await deposit(5, { key: "k" });
  await assert.rejects(deposit(-700, { key: "k" }), { code: "command-rejected" });
  assert.deepEqual([(await deposit(5, { key: "k" })).positions, shown], [[1], [5]]);
});

test("a command with the key of a waiting one is refused, and leaves that one stored", async (context) => {
  const bank = new Bank();
  const keep = newKeep();
  const tabs = [await follow(context, bank, { keep }), await follow(context, bank, { keep })];
  const mend = bank.fail();
  const queue = (cents) =>
    new Promise((onQueued, reject) => tabs[0].deposit(cents, { key: "k", onQueued }).catch(reject));
  await queue(5);
  await queue(5);
  for (const { deposit } of tabs) await assert.rejects(deposit(700, { key: "k" }), { code: "key-reused" });
  for (const { db } of tabs) db.close();

  mend();
  const { balance } = await follow(context, bank, { keep });
  await until(() => bank.log.length === 1 && balance() === 5);
  assert.ok(bank.pushes.every(({ data }) => data.cents === 5));
});

test("a command with the key of a rejected one is stored in its place", async (context) => {
  const bank = new Bank();
  const keep = newKeep();
  const leave = async ({ db, deposit }, cents) => {
    const mend = bank.fail();
    await new Promise((onQueued) => deposit(cents, { key: "k", onQueued }).catch(() => undefined));
    db.close();
    mend();
    return follow(context, bank, { keep });
  };
  const second = await leave(await follow(context, bank, { keep }), -1);
  await until(() => second.db.rejected.length === 1);

  const third = await leave(second, 5);
  await until(() => bank.log.length === 1 && third.balance() === 5);
});

test("a program that ends in the middle of `forget` loses no unsent command", async (context) => {
  const bank = new Bank();
  const keep = newKeep();
  const { db, deposit } = await follow(context, bank, { keep });
  const mend = bank.fail();
  await new Promise((onQueued) => deposit(5, { onQueued }).catch(() => undefined));
  db.close();
  const { rm } = files;
  await new Promise((crash) => {
    const removal = context.mock.method(files, "rm", async (path, options) => {
      await rm(path, options);
      if (!options.recursive) return;
      removal.mock.restore();
      crash();
      await never();
    });
    void Everview.forget(keep);
  });

  mend();
  await follow(context, bank, { keep });
  await until(() => bank.log.length === 1);
  assert.ok(!(await files.readdir(keep.folder)).includes(await nameOf(`${keep.user}\nunsent`)));
});

test("the `bigint`s of events are exact integers, and those of names are texts", async (context) => {
  const data = { cents: 500n, account: 1234567890123456789n };
  const events = [{ id: 1n, cursor: 1n, type: "Deposited", subject: 7n, data }];
  const { db } = await follow(context, { name: "bank", pull: () => ({ events, hasMore: false, generation: 1n }) });
  const [event] = await db.events("7");
  assert.deepEqual([event.id, event.data], ["1", { ...data, cents: 500 }]);
});

test("a command ends without a prediction, without its key in the events, and without events", async (context) => {
  const bank = new Bank();
  const { db, shown, deposit } = await follow(context, bank);
  await db.send("Deposit", "ann", { cents: 1 });
  bank.aroundPush = () => bank.append(2);
  await deposit(2);
  bank.aroundPush = () => undefined;
  await deposit(4);
  assert.deepEqual([shown, db.pending], [[1, 3, 7, 3], []]);
});

for (const [cursorOf, expected] of [
  [String, "3"],
  [Number, 3],
  [BigInt, "3"],
]) {
  test(`a later visit pulls after its last cursor but one, if that is a ${cursorOf.name}`, async (context) => {
    const bank = new Bank([1, 2, 3, 4], cursorOf);
    const keep = newKeep();
    (await follow(context, bank, { keep })).db.close();
    bank.pulls = [];
    bank.append(5);
    const { db, live, balance } = await follow(context, bank, { keep });
    await until(() => live.isCurrent);
    assert.deepEqual([bank.pulls[0], balance(), db.reloads], [expected, 15, 0]);
  });
}

test("stored commands show offline, and then go to their own backend in order", async (context) => {
  const bank = new Bank([100]);
  const keep = newKeep();
  const first = await follow(context, bank, { keep });
  const mend = bank.fail();
  for (const cents of [1, -2, 4, 8])
    await new Promise((onQueued) => first.deposit(cents, { key: `k${cents}`, onQueued }).catch(() => undefined));
  first.db.close();

  const other = Object.assign(new Bank(), { name: "bank?other" });
  const { db, live, balance } = await follow(context, other, { keep });
  assert.deepEqual([db.head, db.storage.held], [0, 4]);
  await db.follow(bank);
  await until(() => balance() === 111 && /the bank is closed/.test(db.connection.problem));
  assert.equal(live.isCurrent, false);
  assert.equal(await db.withdraw("k4"), true);
  mend();
  await until(() => db.pending.length === 0);
  assert.deepEqual(
    bank.log.map(({ data }) => data.cents),
    [100, 1, 8],
  );
  assert.deepEqual([balance(), db.rejected.map(({ reason }) => reason)], [109, ["no amount"]]);
  assert.deepEqual([other.pushes, other.listeners.size], [[], 0]);
});

test("a command that is sent during the first load waits for it", async (context) => {
  const { db, balance, deposit } = await open(context, { keep: newKeep() });
  await Promise.all([db.follow(new Bank([1])), deposit(2)]);
  assert.equal(balance(), 3);
});

test("without `keep`, such a command says why it was dropped if the first load fails", async (context) => {
  const { db, deposit } = await open(context);
  const following = assert.rejects(db.follow({ name: "bank", pull: () => ({}), push() {} }), { code: "follow-failed" });
  await Promise.all([following, assert.rejects(deposit(2), { code: "not-following", message: /dropped.*`events`/ })]);
});

test("a backend with only `pull` is polled, and takes no commands", async (context) => {
  const bank = new Bank();
  const { balance, deposit } = await follow(context, { name: "bank", pollMs: 20, pull: (after) => bank.pull(after) });
  await assert.rejects(deposit(1), { code: "not-following", message: /`push`/ });
  for (const cents of [1, 2]) {
    bank.append(1);
    await until(() => balance() === cents, 5_000);
  }
});

test("the signal of `follow` aborts its pull", async (context) => {
  const { db } = await open(context);
  const controller = new AbortController();
  let ofPull;
  const pull = (_, signal) => {
    ofPull = signal;
    controller.abort();
    return never();
  };
  await assert.rejects(db.follow({ name: "bank", pull }, { signal: controller.signal }), { code: "aborted" });
  await until(() => ofPull.aborted, 5_000);
});

test("a wrong argument is named, and leaves the connection alone", async (context) => {
  const { db, balance, deposit } = await follow(context, new Bank());
  for (const [message, ...values] of [
    [/`name`/, { pull: never }],
    [/`pull`/, { name: "bank" }],
    [/`push`/, { name: "bank", pull: never, push: "/commands" }],
    [/`pollMs`/, new Bank(), { pollMs: 0 }],
    [/`token`/, new Bank(), { token: "secret" }],
  ])
    await assert.rejects(db.follow(...values), { code: "argument-invalid", message });
  await deposit(1);
  assert.equal(balance(), 1);
});
