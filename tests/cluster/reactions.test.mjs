// Reactions while nodes are killed, with a receiver that fails, hangs, hangs up and answers twice. The receiver checks
// each post with the library of Standard Webhooks.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";

import { Webhook } from "standardwebhooks";

import { Cluster, everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Disk, JetStream, Postgres } from "./stores.mjs";

const IS_FULL = Boolean(process.env.EVERVIEW_FULL);
const ORDERS_IN_A_ROUND = 10;
const OK = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";

/** The ways in which the first post of an order is answered. Only the last two accept it. */
const FIRST_ANSWERS = [
  (response) => response.writeHead(500).end(),
  () => {},
  (response) => response.socket.destroy(),
  (response) => response.socket.end(OK + OK),
  (response) => response.end("thanks"),
];

class Receiver {
  /** The `webhook-id` of each post, by order. */
  ids = new Map();
  accepted = new Set();
  forged = [];
  secrets = [];
  isGone = false;

  async start() {
    this.server = createServer(async (request, response) => {
      const parts = await request.toArray().catch(() => {});
      if (parts) this.#answer(Buffer.concat(parts).toString(), request.headers, response);
    });
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    this.host = `127.0.0.1:${this.server.address().port}`;
    return this;
  }

  #answer(body, headers, response) {
    try {
      for (const secret of this.secrets) new Webhook(secret).verify(body, headers);
    } catch (error) {
      this.forged.push(error.message);
    }
    const order = JSON.parse(body).data.subject;
    const earlier = this.ids.get(order) ?? [];
    this.ids.set(order, [...earlier, headers["webhook-id"]]);
    if (this.isGone) return response.writeHead(410).end();
    const way = earlier.length > 0 ? 4 : Number(order.split("-")[1]) % FIRST_ANSWERS.length;
    if (way >= 3) this.accepted.add(order);
    FIRST_ANSWERS[way](response);
  }

  end() {
    this.server.close().closeAllConnections();
  }
}

// The shop has orders of its own too. An item can be added any number of times, so only the node keeps `gift` from happening twice.
const definitions = (host) => `
[views.placed]
key = "subject"
on.OrderPlaced.when = "subject LIKE 'test-%'"
on.OrderPlaced.set = { sku = "'gift'", quantity = "1", price_cents = "1", due = "time + INTERVAL '1 second'" }
on.ItemAdded.when = "subject LIKE 'test-%'"
on.ItemAdded.add = { gifts = "1" }
[reactions.notify]
view = "placed"
post = "http://${host}/placed"
[reactions.gift]
view = "placed"
at = "due"
command = "AddItem"
`;

async function start(context, store, { count, options }) {
  const [cluster, receiver] = [new Cluster(), await new Receiver().start()];
  context.after(() => cluster.end());
  context.after(() => receiver.end());
  const views = join(cluster.folder, "given.toml");
  writeFileSync(views, definitions(receiver.host));
  const own = ["--views", views, "--allow-webhook", receiver.host, "--webhook-timeout", "1 second"];
  await cluster.start(store, { count, options: [...own, ...options] });
  receiver.secrets = [(await cluster.nodes.at(-1).ask("/reactions/secret")).secret];
  const orders = [];
  const place = async () => {
    const [order, body] = [`test-${orders.length}`, { customer: "ann", region: "north" }];
    orders.push(order);
    const send = async () =>
      (await cluster.leader()).ask(`/commands/PlaceOrder?stream=${order}`, {
        body,
        headers: { "idempotency-key": order },
      });
    await until(`${order} is placed`, async () => (await send()).outcome === "accepted");
  };
  const report = (node, is) =>
    until("the reactions have their numbers", async () => {
      const { reactions, text } = await node.ask("/reactions");
      return is(Object.fromEntries(reactions.map((it) => [it.name, it]))) || Promise.reject(text);
    });
  const worker = () =>
    until("a node works", async () => {
      const { worker } = await (await cluster.leader()).ask("/reactions");
      return cluster.nodes.find(({ name }) => name === worker || (worker && count === 1));
    });
  return { cluster, receiver, orders, place, report, worker };
}

const jetStream = () => new JetStream({ servers: 1 });
const [passive, active] = ["active-passive", "active-active"].map((mode) => ({ count: 3, options: ["--mode", mode] }));
const setups = [
  ["JetStream, active-active", jetStream, active],
  ["JetStream, active-passive", jetStream, passive],
  ["PostgreSQL, active-active", () => new Postgres(), active],
  ["PostgreSQL, active-passive", () => new Postgres(), passive],
  ["one node", () => new Disk(), { count: 1, options: [] }],
];

