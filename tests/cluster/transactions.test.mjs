// Nobody sees a part of a posted batch, and nobody waits for an end that does not come.

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";

import { hold, Network, until } from "../../crates/wasm/npm/test/network.mjs";
import { Cluster, everview } from "./cluster.mjs";
import { Disk, JetStream } from "./stores.mjs";
import { Shop, token, VIEWS } from "./users.mjs";

const { connect, init } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);
await init();

const ANN = token("ann");
const VIEWER = token("eve", { role: "viewer" });
/** On a thin line, no packet ends two events with this note. */
const THIN = 30_000;
const NOTE = "x".repeat(THIN / 10);

let ids = 0;
const event = (type, stream, data) => [`e-${ids++}`, type, stream, { note: NOTE, ...data }];
const item = (stream, data) => event("ItemAdded", stream, { quantity: 1, ...data });
const moved = (stream, region) => event("Moved", stream, { region });

async function shopOf(context, options) {
  const shop = new Shop();
  context.after(() => shop.end());
  await shop.open(new Disk(), { ...options, rate: 0 });
  const regions = Object.entries({ a: "ours", b: "ours", c: "theirs" });
  await shop.write(event("Joined", "ours", { user: "ann" }), ...regions.map((pair) => moved(...pair)));
  return shop;
}

/** Follows a node. `heads` gets each number of events that the engine has. */
async function follower(context, node, { path = "", rate = THIN, ...options }) {
  const network = await new Network().open(node.url);
  context.after(() => network.close());
  const live = await connect(network.url + path, options);
  context.after(() => live.free());
  network.rate = rate;
  const heads = [live.head];
  live.watch(() => heads.at(-1) !== live.head && heads.push(live.head));
  /** Asserts that the next change adds so many events. */
  const gains = async (count) => {
    await until(() => heads.length > 1);
    assert.deepEqual([heads[1] - heads.shift(), live.state.reloads], [count, 0], path);
  };
  return { live, network, heads, gains };
}

test("the log, filters and slices get their share of a batch at once", async (context) => {
  const shop = await shopOf(context);
  const open = (options) => follower(context, shop.nodes[0], { token: VIEWER, ...options });
  const kinds = [{}, { start: "snapshot" }, { path: "?type=ItemAdded" }, { path: "/streams/a/events" }, { token: ANN }];
  const all = await Promise.all(kinds.map(open));
  const write = async () => {
    await shop.write(item("a"), item("b"), item("a"), item("c"), moved("c", "others"));
    await Promise.all([5, 5, 4, 2, 3].map((count, at) => all[at].gains(count)));
  };

  await context.test("when the line breaks within it", async () => {
    for (const { network } of all) {
      let chunks = 0;
      network.change = (bytes) => {
        const isCut = bytes.includes(NOTE) && chunks++ === 0;
        network.cuts = () => isCut;
        return bytes;
      };
    }
    await write();
    await shop.agree([all[0].live, all[1].live]);
  });

  await context.test("without waiting for a heartbeat", async () => {
    for (const { network } of all) {
      network.asked = [];
      // A heartbeat that is due goes out with the events, and then ends their batch. Only later ones are removed.
      network.change = (bytes) =>
        bytes.includes(NOTE) ? bytes : Buffer.from(`${bytes}`.replaceAll(/event: heartbeat\n.*\n/g, ": alive\n"));
    }
    await write();
    assert.deepEqual(
      all.flatMap(({ network }) => network.asked),
      [],
    );
  });
});

test("streams enter and leave a slice together with their batch", async (context) => {
  const shop = await shopOf(context);
  const ann = await follower(context, shop.nodes[0], { token: ANN });

  await shop.write(item("a"), moved("b", "theirs"), item("a"));
  await ann.gains(2 - 1);
  await shop.write(item("a"), moved("c", "ours"), item("a"), item("b"));
  await ann.gains(2 + 2);
  // This past lies after the cursor of the client.
  ann.network.leave();
  await shop.write(moved("d", "theirs"));
  await shop.write(item("a"), moved("d", "ours"));
  ann.network.isAway = false;
  await ann.gains(1 + 2);
});

test("a slice waits for a batch that the node folds in pages", async (context) => {
  const shop = await shopOf(context);
  const ann = await follower(context, shop.nodes[0], { token: ANN, rate: Infinity });

  await shop.write(item("a"), ...Array.from({ length: 20_001 }, () => item("c", { note: "" })), item("b"));

  await ann.gains(2);
});

