// Values come in as checked copies, and go out frozen wherever several readers share them.

import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { ref } from "vue";

import { until } from "./network.mjs";
import { Engine, Everview, folder, init, inPackage, open, projection } from "./projection/setup.mjs";

const { sql } = await inPackage("sql.js");
const { Rows, fetchRows } = await inPackage("rows/index.js");

const notes = projection({ key: (event) => event.subject, evolve: (_, { data }) => ({ data }) });
const tasks = { key: "subject", on: { Put: { set: { due: "data.due", tags: "json_array(data.due)" } } } };
const put = (subject, data) => ({ type: "Put", subject, data });
const deciderOf = (Put) => ({ source: "/t", initial: () => 0, evolve: () => 0, decide: { Put } });
const stored = async (db) => (await db.query({ view: "notes", orderBy: "id" })).map((row) => row.data);

function backendOf(events, push) {
  const all = events.map((event, at) => ({ ...event, id: `${at}`, cursor: at + 1 }));
  return { name: "b", push, pull: async (after = 0) => ({ events: all.slice(after), hasMore: false }) };
}

async function ready(live) {
  await until(() => live.isReady);
  return live;
}

class Money {
  #cents = 5;
  get cents() {
    return this.#cents;
  }
}

const cycle = [];
cycle.push(cycle);

const LOST = [
  Number.NaN,
  -Infinity,
  Object(Number.NaN),
  new Date(""),
  new Set([1]),
  new Map([[1, 2]]),
  runInNewContext("new Map()"),
  new Blob(["a"]),
  Object.assign(new File(["a"], "a.txt"), { path: "/a.txt" }),
  new ArrayBuffer(1),
  new Uint8Array([1]),
  Buffer.from("a"),
  Promise.resolve(1),
  () => 1,
  Symbol("a"),
  cycle,
  /a/,
  Object.assign(new Error("a"), { code: 1 }),
  new Money(),
  ref(1),
  { toJSON: () => new Set() },
];

test("what JSON would drop or change is refused with its path, wherever it comes in", async (context) => {
  await init();
  const engine = new Engine();
  const deciders = [deciderOf((_, { at }) => [{ type: "Put", data: { list: [{ n: LOST[at] }] } }])];
  const db = await open(context, { views: { notes }, deciders, local: true });
  const rows = new Rows("http://localhost:1");
  context.after(() => rows.close());
  const refusal = (path) => ({ code: "argument-invalid", message: new RegExp(`${path}(\\.0)?\``) });
  const good = Array.from({ length: 2_001 }, () => put("a", 1));
  for (const [at, n] of LOST.entries()) {
    const data = { list: [{ n }] };
    await assert.rejects(db.send("Put", "a", data), refusal("list.0.n"));
    await assert.rejects(db.send("Put", "a", {}, { expect: { type: "Put", data } }), refusal("data.list.0.n"));
    await assert.rejects(db.send("Put", "a", { at }), { code: "command-undecided", message: /list.0.n/ });
    await assert.rejects(db.resend("k", data), refusal("list.0.n"));
    await assert.rejects(Everview.open({ views: {}, upcasters: { A: { default: { n } } } }), refusal("A.default.n"));
    await assert.rejects(
      db.define({ views: { v: { key: "subject", on: { A: { when: n } } } } }),
      refusal("v.on.A.when"),
    );
    await assert.rejects(db.add(put("a", data)), refusal("data.list.0.n"));
    await assert.rejects(db.add([...good, put("a", data)]), refusal("event 2001.*data.list.0.n"));
    await assert.rejects(db.query({ view: "notes", where: n }), { code: "argument-invalid", message: /where/ });
    await assert.rejects(fetchRows("http://localhost:1", [{ view: "notes", limit: n }]), /limit/);
    assert.throws(() => rows.live({ view: "notes", limit: n }), { code: "argument-invalid", message: /limit/ });
    assert.throws(() => sql`a = ${1} AND b IN ${[1, n]}`, refusal("values.1.1"));
    assert.throws(() => engine.query({ view: "notes", where: n }), refusal("where"));
    assert.throws(() => engine.dispatch({ type: "Put", stream: "a", data: n }, 0), refusal("data"));
  }
  assert.equal(db.head, 0);
  engine.define(JSON.stringify({ views: { tasks } }));
  assert.deepEqual(engine.query({ view: "tasks", limit: Infinity }).rows, []);
  engine.free();
});

