// Tests how an account adopts the local log of a guest.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";

import { exported } from "../local/names.mjs";
import { until } from "../network.mjs";
import { Bank, follow, inPackage, never, newKeep, open } from "./bank.mjs";

/** It appends whatever it gets, so a second key for an event would double it. */
class AdoptingBank extends Bank {
  outcomes = new Map();
  decide = () => "append";

  push(command) {
    const { type, data, key } = command;
    if (type !== "everview.Adopt") return super.push(command);
    this.pushes.push(command);
    return this.aroundPush(() => {
      if (!this.outcomes.has(key)) {
        this.outcomes.set(key, this.decide(this.outcomes.size));
        for (const event of this.outcomes.get(key) === "append" ? data.events : [])
          this.log.push({ ...event, cursor: `${this.log.length + 1}`, commandKey: key });
      }
      return { rejected: this.outcomes.get(key) === "reject" ? "too much" : undefined };
    });
  }

  pull(after) {
    return this.aroundPull(() => ({ events: this.log.slice(Number(after ?? 0)), hasMore: false }));
  }
}

const deposited = (cents, more) => ({ type: "Deposited", subject: "ann", data: { cents }, ...more });
const amountsOf = (events) => events.map(({ data }) => data.cents);
const upTo = (count) => Array.from({ length: count }, (_, at) => at + 1);

async function guestWith(context, events) {
  const keep = newKeep();
  const guest = await open(context, { keep, local: true });
  await guest.db.add(events);
  return { ...guest, keep };
}

const reopened = async (context, keep) => (await open(context, { keep, local: true })).db;

describe("adopt", { concurrency: true }, () => {
  test("moves all events in parts, and then deletes the log", async (context) => {
    const guest = await guestWith(context, [deposited(0, { note: "kept" }), ...upTo(2_500).map((it) => deposited(it))]);
    const bank = new AdoptingBank([7]);
    const { db, shown } = await follow(context, bank, { keep: newKeep() });
    await db.adopt(guest.keep);

    assert.deepEqual([amountsOf(bank.log), bank.log[1].note], [[7, 0, ...upTo(2_500)], "kept"]);
    assert.ok(bank.pushes.every((push) => push.data.events.length <= 1_000 && JSON.stringify(push).length < 100_000));
    assert.deepEqual([shown.at(-1), shown], [7 + 3_126_250, shown.toSorted((one, other) => one - other)]);
    assert.equal((await exported(db)).trim().split("\n").length, 2_502);
    assert.equal(await exported(await reopened(context, guest.keep)), "");
    await db.adopt(guest.keep);
    assert.equal(bank.log.length, 2_502);
  });

  test("shows the rows offline, refuses the guest's tabs, and goes on after a reload", async (context) => {
    const guest = await guestWith(
      context,
      upTo(1_200).map((it) => deposited(it)),
    );
    const [bank, keep] = [new AdoptingBank([1]), newKeep()];
    const first = await follow(context, bank, { keep });
    const mend = bank.fail();
    const ended = first.db.adopt(guest.keep).catch(({ code }) => code);
    await until(() => first.balance() === 720_601);
    for (const write of [() => guest.deposit(1), () => guest.db.add(deposited(1)), () => guest.db.undo()])
      await assert.rejects(write(), { code: "log-adopted" });
    mend();
    bank.aroundPush = (run) => run() && never();
    await until(() => bank.log.length > 1);
    first.db.close();
    assert.equal(await ended, "closed");

    bank.aroundPush = (run) => run();
    const { db, shown } = await follow(context, bank, { keep });
    await db.adopt(guest.keep);
    assert.deepEqual([amountsOf(bank.log), Math.max(...shown)], [[1, ...upTo(1_200)], 720_601]);
  });

  for (const [decision, code] of [
    ["reject", "command-rejected"],
    ["ignore", "adoption-incomplete"],
    ["ignore the last", "adoption-incomplete"],
  ]) {
    test(`keeps the log if the backend should ${decision} part, and resumes in order`, async (context) => {
      const count = decision === "ignore the last" ? 1_200 : 2_500;
      const guest = await guestWith(
        context,
        upTo(count).map((it) => deposited(it)),
      );
      const bank = Object.assign(new AdoptingBank(), { decide: (number) => (number === 1 ? decision : "append") });
      const { db } = await follow(context, bank, { keep: newKeep() });
      await assert.rejects(db.adopt(guest.keep), { code });
      assert.deepEqual([bank.outcomes.size, db.pending, db.rejected], [2, [], []]);

      await guest.deposit(count + 1);
      assert.equal((await reopened(context, guest.keep)).head, count + 1);
      await db.adopt(guest.keep);
      assert.deepEqual(amountsOf(bank.log), upTo(count + 1));
    });
  }

  test("comes before a command that is sent right after the call", async (context) => {
    const guest = await guestWith(context, [deposited(1), deposited(2)]);
    const bank = new AdoptingBank();
    const { db, deposit } = await follow(context, bank, { keep: newKeep() });
    await Promise.all([deposit(9), db.adopt(guest.keep), deposit(3)]);
    assert.deepEqual(amountsOf(bank.log), [9, 1, 2, 3]);
  });

  test("ends when a backend that starts from a state names the events that it has already", async (context) => {
    const guest = await guestWith(
      context,
      upTo(1_200).map((it) => deposited(it)),
    );
    const log = [];
    const sum = () => log.reduce((sum, { data }) => sum + (data.cents ?? 0), 0);
    const backend = {
      name: "bank",
      start: () => ({ cursor: log.length, rows: { accounts: [{ subject: "ann", cents: sum() }] } }),
      pull: (after) => ({ events: log.slice(after), cursor: log.length, hasMore: false }),
      push({ data: { events }, key }) {
        const ids = events.map(({ id }) => id).filter((id) => log.some((event) => event.id === id));
        if (ids.length > 0 && isTelling) log.push({ id: key, type: "everview.Adopted", data: { ids } });
        log.push(...events.filter(({ id }) => !ids.includes(id)));
      },
    };
    let isTelling = false;
    log.push(...(await exported(guest.db)).trim().split("\n").slice(0, 1_100).map(JSON.parse));
    const { db, balance } = await follow(context, backend);
    await assert.rejects(db.adopt(guest.keep), { code: "adoption-incomplete", message: /everview.Adopted/ });
    isTelling = true;
    await db.adopt(guest.keep);
    assert.deepEqual([sum(), balance()], [720_600, 720_600]);
    assert.equal(await exported(await reopened(context, guest.keep)), "");
  });

  test("does not take an event of the account for the guest's, if both have a plain id", async (context) => {
    const guest = await guestWith(context, [deposited(2, { id: "1" }), deposited(4, { id: "1", source: "/file" })]);
    const bank = new AdoptingBank([1]);
    bank.log[0].id = "1";
    const { db, balance } = await follow(context, bank);
    await db.adopt(guest.keep);
    assert.equal(balance(), 7);
  });

  test("needs a backend, and another storage than its own", async (context) => {
    const keep = newKeep();
    const { db } = await open(context, { keep });
    await assert.rejects(db.adopt(newKeep()), { code: "not-following" });
    await db.follow(new AdoptingBank());
    await assert.rejects(db.adopt(keep), { code: "argument-invalid" });
  });

  test("the manual's undo by an opposite command works with a backend", async (context) => {
    const bank = new Bank([5]);
    bank.push = ({ data, key }) => bank.append(data.cents, key);
    const { db, shown } = await follow(context, bank);
    const guide = readFileSync(new URL(inPackage("docs/build/adopt.md")), "utf8");
    const [recipe] = guide.match(/^const opposites.*?^const undo.*?$/ms);
    const { depositUndoably, undo } = new Function("db", `${recipe} return { depositUndoably, undo };`)(db);

    await depositUndoably(3);
    await undo();
    await undo();
    assert.deepEqual(shown, [5, 8, 5]);
  });
});

