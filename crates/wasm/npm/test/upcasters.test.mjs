// An old log with upcasters gives every reader what the same log in the latest version gives it.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { history, moduleOf, STREAMS, STYLES, wallet } from "./histories.mjs";
import { Everview, inPackage, member, Site } from "./ledger.mjs";
import { until } from "./network.mjs";
import { EVERVIEW, Project } from "./project.mjs";
import { event, Server } from "./server.mjs";
import { tokenOf } from "./tracker.mjs";

const { defineApp } = await inPackage("app.js");

const FULL = Boolean(process.env.EVERVIEW_FULL);
const FIRST_SEED = FULL ? Date.now() % 1_000_000 : 0;
const RELEASED = join(import.meta.dirname, "../../../../tests/fixtures/released");

async function open(context, options) {
  const db = await Everview.open(options);
  context.after(() => db.close());
  return db;
}

/** Returns what the views and the deciders of a page without a node make of a log. */
async function readInPage(settings, log) {
  const db = await Everview.open({ app: defineApp(wallet(settings)) });
  await db.add(log);
  const seen = { spent: await db.query({ view: "spent" }), states: [] };
  // The page's prediction shows while the command is posted.
  const post = async () => seen.states.push(await db.query({ view: "states" }));
  for (const stream of STREAMS) await db.send("Tell", stream, {}, { post });
  db.close();
  return seen;
}

/** Returns what a node, its reactions and its followers make of a log. */
async function readOnNode(context, settings, log) {
  const site = await Site.open(context);
  assert.equal((await site.ask("PUT", "/app", moduleOf(settings))).detail, undefined);
  const admin = tokenOf("root", "admin");
  const headers = { authorization: `Bearer ${admin}`, "content-type": "application/json" };
  assert.ok((await fetch(`${site.server.url}/events`, { method: "POST", headers, body: JSON.stringify(log) })).ok);
  const rows = async (view) => (await site.ask("GET", `/views/${view}`)).rows;
  for (const stream of STREAMS) await site.ask("POST", `/commands/Tell?stream=${stream}`, "{}");
  await until(async () => (await rows("receipts")).length === (await rows("spent")).length);
  const followed = async (path, token, options) => {
    const db = await open(context, options);
    await db.follow(site.server.url + path, { token });
    assert.equal(db.reloads, 0);
    return db.query({ view: "spent" });
  };
  return {
    spent: await rows("spent"),
    states: await rows("states"),
    receipts: await rows("receipts"),
    filtered: await followed("/events?type=Spent", admin, {}),
    filteredWithApp: await followed("/streams/a/events?type=Spent", admin, { app: wallet(settings) }),
    slice: await followed("", member(), { app: wallet(settings) }),
  };
}

for (const [index, style] of STYLES.entries()) {
  test(`a page reads old events like new ones, if they tell their version by ${style}`, async () => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + (FULL ? 100 : 4); seed += 1) {
      const { logs, settings } = history(seed, style);
      const expected = await readInPage(settings.latest, logs.latest);
      assert.equal(expected.spent.length, logs.latest.length);
      assert.match(expected.states[0][0].state, /"cents"/);
      assert.deepEqual(await readInPage(settings.old, logs.old), expected, `seed ${seed}`);
    }
  });

  test(`a node and its followers read old events like new ones, if they tell their version by ${style}`, async (context) => {
    const seed = FIRST_SEED + index;
    const { logs, settings } = history(seed, style);
    const [found, expected] = await Promise.all(
      ["old", "latest"].map((log) => readOnNode(context, settings[log], logs[log])),
    );
    assert.deepEqual(
      [expected.filtered.length, expected.slice.length, expected.states.length],
      [logs.latest.length, logs.latest.filter(({ subject }) => subject !== "c").length, STREAMS.length],
    );
    for (const reader of Object.keys(expected)) {
      assert.deepEqual(found[reader], expected[reader], `${reader}, seed ${seed}`);
    }
  });
}

test("everview/testing reads old events like new ones", async (context) => {
  const project = new Project(context);
  const { TestApp } = await import(pathToFileURL(join(project.folder, "node_modules/everview/testing.js")));
  const { logs, settings } = history(FIRST_SEED, "fields");
  const read = async (log) => {
    project.write(`${log}.js`, moduleOf(settings[log]));
    const app = await TestApp.open(join(project.folder, `${log}.js`), { users: { ann: { groups: ["flat"] } } });
    context.after(() => app.close());
    await app.given(...logs[log].map(({ type, subject, data }) => ({ type, stream: subject, data })));
    return [await app.as("ann").send("Tell", "a", {}), await app.as("ann").rows("sums")];
  };
  assert.deepEqual(await read("old"), await read("latest"), `seed ${FIRST_SEED}`);
});

