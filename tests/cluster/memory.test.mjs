// Nodes of a cluster whose views come near their budgets, or outgrow them.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Postgres } from "./stores.mjs";
import { token, writeAccess } from "./users.mjs";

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

test("limited keys that write to two nodes at once make a view fail on neither", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  const options = ["--view-budget", "1", "--mode", "active-active", "--access", writeAccess(cluster.folder)];
  const login = (name, claims) => ({ authorization: `Bearer ${token(name, claims)}` });
  await cluster.start(new Postgres(), { count: 2, rate: 0, options, headers: login("root", { role: "admin" }) });
  assert.equal((await cluster.nodes[0].ask("/definitions", { method: "PUT", body: VIEWS })).status, 202);
  for (const node of cluster.nodes) {
    await until(`${node.name} has the views`, async () => (await node.ask("/views/pairs")).status === 200);
  }
  const send = (body, at) => {
    const headers = { ...login(`key-${at}`, { role: "writer", streams: ["t-*"] }), "content-type": "application/json" };
    return cluster.nodes[at % 2].ask(`/streams/${body.subject}/events`, { body, headers });
  };

  const responses = await Promise.all(Array.from({ length: 120 }, opened).map(send));

  assert.deepEqual(new Set(responses.map(({ code, status }) => code ?? status)), new Set([201, "views-full"]));
  const warning = /a limited write was refused.*`pairs`.*sender="key-\d+"/;
  await until("a node logs a refusal", () => cluster.nodes.some(({ said }) => warning.test(said)));
  const positions = responses.flatMap(({ positions }) => positions ?? []);
  for (const node of cluster.nodes) {
    const { count } = await node.ask(`/views/pairs?limit=0&count=true&after=${Math.max(...positions)}`);
    assert.equal(count, positions.length ** 2);
  }
});
