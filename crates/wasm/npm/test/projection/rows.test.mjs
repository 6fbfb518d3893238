// What reducers get and may return, what queries see of it, and the messages for mistakes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createEntityAdapter, createSlice } from "@reduxjs/toolkit";

import { until } from "../network.mjs";
import { added, app, CARTS, Engine, init, inPackage, open, ownWorker, projection, reduced } from "./setup.mjs";

const key = (event) => event.subject;
const EVENTS = [added("a", 1), added("b", 150_000), added("a", 2)];

async function withReducer(context, options, events = EVENTS) {
  const db = await open(context, { views: { carts: projection({ key, ...options }) } });
  await db.add(events);
  return db;
}

test("SQL sees only the id and the columns", async (context) => {
  const db = await open(context, { app });
  await db.add(EVENTS);
  const cells = { id: "b", total: 0.5, at: "1970-01-01T00:02:30.000Z", tags: "[0]" };
  assert.deepEqual(await db.query({ sql: "SELECT * FROM carts WHERE id = 'b'" }), [cells]);
  assert.deepEqual(await db.query({ sql: "SELECT total FROM carts WHERE id = 'a'" }), [{ total: 0.00001 }]);
  const [change] = await db.query({ sql: "SELECT * FROM changes(carts)" });
  assert.deepEqual(Object.keys(change), [...Object.keys(cells), "change_position", "change_time", "change_sign"]);
  for (const where of [
    "at > '1970-01-01T00:01:00.000Z'",
    "total = (SELECT MAX(total) FROM carts)",
    "EXISTS (SELECT 1 FROM json_each(tags) WHERE value = 0)",
  ]) {
    assert.deepEqual(await db.query({ ...CARTS, where }), reduced(EVENTS).slice(1), where);
  }
  const message = /no column `lines`; there are id, total, at, tags \(.*`columns`/;
  for (const query of [
    { ...CARTS, where: "lines = 1" },
    { ...CARTS, orderBy: "lines" },
    { sql: "SELECT lines FROM carts" },
  ]) {
    await assert.rejects(db.query(query), { code: "query-invalid", message });
  }
  await assert.rejects(db.why("carts", "a", "lines"), { message });
});

test("natural joins and digests leave out the indexes of states", async () => {
  await init();
  const states = new (await inPackage("engine/projection.js")).ProjectionStates();
  const engine = new Engine();
  assert.throws(() => engine.register("carts", app.views.carts), { code: "argument-invalid", message: /Everview/ });
  for (const name of ["one", "other"]) engine.register(name, states.projectorOf(app.views.carts));
  engine.define('views.both.sql = "SELECT * FROM one NATURAL JOIN other"');
  engine.read(Buffer.from((await inPackage("events.js")).linesOf(EVENTS, JSON)));
  const [one, other, both] = ["one", "other", "both"].map((view) => engine.rows(view));
  assert.notDeepEqual(one.rows, other.rows);
  assert.deepEqual([other.digest, both.digest], [one.digest, one.digest]);
  engine.free();
});

test("a hook gets changes outside the columns, and the same objects for other rows", async (context) => {
  const db = await withReducer(context, { evolve: (cart, { data }) => (data.n ? { last: [data.n] } : cart) });
  const shown = [];
  context.after((await inPackage("svelte.js")).useLive(db, CARTS).subscribe((rows) => shown.unshift(rows)));
  await until(() => shown[0].length === 2);
  await db.add([added("a", 3), added("b", 0)]);
  assert.deepEqual(shown[0][0], { id: "a", last: [3] });
  assert.equal(shown[0][1], shown[1][1]);
  assert.throws(() => shown[0][0].last.push(4), TypeError);
});

test("a reducer gets the upcast events that it asks for, with all attributes", async (context) => {
  const carts = projection({
    key: (event) => event.metadata?.cart,
    evolve: (_, event) => ({ event }),
    events: ["Added"],
  });
  const db = await open(context, { views: { carts }, upcasters: { "Added.v1": { to: "Added", rename: { m: "n" } } } });
  const event = { ...added("ä😀", 1), id: "e", source: "/", time: "2026-01-01T00:00:00.000Z", metadata: { cart: 7 } };
  await db.add([{ ...event, type: "Added.v1", data: { m: 1 } }, { ...event, id: "f", type: "Seen" }, added("b", 1)]);
  assert.deepEqual(await db.query(CARTS), [{ id: 7, event: { ...event, position: 1, version: 1 } }]);
});

test("values that SQL lacks stay exact in the state", async (context) => {
  const state = { id: 5, ratio: Number.NaN, tiny: 1e-30, big: 2n ** 70n, half: "\ud800", map: new Map([["k", 1n]]) };
  const db = await withReducer(context, { evolve: () => state, columns: Object.keys(state) }, EVENTS[0]);
  assert.deepEqual(await db.query(CARTS), [state]);
  assert.deepEqual(await db.query({ sql: "SELECT id, ratio, tiny, map FROM carts" }), [
    { id: "a", ratio: null, tiny: 0, map: '{"k":1}' },
  ]);
});

test("a decider reads states", async (context) => {
  const db = await open(context, { app });
  await db.add(EVENTS);
  assert.deepEqual(await db.send("Repeat", "a", {}, { post: () => db.query(CARTS) }), reduced([...EVENTS, EVENTS[2]]));
});

test("a reducer may set entries of a Map, and the past keeps its own", async (context) => {
  const evolve = (cart, { data }) => ({ ...cart, items: cart.items.set(data.n, true) });
  const db = await withReducer(context, { evolve, initial: () => ({ items: new Map() }) });
  const keysAt = async (position) => [...(await db.queryAt(position, CARTS))[0].items.keys()];
  assert.deepEqual([await keysAt(1), await keysAt(3)], [[1], [1, 2]]);
});

test("the slices of Redux Toolkit are views of their actions", async (context) => {
  const adapter = createEntityAdapter();
  const push = (list, { payload }) => void list.push(payload);
  for (const [initialState, put, fieldsOf] of [
    [adapter.getInitialState(), adapter.upsertOne, (state) => state],
    [[], push, (value) => ({ value })],
    [0, (count) => count + 1, (value) => ({ value })],
  ]) {
    const { reducer, actions, getInitialState } = createSlice({ name: "books", initialState, reducers: { put } });
    const log = [1, 2, 1].map((id, pages) => actions.put({ id, pages }));
    const db = await withReducer(context, { key: () => "all", evolve: reducer, initial: getInitialState }, log);
    for (const position of [1, 2, 3]) {
      const state = log.slice(0, position).reduce(reducer, undefined);
      assert.deepEqual(await db.queryAt(position, CARTS), [{ ...fieldsOf(state), id: "all" }]);
    }
  }
});

test("a mistake is quoted with its view and event, and changes no row", async (context) => {
  const first = () => ({ n: 1, lines: [{ n: 1 }], at: new Date(0) });
  for (const [mistake, told] of [
    [(cart) => Object.assign(cart, { n: 2 }), /structuredClone/],
    [(cart) => cart.lines.push(2), /structuredClone/],
    [(cart) => cart.lines[0].n++, /structuredClone/],
    [(cart) => cart.at.setFullYear(2000), /structuredClone/],
    [(cart) => cart.missing.n, /TypeError: Cannot read properties of undefined \(reading 'n'\)$/],
    [() => undefined, /found undefined.*`events`/],
    [async (cart) => cart, /asynchronous/],
    [() => ({ n: 1e300 }), /38 digits in the column `n`/],
  ]) {
    const options = { evolve: (cart) => (cart ? mistake(cart) : first()), columns: ["n"] };
    const db = await withReducer(context, options, [...EVENTS, added("a", 3)]);
    const [sentence, ...others] = await db.ignored();
    assert.match(sentence, /^the view `carts` has thrown at the event `Added` of `a` \(id .*, position 3\)/);
    assert.match(sentence, told);
    assert.deepEqual(others, []);
    assert.deepEqual(
      (await db.page(CARTS)).rows,
      ["a", "b"].map((id) => ({ ...first(), id })),
    );
  }
});

test("a projector that sets a list is told of projections", async (context) => {
  const Added = ({ subject }, rows) => rows.set([subject], { lines: [] });
  const db = await open(context, { views: { carts: { key: ["id"], columns: ["lines"], on: { Added } } } });
  await db.add(EVENTS);
  assert.match((await db.ignored())[0], /`carts`.*`Added` of `a`.*use `projection`/);
});

test("a worker refuses a state that would lose its class", async (context) => {
  const db = await open(context, { app, worker: ownWorker() });
  await db.add({ type: "Priced", subject: "a" });
  assert.match((await db.ignored())[0], /plain data in a worker, found an object of the class Money/);
});

test("wrong options are refused", () => {
  for (const wrong of [
    { key: "subject" },
    { evolve: undefined },
    { initial: {} },
    { columns: "n" },
    { public: true },
  ]) {
    const message = new RegExp(`\`${Object.keys(wrong)}\``);
    assert.throws(() => projection({ key, evolve: () => null, ...wrong }), { code: "argument-invalid", message });
  }
});

test("equal keys name one row of a reducer and of a projector, in any batches", async (context) => {
  const NOON = "2026-01-02T12:00:00Z";
  const users = [42, "42", "042", NOON, "2026-01-02T13:00:00+01:00", 7, "7", "7", 7];
  const events = users.map((user, at) => ({ type: at === 6 ? "Left" : "Invited", subject: "team", data: { user } }));
  const evolve = (state, { type }) => (type === "Left" ? null : { n: (state?.n ?? 0) + 1 });
  const project = (event, view) => {
    const key = [event.data.user];
    const row = evolve(view.get(key), event);
    return row ? view.set(key, { ...view.get(key), ...row }) : view.delete(key);
  };
  const views = {
    reduced: projection({ key: (event) => event.data.user, evolve, columns: ["n"] }),
    projected: { key: ["id"], columns: ["n"], events: "*", project },
  };
  for (const batches of [[events], events]) {
    const db = await open(context, { views });
    for (const batch of batches) await db.add(batch);
    for (const view of Object.keys(views)) {
      const rows = (await db.query({ view })).map(({ id, n }) => [id, n]);
      assert.deepEqual(
        rows,
        [
          [42, 2],
          ["042", 1],
          [NOON, 2],
          ["7", 2],
        ],
        view,
      );
      assert.equal((await db.history(view, "42")).changes.length, 2, view);
    }
  }
});
