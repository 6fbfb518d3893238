// Slices that start from a snapshot: for good, or as a head start while their events load.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { hold, Network, until } from "../../crates/wasm/npm/test/network.mjs";
import { Disk } from "./stores.mjs";
import { DECIDER, Shop, token, VIEWS } from "./users.mjs";

const { Everview } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);

const SUMS = `[views.lines]
key = ["subject", "data.sku"]
on.ItemAdded.add.items = "data.quantity"
[views.sold]
sql = "SELECT sku, SUM(items) AS items FROM lines GROUP BY sku"
`;
const ALL_EVENTS = /^GET \/slice\?after=0&/;

let count = 0;
const event = (type, stream, data) => [`e-${count++}`, type, stream, data];
const placed = (stream, region) => event("OrderPlaced", stream, { customer: "ada", region });
const item = (stream, quantity, sku = "tea") => event("ItemAdded", stream, { sku, quantity, price_cents: 1 });

test("snapshots of slices", async (context) => {
  const shop = new Shop();
  context.after(() => shop.end());
  await shop.open(new Disk(), { isEncrypted: true });
  await shop.define(VIEWS + SUMS, "who");
  const [node] = shop.nodes;
  await shop.write(placed("o-foreign", "foreign"), item("o-foreign", 1_000), item("o-foreign", 1, "foreign-sku"));

  /** Returns a page of a new user, whose group has an order with three items. */
  async function pageOf(context, user, options = {}) {
    const order = `o-${user}`;
    await shop.write(event("Joined", user, { user }), placed(order, user), item(order, 1), item(order, 2));
    const network = await new Network().open(node.url);
    const db = await Everview.open({ deciders: [DECIDER], ...options });
    context.after(() => [db.close(), network.close()]);
    const sold = db.live({ view: "sold" });
    return {
      db,
      network,
      order,
      sold,
      follow: (start) => db.follow(network.url, { token: token(user), start }),
      shows: (items) => until(() => sold.isCurrent && sold.rows[0]?.items === items),
      snapshots: () => network.asked.filter((line) => line.includes("/snapshot")).length,
    };
  }
  const keepOf = (user) => ({ keep: { user, folder: join(shop.folder, "kept") } });

  await context.test("have no byte of other streams, also after a move and an erasure", async (context) => {
    await pageOf(context, "ann");
    await shop.write(placed("o-moved", "ann"), placed("o-erased", "ann"), item("o-erased", 1, "erased-sku"));
    const headers = { authorization: `Bearer ${token("ann")}` };
    const ask = (query = "") => fetch(`${node.url}/slice/snapshot${query}`, { headers });
    const marks = async () => new Set((await (await ask()).text()).match(/o-ann|moved|erased|foreign|slices/g));
    assert.deepEqual(await marks(), new Set(["o-ann", "moved", "erased"]));

    await shop.write(event("Moved", "o-moved", { region: "foreign" }));
    await shop.insist("/streams/o-erased", { method: "DELETE" });
    assert.deepEqual(await marks(), new Set(["o-ann"]));
    assert.equal((await (await ask("?definitions=0")).json()).code, "snapshot-unavailable");
    assert.equal((await fetch(`${node.url}/slice/snapshot`)).status, 401);
  });

  await context.test(
    "go on with new events, and are replaced when an older stream enters or leaves",
    async (context) => {
      const { db, network, order, follow, shows } = await pageOf(context, "bob", { views: VIEWS + SUMS });
      await follow("snapshot");
      await shows(3);
      await shop.write(item(order, 4), placed("o-new", "bob"), item("o-new", 10));
      await shows(17);
      await shop.write(event("Moved", "o-new", { region: "nobody" }));
      await shows(7);
      assert.deepEqual([db.reloads, await db.serverPosition(1)], [0, undefined]);

      for (const [reloads, type] of ["Joined", "Left", "Joined", "Left"].entries()) {
        assert.deepEqual([db.reloads, network.asked.some((line) => ALL_EVENTS.test(line))], [reloads, false]);
        await shop.write(event(type, "foreign", { user: "bob" }));
        await shows(type === "Joined" ? 1 : 7);
      }
      assert.match(`${await db.ignored()}`, /streams often enter or leave/);
    },
  );

  await context.test("never become current if a right ends while they are on their way", async (context) => {
    const { network, order, sold, follow, shows } = await pageOf(context, "cy");
    let moved;
    network.hold = (line) => {
      if (line.includes("/snapshot")) moved ??= shop.write(event("Moved", order, { region: "nobody" }));
      return moved;
    };
    const seen = [];
    sold.subscribe(() => sold.isCurrent && seen.push(...sold.rows));
    await follow("snapshot");
    await shows(undefined);
    assert.deepEqual(seen, []);
  });

  await context.test("give a large slice a head start, while the past waits", async (context) => {
    const { db, network, order, sold, follow, shows } = await pageOf(context, "dee");
    await shop.write(placed("o-long", "dee"));
    for (let batch = 0; batch < 10; batch += 1)
      await shop.write(...Array.from({ length: 1_000 }, () => item("o-long", 1)));
    const release = hold(network, ALL_EVENTS);
    const following = follow();
    await shows(10_003);
    assert(db.connection.past);

    const seen = [];
    sold.subscribe(() => seen.push([sold.isLoading, sold.rows[0]?.items]));
    const events = db.events(order);
    const before = db.queryAt(3, { view: "sold" });
    const sent = db.send("AddItem", order, { sku: "tea", quantity: 5, price_cents: 1 });
    await shows(10_008);
    assert.deepEqual(await db.query({ view: "sold" }), sold.rows);
    const [row] = sold.rows;

    release();
    await Promise.all([following, sent]);
    assert.deepEqual([db.connection.past, (await events).length, (await before)[0].items], [undefined, 4, 1]);
    assert.equal(sold.rows[0], row);
    assert.deepEqual(new Set(seen.map(String)).add("false,10003"), new Set(["false,10003", "false,10008"]));
    await shop.write(item(order, 1));
    await shows(10_009);
  });

  await context.test("leave `keep` nothing until it has all events, and are not needed after that", async (context) => {
    const { db, network, follow, shows, snapshots } = await pageOf(context, "eve", keepOf("eve"));
    const release = hold(network, ALL_EVENTS);
    const closed = assert.rejects(follow("snapshot"), { code: "closed" });
    await shows(3);
    db.close();
    await closed;
    release();

    for (const isLoading of [true, false]) {
      const later = await Everview.open(keepOf("eve"));
      context.after(() => later.close());
      const sold = later.live({ view: "sold" });
      if (isLoading) assert(sold.isLoading);
      await later.follow(network.url, { token: token("eve"), start: "snapshot" });
      assert.deepEqual([sold.rows[0].items, (await later.events("o-eve")).length, snapshots()], [3, 3, 2]);
    }
  });

  await context.test(
    "show no row again that a head start has lost, however old the events' response is",
    async (context) => {
      const { db, network, order, sold, follow, shows } = await pageOf(context, "hal", keepOf("hal"));
      const oldCame = [];
      const release = hold(network, {
        test: (line) => (ALL_EVENTS.test(line) ? oldCame.push(line) : oldCame.length > 0 && line.includes("/snapshot")),
      });
      const following = follow("snapshot");
      await shows(3);
      await until(() => oldCame.length > 0);

      await shop.write(event("Moved", order, { region: "nobody" }));
      await until(() => sold.isLoading && sold.rows.length === 0);
      const seen = [];
      sold.subscribe(() => seen.push(...sold.rows));
      const members = db.query({ view: "members" });
      release();

      await following;
      assert.deepEqual([seen, sold.isCurrent, (await members).length], [[], true, 1]);
    },
  );

  await context.test("are done without if the node has none, or the page other views", async (context) => {
    const refused = await pageOf(context, "fay", keepOf("fay"));
    refused.network.answers = (line, answer) => line.includes("/snapshot") && answer.writeHead(404).end();
    const other = await pageOf(context, "gil", { ...keepOf("gil"), views: SUMS.replace("quantity", "quantity * 2") });
    await Promise.all([refused.follow("snapshot"), other.follow("snapshot"), refused.shows(3), other.shows(6)]);
    assert.deepEqual([refused.snapshots(), other.snapshots()], [1, 0]);
    assert.equal(refused.network.asked.filter((line) => ALL_EVENTS.test(line)).length, 1);
  });
});
