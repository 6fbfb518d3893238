// Each public call refuses an unknown option and an argument of the wrong kind, and names it.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Everview, inPackage } from "./ledger.mjs";

const { connect } = await inPackage("everview.js");
const { defineApp, projection } = await inPackage("app.js");
const { Rows, fetchRows, serializeRows } = await inPackage("rows/index.js");
const { inspect } = await inPackage("devtools.js");
const { trialToken } = await inPackage("trial.js");
const { TestApp } = await inPackage("testing.js");
const { everview } = await inPackage("vite.js");
const svelte = await inPackage("svelte.js");

/** No call gets so far as to ask it. */
const NODE = "http://127.0.0.1:1";

const views = { sums: { key: "subject", on: { Added: { add: { n: "data.n" } } } } };
const query = { view: "sums" };
const added = { type: "Added", subject: "a", data: { n: 1 } };
const pull = () => ({ events: [], hasMore: false });

async function open(context, options) {
  const db = await Everview.open({ views, ...options });
  context.after(() => db.close());
  return db;
}

async function assertRefused(calls) {
  for (const [name, call] of calls) {
    await assert.rejects(
      async () => call(),
      { code: "argument-invalid", message: new RegExp(`\`${name}\``) },
      `${call}`,
    );
  }
}

test("the calls of a client name what is wrong, and change nothing", async (context) => {
  const db = await open(context, { local: true });
  await db.add(added);
  const send = (options) => db.send("Add", "a", {}, options);

  await assertRefused([
    ["options", () => Everview.open("views.toml")],
    ["veiws", () => Everview.open({ veiws: views })],
    ["local", () => Everview.open({ local: "false" })],
    ["app", () => Everview.open({ app: Promise.resolve({}) })],
    ["fodler", () => Everview.open({ keep: { user: "ann", fodler: "kept" } })],
    ["discard", () => Everview.forget("ann", { discard: true })],
    ["type", () => db.send({ type: "Add" }, "a")],
    ["stream", () => db.send("Add", { n: 1 })],
    ["expected", () => send({ expected: added })],
    ["subject", () => send({ expect: [{ type: "Added" }, added] })],
    ["type", () => send({ expect: { data: {} } })],
    ["expect", () => send({ expect: ["Added"] })],
    ["signal", () => send({ signal: new AbortController() })],
    ["options", () => send(new AbortController().signal)],
    ["post", () => send({ post: "/commands" })],
    ["key", () => db.withdraw({ key: "k" })],
    ["key", () => db.dismiss(1)],
    ["events", () => db.add("type,n\nAdded,1\n")],
    ["stream", () => db.add({ type: "Added", stream: "b", data: { n: 1 } })],
    ["where", () => db.query({ ...query, where: { n: 1 } })],
    ["skip", () => db.add(added, { skip: true })],
    ["skipRefused", () => db.add(added, { skipRefused: 1 })],
    ["view", () => db.define({ view: views })],
    ["query", () => db.query("sums")],
    ["order", () => db.live({ ...query, order: "n" })],
    ["where", () => db.query({ ...query, where: ({ n }) => n > 1 })],
    ["limit", () => db.page({ ...query, limit: Number.NaN })],
    ["dates", () => db.live({ ...query, dates: "due" })],
    ["position", () => db.queryAt("1", query)],
    ["total", () => db.aggregate(query, { total: 1 })],
    ["latest", () => db.history("sums", "a", { latest: 1 })],
    ["options", () => db.why("sums", "a", "n", 5)],
    ["from", () => db.diff("sums")],
    ["from", () => db.events("a", { from: 1 })],
    ["position", () => db.seek("1")],
    ["position", () => db.serverPosition()],
    ["time", () => db.seekTime(Date.now())],
    ["listener", () => db.subscribe(query)],
  ]);

  assert.deepEqual([db.head, db.isLive, db.pending], [1, true, []]);
});

test("`follow` names a wrong option or member of a backend", async (context) => {
  const db = await open(context);

  await assertRefused([
    ["url", () => db.follow(undefined)],
    ["options", () => db.follow(NODE, "a token")],
    ["headers", () => db.follow(NODE, { headers: {} })],
    ["pollMs", () => db.follow(NODE, { pollMs: 100 })],
    ["token", () => db.follow(NODE, { token: Promise.resolve("a token") })],
    ["start", () => db.follow(NODE, { start: "last" })],
    ["pollMS", () => db.follow({ name: "bank", pull, pollMS: 100 })],
    ["listen", () => db.follow({ name: "bank", pull, listen: "/changes" })],
    ["poll", () => db.follow({ name: "bank", pull }, { poll: 100 })],
  ]);

  assert.equal(db.connection, undefined);
});

test("the other entry points and the hooks name what is wrong", async (context) => {
  const db = await open(context);
  const decider = { source: "/", initial() {}, evolve() {}, decide: {} };

  await assertRefused([
    ["alsoFromUser", () => defineApp({ deciders: [{ ...decider, alsoFromUser: [] }] })],
    ["strict", () => defineApp({ strict: "yes" })],
    ["column", () => projection({ key() {}, evolve() {}, column: [] })],
    ["tokn", () => new Rows(NODE, { tokn: "a token" })],
    ["order", () => new Rows(NODE).live({ ...query, order: "n" })],
    ["queries", () => fetchRows(NODE, query)],
    ["timeout", () => fetchRows(NODE, [query], { timeout: 1 })],
    ["rows", () => serializeRows(Promise.resolve([]))],
    ["view", () => connect(NODE, { view: "" })],
    ["url", () => inspect(db, { url: NODE })],
    ["roles", () => trialToken("ann", { roles: [] })],
    ["now", () => TestApp.open("app.ts", { now: new Date() })],
    ["group", () => TestApp.open("app.ts", { users: { ann: { group: "a" } } })],
    ["module", () => everview({ module: "app.ts" })],
    ["db", () => svelte.useLive(Promise.resolve(db), query)],
    ["db", () => svelte.useConnection(undefined)],
    ["order", () => svelte.useLive(db, { ...query, order: "n" }).subscribe(() => {})],
  ]);
});

test("an undefined option is left out, and a backend may have members of its own", async (context) => {
  const backend = {
    name: "bank",
    events: [{ ...added, id: "1", cursor: "1" }],
    pull(after) {
      return { events: after ? [] : this.events, hasMore: false };
    },
  };
  const db = await open(context, { keep: undefined, app: undefined });

  await db.follow(backend, { signal: undefined, token: undefined });

  assert.deepEqual(await db.query({ ...query, where: undefined }), [{ subject: "a", n: 1 }]);
});

test("a limit of `Infinity` is none", async (context) => {
  const db = await open(context);
  await db.add(added);
  const limit = Infinity;
  const live = db.live({ ...query, limit });

  const lists = [
    await db.query({ ...query, limit }),
    live.rows,
    (await db.history("sums", "a", { limit })).changes,
    await db.events("a", { limit }),
  ];

  assert.deepEqual(
    lists.map(({ length }) => length),
    [1, 1, 1, 1],
  );
  assert.deepEqual(await db.why("sums", "a", "n", { limit }), await db.why("sums", "a", "n"));
});
