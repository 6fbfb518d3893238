// Tests clients of a node behind a bad network. EVERVIEW is the command of the server.

import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { hold, Network, until } from "./network.mjs";
import { event, Server } from "./server.mjs";

const entry = join(process.env.CONSUMER, "node_modules/everview/everview.js");
const { Everview, connect, init } = await import(pathToFileURL(entry).href);
await init();

const sums = (times = 1) => `[views.sums]\nkey = "subject"\non.Added.add = { n = "${times} * data.n" }\n`;
const added = (id, subject, n, type = "Added") => event(`${id}`, type, subject, { n });
const order = { customer: "ann", region: "north" };
const place = (key) => ({ type: "PlaceOrder", stream: key, data: JSON.stringify(order), key });

async function started(context, ...options) {
  const server = await new Server(...options).start();
  const network = await new Network().open(server.url);
  const define = (body) => fetch(`${server.url}/definitions`, { method: "PUT", body });
  const clients = [];
  context.after(() => {
    for (const client of clients) client.close();
    network.close();
    return server.end();
  });
  await define(sums());
  const own = async (client) => clients[clients.push(await client) - 1];
  return { server, network, define, own };
}

// They mostly wait.
describe("a client", { concurrency: true }, () => {
  test("waits for a slow token and a slow line, and says so", async (context) => {
    const { server, network, own } = await started(context);
    await server.post(added(1, "a", 1));
    network.latency = 1_200;
    const problems = new Set();
    let first;
    const token = () => (first ??= until(() => [...problems].some((problem) => /token/.test(problem))).then(() => ""));

    const live = await own(connect(network.url, { token, watch: ({ problem }) => problems.add(problem) }));

    assert.deepEqual([live.rows("sums").rows, live.state.problem], [[["a", 1]], undefined]);
  });

  test("stops waiting when it is aborted, with the cause", async (context) => {
    const { server, network, own } = await started(context, "--example", "0.01");
    const [live, shop] = [await own(connect(network.url)), await own(Everview.open())];
    // After a late heartbeat, `live` must be able to follow again, or that problem would hide the one of its command.
    network.answers = (line) => line.startsWith("POST");
    const silent = await new Network().open(server.url);
    context.after(silent.close);
    silent.answers = () => true;
    const abort = new AbortController();
    const { signal } = abort;
    let state;
    const watch = (now) => {
      state = now;
    };
    const waits = [
      connect(silent.url, { signal, watch }),
      live.send(place("a"), { signal }),
      shop.follow(silent.url, { signal }),
    ];
    await until(
      () => state.problem && /command waits/.test(live.state.problem) && /is silent/.test(shop.connection?.problem),
    );

    abort.abort();

    const errors = await Promise.all(waits.map((wait) => wait.catch((error) => error)));
    for (const { code, name, message } of errors) {
      assert.deepEqual([code, name, /silent|no node has answered/.test(message)], ["aborted", "AbortError", true]);
    }
    network.answers = () => false;
    assert.equal((await live.send(place("b"))).status, "accepted");
    await assert.rejects(live.send(place("c"), { signal }), { code: "aborted" });
  });

  test("comes back no sooner than `Retry-After` says", async (context) => {
    const { network, own } = await started(context, "--example", "0.01");
    const times = new Map();
    network.answers = (line, answer) => {
      times.set(line, [...(times.get(line) ?? []), performance.now()]);
      const after = line.startsWith("POST") ? new Date(Date.now() + 2_000).toUTCString() : "1";
      const isRefused = /cluster|events|commands/.test(line) && times.get(line).length === 1;
      return isRefused && answer.writeHead(429, { "retry-after": after }).end();
    };

    await (await own(connect(network.url))).send(place("a"));

    const pauses = [...times]
      .filter(([line]) => /cluster|after=0|commands/.test(line))
      .map(([, [one, two]]) => two - one);
    assert.deepEqual(
      pauses.map((pause) => pause > 950),
      [true, true, true],
    );
  });

  test("sends what was queued offline in order, and has each write when it is told", async (context) => {
    const { network, own } = await started(context, "--example", "0.01");
    const shop = await own(Everview.open({ views: { seen: { key: ["subject", "type"], on: { "*": {} } } } }));
    await shop.follow(network.url);
    network.leave();
    const item = { sku: "tea", quantity: 1, price_cents: 500 };
    const commands = Object.entries({ PlaceOrder: order, AddItem: item, PayOrder: { method: "card" } });
    const rows = async () => (await shop.query({ view: "seen", where: "subject = 'mine'" })).length;
    const sent = commands.map(([type, data]) => shop.send(type, "mine", data).then(rows));
    await until(() => shop.connection.problem !== undefined);

    network.isAway = false;

    assert.deepEqual(
      (await Promise.all(sent)).map((count, at) => count > at),
      [true, true, true],
    );
  });

  test("follows a stream or a filter as such, and refuses what it cannot follow", async (context) => {
    const { server, network, own } = await started(context);
    await server.post(added(1, "a", 1), added(2, "b", 2), added(3, "a", 4, "Other"));
    const shops = [];
    for (const path of ["/streams/a/events", "/events?stream=b", "/events?type=Other", "/?type=Added&stream=a"]) {
      shops.push(await own(Everview.open()));
      await shops.at(-1).follow(network.url + path);
    }
    assert.deepEqual(
      shops.map(({ head }) => head),
      [2, 1, 1, 1],
    );
    network.leave();
    await server.post(added(4, "b", 8), added(5, "a", 16), added(6, "c", 1, "Other"));
    network.isAway = false;

    await until(() => `${shops.map(({ head }) => head)}` === "3,2,2,2");
    assert.deepEqual(await shops[0].query({ view: "sums" }), [{ subject: "a", n: 17 }]);
    await assert.rejects(shops[0].follow(`${network.url}/events?after=2`), { code: "argument-invalid" });
  });

  test("knows a node by its first message, however late and without its header", async (context) => {
    const { server, network, own } = await started(context);
    await server.post(added(1, "a", 1));
    network.answers = (line, answer) => {
      if (line !== "GET /events") return false;
      answer.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders();
      network.introduce = () => answer.write('event: continue\ndata: {"epoch":1,"history":[]}\n\n');
      return true;
    };
    const shop = await own(Everview.open());
    await shop.follow(`${network.url}/events`);

    network.introduce();

    await until(() => shop.connection.node === network.url);
    assert.deepEqual([shop.head, await shop.query({ view: "sums" })], [1, [{ subject: "a", n: 1 }]]);
  });

  test("takes new definitions, or is told that its own differ", async (context) => {
    const { server, network, define, own } = await started(context);
    await server.post(added(1, "a", 1));
    const [shop, mine] = [await own(Everview.open()), await own(connect(network.url, { views: sums() }))];
    await shop.follow(network.url);
    const rows = shop.live({ view: "sums" });

    await define(sums(10));

    await until(() => rows.rows[0]?.n === 10 && /definitions/.test(mine.state.problem));
    assert.deepEqual([shop.connection.problem, mine.rows("sums").rows], [undefined, [["a", 1]]]);
    assert.match(mine.notices().join(), /`sums` differs/);
    await define(sums());
    await until(() => rows.rows[0].n === 1 && mine.state.problem === undefined);
  });

  test("loads the log anew if its rows differ from the server's", async (context) => {
    const { server, network, own } = await started(context);
    const live = await own(connect(network.url));
    network.change = (bytes) => Buffer.from(`${bytes}`.replace('"n":1', '"n":7'));
    await server.post(added(1, "a", 1));
    await until(() => live.row("sums", ["a"])?.[1] === 7);

    network.change = (bytes) => bytes;

    await until(() => live.row("sums", ["a"])?.[1] === 1 && live.state.status === "live");
    assert.equal(live.state.rewinds, 1);
  });

  for (const [first, held] of Object.entries({ event: /^POST/, answer: /^GET \/events/ })) {
    test(`shows a write once if its ${first} comes first, beside somebody else's`, async (context) => {
      const { server, network, own } = await started(context, "--example", "0.01");
      const shop = await own(Everview.open({ views: sums().replace("Added", "ItemAdded").replace(".n", ".quantity") }));
      await shop.follow(network.url);
      await shop.send("PlaceOrder", "mine", order);
      const [rows, totals] = [shop.live({ view: "sums", where: "subject = 'mine'" }), []];
      await until(() => rows.isReady);
      rows.subscribe(() => totals.push(rows.rows[0]?.n));
      const release = hold(network, held);
      const data = { sku: "tea", quantity: 5, price_cents: 1 };

      const sent = shop.send("AddItem", "mine", data, { expect: { type: "ItemAdded", data } });
      await until(async () => /ItemAdded/.test(await (await fetch(`${server.url}/streams/mine/events`)).text()));
      await server.post(event("other", "ItemAdded", "mine", data));
      if (first === "event") await until(() => totals.includes(10));
      release();
      await sent;

      await until(() => totals.includes(10));
      assert.deepEqual(totals, [5, 10]);
    });
  }

  test("has a write that it posts itself when it is told", async (context) => {
    const { server, network, own } = await started(context);
    const shop = await own(Everview.open());
    await shop.follow(network.url);
    network.buffering = 100;

    await shop.send("Add", "a", {}, { post: () => server.post(added(1, "a", 5)) });

    assert.deepEqual(await shop.query({ view: "sums" }), [{ subject: "a", n: 5 }]);
  });
});
