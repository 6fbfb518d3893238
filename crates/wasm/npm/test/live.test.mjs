// Tests engines that follow a server, which is killed and started again. EVERVIEW is its command.

import assert from "node:assert/strict";
import { join } from "node:path";
import { before, test } from "node:test";
import { pathToFileURL } from "node:url";

import { chromium } from "playwright-core";

import { Clients, Server, event, p99 } from "./server.mjs";

const module = join(process.env.CONSUMER, "node_modules/everview/everview.js");
const { connect, Engine, init } = await import(pathToFileURL(module).href);

/** How often the server is killed in the longest test. */
const kills = Number(process.env.EVERVIEW_KILLS ?? 5);
const views = `
  [views.orders]
  key = "subject"
  on.OrderPlaced.set = { region = "data.region" }
  on.ItemAdded.add = { cents = "data.quantity * data.price_cents" }
`;

const placed = (id, subject, region) => event(id, "OrderPlaced", subject, { customer: "ann", region });
const added = (id, subject) => event(id, "ItemAdded", subject, { sku: "tea", quantity: 1, price_cents: 450 });

before(() => init());

/** Starts a server for the test, and an engine that follows it. */
async function followed(context, ...options) {
  const server = await new Server(...options).start();
  context.after(() => server.end());
  const live = await connect(server.url, { views });
  context.after(() => live.free());
  return { server, live };
}

/** Opens a page in Chromium that has an engine, `live`, which follows a server. */
async function connectedPage(context, url) {
  const args = ["--no-sandbox", "--disable-gpu", "--disable-quic", "--disable-background-networking"];
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args });
  context.after(() => browser.close());
  const page = await browser.newPage();
  // From the server's own address, a page may ask the server without further options.
  await page.route(`${url}/node_modules/**`, (route) => {
    return route.fulfill({ path: join(process.env.CONSUMER, new URL(route.request().url()).pathname) });
  });
  await page.goto(`${url}/healthz`);
  await page.evaluate(async (url) => {
    const { connect, init } = await import(`${url}/node_modules/everview/everview.js`);
    await init();
    globalThis.live = await connect(url);
  }, url);
  return page;
}

/** Waits until a condition holds for the state of an engine, and returns the state. */
function until(live, isReached) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`it stays ${JSON.stringify(live.state)}`)), 20_000);
    const look = () => {
      if (!isReached(live.state)) return;
      clearTimeout(timer);
      end();
      resolve(live.state);
    };
    const end = live.watch(look);
    look();
  });
}

test("an engine has every event of a server, and gets the next ones", async (context) => {
  const server = await new Server().start();
  context.after(() => server.end());
  await server.post(placed("1", "o-1", "north"), added("2", "o-1"));
  const live = await connect(server.url, { views });
  context.after(() => live.free());

  assert.ok(live instanceof Engine);
  assert.deepEqual(live.rows("orders").rows, [["o-1", "north", 450]]);
  assert.deepEqual(live.state, { status: "live", since: undefined, position: 2, rewinds: 0, reloads: 0, node: server.url, problem: undefined });
  await server.post(added("3", "o-1"));
  await until(live, ({ position }) => position === 3);
  assert.deepEqual(live.rows("orders").rows, [["o-1", "north", 900]]);
  live.seek(2);
  await server.post(added("4", "o-1"));
  await until(live, ({ position }) => position === 4);
  assert.deepEqual([live.position, live.row("orders", ["o-1"])], [2, ["o-1", "north", 450]]);
});

test("without views of its own, it has those of the server, to the same digest", async (context) => {
  const { server } = await followed(context);
  await server.post(placed("1", "o-1", "north"));
  const live = await connect(server.url);
  const { digest, views } = await (await fetch(`${server.url}/views?after=1`)).json();

  assert.deepEqual(live.views().map(({ name }) => name), views.map(({ name }) => name));
  assert.equal(live.digest, digest);
  live.close();
  assert.deepEqual([live.state.status, live.head], ["closed", 1]);
  live.free();
});

