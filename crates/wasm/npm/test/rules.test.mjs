// Tests the context of deciders, the schemas of commands, and that the server has the last word.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import * as v from "valibot";
import { z } from "zod";

import { Network, until } from "./network.mjs";
import { event, Server } from "./server.mjs";
import { tokenOf, tracker } from "./tracker.mjs";

const inPackage = (file) => import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)));
const { Engine, Everview, init } = await inPackage("everview.js");
const { defineApp } = await inPackage("app.js");
await init();

const time = "2026-01-02T03:04:05.000Z";
const post = async () => "posted";
const decider = (decide) => ({ source: "/t", initial: () => [], evolve: (all, one) => [...all, one], decide });

/** Returns the data of the events that are predicted for a stream. */
const shown = async (db, stream) => (await db.events(stream)).filter((it) => it.isPending).map(({ data }) => data);

async function opened(context, options) {
  const db = await Everview.open(options);
  context.after(() => db.close());
  return db;
}

async function behindNetwork(context, url) {
  const network = await new Network().open(url);
  context.after(network.close);
  return network;
}

const NAMES = { names: { key: "data.title", on: { Named: { set: { n: "data.n" } } } } };
const UPCASTERS = { "Named.v1": { to: "Named", rename: { name: "title" } } };
const look = decider({
  Look: (events, { key }, { row, rows: _, ...context }) => [
    { type: "Saw", data: { events, row: row("names", key), context } },
  ],
});

test("a decider gets its context, and upcast events, also in a fork", () => {
  const old = { ...event("1", "Named.v1", "a", { name: "x", n: 1 }), time, everviewuser: "ann" };
  const lines = [old, event("2", "Named", "b", { title: "x", n: 2 })].map((one) => JSON.stringify(one));
  const command = (key) => ({ type: "Look", stream: "a", data: '{"key":"x"}', key });
  const first = { version: 1, time, user: { id: "ann" } };
  const context = { user: { id: "$anonymous" }, time, stream: "a" };
  const seen = { type: "Named", data: { title: "x", n: 1 } };
  for (const given of [defineApp({ deciders: [look] }).deciders[0], look]) {
    const engine = new Engine(JSON.stringify({ views: NAMES, upcasters: UPCASTERS }));
    engine.registerDecider(given);
    engine.read(Buffer.from(lines.join("\n")));
    const saw = (n) => ({ events: [{ ...first, ...seen }], row: { title: "x", n }, context });

    const fork = engine.forkWith(1, command("f"), Date.parse(time));
    assert.deepEqual([JSON.parse(fork.event(2).data), engine.position], [saw(1), 2]);
    engine.seek(0);
    engine.dispatch(command("k"), Date.parse(time));
    assert.deepEqual(JSON.parse(engine.event(3).data), saw(2));

    // The kept state must not outlive the upcasters.
    engine.define(JSON.stringify({ views: NAMES }));
    engine.dispatch(command("l"), 0);
    assert.equal(JSON.parse(engine.event(4).data).events[0].type, "Named.v1");
  }
});

test("a field that an event or a command would lose fails the command, also without `events`", async (context) => {
  const validate = ({ n }) => ({ value: { n } });
  const decide = { Flat: (_, { n }) => [{ type: "Named", n }], Name: (_, data) => [{ type: "Named", data }] };
  const commands = { Flat: { "~standard": { validate } }, Name: { "~standard": { validate } } };
  const app = defineApp({ views: NAMES, commands, deciders: [decider(decide)] });
  const db = await opened(context, { app, local: true });
  const plain = await opened(context, { views: NAMES, deciders: [decider(decide)], local: true });

  for (const page of [db, plain]) {
    await assert.rejects(page.send("Flat", "a", { n: 1 }), { code: "command-undecided", message: /found `n`/ });
  }
  await assert.rejects(db.send("Name", "a", { n: 1, title: "x" }), { code: "command-invalid", field: "title" });
  assert.deepEqual([db.head, plain.head], [0, 0]);
});

