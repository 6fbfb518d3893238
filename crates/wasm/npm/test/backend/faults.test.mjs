// Tests `follow` with a backend that fails, loses events or returns nonsense.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { until } from "../network.mjs";
import { Bank, follow, never, newKeep } from "./bank.mjs";

const HTML = "<!doctype html><title>Bad gateway</title>";
const without = (field) => (page) => ({ ...page, events: page.events.map(({ [field]: _, ...event }) => event) });

const BAD_PAGES = {
  "events without ids": [without("id"), /`id`/],
  "events without cursors": [without("cursor"), /`cursor`/],
  "events without types": [without("type"), /`type`/],
  "times in seconds": [
    (page) => ({ ...page, events: page.events.map((event) => ({ ...event, time: 1769853600 })) }),
    /ISO time .* found `1769853600`: convert it in `pull`/,
  ],
  "a page that never advances": [({ events }) => ({ events: events.slice(0, 1), hasMore: true }), /hasMore/],
  "a list in place of a page": [({ events }) => events, /events/],
  "no page": [() => undefined, /events/],
  HTML: [() => HTML, /doctype/],
};

const BAD_PUSHES = {
  "returns an HTTP error": [() => new Response(HTML, { status: 502 }), /502/],
  "returns the failure of another HTTP client": [() => ({ status: 503, data: "" }), /status 503/],
  "returns a failure as `statusCode`": [() => ({ statusCode: 429 }), /status 429/],
  "returns the body of a failure": [() => ({ error: "try later" }), /try later/],
  "returns a number": [() => 500, /500/],
  "returns HTML": [() => HTML, /doctype/],
  "reads HTML as JSON": [() => new Response(HTML).json(), /JSON/],
  "throws something else than an error": [() => Promise.reject({ status: 503 }), /503/],
  "rejects with the event of a socket": [() => Promise.reject(new Event("error")), /reported `error`/],
  "never resolves": [never, /push/],
};

