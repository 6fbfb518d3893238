// Single cases of clients that follow their slices. `together.mjs` has the seeded test.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { constants, gunzipSync, gzipSync } from "node:zlib";

import { hold, Network } from "../../crates/wasm/npm/test/network.mjs";
import { Cluster } from "./cluster.mjs";
import { openNetworks } from "./faults.mjs";
import { freePort, until } from "./machine.mjs";
import { Disk, JetStream, Postgres } from "./stores.mjs";
import { DECIDER, NEW_VIEWS, Shop, token, VIEWS } from "./users.mjs";

const load = (folder) => import(pathToFileURL(join(folder, "everview.js")).href);
const { connect, init } = await load(process.env.PACKAGE);
await init();

const IS_FULL = Boolean(process.env.EVERVIEW_FULL);
const fullTest = IS_FULL ? test : () => {};
const PATIENCE = Number(process.env.EVERVIEW_PATIENCE ?? 120_000);
const STORES = {
  JetStream: () => new JetStream({ servers: 1 }),
  PostgreSQL: () => new Postgres(),
};

const objects = ({ columns, rows }) => rows.map((row) => Object.fromEntries(columns.map((it, at) => [it, row[at]])));
const eventsOf = (live) => Array.from({ length: live.head }, (_, at) => live.event(at + 1));
const idsOf = (live) => eventsOf(live).map(({ id }) => id);

function shopOf(context, store) {
  const shop = new Shop();
  context.after(() => shop.end());
  return shop.open(store);
}

const placed = (id, stream, region) => [id, "OrderPlaced", stream, { customer: "ada", region }];
const item = (id, stream, quantity) => [id, "ItemAdded", stream, { sku: "tea", quantity, price_cents: 1 }];
const moved = (id, stream, region) => [id, "Moved", stream, { region }];
const BEGINNING = [
  ["n", "Joined", "ours", { user: "ann" }],
  placed("s1", "o-2", "theirs"),
  placed("n1", "o-1", "ours"),
  item("s2", "o-2", 5),
  item("n2", "o-1", 1),
  item("n3", "o-1", 2),
];
const OURS = ["n", "n1", "n2", "n3"];
const reaches = (live, ids) => until(`it has ${ids}`, () => assert.deepEqual(idsOf(live), ids) ?? true, PATIENCE);

async function annAt(context, url) {
  const live = await connect(url, { token: token("ann") });
  context.after(() => live.free());
  await reaches(live, OURS);
  return live;
}

test("on one node", async (context) => {
  const shop = await shopOf(context, new Disk());
  const network = await new Network().open(shop.nodes[0].url);
  context.after(() => network.close());
  await shop.write(...BEGINNING);
  const ann = await annAt(context, network.url);
  const order = (stream) => objects(ann.rows("orders")).find(({ subject }) => subject === stream);

  await context.test(
    "seek and Why work, and the playhead stays at its event when streams enter and leave",
    async () => {
      ann.seek(3);
      const shown = () => [ann.event(ann.position).id, order("o-1").items, order("o-2")?.items];
      const causes = (stream) => ann.why("orders", [stream], "items").causes.map(({ id }) => id);
      assert.deepEqual(
        [shown(), causes("o-1")],
        [
          ["n2", 1, undefined],
          ["n1", "n2"],
        ],
      );
      await shop.write(moved("in", "o-2", "ours"));
      await reaches(ann, ["n", "s1", "n1", "s2", "n2", "n3", "in"]);
      assert.deepEqual(
        [shown(), causes("o-2")],
        [
          ["n2", 1, 5],
          ["s1", "s2"],
        ],
      );
      await shop.write(moved("out", "o-2", "theirs"));
      await reaches(ann, OURS);
      assert.deepEqual(shown(), ["n2", 1, undefined]);
      ann.seek(ann.head);
    },
  );

  await context.test("a prediction names its user, and goes when its stream leaves", async () => {
    ann.registerDecider(DECIDER);
    network.answers = (line, answer) => line.startsWith("POST /commands") && answer.writeHead(503).end();
    const data = JSON.stringify({ sku: "tea", quantity: 4, price_cents: 1 });
    const refused = assert.rejects(ann.send({ type: "AddItem", stream: "o-1", data, key: "k-1" }), {
      code: "not-allowed",
    });
    assert.deepEqual([order("o-1").items, order("o-1").who], [7, "ann"]);
    await shop.write(moved("gone", "o-1", "theirs"));
    await until("the stream has left", () => !idsOf(ann).includes("n1"));
    network.answers = () => false;
    await refused;
    await reaches(ann, ["n"]);
  });

  await context.test(
    "a command that puts its stream into a foreign group is refused, and its prediction goes",
    async () => {
      const release = hold(network, /^POST \/commands/);
      const sent = ann.send({
        type: "PlaceOrder",
        stream: "o-3",
        key: "k-2",
        data: '{"customer":"ann","region":"theirs"}',
      });
      assert.equal(order("o-3").region, "theirs");
      release();
      await assert.rejects(sent, { code: "not-allowed" });
      assert.deepEqual([idsOf(ann), ann.state.reloads], [["n"], 0]);
    },
  );

  await context.test("a client that has missed a removal loads its slice anew", async () => {
    await shop.write(placed("4", "o-4", "ours"));
    await reaches(ann, ["n", "4"]);
    network.change = (bytes) => Buffer.from(String(bytes).replace('["o-4"]', '["o-0"]'));
    await shop.write(moved("missed", "o-4", "theirs"));
    await reaches(ann, ["n"]);
    assert.equal(ann.state.reloads, 1);
  });

  await context.test("a slice of small events takes hardly more bytes than their own gzip", async () => {
    const events = Array.from({ length: 4_000 }, (_, at) =>
      moved(`e-${at}`, `p-${at % 500}`, at % 2 ? "east" : "west"),
    );
    await shop.write(...events);
    const headers = { authorization: `Bearer ${token("bo", { teams: ["east"] })}`, "accept-encoding": "gzip" };
    const [answer] = await once(get(`${shop.nodes[0].url}/slice?heartbeat=60000`, { headers }), "response");
    let [bytes, text] = [Buffer.alloc(0), ""];
    for await (const piece of answer) {
      bytes = Buffer.concat([bytes, piece]);
      text = String(gunzipSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH }));
      if (text.includes('"sum"')) break;
    }
    const own = text.match(/\{.*"east".*/g);
    assert.equal(own.length, 2_000);
    const share = bytes.length / gzipSync(own.join("\n")).length;
    assert.ok(share <= 1.2, `${share}`);
  });

  const { RELEASED_PACKAGE } = process.env;
  if (!IS_FULL) return;
  const skip = !RELEASED_PACKAGE && "RELEASED_PACKAGE is not set";
  await context.test("the released client follows with a key that is not limited", { skip }, async (context) => {
    const released = await load(RELEASED_PACKAGE);
    await released.init();
    // It has no `caused_by`.
    await shop.define(NEW_VIEWS.replace('"caused_by"', '"extension.everviewuser"'), "gone");
    const live = await released.connect(shop.nodes[0].url, { token: token("eve", { role: "viewer" }) });
    context.after(() => live.free());
    await shop.write(moved("back", "o-4", "ours"));
    await shop.agree([live]);
  });
});