const SPENT = '[views.spent]\nkey = "subject"\non.Spent.add.cents = "data.cents"\n';
const RENAMED = `${SPENT}[upcasters.Expense]\nto = "Spent"\n`;

async function startNode(context) {
  const server = await new Server().start();
  context.after(() => server.end());
  const put = async (path, body) => assert.ok((await fetch(server.url + path, { method: "PUT", body })).ok);
  return { server, put };
}

test("a filter gets the older events when an upcaster comes, also with kept events", async (context) => {
  const { server, put } = await startNode(context);
  await put("/definitions", SPENT);
  await server.post(event("1", "Expense", "ann", { cents: 900 }), event("2", "Spent", "ann", { cents: 100 }));
  const keep = { user: "ann", folder: new Project(context).folder };
  const follow = async (options, cents) => {
    const db = await open(context, options);
    await db.follow(`${server.url}/events?type=Spent`);
    await until(async () => db.connection.status === "live" && (await centsOf(db)) === cents);
    return db;
  };
  const centsOf = async (db) => (await db.query({ view: "spent" }))[0]?.cents;

  (await follow({ views: SPENT, keep }, 100)).close();
  // A visit loads nothing anew once an earlier one has stored the older events.
  await until(async () => {
    const db = await follow({ views: RENAMED, keep }, 1_000);
    const { reloads } = db;
    db.close();
    return reloads === 0;
  });

  const withNodesViews = await follow({}, 100);
  await put("/definitions", RENAMED);
  await until(async () => (await centsOf(withNodesViews)) === 1_000);
});

/** `amount` was the price, and new events may use it for the number of pieces. */
function shop({ readsAmount = true, ...parts } = {}) {
  const set = { cents: "data.cents", currency: "data.currency", ...(readsAmount && { pieces: "data.amount" }) };
  return {
    upcasters: { "Placed.v1": { to: "Placed", rename: { amount: "cents" }, default: { currency: "'EUR'" } } },
    views: { orders: { key: "subject", on: { Placed: { set } } } },
    deciders: [{ source: "/shop", initial: () => null, evolve: (state) => state, decide: { Place: () => [] } }],
    ...parts,
  };
}

const ORDERS = [
  event("1", "Placed.v1", "numbered", { amount: 900 }),
  event("2", "Placed", "both", { cents: 2500, amount: 2, currency: "NOK" }),
  event("3", "Placed", "only-old", { amount: 3, currency: "NOK" }),
  event("4", "Placed", "no-default", { cents: 4 }),
  { ...event("5", "Placed", "imported-both", { cents: 5, amount: 1, currency: "NOK" }), source: "file" },
  { ...event("6", "Placed", "imported-old", { amount: 6, currency: "NOK" }), source: "file" },
];

const summary = (rows) =>
  ORDERS.map(({ subject }) => rows.find((row) => row.subject === subject))
    .map(({ cents, currency }) => `${cents} ${currency}`)
    .join(", ");

const askedByPage = async (db) => (await db.ignored()).filter((notice) => notice.includes("`version`"));

const BY_FIELDS = "900 EUR, 2500 NOK, 3 NOK, 4 EUR, 5 NOK, 6 NOK";
const BY_NUMBER = "900 EUR, 2500 NOK, null NOK, 4 null, 5 NOK, null NOK";
const NUMBERED = { "Placed.v1": { ...shop().upcasters["Placed.v1"], version: "NULL" } };
const built = (release) => readFileSync(join(RELEASED, release, "upcasting-shop.bundle"), "utf8");
const moduleWith = (parts) => `export default (${shop})(${JSON.stringify(parts)});`;
const ordersOf = async (server) => summary((await (await fetch(`${server.url}/views/orders`)).json()).rows);