// These mostly wait for the client's timeouts.
describe("a faulty backend", { concurrency: true }, () => {
  for (const [name, [spoil, message]] of Object.entries(BAD_PAGES)) {
    test(`${name}: the first load fails, and a later pull loses nothing`, async (context) => {
      const bank = new Bank([1, 2]);
      const { db, balance, shown } = await follow(context, bank);
      bank.aroundPull = (run) => spoil(run());
      bank.append(4);
      await assert.rejects(follow(context, bank), { code: "follow-failed", message });
      await until(() => db.connection.problem);
      assert.match(db.connection.problem, message);
      assert.notEqual(db.connection.status, "live");
      bank.aroundPull = (run) => run();
      await until(() => balance() === 7 && !db.connection.problem);
      assert.deepEqual([shown, db.reloads], [[3, 7], 0]);
    });
  }

  test("reads carry a doubt while events are refused, but not in an outage", async (context) => {
    const bank = new Bank([1]);
    const { db } = await follow(context, bank);
    bank.aroundPull = () => ({ error: "down" });
    bank.append(2);
    await until(() => db.connection.problem);
    assert.equal((await db.query({ view: "accounts" }))[0].cents, 1);

    bank.log[1].time = "31.02.2026";
    bank.aroundPull = (run) => run();
    await until(async () => (await db.page({ view: "accounts" })).doubt);
    await assert.rejects(db.query({ view: "accounts" }), { code: "row-stale", message: /refused page.*cursor/ });

    delete bank.log[1].time;
    await until(() => db.connection.status === "live");
    assert.equal((await db.query({ view: "accounts" }))[0].cents, 3);
  });

  test("a log with the newest event first is refused, but not one with a late commit", async (context) => {
    const { log } = new Bank([1, 2, 3], Number);
    const backendOf = (events) => ({ name: "bank", pull: () => ({ events, hasMore: false }) });
    await assert.rejects(follow(context, backendOf(log.toReversed())), {
      code: "follow-failed",
      message: /oldest event first/,
    });
    assert.equal((await follow(context, backendOf([log[0], log[2], log[1]]))).balance(), 6);
  });

  for (const [name, [push, message]] of Object.entries(BAD_PUSHES)) {
    test(`a push that ${name} is repeated, while events go on`, async (context) => {
      const bank = Object.assign(new Bank(), { aroundPush: push });
      const { db, balance, shown, deposit } = await follow(context, bank);
      const sent = deposit(1, { key: "k" });
      await until(() => bank.pushes.length > 0);
      bank.append(2);
      await until(() => balance() === 3 && db.connection.problem);
      assert.match(db.connection.problem, message);
      bank.aroundPush = (run) => run();
      await sent;
      assert.deepEqual([shown, bank.log.at(-1).commandKey], [[1, 3], "k"]);
    });
  }

  test("an outcome without a rejection and a successful response accept a command", async (context) => {
    const bank = new Bank();
    const { deposit } = await follow(context, bank);
    const results = [null, {}, { rejected: null }, new Response(), { status: 204, data: "" }, { statusCode: 200 }];
    for (const result of results) {
      bank.aroundPush = () => result;
      await deposit(1);
    }
    assert.equal(bank.pushes.length, results.length);
  });

  test("half an emoji stops no client", async (context) => {
    const bank = new Bank([1]);
    bank.log[0].data.note = "😀 \\ud83d \ud83d";
    const { db, balance, deposit } = await follow(context, bank);
    await deposit(2);
    const [{ data }] = await db.events("ann");
    assert.deepEqual([data.note, balance(), db.reloads], ["😀 \\ud83d \ufffd", 3, 0]);
  });

  test("a pull that ignores its cursor is reported", async (context) => {
    const bank = new Bank([1, 2, 3, 4]);
    await assert.rejects(follow(context, { name: "bank", pull: () => bank.pull() }), {
      code: "follow-failed",
      message: /after/,
    });
  });

  test("a command whose response never comes is confirmed by its event", async (context) => {
    const bank = Object.assign(new Bank(), { aroundPush: (run) => run() ?? never() });
    const { shown, deposit } = await follow(context, bank);
    await deposit(1);
    assert.deepEqual(shown, [1]);
  });

  for (const [name, [lose, expected]] of Object.entries({
    "a lost tail": [(bank) => bank.log.pop(), 3],
    "a tail that others have replaced": [(bank) => bank.log.pop() && bank.append(8), 11],
    "a wiped database": [(bank) => bank.log.splice(0), 0],
    "an erasure with a new generation": [(bank) => (bank.log[0].data.cents = bank.generation = 0), 6],
  })) {
    test(`${name} is repaired, also in the storage`, async (context) => {
      const bank = Object.assign(new Bank([1, 2, 4]), { generation: 1 });
      const keep = newKeep();
      const { db, live, balance, deposit } = await follow(context, bank, { keep });
      lose(bank);
      bank.announce();
      await until(() => db.reloads === 1 && live.isCurrent);
      assert.equal(balance(), expected);
      await deposit(100);
      db.close();
      bank.fail();
      const later = await follow(context, bank, { keep });
      assert.deepEqual(await later.db.query({ view: "accounts" }), [{ subject: "ann", cents: expected + 100 }]);
    });
  }

  for (const [name, options, during] of [
    ["the rows are loading", {}, { cents: 4, isLoading: true }],
    ["stored rows stay", { keep: newKeep() }, { cents: 7, isLoading: false }],
  ]) {
    test(`during a reload with a pending command, ${name}`, async (context) => {
      const bank = Object.assign(new Bank([1, 2]), { generation: 1, aroundPush: never });
      const { db, live, balance, deposit } = await follow(context, bank, options);
      deposit(4).catch(() => {});
      await until(() => balance() === 7);

      bank.aroundPull = (run) => (bank.pulls.at(-1) === undefined ? Promise.reject(new Error("down")) : run());
      bank.generation = 2;
      bank.announce();
      await until(() => db.reloads === 1 && /down/.test(db.connection.problem));

      assert.deepEqual({ cents: balance(), isLoading: live.isLoading }, during);
      bank.aroundPull = (run) => run();
      await until(() => live.isCurrent);
      assert.deepEqual([balance(), live.isLoading], [7, false]);
    });
  }

  test("a command that a failover has lost before it was confirmed is pushed again", async (context) => {
    const bank = new Bank([1, 2]);
    const { balance, deposit } = await follow(context, bank);
    bank.aroundPush = () => {
      bank.aroundPush = (run) => run();
      bank.log.pop();
      bank.append(4);
    };
    await deposit(8);
    assert.deepEqual([balance(), bank.pushes.length], [13, 2]);
  });

  test("a replica that lags makes the rows stale, and takes none away", async (context) => {
    const bank = new Bank([1, 2]);
    const { db, live, shown } = await follow(context, bank);
    const last = bank.log.pop();
    bank.announce();
    await until(() => db.connection.status === "stale" && !live.isCurrent);
    bank.log.push(last);
    await until(() => live.isCurrent);
    assert.deepEqual([shown, db.reloads], [[3], 0]);
  });

  test("a backend that grows as fast as it is pulled leaves the rows moving, and not current", async (context) => {
    const bank = new Bank([1, 1]);
    const { db, live, shown, balance, deposit } = await follow(context, bank);
    bank.aroundPull = async (run) => {
      await pause(10);
      while (bank.log.length < Number(bank.pulls.at(-1)) + 5) bank.append(1);
      return run();
    };
    bank.announce();
    await until(() => shown.length > 2);
    await deposit(1_000_000);
    assert.deepEqual([db.connection.status, live.isCurrent], ["stale", false]);

    bank.aroundPull = (run) => run();
    await until(() => live.isCurrent);
    assert.deepEqual([balance(), shown], [999_999 + bank.log.length, shown.toSorted((one, other) => one - other)]);
  });

  test("a command that is confirmed just before an outage is in the next visit, offline", async (context) => {
    const [bank, keep] = [new Bank([1]), newKeep()];
    const { db, deposit } = await follow(context, bank, { keep });
    bank.aroundPull = (run) => {
      if (bank.log.length > 1) bank.fail();
      return run();
    };
    await deposit(8);
    assert.notEqual(db.connection.status, "live");
    db.close();

    const later = await follow(context, bank, { keep });
    assert.deepEqual(await later.db.query({ view: "accounts" }), [{ subject: "ann", cents: 9 }]);
  });

  test("a command for a dead backend is repeated with backoff", async (context) => {
    const bank = new Bank();
    const { deposit } = await follow(context, bank);
    const mend = bank.fail();
    const start = performance.now();
    const sent = deposit(1);
    await until(() => bank.pushes.length > 5);
    // The five backoffs begin at 125 ms or more, and double.
    assert.ok(performance.now() - start > 3_800);
    mend();
    await sent;
  });

  test("a `listen` that rejects is aborted and started again", async (context) => {
    const bank = new Bank();
    const signals = [];
    const listen = async (changed, after, signal) => {
      if (signals.push(signal) === 1) throw new Error("the socket has closed");
      bank.listen(changed, after, signal);
    };
    const { balance } = await follow(context, {
      name: "bank",
      pollMs: Infinity,
      pull: (after) => bank.pull(after),
      listen,
    });
    await until(() => signals.length === 2);
    bank.append(1);
    await until(() => balance() === 1);
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [true, false],
    );
  });
});
