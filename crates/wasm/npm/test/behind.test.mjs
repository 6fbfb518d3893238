// Tests clients that are far behind a node. EVERVIEW is the command of the server.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { order, Shop, token } from "./keep/shop.mjs";
import { hold, Network, until } from "./network.mjs";
import { event, Server } from "./server.mjs";

const inPackage = (file) => pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)).href;
const { Everview, connect, init } = await import(inPackage("everview.js"));
const { connectionOf } = await import(inPackage("query/source.js"));
await init();

const EVENTS = 4_500;
const sums = (times = 1) => `[views.sums]\nkey = "subject"\non.Added.add = { n = "${times} * data.n" }\n`;

async function behind(context, server) {
  const [network, clients] = [await new Network().open(server.url), []];
  context.after(() => {
    for (const client of clients) client.close();
    network.close();
  });
  return { network, own: async (client) => clients[clients.push(await client) - 1] };
}

async function started(context, count = EVENTS) {
  const server = await new Server().start();
  context.after(() => server.end());
  const define = (body) => fetch(`${server.url}/definitions`, { method: "PUT", body });
  const add = (count) =>
    server.post(...Array.from({ length: count }, (_, n) => event(crypto.randomUUID(), "Added", `s-${n % 9}`, { n })));
  const equals = (live) => until(async () => live.digest === (await server.views()).digest);
  await define(sums());
  await add(count);
  return { server, define, add, equals, ...(await behind(context, server)) };
}

/** Returns a list that gets the text which passes a network, and cuts every third chunk of events. */
function cutAndRead(network) {
  const texts = [];
  network.change = (bytes) => {
    texts.push(`${bytes}`);
    return bytes;
  };
  network.cuts = (line) => /after=/.test(line) && texts.length % 3 === 0;
  return texts;
}

