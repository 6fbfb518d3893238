// Tests that objects and lists in rows reach programs as such, whichever way they come.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { until } from "./network.mjs";
import { event, Server } from "./server.mjs";
import { tokenOf, tracker } from "./tracker.mjs";

const inPackage = (file) => import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)).href);
const { Engine, Everview, init } = await inPackage("everview.js");
const { Rows, fetchRows } = await inPackage("rows/index.js");
await init();

const list = "json_group_array(json_object('integer', n, '__proto__', note))";
const views = {
  lines: { key: ["subject", "data.sku"], on: { Added: { set: { n: "data.n", note: "'[1]'" } } } },
  orders: { sql: `SELECT subject, ${list} AS lines, MAX(note) AS note FROM lines GROUP BY subject` },
};
const line = (n) => Object.fromEntries(Object.entries({ integer: n }).concat([["__proto__", "[1]"]]));
const added = (id, subject, n) => event(id, "Added", subject, { sku: id, n });

const folder = join(process.env.CONSUMER, "nested");
mkdirSync(folder, { recursive: true });
const run = (command, ...values) => spawnSync(command, values, { cwd: folder, encoding: "utf8" });
const everview = (...values) => run(process.execPath, "../node_modules/.bin/everview", ...values);
writeFileSync(join(folder, "views.json"), JSON.stringify({ views }));

test("the engine gives objects and lists with exact numbers, and other texts stay texts", () => {
  const engine = new Engine(JSON.stringify({ views }));
  const subscription = engine.subscribe({ view: "orders" });
  const events = [added("1", "a", "@9007199254740993"), added("2", "a", "@0.333333333333333333"), added("3", "a", 1.5)];
  engine.read(Buffer.from(events.map((one) => JSON.stringify(one).replace(/"@(.*?)"/, "$1")).join("\n")));
  const lines = [9007199254740993n, 1 / 3, 1.5].map(line);

  for (const row of [
    engine.rows("orders").rows[0],
    engine.row("orders", ["a"]),
    engine.query({ view: "orders" }).rows[0],
    engine.queryAt(3, { view: "orders" }).rows[0],
    engine.deltas("orders")[0].after,
    engine.poll(subscription).deltas[0].after,
    engine.diff("orders", 3, 0).deltas[0].before,
    engine.history("orders", ["a"]).written.find(({ position }) => position === 3).delta.after,
  ]) {
    assert.deepEqual(row, ["a", lines, "[1]"]);
  }
  assert.deepEqual(engine.aggregate({ view: "lines" }, `MAX(note), ${list}`).rows, [["[1]", lines]]);
  assert.deepEqual(engine.columnTypes("orders"), ["any", "json", "any"]);
});

test("a node gives them to pages and as JSON, and rows that stay are the same objects", async (context) => {
  const server = await new Server("--views", join(folder, "views.json")).start();
  const [db, rows] = [await Everview.open(), new Rows(server.url)];
  context.after(() => Promise.all([db.close(), rows.close(), server.end()]));
  await server.post(added("1", "a", 1), added("2", "b", 2));
  await db.follow(server.url);
  const both = [db.live({ view: "orders" }), rows.live({ view: "orders" })];
  await until(() => both.every((live) => live.rows.length === 2));
  const first = both.map((live) => live.rows[0]);

  await server.post(added("3", "b", 3));
  await until(() => both.every((live) => live.rows[1].lines.length === 2));
  const expected = [
    { subject: "a", lines: [line(1)], note: "[1]" },
    { subject: "b", lines: [line(2), line(3)], note: "[1]" },
  ];
  for (const [at, live] of both.entries()) {
    assert.deepEqual(live.rows, expected);
    assert.equal(live.rows[0], first[at]);
  }
  assert.deepEqual((await (await fetch(`${server.url}/views/orders`)).json()).rows, expected);
  const rendered = new Rows(server.url, { rows: await fetchRows(server.url, [{ view: "orders" }]) });
  assert.deepEqual(rendered.live({ view: "orders" }).rows, expected);
  rendered.close();
});

test("a decider reads them on a node as in a page", async (context) => {
  const app = `
    import { defineApp } from "everview/app";
    const Look = (_, __, { row }) => [{ type: "Saw", data: { n: row("orders", "a").lines[0].integer } }];
    export default defineApp({
      views: ${JSON.stringify(views)},
      deciders: [{ source: "/t", initial: () => 0, evolve: () => 0, decide: { Look } }],
    });`;
  writeFileSync(join(folder, "source.mjs"), app);
  assert.equal(everview("build", "source.mjs", "--out", "app.js").status, 0);
  const server = await new Server("--app", join(folder, "app.js")).start();
  const db = await Everview.open({ app: (await import(pathToFileURL(join(folder, "source.mjs")))).default });
  context.after(() => Promise.all([db.close(), server.end()]));
  await server.post(added("1", "a", 7));
  await db.follow(server.url);

  const sent = db.send("Look", "x");
  assert.deepEqual((await db.events("x"))[0].data, { n: 7 });
  await sent;
  await until(async () => !(await db.events("x"))[0].isPending);
  assert.deepEqual((await db.events("x"))[0].data, { n: 7 });
});

test("a slice follows the members in a list, and has the nested rows of its streams", async (context) => {
  const teams = { key: "subject", on: { Staffed: { set: { users: "data.users" } } } };
  const slices = {
    streams: "SELECT subject, subject AS team FROM teams",
    members: "SELECT value, subject FROM teams, json_each(users)",
  };
  writeFileSync(join(folder, "slices.json"), JSON.stringify({ views: { ...views, teams }, slices }));
  const access = join((await tracker(context)).folder, "access.toml");
  const server = await new Server("--access", access, "--views", join(folder, "slices.json")).start();
  const db = await Everview.open();
  context.after(() => Promise.all([db.close(), server.end()]));
  const headers = {
    "content-type": "application/cloudevents-batch+json",
    authorization: `Bearer ${tokenOf("w", "writer")}`,
  };
  const post = (...events) => fetch(`${server.url}/events`, { method: "POST", headers, body: JSON.stringify(events) });
  const staffed = (id, team, ...users) => event(id, "Staffed", team, { users });
  await post(staffed("1", "a", "bob", "ann"), staffed("2", "b", "bob"), added("3", "a", 1), added("4", "b", 2));
  await db.follow(server.url, { token: tokenOf("ann") });
  const live = db.live({ view: "orders" });
  await until(() => live.isCurrent && live.rows.length > 0);
  assert.deepEqual(live.rows, [{ subject: "a", lines: [line(1)], note: "[1]" }]);

  await post(staffed("5", "a", "bob"), staffed("6", "b", "ann"));
  await until(() => live.rows.length === 1 && live.rows[0].subject === "b");
  assert.deepEqual(live.rows[0].lines, [line(2)]);
});

test("replay writes them as JSON, and generated types name them", () => {
  writeFileSync(join(folder, "events.ndjson"), JSON.stringify(added("1", "a", 1)));
  const { stdout } = run(process.env.EVERVIEW, "replay", "events.ndjson", "--views", "views.json", "--format", "json");
  assert.deepEqual(JSON.parse(stdout).views.orders.rows, [{ subject: "a", lines: [line(1)], note: "[1]" }]);

  assert.equal(everview("types", "views.json", "--out", "types.ts").stderr, "");
  assert.match(readFileSync(join(folder, "types.ts"), "utf8"), /lines: everview.Cells\["json"\];/);
});
