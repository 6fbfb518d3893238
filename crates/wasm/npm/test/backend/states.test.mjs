// Tests `follow` with a feed that starts from a state, is trimmed, or has partitions.

import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { until } from "../network.mjs";
import { follow, inPackage, never, newKeep, views } from "./bank.mjs";

const { projection } = await import(inPackage("app.js"));

/** A feed of deposits to one account, in two partitions. Its cursors count the events of each, as in "17,4". */
class Feed {
  name = "bank";
  partitions = [[], []];
  trimmed = 0;
  starts = 0;
  pulled = 0;
  rowsOf = (cents) => ({ accounts: [{ subject: "ann", cents }] });
  aroundStart = (run) => run();
  aroundPush = (run) => run();
  #changed;

  constructor(amounts = []) {
    for (const cents of amounts) this.append(cents);
  }

  get cursor() {
    return this.partitions.map(({ length }) => length).join();
  }

  append(cents, commandKey) {
    const event = { id: crypto.randomUUID(), type: "Deposited", subject: "ann", data: { cents }, commandKey };
    this.partitions[cents % 2].push(event);
    this.#changed?.();
  }

  trim() {
    this.trimmed = this.partitions.flat().length;
  }

  start() {
    this.starts += 1;
    const cents = this.partitions.flat().reduce((sum, { data }) => sum + data.cents, 0);
    return this.aroundStart(() => ({ cursor: this.cursor, rows: this.rowsOf(cents) }));
  }

  pull(after = "0,0") {
    const counts = after.split(",").map(Number);
    if (counts[0] + counts[1] < this.trimmed) return { expired: true };
    const events = this.partitions.flatMap((partition, at) => partition.slice(counts[at]));
    this.pulled += events.length;
    return { events, cursor: this.cursor, hasMore: false };
  }

  push({ data, key }) {
    const isDone = this.partitions.flat().some(({ commandKey }) => commandKey === key);
    return this.aroundPush(() => void (isDone || this.append(data.cents, key)));
  }

  listen(changed) {
    this.#changed = changed;
  }
}