test("a value that JSON would lose is refused in a decided event, in a command and by `add`", async (context) => {
  const values = [
    Number.NaN,
    1 / 0,
    new Date(""),
    new Set([1]),
    new Map([[1, 2]]),
    new Blob(["a"]),
    new ArrayBuffer(1),
  ];
  const Put = (_, at) => [{ type: "Named", data: { title: "x", n: values[at] ?? null, id: 1n, more: {} } }];
  const db = await opened(context, { views: NAMES, deciders: [decider({ Put })], local: true });

  const message = /JSON cannot hold .* in `(list.0.|(0.)?data.)?n`/;
  const refusal = { code: "argument-invalid", message };
  for (const [at, n] of values.entries()) {
    const named = { type: "Named", data: { title: "x", n } };
    await assert.rejects(db.send("Put", "a", at), { code: "command-undecided", message });
    await assert.rejects(db.send("Put", "a", { list: [{ n }] }), refusal);
    await assert.rejects(db.send("Put", "a", {}, { expect: named }), refusal);
    await assert.rejects(db.add(named), refusal);
  }
  await db.send("Put", "a", values.length);
  assert.equal(db.head, 1);
});

test("a page refuses a view or an upcaster that names what the schemas of events lack", async () => {
  const input = () => ({ type: "object", properties: { title: {}, n: {} } });
  const events = { Named: { "~standard": { validate: (value) => ({ value }), jsonSchema: { input } } } };
  const viewOn = (on) => ({ views: { names: { key: "subject", on } } });
  for (const [parts, message] of [
    [viewOn({ Named: { add: { n: "data.m + 1" } } }), /on.Named.add.n: the event has no field `data.m`/],
    [viewOn({ Nmaed: {} }), /found `Nmaed`/],
    [{ upcasters: { "Named.v1": { to: "Named", rename: { name: "titel" } } } }, /no field `titel`/],
  ]) {
    const app = defineApp({ events, views: NAMES, ...parts });
    await assert.rejects(Everview.open({ app, local: true }), { code: "definitions-invalid", message });
  }
});

test("a missing key finds no row, and a row that cannot be read gives no decision", () => {
  const views = { ...NAMES, groups: { sql: "SELECT n, COUNT(*) AS count FROM names GROUP BY n" } };
  const engine = new Engine(JSON.stringify({ views }));
  const Find = (_, { view, key }, { row }) => ({ rejected: String(row(view, key)?.count) });
  engine.registerDecider(decider({ Find }));
  engine.read(Buffer.from(JSON.stringify(event("1", "Named", "a", { title: "x", n: null }))));
  const find = (view, key) =>
    engine.dispatch({ type: "Find", stream: "a", data: JSON.stringify({ view, key }), key: "k" }, 0).reason;

  assert.deepEqual([find("groups", null), find("groups", undefined)], ["1", "undefined"]);
  for (const wrong of [
    ["nmaes", "x"],
    ["names", ["x", "y"]],
    ["names", {}],
  ]) {
    assert.throws(() => find(...wrong), { code: "dispatch-failed" });
  }
});

for (const [library, schema] of Object.entries({
  zod: z.object({ lines: z.array(z.object({ n: z.string().transform(Number) })) }),
  valibot: v.object({ lines: v.array(v.object({ n: v.pipe(v.string(), v.transform(Number)) })) }),
})) {
  test(`${library} checks data before it is shown or sent, and deciders get its output`, async (context) => {
    const deciders = [decider({ Add: (_, data) => [{ type: "Added", data }] })];
    const app = defineApp({ commands: { Add: schema, Other: schema }, deciders });
    const db = await opened(context, { app });
    const invalid = { code: "command-invalid", field: "lines.1.n", message: /cannot be read: field `lines.1.n`: / };
    const [good, bad] = [{ lines: [{ n: "1" }] }, { lines: [{ n: "1" }, { n: 2 }] }];

    await assert.rejects(db.send("Add", "a", bad, { post: assert.fail }), invalid);
    await assert.rejects(db.send("Other", "a", bad, { expect: { type: "Added" } }), invalid);
    await assert.rejects(db.send("Add", "a", null), { code: "command-invalid", field: "", reason: /^Invalid \w+: / });
    assert.deepEqual([db.head, db.pending], [0, []]);
    assert.deepEqual(await db.send("Add", "a", good, { post: async ({ data }) => data }), { lines: [{ n: "1" }] });
    assert.deepEqual(await shown(db, "a"), [{ lines: [{ n: 1 }] }]);

    const engine = new Engine();
    engine.registerDecider(app.deciders[0]);
    assert.throws(() => engine.dispatch({ type: "Add", stream: "a", data: JSON.stringify(bad), key: "k" }, 0), invalid);
  });
}

