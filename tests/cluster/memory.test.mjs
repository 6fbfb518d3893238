// Nodes of a cluster whose budgets close all slices.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Postgres } from "./stores.mjs";

// The pairs of 400 tickets take over 1 MiB.
const VIEWS = `
[views.open]
key = "subject"
on.Opened.set.team = "data.team"
[views.pairs]
sql = "SELECT a.subject, b.subject AS other, a.team FROM open a JOIN open b ON a.team = b.team"
[slices]
streams = "SELECT DISTINCT subject, team FROM pairs"`;

const opened = (_, at) => ({ id: `${at}`, source: "/t", type: "Opened", subject: `t-${at}`, data: { team: "a" } });

function readiness(nodes, expected) {
  const statuses = () => Promise.all(nodes.map(async (node) => (await node.ask("/readyz")).status));
  return until(`/readyz gives ${expected}`, async () => assert.deepEqual(await statuses(), expected) ?? true);
}

test("nodes that close all slices are ready only while no other node has open ones", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(new Postgres(), { count: 2, rate: 0, options: ["--view-budget", "1"] });
  const leader = await cluster.leader();
  assert.equal((await leader.ask("/definitions", { method: "PUT", body: VIEWS })).status, 202);
  const small = [...cluster.nodes];
  for (const node of small) {
    await until(`${node.name} has the views`, async () => (await node.ask("/views/pairs")).status === 200);
  }

  const headers = { "content-type": "application/json" };
  assert.equal((await leader.ask("/events", { body: Array.from({ length: 400 }, opened), headers })).status, 201);

  for (const node of small) {
    const isClosed = async () => (await node.ask("/metrics")).text.includes("everview_all_slices_closed 1\n");
    await until(`${node.name} closes its slices`, isClosed);
  }
  await readiness(small, [200, 200]);
  const large = await cluster.add();
  await readiness(cluster.nodes, [503, 503, 200]);
  await large.kill();
  await readiness(small, [200, 200]);
});