test("an erased event does not end its batch", async (context) => {
  const shop = await shopOf(context, { isEncrypted: true });
  const { positions } = await shop.write(item("c"), item("a"), item("c"), item("b"), item("c"));
  const eve = await follower(context, shop.nodes[0], { token: VIEWER });
  eve.network.headers = { accept: "text/event-stream" };

  await shop.insist("/erasures", { body: { streams: ["c"] }, headers: { "content-type": "application/json" } });

  await shop.agree([eve.live]);
  assert.deepEqual(
    positions.slice(0, -1).filter((it) => eve.heads.includes(it)),
    [],
  );
  const items = await follower(context, shop.nodes[0], { token: VIEWER, path: "?type=ItemAdded" });
  assert.equal(items.live.head, 5);
});

async function clusterOf(context, store) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(store, { count: 1, rate: 0 });
  await cluster.nodes[0].ask("/definitions", { method: "PUT", body: VIEWS });
  return cluster;
}

/** Returns a file with transactions of seven events, as a node exports them. */
function exported({ folder }, name, count) {
  const line = (_, at) => {
    const data = { quantity: 1, note: "x".repeat(200) };
    const fields = { specversion: "1.0", id: `${name}-${at}`, source: "/shop", type: "ItemAdded", subject: "a", data };
    return JSON.stringify({ ...fields, ...(at % 7 < 6 && { everviewmore: true }) });
  };
  const file = join(folder, `${name}.ndjson`);
  writeFileSync(file, Array.from({ length: 7 * count }, line).join("\n"));
  return file;
}

test("a log that is cut within a batch can be followed", async (context) => {
  const cluster = await clusterOf(context, new Disk());
  const [node] = cluster.nodes;
  const backup = join(cluster.folder, "backup");
  const data = ["--data", join(cluster.folder, node.name)];
  everview("import", exported(cluster, "one", 1), "--node", node.url);
  await node.kill();
  everview("backup", backup, ...data);

  const { stderr } = spawnSync(process.env.EVERVIEW, ["restore", backup, ...data, "--replace", "--until", "3"]);

  assert.match(`${stderr}`, /event #3 is not the last of its command or batch/);
  await node.mend();
  for (const path of ["", "?type=ItemAdded"]) assert.equal((await follower(context, node, { path })).live.head, 3);
});

test("imports into a running cluster keep batches whole", async (context) => {
  const cluster = await clusterOf(context, new JetStream({ servers: 1 }));
  const [node] = cluster.nodes;
  const store = ["--log", cluster.store.url(cluster.store.ports)];
  const source = join(cluster.folder, "source");
  everview("import", exported(cluster, "log", 700), "--data", source);
  const { live, heads, network } = await follower(context, node, { rate: Infinity });
  const told = [];
  network.change = (bytes) => {
    told.push(...Array.from(`${bytes}`.matchAll(/data: \w{32}\.(\d+) /g), ([, head]) => Number(head)));
    return bytes;
  };

  const run = (...words) => promisify(execFile)(process.env.EVERVIEW, ["import", ...words]);
  await run(source, ...store);
  await run(exported(cluster, "file", 700), ...store);
  await run(exported(cluster, "posted", 700), "--node", node.url);

  await until(() => live.head === 3 * 7 * 700);
  assert.deepEqual(
    [...heads, ...told].filter((head) => head % 7 !== 0),
    [],
  );
});

test("the events of a command replace its whole prediction, also if a filter has only some", async (context) => {
  const cluster = await clusterOf(context, new Disk());
  const decider = () => ({
    source: "/shop",
    initial: () => 0,
    evolve: () => 0,
    decide: { Add: (_, data) => ["Noted", "ItemAdded", "ItemAdded", "Noted"].map((type) => ({ type, data })) },
  });
  const views = { orders: { key: "subject", on: { ItemAdded: { add: { items: "data.quantity" } } } } };
  const body = `export default { views: ${JSON.stringify(views)}, deciders: [(${decider})()] };`;
  const { status, text } = await cluster.nodes[0].ask("/app", { method: "PUT", body });
  assert.ok(status < 300, text);
  const { live, network, gains } = await follower(context, cluster.nodes[0], { path: "?type=ItemAdded" });
  live.registerDecider(decider());
  const release = hold(network, /^POST/);

  const sent = live.send({ type: "Add", stream: "a", data: JSON.stringify({ quantity: 1, note: NOTE }), key: "k" });

  await gains(4);
  await gains(-2);
  release();
  await sent;
});
