// One failover on each store, which every change must pass. The other files have many more faults.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { Clients } from "./rounds.mjs";
import { JetStream, Postgres } from "./stores.mjs";

// Where NATS cannot be installed, `cargo xtask test` reports that as a skipped test.
const stores = { PostgreSQL: new Postgres(), ...(process.env.NATS && { JetStream: new JetStream({ servers: 1 }) }) };

for (const [name, store] of Object.entries(stores)) {
  test(`${name}: nothing is lost or doubled when the leader is killed`, async (context) => {
    const [cluster, clients] = [new Cluster(), new Clients()];
    context.after(() => cluster.end());
    await cluster.start(store, { options: ["--mode", "active-passive"] });
    context.after(() => clients.end());
    await clients.start(cluster);
    const epoch = async () => (await (await cluster.leader()).ask("/cluster")).nodes[0].epoch;
    const before = await epoch();

    await clients.round("kill", "node");

    assert.ok((await epoch()) > before);
    assert.deepEqual(await clients.violations(), []);
    // A redirect would lose the header, so a standby passes this on.
    const [body, headers] = [{ customer: "ann", region: "north" }, { authorization: "Bearer any" }];
    const place = (node) => node.ask(`/commands/PlaceOrder?stream=${node.name}`, { body, headers, redirect: "error" });
    for (const node of cluster.nodes) assert.equal((await place(node)).outcome, "accepted");
  });
}
