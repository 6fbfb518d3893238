// Tests `Everview` in Node.js, where its engine runs beside the program. EVERVIEW is the command of the server.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { Server, event } from "./server.mjs";

const entry = join(process.env.CONSUMER, "node_modules/everview/everview.js");
const { Engine, Everview, connect, init, sql } = await import(pathToFileURL(entry).href);

const views = { orders: { key: "subject", on: { OrderPlaced: { set: { cents: "data.cents", placed: "time" } } } } };
const placed = (subject, cents, more) => ({ type: "OrderPlaced", subject, data: { cents }, ...more });
const cents = ({ rows }) => Object.fromEntries(rows.map((row) => [row.subject, row.cents]));

async function opened(context, options = { views }) {
  const shop = await Everview.open(options);
  context.after(() => shop.close());
  return shop;
}

/** Waits until a condition holds, which is checked whenever something has changed. */
function until(changing, isReached) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`it does not come to ${isReached}`)), 20_000);
    const look = () => {
      if (!isReached()) return;
      clearTimeout(timer);
      stop();
      resolve();
    };
    const stop = changing.subscribe(look);
    look();
  });
}

test("rows are objects, and the same ones until something has changed", async (context) => {
  const shop = await opened(context);
  const top = shop.live({ view: "orders", orderBy: "cents DESC", limit: 2, dates: ["placed"] });
  let calls = 0;
  top.subscribe(() => (calls += 1));
  assert.deepEqual([top.rows, top.isReady], [[], false]);

  const time = new Date(1_000);
  shop.add(placed("a", 3, { time }));
  await shop.add([placed("b", 2), placed("c", 1)]);
  assert.deepEqual(top.rows, [
    { subject: "a", cents: 3, placed: time },
    { subject: "b", cents: 2, placed: null },
  ]);
  assert.deepEqual([top.isReady, calls], [true, 1]);

  const { rows } = top;
  await shop.add(placed("c", 0));
  assert.equal(top.rows, rows);
  await shop.add(placed("b", 4));
  assert.deepEqual([top.rows[0].subject, top.rows[1] === rows[0], calls], ["b", true, 2]);
  assert.deepEqual(await shop.query({ view: "orders", where: "cents = 0" }), [
    { subject: "c", cents: 0, placed: null },
  ]);
});

test("a SELECT with values is answered once, live and in the past", async (context) => {
  const shop = await opened(context);
  const large = sql`SELECT COUNT(*) AS orders, SUM(cents) AS cents FROM orders WHERE cents > ${1}`;
  const live = shop.live(large);
  await shop.add([placed("a", 3), placed("b", 2), placed("c", 1)]);
  assert.deepEqual(live.rows, [{ orders: 2, cents: 5 }]);

  await shop.add(placed("c", 10));
  assert.deepEqual(live.rows, [{ orders: 3, cents: 15 }]);
  assert.deepEqual(await shop.query(large), live.rows);
  assert.deepEqual(await shop.queryAt(1, { sql: large }), [{ orders: 1, cents: 3 }]);
});

test("a page has the number of all rows that match", async (context) => {
  const shop = await opened(context);
  const second = { view: "orders", where: "cents > 1", orderBy: "cents DESC", offset: 2, limit: 2 };
  const live = shop.live({ ...second, count: true });
  await shop.add([1, 2, 3, 4, 5, 6].map((amount) => placed(`o${amount}`, amount)));
  const page = await shop.page(second);
  assert.deepEqual([cents(page), page.count], [{ o4: 4, o3: 3 }, 5]);
  assert.deepEqual([live.rows, live.count], [page.rows, 5]);

  const { rows } = live;
  await shop.add(placed("o0", 2));
  assert.deepEqual([live.rows === rows, live.count], [true, 6]);
});

