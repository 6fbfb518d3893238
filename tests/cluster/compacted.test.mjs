// A compacted log, as readers, clients and operators see it.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { Network } from "../../crates/wasm/npm/test/network.mjs";
import { Cluster, everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Team } from "./source.mjs";
import { Disk } from "./stores.mjs";

const { Everview } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.node.js")).href);

const CUT = "2021-01-01T00:00:00Z";
const EARLIER = "2020-12-31T23:59:59Z";
const headers = { "content-type": "application/json" };

const application = () => ({
  views: {
    tickets: { key: "subject", on: { Opened: { add: { n: "1" } }, Closed: { delete: true } } },
    closed: { key: "type", on: { Closed: { add: { n: "1" } } } },
  },
  deciders: [{ source: "/desk", initial() {}, evolve() {}, decide: { Open: () => [{ type: "Opened", data: {} }] } }],
});

const compact = (node, options) =>
  node.ask("/compactions", { headers, body: { before: CUT, drop: ["ticket-*"], may_change: ["closed"], ...options } });

const logOf = async (node) => (await node.ask("/status")).log;
const metricsOf = async (node) => (await node.ask("/metrics")).text;

/** Starts a node with 50 old events, of which a compaction keeps the last two. */
async function desk(context, options = []) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  const [node] = (await cluster.start(new Disk(), { count: 1, rate: 0, options })).nodes;
  assert.equal((await node.ask("/app", { method: "PUT", body: `export default (${application})()` })).status, 202);
  const body = Array.from({ length: 50 }, (_, id) => {
    return { id, source: "/desk", type: id < 48 ? "Closed" : "Opened", subject: `ticket-${id}`, time: EARLIER };
  });
  assert.equal((await node.ask("/events", { headers, body })).status, 201);
  return Object.assign(node, { data: join(cluster.folder, "A") });
}

test("times before the cut and bare positions are refused, and old receipts are not waited for", async (context) => {
  const node = await desk(context);
  const cursor = async () => (await fetch(`${node.url}/events`, { method: "HEAD" })).headers.get("everview-cursor");
  const oldCursor = await cursor();
  assert.equal((await node.ask("/events?after=1")).status, 200);

  const { archive } = await compact(node);

  const { status, code, complete_since } = await node.ask(`/views/tickets?at=${EARLIER}`);
  assert.deepEqual([status, code, Date.parse(complete_since)], [410, "history-compacted", Date.parse(CUT)]);
  for (const query of [`at=${CUT}`, "after=50"])
    assert.equal((await node.ask(`/views/tickets?${query}`)).rows.length, 2);
  assert.throws(() => everview("replay", node.data, "--at", EARLIER), { status: 2, stderr: /Read its archive/ });
  assert.equal(JSON.parse(everview("replay", node.data, "--at", CUT)).position, 2);
  assert.equal(JSON.parse(everview("replay", archive, "--at", EARLIER)).position, 50);
  for (const route of ["/events", "/streams/ticket-49/events", "/slice"])
    assert.equal((await node.ask(`${route}?after=1`)).code, "cursor-required");
  assert.equal((await node.ask("/events", { headers: { "last-event-id": "1" } })).code, "cursor-required");
  assert.equal((await node.ask(`/events?after=${oldCursor}`)).shared, 0);
  for (const after of [0, await cursor()]) assert.equal((await node.ask(`/events?after=${after}`)).status, 200);
});

test("a client's acknowledged and pending commands settle once across a switch", async (context) => {
  const node = await desk(context);
  const network = await new Network().open(node.url);
  const client = await Everview.open({ app: { deciders: application().deciders } });
  context.after(() => [client.close(), network.close()]);
  await client.follow(network.url);
  // The first command gets its receipt, but not its event. The second one does not get through.
  network.leave();
  network.isAway = false;
  network.answers = (line, response) => !line.includes("stream=ticket-a") && response.destroy();
  const sent = [client.send("Open", "ticket-a", {})];
  await until("the first is stored", async () => (await node.ask("/views")).position === 51);
  sent.push(client.send("Open", "ticket-b", {}));
  await until("the second has its turn", () => network.asked.some((line) => line.includes("stream=ticket-b")));

  assert.equal((await compact(node)).kept_events, 3);
  network.answers = () => false;

  for (const { status } of await Promise.all(sent)) assert.equal(status, "accepted");
  const rows = ["48", "49", "a", "b"].map((name) => ({ subject: `ticket-${name}`, n: 1 }));
  assert.deepEqual((await node.ask("/views/tickets")).rows, rows);
  assert.deepEqual([await client.query({ view: "tickets" }), client.pending.length], [rows, 0]);
});

test("the status and the metrics have the size, the cut and the view of a refusal, but no typo", async (context) => {
  const node = await desk(context);
  const typo = async () => assert.equal((await compact(node, { may_change: ["colsed"] })).status, 400);
  await typo();
  const first = await logOf(node);
  assert.deepEqual([first.complete_since_ms, first.compaction_failure], [null, null]);
  await node.append("large", "large", { text: "x".repeat(500_000) });
  const grown = await logOf(node);
  assert.ok(grown.bytes - first.bytes > 400_000 && grown.grown_bytes > 400_000);

  await compact(node, { may_change: [] });
  await typo();
  assert.deepEqual((await logOf(node)).blocking_views, ["closed"]);
  assert.match(await metricsOf(node), /^everview_compaction_blocked\{view="closed"\} 1$/m);

  await compact(node);
  const last = await logOf(node);
  assert.deepEqual([last.complete_since_ms, last.compaction_failure], [Date.parse(CUT), null]);
  assert.match(await metricsOf(node), /^everview_log_complete_since_timestamp_seconds 1609459200$/m);
  assert.match(await metricsOf(node), /^everview_log_compacted_timestamp_seconds \d{10}$/m);
  assert.doesNotMatch(await metricsOf(node), /^everview_compaction_(blocked|failed 1)/m);
});

test("a typo in a schedule is a failure", async (context) => {
  const options = ["--compact-before", "1 day", "--compact-every", "1 second", "--compact-may-change", "colsed"];
  const node = await desk(context, options);

  await until("it is reported", async () => /no view `colsed`/.test((await logOf(node)).compaction_failure));
  assert.match(await metricsOf(node), /^everview_compaction_failed 1$/m);
});

test("a node without a schedule says that its log is mostly replaced rows, until it is compacted", async (context) => {
  const schema = "CREATE TABLE stock (id int PRIMARY KEY, n int); INSERT INTO stock SELECT generate_series(1, 5000), 0";
  const team = await new Team().open(context, schema);
  const node = await team.serve('tables.stock = { key = "id", columns = ["n"] }');
  await team.synced();

  for (let round = 0; round < 3; round += 1) await team.sql("UPDATE stock SET n = n + 1");

  await until("it says so", () => node.said.includes("are replaced rows"));
  assert.equal((await logOf(node)).replaced_percent, 75);
  assert.match((await node.ask("/views")).notices.join(), /about 75% .* --compact-before/);
  assert.equal((await compact(node, { before: new Date(), may_change: [] })).kept_events, 5000);
  assert.doesNotMatch((await node.ask("/views")).notices.join(), /replaced rows/);
});
