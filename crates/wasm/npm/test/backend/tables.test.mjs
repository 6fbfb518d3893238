// Tests `follow` with an API that has rows and no events.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { until } from "../network.mjs";
import { inPackage, never, newKeep } from "./bank.mjs";

const { Everview } = await import(inPackage("everview.js"));
const { table } = await import(inPackage("app.js"));

const views = {
  spendings: table({ key: "id", columns: ["cents"] }),
  total: { sql: "SELECT SUM(cents) AS cents FROM spendings" },
};
const ALL = { view: "spendings", orderBy: "id" };
const rowsOf = (count, cents = 1) => Array.from({ length: count }, (_, at) => ({ id: at + 1, cents }));

class Api {
  name = "api";
  lists = 0;
  pushes = [];
  #listeners = new Set();
  list = () => this.rows;
  aroundPush = (run) => run();

  constructor(rows) {
    this.rows = structuredClone(rows);
  }

  tables = {
    spendings: (_, cursor) => {
      this.lists += 1;
      return this.list(cursor);
    },
  };

  push(command) {
    const { type, stream, data } = command;
    this.pushes.push(command);
    return this.aroundPush(() => {
      const others = this.rows.filter(({ id }) => id !== Number(stream));
      const row = { id: Number(stream), ...this.rows.find(({ id }) => id === Number(stream)), ...data };
      this.rows = (type === "Delete" ? others : [...others, row]).sort((one, other) => one.id - other.id);
    });
  }

  listen(changed) {
    this.#listeners.add(changed);
  }