for (const [name, store, settings] of IS_FULL ? setups : setups.slice(0, 1)) {
  test(`${name}: every piece of work is done, and none under two keys`, async (context) => {
    const { cluster, receiver, orders, place, report, worker } = await start(context, store(), settings);

    for (const fault of IS_FULL ? ["kill", "freeze", "kill", "stop", "kill"] : ["kill"]) {
      const [victim, posts] = [await worker(), receiver.ids.size];
      for (let count = 0; count < ORDERS_IN_A_ROUND; count += 1) await place();
      await until("posts are under way", () => receiver.ids.size > posts);
      if (fault === "freeze") victim.freeze();
      else await victim.kill(fault === "stop" ? "SIGTERM" : "SIGKILL");
      if (cluster.nodes.length > 1) {
        await place();
        await until("another node works", () => receiver.ids.has(orders.at(-1)));
      }
      await cluster.mend();
    }

    for (const node of cluster.nodes) {
      await report(node, (all) => Object.values(all).every((it) => it.done === orders.length && it.work.length === 0));
    }
    assert.deepEqual([...receiver.accepted].sort(), orders.toSorted());
    assert.deepEqual(receiver.forged, []);
    const keys = orders.map((order) => [...new Set(receiver.ids.get(order))]);
    assert.deepEqual(
      keys.filter((ids) => ids.length !== 1),
      [],
    );
    assert.equal(new Set(keys.flat()).size, orders.length);
    const { rows } = await cluster.nodes[0].ask("/views/placed");
    assert.deepEqual(
      rows.map(({ gifts }) => gifts),
      orders.map(() => 1),
    );

    // Failed work is seen and retried at a node that does not do it.
    receiver.isGone = true;
    await place();
    const working = await worker();
    const other = cluster.nodes.find((node) => node !== working) ?? working;
    await report(other, ({ notify }) => /410/.test(notify.problem));
    receiver.isGone = false;
    assert.equal((await other.ask("/reactions/retry", { method: "POST" })).work, 1);
    await report(other, ({ notify }) => notify.done === orders.length);
  });
}

const UNPAID = `
views.unpaid = { key = "data.order", on.Placed.set.stream = "subject", on.Paid.delete = true }
reactions.cancel = { view = "unpaid", command = "CancelOrder", stream = "stream" }`;

for (const [name, store, { count, options }] of [setups[0], setups.at(-1)]) {
  test(`${name}: the next worker skips a row that an erasure has brought`, async (context) => {
    const cluster = new Cluster();
    context.after(() => cluster.end());
    const [keys, views] = ["log.keys", "given.toml"].map((file) => join(cluster.folder, file));
    everview("log-key", keys);
    writeFileSync(views, UNPAID);
    await cluster.start(store(), { count, options: [...options, "--log-keys", keys, "--views", views] });
    const named = await until("a node works", async () => (await cluster.nodes[0].ask("/reactions")).worker);
    const worker = cluster.nodes.find((node) => node.name === named) ?? cluster.nodes[0];
    const other = cluster.nodes.find((node) => node !== worker) ?? worker;
    const post = (path, body) => other.ask(path, { body, headers: { "content-type": "application/json" } });
    const event = (type, subject) => ({ id: subject, source: "/test", type, subject, data: { order: 1 } });
    await post("/events", [event("Placed", "test-1"), event("Paid", "payment")]);

    if (other !== worker) await worker.kill();
    const erase = (...words) => everview("erase", "payment", "--node", other.url, ...words);
    assert.throws(erase, /nothing was erased.*`--may-change unpaid`/);
    erase("--may-change", "unpaid");
    await worker.kill();
    await cluster.mend();

    const { skipped, rejected } = await until("the row is counted", async () => {
      const [cancel] = (await other.ask("/reactions")).reactions;
      return cancel.skipped + cancel.rejected + cancel.work.length > 0 && cancel;
    });
    assert.deepEqual({ skipped, rejected }, { skipped: 1, rejected: 0 });
  });
}

test("a post has a signature for each secret that the node is given", async (context) => {
  const secrets = ["one", "two"].map((text) => `whsec_${btoa(text.repeat(8))}`);
  const { receiver, place } = await start(context, new Disk(), {
    count: 1,
    options: ["--webhook-secret", secrets.join()],
  });
  receiver.secrets = secrets;

  await place();

  await until("it is posted", () => receiver.ids.size === 1);
  assert.deepEqual(receiver.forged, []);
});