test("it stays as it is while the server is gone, and goes on within three seconds", async (context) => {
  const { server, live } = await followed(context);
  await server.post(placed("1", "o-1", "north"));
  await until(live, ({ position }) => position === 1);
  await server.kill();
  const { since, problem } = await until(live, ({ status }) => status === "reconnecting");

  assert.ok(Math.abs(Date.now() - since) < 20_000);
  assert.deepEqual([live.rows("orders").total, problem !== undefined], [1, true]);
  // The pauses between attempts have grown after this time.
  await new Promise((resolve) => setTimeout(resolve, 4_000));
  await server.start();
  await server.post(added("2", "o-1"));
  const answered = Date.now();
  await until(live, ({ status, position }) => status === "live" && position === 2);
  assert.ok(Date.now() - answered < 3_000);
  assert.deepEqual(live.rows("orders").rows, [["o-1", "north", 450]]);
  assert.equal(live.state.rewinds, 0);
});

test("engines in Node.js and Chromium have the server's digest soon after each time that it is killed", async (context) => {
  const server = await new Server().start();
  context.after(() => server.end());
  const live = await connect(server.url);
  context.after(() => live.free());
  const page = await connectedPage(context, server.url);
  const clients = new Clients(server);
  const times = [];
  for (let round = 0; round < kills; round += 1) {
    await clients.killWhilePosting(1 + ((round * 17) % 50));
    await server.start();
    const started = performance.now();
    await clients.retry();
    const { position, digest } = await server.views();
    assert.equal(position, clients.events);
    await until(live, () => live.digest === digest);
    await page.waitForFunction((digest) => globalThis.live.digest === digest, digest, { timeout: 20_000 });
    times.push(performance.now() - started);
  }
  assert.ok(p99(times) < 3_000, `${times}`);
  assert.equal(live.state.rewinds, 0);
});

test("what the server does not have any more is taken back", async (context) => {
  const { server, live } = await followed(context);
  await server.post(placed("1", "o-1", "north"), placed("2", "o-2", "south"));
  await until(live, ({ position }) => position === 2);
  await server.kill();
  server.forget();
  await server.start();
  await server.post(placed("1", "o-3", "west"));
  await until(live, ({ rewinds, position }) => rewinds === 1 && position === 1);

  assert.deepEqual(live.rows("orders").rows, [["o-3", "west", null]]);
});

test("a command is shown at once, and done once though the server was gone", async (context) => {
  // Only the example decides commands. At this rate it hardly sends any itself.
  const { server, live } = await followed(context, "--example", "0.01");
  await until(live, ({ position }) => position === 1);
  live.registerDecider({
    source: "/shop",
    initial: () => false,
    evolve: () => true,
    decide: { PlaceOrder: (isPlaced, data) => (isPlaced ? { rejected: "it is there" } : [{ type: "OrderPlaced", data }]) },
  });
  await server.kill();
  const data = JSON.stringify({ customer: "ann", region: "north" });
  const place = (key) => live.send({ type: "PlaceOrder", stream: "mine", data, key });
  const sent = place("k-1");

  assert.deepEqual(live.row("orders", ["mine"]), ["mine", "north", null]);
  assert.deepEqual(live.pending().map(({ command }) => command.key), ["k-1"]);
  await server.start();
  const outcome = await sent;
  assert.equal(outcome.status, "accepted");
  const [position] = outcome.positions;
  await until(live, (state) => position <= state.position);
  assert.deepEqual([live.pending().length, live.event(position).subject], [0, "mine"]);
  assert.equal((await place("k-2")).status, "rejected");
  const unknown = live.send({ type: "Fly", stream: "mine", data: "{}", key: "k-3" });
  await assert.rejects(unknown, { code: "command-unknown" });
  assert.deepEqual(live.row("orders", ["mine"]), ["mine", "north", null]);
});

test("who cannot connect is told why", async () => {
  const server = await new Server().start();
  await assert.rejects(connect(server.url, { views: "views = 1" }), { code: "definitions-invalid" });
  await assert.rejects(connect(`${server.url}/nowhere`), { code: "not-found" });
  await server.end();
  await assert.rejects(connect(server.url), { code: "server-unreachable" });
  await assert.rejects(connect(server.url, { views }), { code: "server-unreachable" });
});