for (const store of ["JetStream", "PostgreSQL"]) {
  fullTest(`${store}: a change of rights arrives within a second on every node`, async (context) => {
    const shop = await shopOf(context, STORES[store]());
    await shop.write(...BEGINNING);
    const clients = await Promise.all(shop.nodes.map(({ url }) => annAt(context, url)));
    assert.equal(new Set(clients.map(({ state }) => state.node)).size, 2);
    const times = [];
    for (let turn = 0; turn < 20; turn += 1) {
      const start = performance.now();
      await shop.write([`turn-${turn}`, turn % 2 ? "Left" : "Joined", "theirs", { user: "ann" }]);
      await until("all have it", () => clients.every((live) => idsOf(live).includes("s2") === (turn % 2 === 0)));
      times.push(performance.now() - start);
    }
    context.diagnostic(`at most ${Math.max(...times).toFixed()} ms`);
    assert.ok(Math.max(...times) < 1_000, `${times}`);
  });
}

fullTest("a failover takes changes of rights back, also for a client that was away", async (context) => {
  const shop = await shopOf(context, new Postgres());
  const { store } = shop;
  await shop.write(...BEGINNING);
  const networks = await openNetworks(0, shop.nodes.slice(1));
  context.after(() => networks[0].close());
  const clients = [await annAt(context, shop.nodes[0].url), await annAt(context, networks[0].url)];
  await store.addReplica();
  store.replication.cut(true);
  await shop.write(moved("in", "o-2", "ours"), moved("out", "o-1", "theirs"));
  for (const live of clients) await reaches(live, ["n", "s1", "s2", "in"]);

  networks[0].leave();
  await store.machines[0].kill("SIGQUIT");
  store.sql(1, "SELECT pg_promote()");
  await shop.write(item("later", "o-1", 1));
  await reaches(clients[0], [...OURS, "later"]);
  networks[0].isAway = false;
  await reaches(clients[1], [...OURS, "later"]);
  assert.deepEqual([clients[0].state.reloads, clients[1].state.reloads], [0, 0]);
});

fullTest("a node of two regions refuses slices, at its start and later", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  const options = ["--region", 1, "--peer", `http://127.0.0.1:${await freePort()}`];
  await cluster.start(STORES.JetStream(), { count: 0, rate: 0 });
  const views = join(cluster.folder, "views.toml");
  writeFileSync(views, VIEWS);
  await assert.rejects(cluster.add(...options, "--views", views), /two regions cannot have slices/);

  const node = await cluster.add(...options);
  const { status, text } = await node.ask("/definitions", { method: "PUT", body: VIEWS });
  assert.deepEqual([status, /two regions cannot have slices/.test(text)], [422, true]);
  assert.equal((await node.ask("/slice")).status, 409);
});