test("a query tells of rows that it cannot compute, until it can", async (context) => {
  const shop = await opened(context);
  const query = { view: "orders", where: "6 / cents > 1" };
  const live = shop.live(query);
  await shop.add([placed("a", 0), placed("b", 2)]);
  assert.deepEqual([cents(live), live.leftOut.rows], [{ b: 2 }, 1]);
  assert.match(live.leftOut.reason, /zero/);
  assert.deepEqual((await shop.page(query)).leftOut, live.leftOut);
  await assert.rejects(shop.query(query), { code: "row-stale", message: /the query cannot compute a row.*zero/ });

  await shop.add(placed("a", 1));
  assert.deepEqual([cents(live), live.leftOut], [{ a: 1, b: 2 }, undefined]);
});

test("a live query ends when it is closed", async (context) => {
  const shop = await opened(context);
  const live = shop.live({ view: "orders" });
  live.subscribe(() => undefined)();
  await shop.add(placed("a", 1));
  live.close();
  await shop.add(placed("b", 2));
  assert.deepEqual(cents(live), { a: 1 });
});

test("a seek to the last position that was drawn stays live", async (context) => {
  const shop = await opened(context);
  const live = shop.live({ view: "orders" });
  await shop.add([placed("a", 1), placed("a", 2)]);
  const sought = shop.seek(1);
  assert.deepEqual([shop.position, shop.isLive], [1, false]);
  await sought;
  await shop.add(placed("a", 3));
  assert.deepEqual([cents(live), shop.position, shop.head], [{ a: 1 }, 1, 3]);

  const drawn = shop.head;
  const adding = shop.add(placed("a", 4));
  await shop.seek(drawn);
  await adding;
  await shop.add(placed("a", 5));
  assert.deepEqual([cents(live), shop.position, shop.isLive], [{ a: 5 }, 5, true]);
});

test("events need no id, and mistakes are told", async (context) => {
  const shop = await opened(context);
  const time = "2026-01-02T03:04:05Z";
  const added = await shop.add([placed("a", 1, { time }), placed("a", 1, { time })]);
  assert.deepEqual(added, { accepted: 2, duplicates: 0, refused: 0, refusals: [] });
  await shop.add({ type: "everview.LogTakenOver", subject: "$audit" });
  assert.deepEqual(await shop.ignored(), []);

  const misspelt = await opened(context, {
    views: { orders: { key: "subject", on: { OrderPlacd: { set: { cents: "data.cents" } } } } },
  });
  await misspelt.add(placed("a", 1));
  const told = (await misspelt.ignored()).join("\n");
  assert.match(told, /no event has `OrderPlacd`; there is `OrderPlaced`/);
  assert.match(told, /no view reads events of the type `OrderPlaced`/);
});

test("in development, the console shows mistakes once", async (context) => {
  const { NODE_ENV } = process.env;
  process.env.NODE_ENV = "development";
  context.after(() => (process.env.NODE_ENV = NODE_ENV ?? ""));
  const warn = context.mock.method(console, "warn", () => undefined);
  const shop = await opened(context, { views: { orders: { key: "subject", on: { OrderPlacd: { set: {} } } } } });
  context.mock.timers.enable({ apis: ["setTimeout"] });
  for (let times = 0; times < 2; times += 1) {
    await shop.add(placed("a", 1));
    context.mock.timers.tick(1_000);
    await shop.ignored();
  }
  assert.equal(warn.mock.callCount(), 1);
  assert.match(warn.mock.calls[0].arguments[0], /OrderPlacd/);
});

test("large inputs are read in parts, and in the order in which they were added", async (context) => {
  const shop = await opened(context);
  const many = Array.from({ length: 5_000 }, (_, at) => placed(`o-${at % 10}`, at));
  const lines = new Blob([
    many.map((one, at) => JSON.stringify({ specversion: "1.0", id: `${at}`, source: "/s", ...one })).join("\n"),
  ]);
  const [first, second] = [shop.add(many), shop.add(lines.stream())];
  await shop.add(placed("o-9", -1));
  assert.deepEqual([(await first).accepted, (await second).accepted, shop.head], [5_000, 5_000, 10_001]);
  assert.deepEqual(await shop.query({ view: "orders", where: "cents < 4990" }), [
    { subject: "o-9", cents: -1, placed: null },
  ]);
});

