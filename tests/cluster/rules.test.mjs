// The module of an application in a cluster: it travels in the log, and its rules hurt no node.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Disk, JetStream } from "./stores.mjs";

const ENDLESS = process.env.EVERVIEW_FULL ? 100 : 12;

/** Returns a module that tells its name. */
const app = (name) => `export default {
  views: { names: { key: "data.name", on: { Claimed: {} } } },
  deciders: [{ source: "/app", initial: () => ({ n: 0 }), evolve: (state) => ({ n: state.n + 1 }), decide: {
    Tell: () => ({ rejected: "${name}" }),
    Count: ({ n }) => [{ type: "Counted", data: { n } }],
    Claim: (_, data, { row }) => (row("names", data.name) ? { rejected: "taken" } : [{ type: "Claimed", data }]),
    Loop: () => { for (;;); },
  } }],
};`;

/** Sends a command as a client does: again while the node says that it is busy. */
async function send(node, type, stream, body = {}) {
  for (;;) {
    const answer = await node.ask(`/commands/${type}?stream=${stream}`, { body, signal: AbortSignal.timeout(90_000) });
    if (answer.status !== 503) return answer;
  }
}

async function start(context, mode) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(new JetStream({ servers: 1 }), { count: 0, rate: 0 });
  const file = join(cluster.folder, "app.js");
  // It is more than NATS takes at once.
  writeFileSync(file, `${app("first")}\n// ${"x".repeat(1_200_000)}`);
  await cluster.add("--mode", mode, "--app", file);
  await cluster.add("--mode", mode);
  await cluster.mend();
  return cluster;
}

for (const store of [new Disk(), new JetStream({ servers: 1 })]) {
  test(`a start with a new module logs no error, on ${store.constructor.name}`, async (context) => {
    const cluster = new Cluster();
    context.after(() => cluster.end());
    await cluster.start(store, { count: 0, rate: 0 });
    const file = join(cluster.folder, "app.js");
    writeFileSync(file, app("first"));
    const node = await cluster.add("--app", file);
    assert.match((await send(node, "Tell", "s")).text, /first/);
    await node.kill("SIGTERM");
    assert.doesNotMatch(node.said, /ERROR/);

    writeFileSync(file, app("second"));
    await node.start();
    assert.match((await send(node, "Tell", "s")).text, /second/);
    await node.kill("SIGTERM");
    assert.doesNotMatch(node.said, /ERROR/);
  });
}

test("endless rules depose no leader, and the next leader has the module", async (context) => {
  const cluster = await start(context, "active-passive");
  const leader = await cluster.leader();
  const other = cluster.nodes.find((node) => node !== leader);
  // The epoch would not tell: the standby's first write begins a term too, with the same leader.
  const takeover = /the leader has changed/;

  let ended = 0;
  const loops = Array.from({ length: ENDLESS }, () => send(leader, "Loop", "s").finally(() => ended++));
  await Promise.race(loops);
  assert.equal((await send(leader, "Count", "s")).status, 200);
  assert.ok(ended < ENDLESS);
  for (const { detail } of await Promise.all(loops)) assert.match(detail, /app\.js:7: the rules ran for more/);
  assert.doesNotMatch(other.said, takeover);

  await leader.kill();
  await until("the other node decides", async () => (await send(other, "Tell", "s")).reason === "first");
  await until("it tells of the takeover", () => takeover.test(other.said));
});

test("active nodes decide alike under races, and change their module together", async (context) => {
  const cluster = await start(context, "active-active");
  const onAll = (ask) => Promise.all([0, 1, 2].flatMap((at) => cluster.nodes.map((node) => ask(node, at))));
  for (let name = 0; name < 10; name += 1) {
    const claims = await onAll((node, at) => send(node, "Claim", `${node.name}-${at}`, { name }));
    assert.deepEqual(claims.map(({ status }) => status).sort(), [200, 422, 422, 422, 422, 422]);
    await onAll((node) => send(node, "Count", "counted"));
  }
  // A state that was kept from a group that another node overtook would count wrongly.
  const { text } = await cluster.nodes[0].ask(`/streams/counted/events`);
  const counts = [...text.matchAll(/"n":(\d+)/g)].map(([, n]) => Number(n));
  assert.ok(counts.length >= 54);
  assert.deepEqual(counts, [...counts.keys()]);

  for (const [at, node] of cluster.nodes.entries()) {
    assert.equal((await node.ask("/app", { method: "PUT", body: app(node.name) })).status, 202);
    assert.equal((await send(cluster.nodes[1 - at], "Tell", "s")).reason, node.name);
  }
});
