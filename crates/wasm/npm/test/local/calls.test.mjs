// Tests the calls of a local application.

import assert from "node:assert/strict";
import { test } from "node:test";

import { inPackage } from "../ledger.mjs";
import { until } from "../network.mjs";
import { Folder, projection } from "./folder.mjs";
import { app, exported, rowsOf } from "./names.mjs";

const add = (db, n, options) => db.send("Add", "a", { all: [n].flat() }, options);
const sum = async (db) => (await db.query({ view: "sums" }))[0]?.n;
const bytes = (text) => new TextEncoder().encode(text);

test("a local app is live for its connection hook, and never connecting", async (context) => {
  const { useConnection } = await inPackage("svelte.js");
  const db = await new Folder(context).open();
  const statuses = new Set();
  context.after(useConnection(db).subscribe(({ status }) => statuses.add(status)));
  await add(db, 1);
  assert.deepEqual([...statuses], ["live"]);
});

test("undo and redo move whole steps, and a new step ends redo", async (context) => {
  const db = await new Folder(context).open({ keep: undefined });
  const live = db.live({ view: "sums" });
  const state = () => [live.rows[0]?.n, db.canUndo, db.canRedo];
  assert.deepEqual([await db.undo(), await db.redo(), db.storage], [false, false, undefined]);

  assert.deepEqual(await add(db, [1, 2]), { status: "accepted", positions: [1, 2], version: 2 });
  const file = await exported(db);
  await db.undo();
  assert.deepEqual([...state(), await exported(db)], [undefined, false, true, ""]);
  await db.redo();
  assert.deepEqual([...state(), await exported(db)], [3, true, false, file]);
  await db.undo();
  await add(db, 10);
  assert.deepEqual([...state(), live.result.isCurrent], [10, true, false, true]);
});

test("waiting commands keep their order with other calls, also with a query, and can be withdrawn", async (context) => {
  const db = await new Folder(context).open();
  const calls = [add(db, 1), add(db, 10), db.undo(), add(db, 100)];
  const withdrawn = assert.rejects(add(db, 1_000, { key: "late" }), { code: "aborted" });

  assert.deepEqual([await db.withdraw("late"), db.pending.length, await sum(db)], [true, 3, 101]);
  await Promise.all([...calls, withdrawn]);
  assert.deepEqual([await sum(db), db.pending], [101, []]);
});

test("a call that changes nothing is no step, also after a restart", async (context) => {
  const folder = new Folder(context);
  const first = await folder.open();
  const outcome = await add(first, 1, { key: "once" });
  const db = await folder.open();

  assert.deepEqual(await add(db, 1, { key: "once" }), outcome);
  await add(db, []);
  assert.deepEqual(await db.add(await db.export()), { accepted: 0, duplicates: 1, refused: 0, refusals: [] });
  await assert.rejects(add(db, 2, { key: "once" }), { code: "key-reused" });
  await assert.rejects(db.send("Other", "a"), { code: "command-unknown" });
  await assert.rejects(db.send("Add", "a", {}), { code: "command-undecided" });
  await assert.rejects(db.send("Add", 5, { all: [1] }), { code: "argument-invalid" });
  assert.deepEqual([await sum(db), folder.files().length], [1, 1]);
});

test("`expect` is recorded only for a command without a decider", async (context) => {
  const folder = new Folder(context);
  const expect = { type: "Added", data: { n: 10 } };
  for (const db of [await folder.open(), await folder.open()]) {
    await exported(db);
    await db.send("Other", "a", {}, { expect, key: "other" });
    await add(db, 1, { expect, key: "own" });
    assert.equal(await sum(db), 11);
  }
});

test("a command is refused if a table view cannot fold it, or if it is too large to read back", async (context) => {
  const db = await new Folder(context).open();
  await add(db, 1);

  await assert.rejects(add(db, [2, "x"]), { code: "command-breaks-view", view: "sums" });
  if (process.env.EVERVIEW_FULL)
    await assert.rejects(db.send("Take", "a", { name: "x".repeat(2 ** 24) }), /cannot be stored/);
  assert.deepEqual([await sum(db), db.head], [1, 1]);
});