for (const [name, parts, rows, notice] of [
  ["an application that uses an old field again", {}, BY_FIELDS, /with `amount` is old/],
  ["an application without deciders", { readsAmount: false, deciders: [] }, BY_FIELDS, /with `amount` and `cents`/],
  ["an application with conversions", { readsAmount: false, conversions: {} }, BY_FIELDS, /with `amount` and `cents`/],
  ["an application with a version", { upcasters: NUMBERED }, BY_NUMBER],
  ["a module of 19b6db7", built("19b6db7"), BY_FIELDS, /with `amount` and `cents`/],
  ["a module of c269da46", built("c269da46"), BY_FIELDS, /with `amount` and `cents`/],
]) {
  test(`${name} has the one rule for old events, and a node asks for a version where its log needs one`, async (context) => {
    const { server, put } = await startNode(context);
    const isBuilt = typeof parts === "string";
    await put("/app", isBuilt ? parts : moduleWith(parts));
    const asked = async () => (await server.views()).notices.filter((text) => text.includes("`version`"));
    await server.post(ORDERS[0], event("0", "Placed", "new", { cents: 1, currency: "NOK" }));
    // A node has the notices of its module when it decides the module's commands.
    await fetch(`${server.url}/commands/Place?stream=a`, { method: "POST", body: "{}" });
    assert.deepEqual(await asked(), []);

    await server.post(...ORDERS.slice(1));

    assert.equal(await ordersOf(server), rows);
    await until(async () => (await asked()).length === (notice ? 1 : 0));
    const found = await asked();
    if (notice) assert.match(found[0], notice);
    await until(() => found.every((text) => server.log.includes(text)));
    if (isBuilt) return;
    const app = defineApp(shop(parts));
    const { views, upcasters } = app;
    const db = await open(context, { app });
    assert.deepEqual(await askedByPage(db), parts.readsAmount === false ? [] : found);
    for (const page of [db, await open(context, { views, upcasters })]) {
      await page.add(ORDERS);
      assert.equal(summary(await page.query({ view: "orders" })), rows);
    }
    await db.define({ views: { ...views, more: { sql: "SELECT 1 AS one FROM orders" } }, upcasters });
    assert.equal(summary(await db.query({ view: "orders" })), rows);
  });
}

test("an upcaster that rewrites a field in place needs a version in a build, a page and a node", async (context) => {
  const { server } = await startNode(context);
  const project = new Project(context);
  const message = /`Placed.v1` rewrites `cents` in place.*give it a `version`/;
  for (const steps of [
    { compute: { cents: "data.cents * 100" } },
    { compute: { cents: "data.cents * 100" }, remove: ["in_euros"] },
    { rename: { gross: "cents", cents: "gross" } },
    { split: { cents: { by: " ", into: ["cents", "currency"] } } },
  ]) {
    const parts = (version) => ({ upcasters: { "Placed.v1": { to: "Placed", ...steps, version } } });
    const deploy = (version) => fetch(`${server.url}/app`, { method: "PUT", body: moduleWith(parts(version)) });
    project.write("app.ts", moduleWith(parts()));

    assert.match(project.run([EVERVIEW, "build", "app.ts"], 1), message);
    await assert.rejects(Everview.open({ app: shop(parts()) }), { code: "definitions-invalid", message });
    assert.match((await (await deploy()).json()).detail, message);
    assert.ok((await deploy("NULL")).ok);
  }
  project.write("app.js", project.read("app.ts"));
  const refusing = new Server("--app", join(project.folder, "app.js"));
  context.after(() => refusing.end());
  await assert.rejects(refusing.start(), message);
});

test("a module keeps the `version` of its deployment when another release starts with its file", async (context) => {
  const project = new Project(context);
  project.write("app.js", moduleWith({}));
  const server = await new Server("--app", join(project.folder, "app.js")).start();
  context.after(() => server.end());
  const get = async (path) => (await fetch(server.url + path)).json();
  await server.post(...ORDERS);
  // This leaves what a release with another rule would have left.
  const body = JSON.stringify({ ...(await get("/definitions/versions/1")), upcasters: NUMBERED });
  assert.ok((await fetch(`${server.url}/definitions`, { method: "PUT", body })).ok);
  await until(async () => (await get("/definitions/versions")).in_use === 2);
  const [{ hash }] = (await get("/definitions/versions")).versions;
  await server.kill();
  writeFileSync(join(server.dataFolder, "views.read"), hash);

  await server.start();

  assert.equal(await ordersOf(server), BY_NUMBER);
  assert.match(server.log, /keeps the definitions of its deployment/);
});

test("an imported row with both columns is old if the new one is empty", async (context) => {
  const db = await open(context, { app: defineApp(shop({ readsAmount: false })) });
  const row = (id, data) => ({ ...event(id, "Placed", id, { currency: "NOK", ...data }), source: "file" });
  await db.add([row("old", { amount: 2, cents: null }), row("recent", { amount: null, cents: 3 })]);

  const rows = await db.query({ view: "orders", orderBy: "subject" });
  assert.deepEqual(
    rows.map(({ cents }) => cents),
    [2, 3],
  );
});

test("the build asks for a version if the application suggests that an event could be old or new", (context) => {
  const project = new Project(context);
  const warnings = (parts) => {
    project.write("app.ts", `export default (${shop})(${JSON.stringify(parts)});`);
    return project.run([EVERVIEW, "build", "app.ts"]).match(/with(out)? `\w+`(?=.*give it a `version`)/g);
  };
  assert.deepEqual(warnings({}), ["with `amount`"]);
  assert.equal(warnings({ readsAmount: false }), null);
});