test("a backend's page with such a value is refused with its path", async (context) => {
  const db = await open(context, { views: { notes } });
  const following = db.follow(backendOf([put("a", 1), put("b", { n: Number.NaN })]));
  await assert.rejects(following, /NaN in `events.1.data.n`/);
  assert.equal(db.head, 0);
});

test("Dates, bigints, undefined fields, `toJSON`, classes and proxies are accepted", async (context) => {
  class Line {
    n = 1;
    twice() {}
  }
  const shared = { a: [1] };
  const db = await open(context, { views: { notes } });
  const data = {
    at: new Date(0),
    id: 2n ** 64n,
    none: undefined,
    url: new URL("http://a/"),
    line: new Line(),
    proxy: new Proxy({ list: new Proxy([1], {}) }, {}),
    twice: [shared, shared],
    names: JSON.parse('{"__proto__":{"a":1},"constructor":1,"toJSON":2}'),
    bare: Object.create(null),
  };
  await db.add(put("a", data));
  const { none: _, ...same } = data;
  const converted = { at: data.at.toJSON(), url: "http://a/", line: { n: 1 }, proxy: { list: [1] }, bare: {} };
  assert.deepEqual(await stored(db), [{ ...same, ...converted }]);
});

test("a text that looks like JSON or base64 stays a text, also after a reload and an export", async (context) => {
  const texts = ["[1]", ' {"a":1}', "e30=", "hello"];
  const events = texts.map((text, at) => put(`a${at}`, text));
  const keep = { user: "ann", folder: mkdtempSync(join(folder, "texts-")) };
  const options = { views: { notes }, deciders: [deciderOf((_, data) => [{ type: "Put", data }])], local: true };
  const first = await Everview.open({ ...options, keep });
  await first.add(events);
  for (const [at, text] of texts.entries()) await first.send("Put", `b${at}`, text);
  const copy = await open(context, options);
  await copy.add(await first.export());
  first.close();
  for (const db of [copy, await open(context, { ...options, keep })]) {
    assert.deepEqual(await stored(db), [...texts, ...texts]);
  }

  const follower = await open(context, { views: { notes } });
  await follower.follow(backendOf(events));
  assert.deepEqual(await stored(follower), texts);
});

test("what a program changes after a call has no effect on it", async (context) => {
  const db = await open(context, { views: { notes, tasks } });
  const form = { title: "Buy tea", tags: ["a"], due: new Date(0) };
  const post = async ({ data }) => data;
  const posted = db.send("Put", "a", form, { expect: { type: "Other", data: form }, post });
  form.title = "";
  form.tags.pop();
  form.due.setTime(1);
  assert.deepEqual(await posted, { title: "Buy tea", tags: ["a"], due: new Date(0) });

  const events = Array.from({ length: 2_001 }, (_, at) => put(`${at}`, { due: 1 }));
  const bytes = Buffer.from('{"specversion":"1.0","id":"1","source":"/","type":"Put","subject":"b","data":{"due":1}}');
  const added = [db.add(events), db.add(bytes)];
  for (const { data } of events) data.due = 2;
  bytes.fill(0);
  await Promise.all(added);

  const query = { view: "tasks", where: { sql: "due = 1" }, dates: [] };
  const aggregates = { n: "COUNT(*)" };
  const live = db.live(query);
  const results = [db.query(query), db.aggregate({ view: "tasks", where: query.where }, aggregates)];
  query.where.sql = "due = 2";
  query.dates.push("subject");
  aggregates.n = "0";
  const [rows, totals] = await Promise.all(results);
  assert.deepEqual([rows.length, rows[0].subject, totals], [2_002, "0", { n: 2_002 }]);
  assert.deepEqual((await ready(live)).rows, rows);
});

