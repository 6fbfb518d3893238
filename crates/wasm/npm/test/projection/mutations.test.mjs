// Reducers and deciders in code without strict mode, where a change to a frozen object is lost silently.

import assert from "node:assert/strict";
import { test } from "node:test";

import { added, open, projection } from "./setup.mjs";

/** Unlike the functions of a module, these are not strict. */
const sloppy = (body) => new Function("state", "event", `const { n } = event.data; ${body}`);

const key = (event) => event.subject;
const initial = () => ({ n: 0, inner: { n: 0 }, list: [0], map: new Map([[0, { n: 0 }]]) });
/** A large state is checked in another way than a small one. */
const large = () => ({ ...initial(), padding: Array.from({ length: 100 }, () => ({})) });
const SUMS = { view: "sums" };

async function refusalOf(context, reducer, events) {
  const db = await open(context, { views: { sums: projection({ key, initial, ...reducer }) } });
  await db.add(events);
  await assert.rejects(db.query(SUMS), { code: "row-stale" });
  return (await db.ignored()).join();
}

test("a reducer that changes its state outside strict mode is refused", async (context) => {
  for (const body of [
    "state.n += n; return state",
    "state.n += n; return { ...state }",
    "const next = { ...state }; next.inner.n += n; return next",
    "state.list[0] += n; return state",
    "state.list[n] = n; return state",
    "state.map.get(0).n += n; return state",
    "state['key' + n] = n; return state",
    "if (n === 3) delete state.inner; return state",
    "const inner = structuredClone(state.inner); state.n += n; return { ...state, inner }",
    "if (state.inner === state.inner && state.list === state.list) state.n += n; return state",
  ]) {
    const events = [1, 2, 3].map((n) => added("a", n));
    for (const first of [initial, large]) {
      assert.match(
        await refusalOf(context, { initial: first, evolve: sloppy(body) }, events),
        /changes its state/,
        body,
      );
    }
  }
});

test("so is one that does it late in a long load, or to a part that all first states share", async (context) => {
  const late = sloppy("if (n < 5000) return { ...state, n }; state.n = n; return state");
  const events = Array.from({ length: 5_000 }, (_, at) => added("a", at + 1));
  assert.match(await refusalOf(context, { evolve: late }, events), /changes its state/);

  const rare = sloppy("if (event.type === 'Rare') state.inner.n = n; return { ...state, n }");
  events.at(-1).type = "Rare";
  assert.match(await refusalOf(context, { evolve: rare }, events), /changes its state/);

  const inner = { n: 0 };
  const sharing = { initial: () => ({ inner }), evolve: sloppy("state.inner.n += n; return state") };
  assert.match(await refusalOf(context, sharing, [added("a", 1), added("b", 2)]), /changes its state/);
});

test("so is one rare call among thousands of its type, in a small or a large state", async (context) => {
  const events = Array.from({ length: 3_000 }, (_, at) => ({ ...added("a", at + 1), id: `e${at + 1}` }));
  const appending = "return { ...state, n, list: [...state.list, { n }] }";
  for (const body of [
    "if (n === 2777) state.inner.n = n; return { ...state, n }",
    `if (n === 2777) state.list[2000].n = n; ${appending}`,
    `if (n === 2777) state.list[2000] = null; ${appending}`,
    // The next event overwrites the field, so only the past would be wrong.
    `if (n === 2777) state.step = -1; else state = { ...state, step: n }; ${appending}`,
  ]) {
    const db = await open(context, { views: { sums: projection({ key, initial, evolve: sloppy(body) }) } });
    await db.add(events);
    assert.match((await db.ignored()).join(), /e2777.*changes its state/s, body);
    await db.seek(2776);
    assert.equal((await db.query(SUMS))[0].n, 2776, body);
  }
});

test("the check changes no result", async (context) => {
  const cyclic = {};
  cyclic.self = cyclic;
  for (const reducer of [
    { evolve: sloppy("return { ...state, n: state.n + n }") },
    { evolve: sloppy("const next = structuredClone(state); next.n += n; return next") },
    { evolve: sloppy("const next = structuredClone(state); next.n += n; return next"), initial: large },
    { evolve: sloppy("Object.freeze(state); return { ...state, n: state.n + n }"), initial: large },
    { evolve: sloppy("state.map.set(n, n); return { ...state, n: state.n + n }") },
    { evolve: sloppy("event.data.n += state.n; return event.data") },
    { evolve: sloppy("return { ...state, n: state.n + n }"), initial: () => ({ n: 0, cyclic }) },
    { evolve: sloppy("return { ...state, n: (state.bytes[0] += n) }"), initial: () => ({ bytes: new Uint8Array(1) }) },
  ]) {
    const db = await open(context, { views: { sums: projection({ key, initial, ...reducer }) } });
    await db.add([1, 2, 3].map((n) => added("a", n)));
    assert.equal((await db.query(SUMS))[0].n, 6, `${reducer.evolve}`);
  }
});

test("a decider may change its state outside strict mode, also around an undo", async (context) => {
  const Add = (state, n) => [{ type: "Added", data: { n, before: state.n } }];
  const decider = { source: "/t", initial, evolve: sloppy("state.n += n; return state"), decide: { Add } };
  const db = await open(context, { views: {}, deciders: [decider], local: true });
  for (const n of [1, 2, 100]) await db.send("Add", "a", n);
  await db.undo();
  for (const n of [3, 4]) await db.send("Add", "a", n);
  const sums = (await db.events("a")).map(({ data }) => data.before);
  assert.deepEqual(sums, [0, 1, 3, 6]);
});

test("a null key skips the event", async (context) => {
  const sums = projection({ key: (event) => event.data.n, evolve: (count) => count + 1, initial: () => 0 });
  const db = await open(context, { views: { sums } });
  await db.add([added("a", null), added("a", 7)]);
  assert.deepEqual(await db.query(SUMS), [{ id: 7, value: 1 }]);
});
