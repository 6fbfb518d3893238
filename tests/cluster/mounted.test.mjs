// A cluster whose nodes have no ports, and are mounted in the routers of Rust programs.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { startRust } from "./rust.mjs";
import { JetStream } from "./stores.mjs";

test("a leader whose thread has ended loses its lease, fails both probes, and still stops", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  const { store, nodes, folder } = await cluster.start(new JetStream({ servers: 1 }), { count: 0 });
  for (const name of ["A", "B"]) nodes.push(await startRust("mount", join(folder, name), store.url(store.ports)));
  await cluster.mend();
  const leader = await cluster.leader();
  const standby = nodes.find((node) => node !== leader);
  // A redirect and a forwarded write both have to keep the prefix.
  assert.equal((await standby.append("a", "redirected", {})).status, 201);
  assert.equal((await standby.append("a", "forwarded", {}, { cookie: "a=b" })).status, 201);

  await fetch(new URL("/end-views", leader.url), { method: "POST" });

  await until("the standby leads", async () => (await standby.ask("/cluster")).nodes[0].role === "leader");
  assert.equal((await standby.append("a", "later", {})).status, 201);
  assert.equal((await leader.append("a", "refused", {})).status, 503);
  for (const probe of ["/healthz", "/readyz"]) {
    const { status, detail } = await leader.ask(probe);
    assert.equal(status, 503);
    assert.match(detail, /the thread `views` has ended/);
  }
  for (const node of nodes) await node.kill("SIGTERM");
  assert.doesNotMatch(standby.said, /panicked/);
});