test("a reducer, a unique index and a critical view refuse commands, and no read notices", async (context) => {
  const evolve = (_, { data }) => ({ length: data.n === 13 ? data.none.length : 1 });
  const views = {
    ...app.views,
    sums: { ...app.views.sums, unique: ["n"] },
    lucky: projection({ key: ({ subject }) => subject, events: ["Added"], evolve }),
    shares: { sql: "SELECT subject, 100 / n AS share FROM sums" },
  };
  const db = await new Folder(context).open({ app: { ...app, views, critical: ["shares"] } });
  await add(db, 1);

  const unlucky = assert.rejects(add(db, 13), { code: "command-breaks-view", view: "lucky" });
  assert.equal((await db.query({ view: "lucky" })).length, 1);
  await unlucky;
  await assert.rejects(db.send("Add", "b", { all: [1] }), { code: "command-breaks-view", view: "sums" });
  await assert.rejects(add(db, -1), { code: "command-breaks-view", view: "shares" });
  await db.seek(0);
  await assert.rejects(add(db, "x"), { code: "command-breaks-view", view: "sums" });
  await add(db, 2);
  assert.deepEqual([db.position, db.head], [0, 2]);
  assert.doesNotMatch(`${await db.ignored()}`, /quarantined|thrown/);
});

test("a page that shows the past decides by the present", async (context) => {
  const db = await new Folder(context).open();
  await add(db, 1);
  await db.send("Take", "a", { name: "x" });
  await db.seek(1);

  await assert.rejects(db.send("Take", "b", { name: "x" }), { code: "command-rejected" });
  await add(db, 10);
  assert.deepEqual([db.position, db.head, await sum(db)], [1, 3, 1]);
});

test("a file is one step, which needs no mapping again and keeps its numbers exact", async (context) => {
  const folder = new Folder(context);
  const db = await folder.open();
  const mapping = { type: "kind", subject: "who" };
  await db.add(bytes("kind,who,n\nAdded,a,1\nAdded,a,2\n"), { format: "csv", mapping });
  const line = '{"id":"1","source":"/","type":"Added","subject":"b","data":{"n":9007199254740993}}';
  const { accepted, refused } = await db.add(bytes(`${line}\n{"id":\n`), { skipRefused: true });
  async function* broken() {
    yield bytes(`${line.replace('"1"', '"2"')}\n`);
    throw new Error("unplugged");
  }
  await assert.rejects(db.add(ReadableStream.from(broken())), /unplugged/);

  assert.deepEqual([accepted, refused, folder.files().length, await sum(db)], [1, 1, 2, 3]);
  assert.deepEqual(await rowsOf(await folder.open()), await rowsOf(db));
  assert.match(await exported(db), /9007199254740993/);
});

test("a projection has the same states in another tab, and after an undo there", async (context) => {
  const folder = new Folder(context);
  const evolve = (state, { metadata }) => ({ days: [...(state?.days ?? []), new Date(metadata.day)] });
  const options = { app: { views: { visits: projection({ key: (event) => event.subject, evolve }) } } };
  const [db, other] = [await folder.open(options), await folder.open(options)];
  const live = other.live({ view: "visits" });

  for (const day of [1, 2]) await db.add({ type: "Visited", subject: "a", metadata: { day } });
  await until(() => other.head === 2);
  assert.deepEqual(live.rows, [{ id: "a", days: [new Date(1), new Date(2)] }]);
  await other.undo();
  await until(() => db.canRedo);
  assert.deepEqual(await db.query({ view: "visits" }), [{ id: "a", days: [new Date(1)] }]);
});

test("a local application has no server, and others have no undo", async (context) => {
  const folder = new Folder(context);
  const db = await folder.open();
  await assert.rejects(db.follow("http://127.0.0.1:1"), { code: "follow-refused" });
  await assert.rejects(add(db, 1, { post: assert.fail }), { code: "argument-invalid" });

  const other = await folder.open({ local: false });
  for (const call of ["undo", "redo", "export"]) await assert.rejects(other[call](), { code: "not-local" });
});