test("views can be functions, and text", async (context) => {
  const customers = {
    key: ["customer"],
    columns: [],
    on: { OrderPlaced: ({ subject }, rows) => rows.set([subject], {}) },
  };
  const total = { sql: "SELECT COUNT(*) AS customers FROM customers" };
  const shop = await opened(context, { views: { customers, total } });
  await shop.add(placed("ann", 1));
  assert.deepEqual(await shop.query({ view: "total" }), [{ customers: 1 }]);
  const written = await opened(context, { views: '[views.orders]\nkey = "subject"\non."*".set = { type = "type" }' });
  await written.add(placed("a", 1));
  assert.deepEqual(await written.query({ view: "orders" }), [{ subject: "a", type: "OrderPlaced" }]);
});

test("errors have codes, and those of a query are thrown where its rows are read", async (context) => {
  const shop = await opened(context);
  const wrong = shop.live({ view: "ordrs" });
  await until(wrong, () => wrong.isReady);
  assert.throws(() => wrong.rows, { code: "view-unknown" });
  await assert.rejects(Everview.open({ views: { orders: { sql: "SELECT" } } }), { code: "definitions-invalid" });
  const counts = { key: "subject", on: { Added: { add: { n: 1 } } } };
  const message = /^views\.counts\.on\.Added\.add\.n: invalid type: integer `1`, expected a string$/;
  await assert.rejects(Everview.open({ views: { counts } }), { code: "definitions-invalid", message });
  for (const views of [null, 7, [], { orders: null }, { orders: 7 }]) {
    await assert.rejects(Everview.open({ views }), { code: /argument-invalid|definitions-invalid/ });
  }
  for (const [call, code] of [
    [() => shop.add({ subject: "a" }), "argument-invalid"],
    [() => shop.add(null), "argument-invalid"],
    [() => shop.add("OrderPlaced"), "argument-invalid"],
    [() => shop.add(placed("a", globalThis)), "argument-invalid"],
    [() => shop.seek("now"), "argument-invalid"],
    [() => shop.query({ view: "orders", where: "cent > 1" }), "query-invalid"],
    [() => shop.send("PayOrder", "a"), "not-following"],
  ]) {
    await assert.rejects(call, { code });
  }
  shop.close();
  shop.close();
  await assert.rejects(shop.add(placed("a", 1)), { code: "closed" });
});

test("what a command will cause shows at once, until the server has decided", async (context) => {
  const shop = await opened(context);
  const live = shop.live({ view: "orders" });
  await shop.add(placed("a", 1));
  const expect = { type: "OrderPlaced", data: { cents: 2 } };
  let answer;
  const post = (command) => new Promise((resolve, reject) => (answer = { command, resolve, reject }));
  const begin = async () => {
    const sent = shop.send("PlaceOrder", "a", { cents: 2 }, { post, expect });
    await until(live, () => cents(live).a === 2);
    return sent;
  };

  const refused = begin();
  await until(live, () => answer !== undefined || cents(live).a === 2);
  await shop.ignored();
  answer.resolve(new Response("", { status: 409 }));
  await assert.rejects(refused, { code: "server-refused" });
  assert.deepEqual(cents(live), { a: 1 });

  const accepted = begin();
  await until(live, () => cents(live).a === 2);
  await shop.ignored();
  answer.resolve("done");
  assert.equal(await accepted, "done");
  assert.deepEqual([cents(live), answer.command.type, answer.command.data], [{ a: 2 }, "PlaceOrder", { cents: 2 }]);
  await shop.add(placed("a", 3));
  assert.deepEqual(cents(live), { a: 3 });
});