describe("a client that is behind", { concurrency: true, timeout: 120_000 }, () => {
  for (const place of ["memory", "the log"]) {
    test(`gets pieces from ${place} over a line that cuts them, and tells its progress`, async (context) => {
      const { server, network, own, add } = await started(context);
      network.headers = { accept: "text/event-stream; pieces=1" };
      if (place === "the log") await server.kill().then(() => server.start());
      await add(100);
      const [texts, seen] = [cutAndRead(network), []];

      const live = await own(connect(network.url, { watch: ({ progress }) => progress && seen.push(progress) }));

      assert.deepEqual([live.head, live.digest], [EVENTS + 100, (await server.views()).digest]);
      assert.deepEqual([live.state.progress, live.state.reloads, live.state.rewinds], [undefined, 0, 0]);
      assert.match(texts.join(""), /^event: piece$/m);
      assert.ok(seen.some(({ loaded }) => loaded > 0));
      assert.ok(seen.every(({ loaded, total }, at) => total === live.head && loaded >= (seen[at - 1]?.loaded ?? 0)));
    });
  }

  test("gets blocks, fetches a damaged one again, and can go back afterwards", async (context) => {
    const { server, network, own, add } = await started(context);
    for (let batch = 0; batch < 10; batch += 1) await add(1_500);
    let blocks = 0;
    network.change = (bytes) => {
      const at = bytes.indexOf("event: block\n");
      if (at < 0 || at + 200 >= bytes.length) return bytes;
      blocks += 1;
      if (blocks === 2) bytes[at + 200] ^= 1;
      return bytes;
    };

    const live = await own(connect(network.url));

    assert.deepEqual([live.head, live.digest, live.state.reloads], [19_500, (await server.views()).digest, 0]);
    assert.ok(blocks > 2 && network.asked.filter((line) => line.includes("after=")).length > 1, `${network.asked}`);
    live.seek(100);
    const { rows } = await (await fetch(`${server.url}/views/sums?at=100`)).json();
    assert.deepEqual(live.rows("sums").rows, rows.map(Object.values));
  });

  test("gets no cached block with an erased event", async (context) => {
    const keys = join(mkdtempSync(join(tmpdir(), "everview-")), "log.keys");
    context.after(() => rmSync(join(keys, ".."), { recursive: true }));
    execFileSync(process.env.EVERVIEW, ["log-key", keys], { stdio: "pipe" });
    const shop = await Shop.open(context, "--log-keys", keys);
    await shop.place("north", 1, 4_200);
    const visit = async () => {
      const { network, own } = await behind(context, shop);
      const texts = cutAndRead(network);
      network.cuts = () => false;
      (await own(connect(network.url, { token: token("root", "admin") }))).close();
      return texts.join("");
    };
    assert.match(await visit(), /^event: block\ndata: [^\n]*customer of south-0/m);

    await shop.ask("/streams/south-0", { method: "DELETE" });

    const text = await visit();
    assert.deepEqual([text.includes("event: block"), text.includes("south-0")], [true, false]);
  });

  test("gets no piece unless it asks, and follows a node that has none", async (context) => {
    const { network, own, equals } = await started(context);
    network.headers = { accept: "text/event-stream" };
    const texts = cutAndRead(network);

    await equals(await own(connect(network.url)));

    assert.doesNotMatch(texts.join(""), /event: (piece|block)/);
  });

  for (const [form, headers] of [
    ["piece", { accept: "text/event-stream; pieces=1" }],
    ["block", {}],
  ]) {
    test(`gets a large slice in ${form}s, with no byte of other streams`, async (context) => {
      const shop = await Shop.open(context);
      await shop.place("north", 1, 2_200);
      await shop.kill().then(() => shop.start());
      await shop.place("south", 1, 10);
      await shop.place("north", 2_200, 2_300);
      const { network, own } = await behind(context, shop);
      network.headers = headers;
      const texts = cutAndRead(network);

      const live = await own(connect(network.url, { token: token("ann") }));

      assert.deepEqual([live.rows("orders", 0, 0).total, live.state.reloads], [2_300, 0]);
      assert.match(texts.join(""), new RegExp(`^event: ${form}$`, "m"));
      assert.doesNotMatch(texts.join(""), /south/);
    });
  }

  test("shows a pending command once, also when its event comes within a piece", async (context) => {
    const shop = await Shop.open(context);
    const { network, own } = await behind(context, shop);
    const db = await own(Everview.open());
    await db.follow(network.url, { token: token("root", "admin") });
    network.leave();
    const [type, stream, data, { expect }] = order("new");
    const sent = db.send(type, stream, data, { expect, key: "k" });
    await shop.place("north", 1, 400);
    const headers = { authorization: `Bearer ${token("root", "admin")}`, "idempotency-key": "k" };
    await fetch(`${shop.url}/commands/${type}?stream=${stream}`, {
      method: "POST",
      headers,
      body: JSON.stringify(data),
    });
    await shop.place("north", 400, 800);

    const release = hold(network, /^POST/);
    network.isAway = false;
    await until(() => db.head > 800 && db.connection.status === "live");

    assert.deepEqual((await db.events(stream)).length, 1);
    release();
    assert.equal((await sent).status, "accepted");
  });

  test("has no current rows until it has caught up, and its hooks tell how far it is", async (context) => {
    const { network, own, add } = await started(context, 1);
    const shop = await own(Everview.open());
    await shop.follow(network.url);
    const [live, seen] = [shop.live({ view: "sums" }), []];
    shop.subscribe(() => seen.push([connectionOf(shop).progress, live.isCurrent]));
    network.leave();
    await add(EVENTS);
    Object.assign(network, { isAway: false, rate: 100_000 });

    await until(() => shop.connection.status === "live" && shop.connection.progress?.loaded > 1);
    network.rate = 1e9;
    await until(() => shop.head === EVENTS + 1 && live.isCurrent);

    const told = seen.filter(([progress]) => progress);
    assert.ok(told.length > 0 && told.every(([{ total }, isCurrent]) => total === EVENTS + 1 && !isCurrent));
    assert.equal(connectionOf(shop).progress, undefined);
  });
});

