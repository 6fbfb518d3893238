// Reducers with long lists, whose past states are dropped and folded again.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import { until } from "../network.mjs";
import { added, open, projection } from "./setup.mjs";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");

const key = (event) => event.subject;
const LISTS = { view: "lists" };

/** Each kind of edit that a list gets, at a place that depends on the event. */
function edit(state, { data: { n } }) {
  const { lines = [], seen = new Map() } = state ?? {};
  const at = (n * 7919) % (lines.length || 1);
  const edits = [
    () => lines.map((line, index) => (index === at ? { ...line, tags: [...line.tags, n] } : line)),
    () => lines.toSpliced(at, 1),
    () => [{ n, tags: [] }, ...lines],
    () => (n % 500 === 3 ? lines.toReversed() : lines),
  ];
  const next = edits[n % 10]?.() ?? [...lines, { n, tags: [] }];
  return { lines: next, seen: n % 50 === 0 ? new Map(seen).set(n, next.length) : seen };
}

test("every past state of a long list is that of a plain reduce, and frozen", async (context) => {
  const db = await open(context, { views: { lists: projection({ key, evolve: edit }) } });
  const events = Array.from({ length: 3_000 }, (_, n) => added("a", n));
  for (let at = 0; at < events.length; at += 700) await db.add(events.slice(at, at + 700));
  const states = [null];
  for (const event of events) states.push(edit(states.at(-1), event));

  for (const position of [3_000, 2_999, 1, 1_500, 1_499, 2_222, 700, 701, 333, 2_900, 3_000]) {
    const [{ lines, seen }] = await db.queryAt(position, LISTS);
    assert.deepEqual([lines, [...seen]], [states[position].lines, [...states[position].seen]], `at ${position}`);
    await db.seek(position);
    const live = db.live(LISTS);
    await until(() => !live.isLoading, 5_000);
    const [row] = live.rows;
    assert.ok([row.lines, ...row.lines, ...row.lines.map(({ tags }) => tags)].every(Object.isFrozen));
    live.close();
  }
});

test("a change to a long list is refused outside strict mode too", async (context) => {
  for (const change of ["lines[40] = {}", "lines[40].n = -1", "lines.length = 3", "lines[40].tags[0] = 1"]) {
    const body = `const { lines = [] } = state ?? {}; if (n === 300) ${change}; return { lines: [...lines, { n, tags: [] }] }`;
    const evolve = new Function("state", "{ data: { n } }", body);
    const db = await open(context, { views: { lists: projection({ key, evolve }) } });
    await db.add(Array.from({ length: 300 }, (_, n) => added("a", n)));
    assert.equal((await db.query(LISTS))[0].lines.length, 300);

    await db.add(added("a", 300));
    assert.match((await db.ignored()).join(), /changes its state/, change);
  }
});

test("the memory of a list grows with its events, and not with their square", async (context) => {
  const heap = () => {
    collectGarbage();
    return process.memoryUsage().heapUsed / 2 ** 20;
  };
  const evolve = (state, { data }) => ({ lines: [...(state?.lines ?? []), data] });
  const db = await open(context, { views: { lists: projection({ key, evolve }) } });
  const before = heap();

  await db.add(Array.from({ length: 8_000 }, (_, n) => added("a", n)));
  assert.equal((await db.query(LISTS))[0].lines.length, 8_000);

  // All states together have 256 MB.
  const grown = heap() - before;
  assert.ok(grown < 25, `${grown} MB`);
});

test("a list whose items point back to it is folded in time", async (context) => {
  const evolve = (state, { data }) => {
    const tree = structuredClone(state) ?? { children: [] };
    tree.children.push({ ...data, parent: tree });
    return tree;
  };
  const db = await open(context, { views: { lists: projection({ key, evolve }) } });
  await db.add(Array.from({ length: 200 }, (_, n) => added("a", n)));
  assert.equal((await db.query(LISTS))[0].children.length, 200);
});