test("it follows the server-sent events of any server, and goes on after the last one", async (context) => {
  const log = [placed("a", 1)];
  const asked = [];
  const answers = new Set();
  const write = (answer, at) => answer.write(`id: ${at + 1}\nevent: OrderPlaced\ndata: ${JSON.stringify(log[at])}\n\n`);
  const server = createServer((request, answer) => {
    const after = Number(request.headers["last-event-id"] ?? 0);
    asked.push(after);
    answer.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders();
    log.forEach((_, at) => at >= after && write(answer, at));
    answers.add(answer);
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const shop = await opened(context);
  context.after(() => server.close());
  context.after(() => server.closeAllConnections());
  const live = shop.live({ view: "orders" });

  await shop.follow(`http://127.0.0.1:${server.address().port}/events`);
  await until(live, () => cents(live).a === 1);
  assert.deepEqual(shop.connection, { status: "live", problem: undefined });
  answers.forEach((answer) => answer.destroy());
  await until(shop, () => shop.connection.status === "reconnecting");
  log.push(placed("b", 2));
  await until(live, () => cents(live).b === 2);
  assert.deepEqual([asked, shop.head], [[0, 1], 2]);
});

test("without views, it has those of the server that it follows", async (context) => {
  const server = await new Server("--example", "0.01").start();
  context.after(() => server.end());
  const shop = await opened(context, {});
  await shop.follow(server.url);
  assert.ok((await shop.query({ view: "orders" })).length > 0);
});

test("it follows an Everview server at its address and at that of its events, and sends it commands", async (context) => {
  const server = await new Server("--example", "0.01").start();
  context.after(() => server.end());
  for (const [at, address] of [server.url, `${server.url}/events`].entries()) {
    const shop = await opened(context);
    const live = shop.live({ view: "orders" });
    await shop.add(placed("before", 1));
    await shop.follow(address);
    assert.ok(!("before" in cents(live)));
    const subject = `mine-${at}`;
    await server.post(event(`e-${at}`, "OrderPlaced", `posted-${at}`, { customer: "ann", region: "north" }));
    await until(live, () => `posted-${at}` in cents(live));
    await shop.send("PlaceOrder", subject, { customer: "ann", region: "north" });
    await until(live, () => subject in cents(live));
    await assert.rejects(shop.send("PlaceOrder", subject, { customer: "ann", region: "north" }), {
      code: "command-rejected",
    });
    await assert.rejects(shop.add(placed("a", 1)), { code: "add-refused" });
  }
});

test("a server with keys is followed with a token, and not without", async (context) => {
  const access = join(process.env.CONSUMER, `access-${process.pid}.toml`);
  const token = String(execFileSync(process.env.EVERVIEW, ["key", "ann", "--role", "writer", "--access", access])).trim();
  const server = await new Server("--example", "0.01", "--access", access).start();
  context.after(() => server.end());
  const shop = await opened(context);
  const live = shop.live({ view: "orders" });
  await assert.rejects(shop.follow(server.url), { code: "identity-unknown" });

  await shop.follow(`${server.url}/events`, { token });
  await shop.send("PlaceOrder", "mine", { customer: "ann", region: "north" });

  await until(live, () => "mine" in cents(live));
  await init();
  const engine = await connect(server.url, { token: async () => token });
  context.after(() => engine.free());
  assert.ok(engine.row("orders", ["mine"]).includes("ann"));
});

test("a limited query that is polled says nothing if its answer is the same", async () => {
  await init();
  const engine = new Engine(JSON.stringify({ views }));
  const read = (id, cents) =>
    engine.read(new TextEncoder().encode(JSON.stringify(event(id, "OrderPlaced", id, { cents }))));
  read("a", 2);
  const subscription = engine.subscribe({ view: "orders", orderBy: "cents DESC", limit: 1 });
  assert.equal(engine.poll(subscription).deltas.length, 1);
  read("b", 1);
  assert.equal(engine.poll(subscription), undefined);
});

test("the rows at a time have no later event, and late ones are counted", async (context) => {
  const shop = await opened(context);
  await shop.add([1, 9, 2].map((day) => placed(`o-${day}`, day, { time: `2026-01-0${day}T08:00:00Z` })));
  assert.deepEqual(await shop.seekTime(new Date("2026-01-05")), { position: 1, leftOut: 1 });
  assert.deepEqual(cents({ rows: await shop.query({ view: "orders" }) }), { "o-1": 1 });
  for (const time of ["soon", new Date(NaN)]) await assert.rejects(shop.seekTime(time), { code: "argument-invalid" });
});

test("a view that outgrows its budget fails alone, and cannot be defined", async () => {
  await init();
  const definitions = (sql) => JSON.stringify({ views: { ...views, pairs: { sql } } });
  const engine = new Engine(definitions("SELECT a.subject FROM orders a, orders b"));
  engine.setViewBudget(1 << 20);
  const order = (_, id) => JSON.stringify({ specversion: "1.0", id: `${id}`, source: "/t", ...placed(`o-${id}`, id) });
  engine.read(new TextEncoder().encode(Array.from({ length: 300 }, order).join("\n")));
  assert.throws(() => engine.rows("pairs"), { code: "view-failed", message: /`pairs`.*1 MiB/ });
  assert.throws(() => engine.query({ view: "pairs" }), { code: "view-failed" });
  assert.match(engine.notices().join(), /`pairs` has failed/);
  assert.equal(engine.rows("orders").total, 300);
  engine.beginDefine(definitions("SELECT b.subject FROM orders a, orders b"));
  assert.throws(() => engine.build(), { code: "definitions-invalid" });
  engine.define(definitions("SELECT subject FROM orders"));
  assert.equal(engine.rows("pairs").total, 300);
});

test("one changed row of a list of 10,000 is the only one that leaves WebAssembly", async (context) => {
  const { pollList } = await import(pathToFileURL(join(entry, "../everview_bg.js")).href);
  await init();
  const engine = new Engine();
  context.after(() => engine.free());
  engine.define(JSON.stringify({ views }));
  const place = (subject, cents) => engine.read(Buffer.from(JSON.stringify({ specversion: "1.0", id: `${subject} ${cents}`, source: "/shop", ...placed(subject, cents) })));
  const poll = () => pollList(engine, 1, { view: "orders", orderBy: "cents" }).rows;
  for (let number = 0; number < 10_000; number += 1) place(`o-${number}`, 2 * number);
  assert.equal(poll().length, 10_000);

  place("o-17", 5_001);

  const kept = (from, to) => ({ from, to });
  assert.deepEqual(poll(), [kept(0, 17), kept(18, 2_501), ["o-17", 5_001, null], kept(2_501, 10_000)]);
});

test("a page cannot sort the rows in place, which would disturb their changes", async (context) => {
  const shop = await opened(context);
  await shop.add([placed("a", 1), placed("b", 2), placed("c", 3), placed("d", 4)]);
  const live = shop.live({ view: "orders", orderBy: "cents" });
  await until(live, () => live.isReady);

  assert.throws(() => live.rows.reverse(), TypeError);
  await shop.add(placed("b", 2.5));

  assert.deepEqual(Object.entries(cents(live)), [["a", 1], ["b", 2.5], ["c", 3], ["d", 4]]);
});

test("a query that changes keeps its rows, unless their columns may change", async (context) => {
  const { ChangingQuery } = await import(pathToFileURL(join(entry, "../query/changing-query.js")).href);
  const shop = await opened(context);
  await shop.add([placed("a", 1), placed("b", 2)]);
  const inner = "(SELECT * FROM orders WHERE cents > 0)";
  for (const [first, second, kept] of [
    [{ view: "orders", limit: 1 }, { view: "orders", limit: 2 }, 1],
    [sql`SELECT cents FROM orders`, sql`SELECT cents FROM orders WHERE cents > ${1} ORDER BY cents DESC`, 2],
    [sql`SELECT cents FROM orders`, sql`SELECT subject FROM orders`, 0],
    [{ sql: `WITH o AS ${inner} SELECT cents FROM o` }, { sql: `WITH o AS ${inner} SELECT subject FROM o` }, 0],
  ]) {
    let changed;
    const query = new ChangingQuery(shop, () => changed?.());
    const changes = { subscribe: (listener) => ((changed = listener), () => undefined) };
    query.set(first);
    await until(changes, () => query.result.isCurrent);

    query.set(second);

    assert.deepEqual([query.result.rows.length, query.result.isLoading], [kept, true]);
    await until(changes, () => query.result.isCurrent);
    assert.deepEqual(query.result.rows, await shop.query(second));
    query.close();
  }
});

test("a query is told of spellings that mean something else in PostgreSQL", async (context) => {
  const shop = await opened(context);
  await shop.add(placed("a", true, { time: new Date() }));
  await shop.query({ view: "orders", where: "cents = TRUE AND subject <> 'true'" });
  assert.deepEqual(await shop.ignored(), []);

  await shop.query({ view: "orders", where: "cents IS 'true'" });
  await shop.query(sql`SELECT * FROM (SELECT * FROM orders WHERE cents >= 't')`);

  const told = (await shop.ignored()).map((text) => /^a query of `(\w+).*unlike in PostgreSQL.*boolean/.exec(text)?.[1]);
  assert.deepEqual(told, ["orders", "SELECT"]);
});

/** Returns so many events for 100 orders. The event at a position sets `cents` to that position. */
const priced = (count) => Array.from({ length: count }, (_, at) => event(`${at}`, "OrderPlaced", `o-${at % 100}`, { cents: at + 1 }));
const summed = { ...views, total: { sql: "SELECT SUM(cents) AS cents FROM orders" } };
const totalAt = (position) => 100 * position - 4_950;

test("each call sees whole views in the middle of a long load, and its past is built in steps", async () => {
  await init();
  const { Reader } = await import(pathToFileURL(entry).href);
  const lines = priced(30_000).map((one) => `${JSON.stringify(one)}\n`);
  const calls = {
    nothing: () => {},
    seek: (engine) => (engine.seek(1_000), assert.deepEqual(engine.rows("total").rows, [[totalAt(1_000)]]), engine.seek(Infinity)),
    rows: (engine) => assert.deepEqual(engine.rows("total").rows, [[totalAt(20_000)]]),
    snapshot: (engine) => assert.deepEqual(Engine.restore(engine.snapshot(), JSON.stringify({ views: summed })).rows("total").rows, [[totalAt(20_000)]]),
    store: (engine) => engine.readStored(engine.store()),
    step: (engine) => assert.equal(engine.buildPast(100), false),
  };
  for (const [name, call] of Object.entries(calls)) {
    const engine = new Engine(JSON.stringify({ views: summed }));
    const reader = new Reader();
    for (let from = 0; from < lines.length; from += 1_000) {
      if (from === 20_000) call(engine);
      engine.readChunk(reader, new TextEncoder().encode(lines.slice(from, from + 1_000).join("")));
    }
    engine.finish(reader);
    assert.deepEqual(engine.rows("total").rows, [[totalAt(30_000)]], name);
    assert.deepEqual([engine.buildPast(1_000), engine.buildPast()], [false, true], name);
    for (const position of [15_000, 29_000, 100]) {
      engine.seek(position);
      assert.deepEqual(engine.rows("total").rows, [[totalAt(position)]], name);
    }
  }
});

test("the past of a long load is built by itself, in steps between other tasks", async (context) => {
  const shop = await opened(context, { views: summed });
  const { setTimeout: schedule } = globalThis;
  const steps = [];
  context.mock.method(globalThis, "setTimeout", (run, ms) => (ms === undefined ? steps.push(run) : schedule(run, ms)));
  await shop.add(new TextEncoder().encode(priced(35_000).map((one) => JSON.stringify(one)).join("\n")));

  // Each step adds the next one to the list.
  for (const step of steps) step();

  // The last 4,096 to 8,192 events have their past already, depending on where the slices of the input end.
  assert.equal(steps.length, Math.ceil((35_000 - 4_096) / 8_192));
  await shop.seek(5_000);
  assert.deepEqual(await shop.query({ view: "total" }), [{ cents: totalAt(5_000) }]);
});