test("that also holds while the engine loads", async (context) => {
  const db = await open(context, { views: { tasks }, rows: [] });
  const bytes = Buffer.from('{"specversion":"1.0","id":"1","source":"/","type":"Put","subject":"b","data":{"due":1}}');
  const event = put("a", { due: 2 });
  const key = ["a"];
  const aggregates = { n: "SUM(due)" };
  const added = Promise.all([db.add(event), db.add(bytes)]);
  const results = [db.aggregate({ view: "tasks" }, aggregates), db.history("tasks", key, { limit: Infinity })];
  event.data.due = 0;
  bytes.fill(0);
  key[0] = "c";
  aggregates.n = "0";
  const [totals, { changes }] = await Promise.all([...results, added]);
  assert.deepEqual([totals, changes.length], [{ n: 3 }, 1]);
});

test("live rows are frozen to the last level, and those of `query` are the caller's own", async (context) => {
  const db = await open(context, { views: { notes, tasks } });
  const query = { view: "tasks", dates: ["due"] };
  const live = db.live(query);
  assert.throws(() => live.rows.push(1), TypeError);
  await db.add(["a", "b"].map((subject) => put(subject, { due: new Date(0) })));
  const { rows } = await ready(db.live({ sql: "SELECT due, json_array(1) AS list FROM tasks", dates: ["due"] }));
  const [note] = (await ready(db.live({ view: "notes" }))).rows;
  for (const change of [
    () => rows.reverse(),
    () => Object.assign(rows[0], { due: null }),
    () => rows[0].list.push(2),
    () => rows[0].due.setTime(1),
    () => Object.assign(note, { id: "c" }),
    () => Object.assign(note.data, { due: null }),
  ]) {
    assert.throws(change, TypeError);
  }

  const own = await db.query(query);
  own.reverse()[0].due.setTime(1);
  own[1].subject = "c";
  assert.deepEqual(await db.query(query), live.rows);
});

test("`pending` and `rejected` are frozen, and `push` gets a copy of its own", async (context) => {
  const db = await open(context, { views: { notes } });
  const pushed = [];
  const push = async ({ data }) => {
    pushed.push(data.list.pop());
    if (pushed.length === 1) throw new Error("try again");
    return new Promise(() => {});
  };
  await db.follow(backendOf([], push));
  db.send("Put", "a", { list: [1] }).catch(() => {});
  await until(() => pushed.length === 2);
  assert.deepEqual([pushed, db.pending[0].data], [[1, 1], { list: [1] }]);
  for (const list of [db.pending, db.pending[0].data.list, db.rejected]) assert.throws(() => list.push(1), TypeError);
});

test("`dates` refuses a time without an offset, which a condition reads as UTC", async (context) => {
  const query = { view: "tasks", dates: ["due"] };
  const db = await open(context, { views: { tasks } });
  const live = db.live(query);
  for (const due of ["soon", "2026-03-01", "2026-03-01T00:30", "2026-03-01 00:30:00.5"]) {
    await db.add(put("a", { due }));
    const refusal = { code: "query-invalid", message: /offset.*`due`.*AT TIME ZONE/ };
    await assert.rejects(db.query(query), refusal);
    assert.throws(() => live.rows, refusal);
  }

  await db.add(put("a", { due: "" }));
  assert.equal(live.rows[0].due, null);
  await assert.rejects(db.query({ ...query, dates: ["du"] }), { code: "query-invalid", message: /`du`/ });

  await db.add(put("a", { due: "2026-03-01T00:00:00-05:00" }));
  const [{ due }] = live.rows;
  assert.deepEqual(due, new Date("2026-03-01T05:00:00Z"));
  assert.deepEqual(await db.query({ ...query, where: sql`due = ${due}` }), live.rows);
});