// By itself, since it silences the channels of all tabs.
test("a tab that has slept through a failed adoption and the next one sends no part of the first", async (context) => {
  const guest = await guestWith(
    context,
    upTo(1_200).map((it) => deposited(it)),
  );
  const bank = Object.assign(new AdoptingBank(), { decide: (number) => (number === 0 ? "reject" : "append") });
  const keep = newKeep();
  const { db } = await follow(context, bank, { keep });
  const { promise: mayAnswer, resolve: answer } = Promise.withResolvers();
  bank.aroundPush = (run) => mayAnswer.then(run);
  const failed = assert.rejects(db.adopt(guest.keep), { code: "command-rejected" });
  await until(() => bank.pushes.length > 0);
  let isAsleep = false;
  const gated = (call) => (argument) => (isAsleep ? Promise.reject(new Error("offline")) : bank[call](argument));
  const other = await follow(context, { name: bank.name, pull: gated("pull"), push: gated("push") }, { keep });
  await until(() => other.db.pending.length > 1);

  isAsleep = true;
  context.mock.method(BroadcastChannel.prototype, "postMessage", () => {});
  // So it has only the later parts, as if it had opened just after the rejection of the first.
  await other.db.withdraw(bank.pushes[0].key);
  answer();
  await failed;
  await db.adopt(guest.keep);
  assert.ok(other.db.pending.length > 0);
  isAsleep = false;
  await until(() => other.db.pending.length === 0 || bank.log.length > 1_200);

  assert.deepEqual(amountsOf(bank.log), upTo(1_200));
  await until(() => other.balance() === 720_600);
});