describe("a client that starts from a snapshot", { concurrency: true, timeout: 120_000 }, () => {
  const start = "snapshot";

  test("has the rows without their past, and a new snapshot for new definitions or another log", async (context) => {
    const { server, network, own, add, define, equals } = await started(context, 50);
    const live = await own(connect(network.url, { start }));
    assert.deepEqual([live.head, live.event(50), live.notices()], [50, undefined, []]);
    await add(5);
    await equals(live);
    live.seek(0);
    assert.equal(live.position, 50);
    live.seek(Infinity);

    await define(sums(2));
    await until(() => live.state.reloads === 1 && live.state.status === "live");
    await equals(live);

    await server.kill();
    server.forget();
    network.leave();
    await server.start();
    await define(sums(2));
    await add(7);
    network.isAway = false;
    await until(() => live.head === 7);
    await equals(live);
    assert.deepEqual([live.event(7), network.asked.includes("GET /events?after=0")], [undefined, false]);
  });

  test("refuses a query before the snapshot, and is loading while it takes the next one", async (context) => {
    const { server, own, define } = await started(context, 9);
    const shop = await own(Everview.open());
    await shop.follow(server.url, { start });
    await assert.rejects(shop.queryAt(1, { view: "sums" }), { code: "argument-invalid", message: /from #9 on/ });
    const live = shop.live({ view: "sums" });
    const states = [];
    live.subscribe(() => states.push([live.rows.length, live.isLoading]));
    await until(() => live.isCurrent);

    await define(sums(2));

    await until(() => live.isCurrent && live.rows[1].n === 2);
    assert.deepEqual(
      states.find(([rows]) => rows === 0),
      [0, true],
    );
    assert.ok(
      states.every(([rows, isLoading]) => rows === 9 || isLoading),
      `${states}`,
    );
  });

  test("follows with live queries, and says why it needs the events for other views", async (context) => {
    const { server, own, add } = await started(context, 9);
    for (const times of [1, 3]) {
      const shop = await own(Everview.open({ views: sums(times) }));
      const live = shop.live({ view: "sums", where: "subject = 's-2'" });
      await shop.follow(server.url, { start });

      assert.deepEqual(live.rows, [{ subject: "s-2", n: 2 * times }]);
      assert.equal((await shop.events("s-2")).length, times === 1 ? 0 : 1);
      assert.equal(/instead of a snapshot: the views are not/.test(await shop.ignored()), times === 3);
      await add(1);
      await until(async () => shop.head === (await server.views()).position);
    }
    await assert.rejects(connect(server.url, { start: "last" }), { code: "argument-invalid" });
  });

  test("predicts commands only on streams that it has whole, and sends all", async (context) => {
    const shop = await Shop.open(context);
    const { own } = await behind(context, shop);
    const live = await own(connect(shop.url, { start, token: token("root", "admin") }));
    assert.deepEqual([live.event(1), live.notices()], [undefined, []]);
    const decide = {
      PlaceOrder: (_, data) => [{ type: "OrderPlaced", data }],
      CancelOrder: () => [{ type: "OrderCancelled" }],
    };
    live.registerDecider({ source: "/shop", initial() {}, evolve() {}, decide });
    const send = (type, stream, data) => live.send({ type, stream, data: JSON.stringify(data), key: stream });

    const sent = [
      send("CancelOrder", "north-0", { reason: "late" }),
      send("PlaceOrder", "new", { customer: "ann", region: "north" }),
    ];

    assert.deepEqual(
      live.pending().map(({ command }) => command.stream),
      ["new"],
    );
    assert.deepEqual(
      (await Promise.all(sent)).map(({ status }) => status),
      ["accepted", "accepted"],
    );
    assert.ok(live.row("orders", ["north-0"]).includes("cancelled"));

    const user = await own(connect(shop.url, { start, token: token("bob") }));
    assert.deepEqual([user.rows("orders").total, user.event(1)], [1, undefined]);
  });
});

test("rows are not current while the node's new definitions are on their way", async (context) => {
  const { network, own, define } = await started(context, 9);
  const shop = await own(Everview.open());
  const live = shop.live({ view: "sums", where: "subject = 's-1'" });
  await shop.follow(network.url);
  await until(() => live.isCurrent);
  const release = hold(network, /^GET \/definitions/);

  await define(sums(100));

  await until(() => !live.isCurrent);
  assert.deepEqual([live.rows[0].n, shop.connection.status], [1, "live"]);
  release();
  await until(() => live.isCurrent);
  assert.equal(live.rows[0].n, 100);
});
