// Tests tabs of several releases that share a local log.

import assert from "node:assert/strict";
import { test } from "node:test";

import * as v from "valibot";

import { until } from "../network.mjs";
import { Folder, projection } from "./folder.mjs";

const OUTDATED = { code: "stream-outdated", message: /later release.*reload the page/ };
const decider = (decide) => ({ source: "/budget", initial: () => 0, evolve: (count) => count + 1, decide });
const writing = (type) => (_, data) => [{ type, data }];

/** The first release has `euros`, and the second has `cents`, locks and an extra field. */
function release(field, more = {}) {
  const Copy = (_, { from }, { row }) => [{ type: "Spent", data: { [field]: row("spendings", from)[field] } }];
  const Share = (_, { to }) => [{ type: "Noted", stream: to }];
  const events = { Spent: v.object({ [field]: v.number() }), Noted: v.object({}), ...more.events };
  const commands = Object.fromEntries(Object.keys(events).map((type) => [`Write${type}`, writing(type)]));
  const key = ({ subject }) => subject;
  return {
    views: {
      spendings: projection({ key, events: ["Spent"], evolve: (_, { data }) => data, columns: [field] }),
      total: { sql: `SELECT SUM(${field}) AS sum FROM spendings` },
      notes: { key: "subject", on: { Noted: {} } },
    },
    events,
    upcasters: more.upcasters,
    writes: { Share: "any-group" },
    deciders: [decider({ ...commands, Copy, Share })],
  };
}
const first = release("euros");
const second = release("cents", {
  events: { Locked: v.object({}), Noted: v.object({ text: v.optional(v.string()) }) },
  upcasters: { "Spent.v1": { to: "Spent", compute: { cents: "data.euros * 100" }, remove: ["euros"] } },
});

test("an old tab refuses commands on the streams and rows of a later release, also after a rollback", async (context) => {
  const folder = new Folder(context);
  const old = await folder.open({ app: first });
  const total = old.live({ view: "total" });
  await old.send("WriteSpent", "tea", { euros: 5 });
  const newer = await folder.open({ app: second });
  await newer.send("WriteSpent", "sofa", { cents: 100_000 });
  await until(() => old.head === 2);
  assert.deepEqual([total.isCurrent, old.connection.outdated], [false, { views: ["total"], commands: [] }]);

  for (const db of [old, await folder.open({ app: first })]) {
    await assert.rejects(db.query({ view: "total" }), { code: "row-stale", message: /later release/ });
    await assert.rejects(db.send("WriteSpent", "sofa", { euros: 1 }), OUTDATED);
    await assert.rejects(db.send("Share", "tea", { to: "sofa" }), OUTDATED);
    await assert.rejects(db.send("Copy", "jam", { from: "sofa" }), {
      code: "command-undecided",
      message: /later release/,
    });
    await db.send("Copy", "jam", { from: "tea" });
    assert.deepEqual(await db.query({ view: "notes" }), []);
  }
  await newer.export();
  assert.deepEqual([await newer.query({ view: "total" }), newer.connection], [[{ sum: 101_000 }], undefined]);
});

test("an unknown type stops commands on its stream and outdates no view, and an extra field does neither", async (context) => {
  const folder = new Folder(context);
  const old = await folder.open({ app: first });
  const newer = await folder.open({ app: second });
  await newer.send("WriteNoted", "tea", { text: "green" });
  await newer.send("WriteLocked", "sofa");

  await old.send("WriteSpent", "tea", { euros: 5 });
  assert.deepEqual([await old.query({ view: "total" }), old.connection], [[{ sum: 5 }], undefined]);
  await assert.rejects(old.send("WriteSpent", "sofa", { euros: 1 }), OUTDATED);
  assert.deepEqual(old.connection.outdated, { views: [], commands: ["WriteSpent"] });
});

test("an imported file is judged as history", async (context) => {
  const newer = await new Folder(context).open({ app: second });
  await newer.send("WriteSpent", "sofa", { cents: 100 });
  for (const options of [{}, { keep: undefined }]) {
    const old = await new Folder(context).open({ app: first, ...options });
    await old.add(await newer.export());
    await assert.rejects(old.query({ view: "total" }), { code: "row-stale" });
    await old.undo();
    assert.deepEqual(await old.query({ view: "spendings" }), []);
  }
});

test("undo ends the doubt, and redo in the old tab brings it back", async (context) => {
  const folder = new Folder(context);
  const old = await folder.open({ app: first });
  await (await folder.open({ app: second })).send("WriteSpent", "sofa", { cents: 100 });
  await old.undo();
  assert.deepEqual([await old.query({ view: "spendings" }), old.connection], [[], undefined]);
  await old.redo();
  await assert.rejects(old.send("WriteNoted", "sofa"), OUTDATED);
  await old.undo();
  await old.send("WriteNoted", "sofa");
});

test("the steps of a later release are known from the cache too", async (context) => {
  const folder = new Folder(context);
  (await folder.open({ app: first })).close();
  const newer = await folder.open({ app: second });
  await newer.send("WriteLocked", "sofa");
  await Promise.all(Array.from({ length: 256 }, (_, at) => newer.send("WriteNoted", `note-${at}`)));
  await until(() => folder.files("events").length > 1);

  await assert.rejects((await folder.open({ app: first })).send("WriteNoted", "sofa"), OUTDATED);
});

test("a later release reads and decides after types that it has dropped, and after data that it has tightened", async (context) => {
  const folder = new Folder(context);
  const old = await folder.open({ app: second });
  const events = { Spent: v.object({ cents: v.pipe(v.number(), v.minValue(0)) }) };
  const newer = await folder.open({ app: release("cents", { events }) });
  await old.send("WriteLocked", "sofa");
  await old.send("WriteSpent", "sofa", { cents: -1 });

  await newer.send("WriteNoted", "sofa");
  assert.deepEqual([await newer.query({ view: "total" }), newer.connection], [[{ sum: -1 }], undefined]);
});

test("without schemas, a type is known if a view names it or the release has written it", async (context) => {
  const appWith = (...types) => ({
    views: { notes: { key: "subject", on: { Noted: {} } } },
    deciders: [decider(Object.fromEntries(types.map((type) => [type, writing(type)])))],
  });
  const folder = new Folder(context);
  const old = await folder.open({ app: appWith("Noted", "Seen") });
  const newer = await folder.open({ app: appWith("Noted", "Seen", "Held") });
  await old.send("Seen", "first");
  for (const type of ["Noted", "Seen", "Held"]) await newer.send(type, type);

  for (const stream of ["Noted", "Seen"]) await old.send("Noted", stream);
  await assert.rejects(old.send("Noted", "Held"), OUTDATED);
});