describe("a feed with a state", { concurrency: true }, () => {
  test("events go on from the state, through trimming and partitions", async (context) => {
    const feed = new Feed([20, 31]);
    const { db, balance, shown, deposit } = await follow(context, feed);
    for (let cents = 1; cents <= 10; cents++) {
      await deposit(cents);
      feed.trim();
    }
    assert.deepEqual([shown[0], balance(), db.reloads, feed.starts, feed.pulled], [51, 106, 0, 1, 10]);
    assert.deepEqual(await db.ignored(), []);
  });

  test("a page without events advances", async (context) => {
    const afters = [];
    const pull = (after = 0) =>
      afters.push(after) && { events: [], cursor: Math.min(after + 5, 10), hasMore: after < 5 };
    const { db } = await follow(context, { name: "bank", pollMs: 20, pull });
    await until(() => afters.length > 3);
    assert.deepEqual([afters.slice(0, 4), db.connection.problem], [[0, 5, 10, 10], undefined]);
  });

  test("during a new start, the old rows stay and pending commands survive", async (context) => {
    const [feed, keep] = [new Feed([50]), newKeep()];
    const first = await follow(context, feed, { keep });
    feed.aroundPush = () => Promise.reject(new Error("busy"));
    first.deposit(4).catch(() => {});
    await until(() => first.db.pending[0]?.isKept);
    first.db.close();
    feed.append(100);
    feed.trim();

    const { promise, resolve } = Promise.withResolvers();
    feed.aroundStart = (run) => promise.then(run);
    const { db, live, balance, shown } = await follow(context, feed, { keep });
    await until(() => feed.starts === 2);
    assert.deepEqual([balance(), live.isCurrent, live.isLoading], [54, false, false]);
    feed.aroundPush = (run) => run();
    resolve();
    await until(() => db.pending.length === 0 && live.isCurrent);
    assert.deepEqual(
      shown.filter((cents) => cents !== 54),
      [154],
    );
  });

  test("a command that a new state has already does not show twice", async (context) => {
    const [feed, keep] = [new Feed([50]), newKeep()];
    const first = await follow(context, feed, { keep });
    feed.aroundPush = never;
    first.deposit(4, { key: "lost" }).catch(() => {});
    await until(() => first.db.pending[0]?.isKept);
    first.db.close();
    feed.append(4, "lost");
    feed.trim();

    feed.aroundPush = (run) => run();
    const { db, live, shown } = await follow(context, feed, { keep });
    await until(() => db.pending.length === 0 && live.isCurrent);
    assert.deepEqual([Math.max(...shown), shown.at(-1)], [54, 54]);
  });

  test("with only a cursor it starts from now, but not if the rows have another name", async (context) => {
    const feed = Object.assign(new Feed([50]), { aroundStart: (run) => ({ cursor: run().cursor }) });
    const { db, deposit } = await follow(context, feed);
    await deposit(2);
    assert.deepEqual(await db.query({ view: "accounts" }), [{ subject: "ann", cents: 2 }]);

    feed.aroundStart = (run) => ({ cursor: run().cursor, state: run().rows });
    await assert.rejects(follow(context, feed), { code: "follow-failed", message: /`start`.*rows/ });
  });

  test("expired events without a state are refused", async (context) => {
    const backend = { name: "bank", pull: () => ({ expired: true }) };
    await assert.rejects(follow(context, backend), { code: "follow-failed", message: /no `start`/ });
  });

  const counts = { key: "subject", on: { Deposited: { add: { n: "1" } } } };
  const withCounts = { ...views, counts, all: { sql: "SELECT SUM(n) AS n FROM counts" } };

  for (const [name, rows, message] of [
    ["a view", {}, /no rows for the view `counts`/],
    ["a column", { counts: [{ subject: "ann", count: 1 }] }, /no `n` in any row of the view `counts`/],
  ]) {
    test(`${name} that the state omits is asked for again, and then reported`, async (context) => {
      const feed = new Feed([50]);
      feed.rowsOf = (cents) => ({ accounts: [{ subject: "ann", cents }], unknown: [{}], ...rows });
      const { db, live, deposit } = await follow(context, feed, { views: withCounts });
      const all = db.live({ view: "all" });
      await deposit(1);
      await until(() => message.test(db.connection.problem) && live.isCurrent);
      await assert.rejects(db.query({ view: "all" }), { code: "row-stale", message: /`counts`/ });
      assert.deepEqual([feed.starts, all.isCurrent, live.rows[0].cents], [2, false, 51]);
    });
  }

  test("a view that has changed since is in doubt until it has a new state", async (context) => {
    const [feed, keep] = [new Feed([50]), newKeep()];
    (await follow(context, feed, { keep })).db.close();
    const { promise, resolve } = Promise.withResolvers();
    feed.aroundStart = (run) => promise.then(run);
    feed.rowsOf = (cents) => ({ accounts: [{ subject: "ann", cents: 2 * cents }], counts: [{ subject: "ann", n: 1 }] });
    const accounts = { key: "subject", on: { Deposited: { add: { cents: "2 * data.cents" } } } };

    const { db, live, balance } = await follow(context, feed, { keep, views: { accounts } });
    await assert.rejects(db.query({ view: "accounts" }), { code: "row-stale" });
    resolve();
    await until(() => live.isCurrent);
    assert.equal(balance(), 100);

    await db.define({ views: { accounts, counts } });
    await until(async () => !(await db.page({ view: "counts" })).doubt);
    assert.deepEqual([await db.query({ view: "counts" }), feed.starts], [[{ subject: "ann", n: 1 }], 3]);
  });

  test("a row that does not fit its view is refused", async (context) => {
    const feed = Object.assign(new Feed(), { rowsOf: () => ({ counts: [{ subject: "ann", n: "51" }] }) });
    const message = /start.rows.counts.*"n":"51".*expected an integer/;
    await assert.rejects(follow(context, feed, { views: withCounts }), { code: "follow-failed", message });
  });

  test("functions go on from their states, and get no other event", async (context) => {
    const types = new Set();
    const key = (event) => types.add(event.type) && event.subject;
    const functions = {
      lists: projection({ key, evolve: (state, { data }) => ({ amounts: [...(state?.amounts ?? []), data.cents] }) }),
      sums: projection({ key, initial: () => 0, evolve: (sum, { data }) => sum + data.cents }),
      accounts: {
        key: ["subject"],
        columns: ["cents"],
        events: "*",
        project: (event, rows) => rows.set([key(event)], { cents: rows.get(["ann"]).cents + event.data.cents }),
      },
    };
    const feed = new Feed([50]);
    const lists = [{ id: "ann", amounts: [50] }];
    feed.rowsOf = (cents) => ({ lists, sums: [{ id: "ann", value: cents }], accounts: [{ subject: "ann", cents }] });
    const { db, balance, deposit } = await follow(context, feed, { views: functions });
    await deposit(1);
    assert.deepEqual(await db.query({ view: "lists" }), [{ id: "ann", amounts: [50, 1] }]);
    assert.deepEqual([await db.query({ view: "sums" }), balance()], [[{ id: "ann", value: 51 }], 51]);
    assert.deepEqual([...types], ["Deposited"]);
  });

  test("a new state ends time travel, and no time is before it", async (context) => {
    const feed = new Feed([50]);
    const { db, deposit, balance } = await follow(context, feed);
    await deposit(1);
    await assert.rejects(db.seekTime(new Date(0)), { code: "argument-invalid" });
    await db.seek(db.earliest);
    feed.partitions[0].push({ id: "unseen", type: "Deposited", subject: "ann", data: { cents: 10 } });
    feed.trim();
    feed.append(0);
    await until(() => db.isLive && balance() === 61);
  });

  for (const lost of [1, 4]) {
    test(`a command never counts twice as current, after ${lost} lost responses and an expiry`, async (context) => {
      const feed = new Feed([100]);
      const { db, deposit } = await follow(context, feed);
      const [live, current] = [db.live({ view: "accounts" }), new Set()];
      live.subscribe(() => live.isCurrent && current.add(live.rows[0].cents));
      await until(() => current.size > 0);
      let pushes = 0;
      feed.aroundPush = (run) => {
        run();
        feed.trim();
        if (++pushes <= lost) throw new Error("lost");
      };
      await deposit(1_000);
      await until(() => live.isCurrent);
      assert.deepEqual([[...current], feed.starts], [[100, 1_100], 2]);
    });
  }

  test("a view without its state has no past either", async (context) => {
    const counts = { key: "subject", on: { Deposited: { add: { count: "1" } } } };
    const all = { sql: "SELECT SUM(count) AS count FROM counts" };
    const { db, deposit } = await follow(context, new Feed([1, 2]), { views: { ...views, counts, all } });
    await deposit(1);
    for (const ask of [
      () => db.history("counts", "ann"),
      () => db.why("counts", "ann", "count"),
      () => db.diff("all", 0),
    ])
      await assert.rejects(ask(), { code: "row-stale", message: /`counts`/ });
    assert.equal((await db.history("accounts", "ann")).changes.length, 2);
  });

  test("a state with only a `value` is never guessed", async (context) => {
    const options = { key: ({ subject }) => subject, evolve: (state) => ({ value: (state?.value ?? 0) + 1 }) };
    const counts = { vague: projection(options), plain: projection({ ...options, initial: () => ({ value: 0 }) }) };
    const feed = new Feed();
    const rows = [{ id: "ann", value: 4 }];
    feed.rowsOf = () => ({ vague: rows, plain: rows, accounts: [] });
    const { db, deposit } = await follow(context, feed, { views: { ...views, ...counts } });
    await deposit(1);
    assert.deepEqual(await db.query({ view: "plain" }), [{ id: "ann", value: 5 }]);
    await assert.rejects(db.query({ view: "vague" }), { code: "row-stale" });
    assert.match((await db.ignored()).join(), /give the projection an `initial`/);
  });

  test("an event outside the stream of rows brings no row", async (context) => {
    const data = { key: ["ann"], row: { subject: "ann", cents: 1_000 } };
    const events = [{ id: "1", type: "everview.rows.accounts", subject: "ann", data }];
    const backend = { name: "bank", pull: (after) => ({ events: after ? [] : events, cursor: 1, hasMore: false }) };
    for (const accounts of [views.accounts, projection({ key: () => "ann", evolve: () => ({}) })]) {
      const { db } = await follow(context, backend, { views: { accounts } });
      assert.deepEqual([db.head, await db.query({ view: "accounts" })], [1, []]);
    }
  });

  test("only a decider without a state predicts", async (context) => {
    const doubled = (cents) => [{ type: "Deposited", data: { cents } }];
    const deciders = [
      { source: "/a", initial: () => 0, evolve: (sum, { data }) => sum + data.cents, decide: { ByState: doubled } },
      {
        source: "/b",
        initial: () => null,
        evolve: (state) => state,
        decide: { ByRow: (_, __, { row }) => doubled(row("accounts", "ann").cents) },
      },
    ];
    const feed = new Feed([50]);
    const { db } = await follow(context, feed, { deciders });
    feed.append(1);
    await until(() => feed.pulled === 1 && db.connection.status === "live");
    feed.aroundPush = never;
    for (const type of ["ByState", "ByRow"]) db.send(type, "ann").catch(() => {});
    await until(() => db.pending.length === 2);
    assert.deepEqual(await db.query({ view: "accounts" }), [{ subject: "ann", cents: 102 }]);
  });
});