  /** Resolves when a client has taken the present rows, since it asks again. */
  async refresh() {
    for (let round = 0; round < 2; round++) {
      const { lists } = this;
      for (const changed of this.#listeners) changed();
      await until(() => this.lists > lists);
    }
  }
}

async function follow(context, api, options) {
  const db = await Everview.open({ views, ...options });
  context.after(() => db.close());
  const live = db.live(ALL);
  await db.follow(api);
  const edit = (id, set) => db.send("Edit", `${id}`, set, { expect: { table: "spendings", set } });
  const total = async () => (await db.query({ view: "total" }))[0].cents;
  return { db, live, edit, total };
}

describe("the tables of a backend", { concurrency: true }, () => {
  test("rows have all their fields, and SQL reads their columns", async (context) => {
    const rows = [
      { id: 1, cents: 250, note: "tea 🍵", tags: ["a"], shop: { name: "[1]" }, paid: null, ratio: 0.1 + 0.2 },
      { id: 2, cents: 2n ** 60n },
    ];
    const { db, total } = await follow(context, new Api(rows));
    assert.deepEqual(await db.query(ALL), rows);
    assert.deepEqual(await db.query({ view: "spendings", where: "cents < 300" }), [rows[0]]);
    assert.deepEqual((await db.query({ sql: "SELECT * FROM spendings ORDER BY id" }))[0], { id: 1, cents: 250 });
    assert.equal(await total(), 2n ** 60n + 250n);
    assert.deepEqual(await db.ignored(), []);
  });

  test("a column that no row has, and an `expect` that names no row, are reported", async (context) => {
    const api = new Api([{ id: 1, cnts: 1 }]);
    const { db } = await follow(context, api, { views: { ...views, pairs: table({ key: ["a", "b"] }) } });
    assert.deepEqual(await db.ignored(), [
      "no row of the table `spendings` has the field `cents`, so that column is NULL",
    ]);
    api.rows.push({ id: 2, cents: 1 });
    await api.refresh();
    assert.deepEqual(await db.ignored(), []);
    for (const [table, message] of Object.entries({ spending: /found `spending`/, pairs: /`pairs` \(a, b\)/ }))
      await assert.rejects(db.send("Edit", "1", {}, { expect: { table, set: {} } }), {
        code: "argument-invalid",
        message,
      });
    assert.deepEqual([api.pushes, db.pending], [[], []]);
  });

  test("edits show at once, cause no reload, and leave other rows as they are", async (context) => {
    const api = new Api([{ id: 1, cents: 1, note: "a" }, ...rowsOf(3).slice(1)]);
    const { db, live, edit, total } = await follow(context, api);
    await until(() => live.rows.length === 3);
    const [shown, other] = [[], live.rows[1]];
    live.subscribe(() => shown.push(live.isLoading ? "loading" : `${live.rows[0].cents}${live.rows[0].note}`));
    for (const cents of [2, 3, 4, 5, 6]) await edit(1, { cents });
    await db.send("Delete", "3", {}, { expect: { table: "spendings", delete: true } });

    assert.deepEqual([...new Set(shown)], ["2a", "3a", "4a", "5a", "6a"]);
    assert.deepEqual(shown, shown.toSorted());
    assert.deepEqual([db.reloads, await total(), live.rows.length], [0, 7, 2]);
    assert.equal(live.rows[1], other);
  });

  test("an expected row is added, but an edit does not bring back a deleted one", async (context) => {
    const api = Object.assign(new Api(rowsOf(1)), { aroundPush: never });
    const { db, edit } = await follow(context, api);
    for (const sent of [edit(1, { cents: 5 }), edit(2, { id: 2, cents: 7 })]) sent.catch(() => {});
    assert.deepEqual(await db.query(ALL), [
      { id: 1, cents: 5 },
      { id: 2, cents: 7 },
    ]);
    api.rows = [];
    await api.refresh();
    assert.deepEqual(await db.query(ALL), [{ id: 2, cents: 7 }]);
  });

  test("an unchanged list adds no event, however it is written", async (context) => {
    const api = new Api([{ id: 1, cents: 1, shop: { a: 1, b: 2 } }, ...rowsOf(2).slice(1)]);
    const { db } = await follow(context, api);
    const { head } = db;
    const reordered = '[{"cents":1,"id":2},\n {"shop": {"b":2,"a":1}, "id":1, "cents":1}]';
    for (const list of [() => api.rows.toReversed(), () => new Response(`\ufeff${reordered}\n`), () => api.rows]) {
      api.list = list;
      await api.refresh();
    }
    assert.deepEqual([db.head, db.connection.problem], [head, undefined]);
  });

  const link = { headers: { link: '</spendings?page=2>; rel="next"' } };
  for (const [name, [list, message, isDoubted]] of Object.entries({
    throws: [() => Promise.reject(new Error("down")), /`tables` of `api` has failed: spendings: down/],
    "is an error": [() => new Response("[]", { status: 503 }), /503/],
    "is cut off": [() => new Response('[{"id":1,"cents":1},{"id'), /in JSON/],
    "is a partial response": [() => new Response("[]", { status: 206 }), /one page of several/],
    "links to a next page": [() => new Response("[]", link), /one page of several/],
    "is a page of another form": [() => ({ rows: [], next: 2 }), /a list of all rows/],
    "is nothing": [() => undefined, /undefined/],
    "has more without a cursor": [() => ({ rows: [], hasMore: true }), /new `cursor`/, true],
    "has a row without its key": [() => [{ cents: 9 }], /tables.spendings.*key `id`.*\{"cents":9\}/, true],
    "repeats a key": [() => [...rowsOf(2), { id: "2" }], /tables.spendings.*each `id` once, found `"2"`/, true],
    "repeats a row": [() => [...rowsOf(1), ...rowsOf(1)], /each `id` once, found `1`/, true],
  })) {
    test(`a list that ${name} deletes no rows`, async (context) => {
      const api = new Api(rowsOf(3));
      const { db, live, total } = await follow(context, api);
      api.list = list;
      await api.refresh();
      await until(() => message.test(db.connection.problem));
      const { rows, doubt } = await db.page(ALL);
      assert.deepEqual([rows, Boolean(doubt), live.isCurrent], [rowsOf(3), Boolean(isDoubted), false]);
      api.list = () => rowsOf(2);
      await until(() => live.isCurrent);
      assert.equal(await total(), 2);
    });
  }

  test("a table without a view, and a view without a table, are reported by name", async (context) => {
    const tables = { spendings: () => [], spending: () => [] };
    await assert.rejects(follow(context, { name: "api", tables }), {
      code: "follow-failed",
      message: /tables.spending`/,
    });

    const { db, total } = await follow(context, new Api(rowsOf(2)), {
      views: { ...views, shops: table({ key: "id" }) },
    });
    await assert.rejects(db.query({ view: "shops" }), { code: "row-stale", message: /`shops`/ });
    assert.match(db.connection.problem, /no function for the view `shops`/);
    assert.equal(await total(), 2);
  });

  test("a list from before a push does not take back its update", async (context) => {
    const api = new Api(rowsOf(1));
    const { live, edit } = await follow(context, api);
    const shown = new Set();
    live.subscribe(() => shown.add(`${shown.has("5") ? "then " : ""}${live.rows[0].cents}`));
    await api.refresh();
    api.list = async () => {
      const rows = structuredClone(api.rows);
      api.list = () => api.rows;
      await until(() => api.pushes.length > 0);
      return pause(50, rows);
    };
    const refreshed = api.refresh();
    await Promise.all([edit(1, { cents: 5 }), refreshed]);
    assert.deepEqual([shown.has("5"), shown.has("then 1")], [true, false]);
  });

  test("a long table is read in pages, and then by its changes", async (context) => {
    const api = new Api([]);
    const pages = {
      first: { rows: rowsOf(3), cursor: 1, hasMore: true },
      1: { rows: [{ id: 1, cents: 10 }], deleted: [2], cursor: 2, hasMore: false },
      2: { rows: [], cursor: 2 },
    };
    api.list = (cursor) => pages[cursor ?? "first"];
    const keep = newKeep();
    const { db, total } = await follow(context, api, { keep });
    assert.equal(await total(), 11);
    db.close();

    pages.first = undefined;
    pages[2] = { rows: [{ id: 1, cents: 1 }], deleted: [{ id: 3 }, 99], cursor: 3, hasMore: true };
    pages[3] = { rows: [{ id: 1, cents: 10 }, ...rowsOf(4).slice(3)], cursor: 4 };
    pages[4] = { rows: [], cursor: 4 };
    const later = await follow(context, api, { keep });
    await until(() => later.live.isCurrent);
    assert.deepEqual(later.live.rows, pages[3].rows);

    Object.assign(pages, { first: { rows: rowsOf(1), cursor: null }, 4: { expired: true } });
    await api.refresh();
    assert.deepEqual([await later.total(), later.db.reloads], [1, 0]);
  });

  test("the next visit opens offline with its queue, and another tab agrees", async (context) => {
    const [api, keep] = [new Api(rowsOf(2)), newKeep()];
    const first = await follow(context, api, { keep });
    api.list = api.aroundPush = () => Promise.reject(new Error("offline"));
    first.edit(1, { cents: 5 }).catch(() => {});
    await until(() => first.db.pending[0]?.isKept);
    first.db.close();

    const tabs = [await follow(context, api, { keep }), await follow(context, api, { keep })];
    for (const { live } of tabs) await until(() => live.rows[0]?.cents === 5 && !live.isCurrent);
    Object.assign(api, { list: () => api.rows, aroundPush: (run) => run() });
    for (const { db } of tabs) await until(() => db.pending.length === 0 && db.connection.status === "live");
    for (const { live } of tabs) assert.deepEqual([live.rows, api.rows[0].cents], [api.rows, 5]);
  });

  test("without `hasMore`, a cursor is followed until no new rows come", async (context) => {
    const pages = new Api(rowsOf(5));
    pages.list = (at = 0) => ({ rows: pages.rows.slice(at, at + 2), cursor: at < 3 ? at + 2 : null, has_more: at < 3 });
    assert.equal(await (await follow(context, pages)).total(), 5);

    const changes = new Api(rowsOf(5));
    changes.list = (time = 0) => ({ rows: changes.rows.slice(time ? 4 : 0), cursor: time + 1 });
    // Its cursor always advances, and its rows overlap.
    assert.equal(await (await follow(context, changes)).total(), 5);
    assert.ok(changes.lists < 8, `${changes.lists} calls`);
  });

  test("the past begins with the first list", async (context) => {
    const { db, edit, total } = await follow(context, new Api(rowsOf(3)));
    await edit(1, { cents: 5 });
    const { changes, hasEarlier } = await db.history("total", []);
    assert.deepEqual(
      changes.map(({ position, before, after }) => [position, before?.cents, after.cents]),
      [
        [db.earliest, undefined, 3],
        [db.head, 3, 7],
      ],
    );
    assert.equal(hasEarlier, false);
    assert.equal((await db.why("spendings", 1, "cents")).causes.at(-1).position, db.head);
    await assert.rejects(db.queryAt(db.earliest - 1, ALL), { code: "argument-invalid" });
    await db.seek(0);
    assert.deepEqual([db.position, await total()], [db.earliest, 3]);
  });

  test("old changes fold into the state, but not while the past is shown", async (context) => {
    const [api, keep] = [new Api(rowsOf(4_000)), newKeep()];
    const { db, live, edit, total } = await follow(context, api, { keep });
    let hasLoaded = true;
    live.subscribe(() => (hasLoaded &&= !live.isLoading));
    const change = async (cents) => {
      api.rows = rowsOf(4_000 - cents, cents);
      await api.refresh();
    };
    await change(2);
    await db.seek(db.earliest);
    for (let cents = 3; cents < 9; cents++) await change(cents);
    assert.deepEqual([db.head > 30_000, await total()], [true, 4_000]);

    api.aroundPush = never;
    edit(1, { cents: 1_000 }).catch(() => {});
    await db.seek("live");
    await until(() => db.head < 15_000);
    await change(9);
    assert.deepEqual([await total(), db.reloads, hasLoaded], [3_990 * 9 + 1_000, 0, true]);
    assert.ok(db.head - db.earliest >= 10_000);
    db.close();

    api.list = never;
    const later = await follow(context, api, { keep });
    await until(async () => (await later.total()) === 3_990 * 9 + 1_000);
  });
});