test("an asynchronous schema is refused", async (context) => {
  assert.throws(() => defineApp({ commands: { Add: v.objectAsync({}) } }), /no asynchronous schema.*`Add`/);
  const db = await opened(context, { app: defineApp({ commands: { Add: z.any().refine(async () => true) } }) });
  await assert.rejects(db.send("Add", "a", {}, { post }), { code: "command-undecided", message: /asynchronous/ });
});

test("the field that a server refuses is in the error", async (context) => {
  const server = await new Server("--example", "0.01").start();
  context.after(() => server.end());
  const db = await opened(context, {});
  await db.follow(server.url);

  await assert.rejects(db.send("PlaceOrder", "o", { customer: "ann", region: 1 }), {
    code: "command-invalid",
    field: "region",
    reason: /^expected /,
  });
});

/** An application for the node of `tracker`, which has the issue `x` outside ann's slice. */
const app = defineApp({
  deciders: [
    decider({
      Link: (_, { to }, { row }) => (row("issues", to) ? [{ type: "Linked" }] : { rejected: "no such issue" }),
      Claim: (_, { name }, { row }) => (row("issues", name) ? { rejected: "taken" } : [{ type: "Claimed" }]),
      Peek: (_, __, { row }) => (row("secrets", "a") ? [] : { rejected: "no secret" }),
      Sign: (_, __, { user }) => [{ type: "Signed", data: user }],
    }),
  ],
});

test("a posted command is refused here only while all events are here", async (context) => {
  const network = await behindNetwork(context, (await tracker(context)).url);
  const [whole, slice] = [await opened(context, { app }), await opened(context, { app })];
  const following = whole.follow(network.url, { token: tokenOf("eve", "writer") });
  /** Returns what is shown while a command is posted. The post fails, so nothing waits for events. */
  const whilePosted = (db, type, data) =>
    db.send(type, "a", data, { post: async () => Promise.reject(await shown(db, "a")) }).catch((thrown) => thrown);

  const early = whole.send("Link", "a", { to: "none" }, { post: () => Promise.reject("posted") });
  await assert.rejects(early, (thrown) => thrown === "posted");
  await Promise.all([following, slice.follow(network.url, { token: tokenOf("ann") })]);
  await until(() => whole.connection.status === "live");
  assert.equal((await whilePosted(whole, "Link", { to: "none" })).code, "command-rejected");
  assert.deepEqual(await whilePosted(whole, "Peek", {}), []);
  assert.deepEqual(await whilePosted(slice, "Link", { to: "x" }), []);
  assert.deepEqual(await whilePosted(slice, "Link", { to: "b" }), [{}]);
  network.leave();
  await until(() => whole.connection.status !== "live");
  assert.deepEqual(await whilePosted(whole, "Link", { to: "none" }), []);
});

test("the server is asked whatever was predicted, and a wrong prediction is taken back", async (context) => {
  const network = await behindNetwork(context, (await tracker(context)).url);
  const db = await opened(context, { app });
  await db.follow(network.url, { token: tokenOf("ann") });
  network.leave();

  // This node has no deciders, so it refuses each command.
  const commands = Object.entries({ Link: { to: "x" }, Peek: {}, Claim: { name: "x" } });
  const sent = commands.map(([type, data]) => db.send(type, "a", data).catch(({ code }) => code));
  await until(() => db.pending.length === 3);
  assert.deepEqual(await shown(db, "a"), [{}]);
  network.isAway = false;

  assert.deepEqual(await Promise.all(sent), Array(3).fill("command-unknown"));
  assert.deepEqual(await shown(db, "a"), []);
});

test("the user is not guessed, and is known offline from the storage", async (context) => {
  const { url, folder } = await tracker(context);
  const network = await behindNetwork(context, url);
  const options = { app, keep: { user: "ann", folder: join(folder, "kept") } };
  const first = await opened(context, options);
  network.leave();
  await assert.rejects(first.follow(network.url, { token: tokenOf("ann") }));
  await first.send("Sign", "a", {}, { post });
  assert.deepEqual(await shown(first, "a"), []);
  network.isAway = false;
  await first.follow(network.url, { token: tokenOf("ann") });
  first.close();
  network.leave();

  const second = await opened(context, options);
  await second.follow(network.url, { token: tokenOf("ann") });
  second.send("Sign", "a").catch(() => undefined);
  await until(() => second.pending.length === 1);

  assert.deepEqual(await shown(second, "a"), [{ id: "ann" }]);
});
