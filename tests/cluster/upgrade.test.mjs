// Upgrades a cluster of the last release node by node, as the manual says, while that release's clients write.
// `cargo xtask last-release` prints the variables RELEASED_EVERVIEW and RELEASED_PACKAGE.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Clients } from "./rounds.mjs";
import { JetStream, Postgres } from "./stores.mjs";

const { EVERVIEW, RELEASED_EVERVIEW, RELEASED_PACKAGE } = process.env;
const skip = !(RELEASED_EVERVIEW && RELEASED_PACKAGE) && "RELEASED_EVERVIEW or RELEASED_PACKAGE is not set";

const SETUPS = [
  { name: "PostgreSQL", store: new Postgres(), mode: "active-passive" },
  { name: "JetStream", store: new JetStream({ servers: 1 }), mode: "active-active" },
];

async function upgrade(node) {
  await node.kill("SIGTERM");
  node.command[0] = EVERVIEW;
  await node.start();
  await until(`${node.name} is ready`, async () => (await node.ask("/readyz")).status === 200);
}

for (const { name, store, mode } of SETUPS) {
  test(`${name}, ${mode}: a rolling upgrade loses and doubles no write`, { skip }, async (context) => {
    const released = await import(pathToFileURL(join(RELEASED_PACKAGE, "index.js")).href);
    await released.init();
    const cluster = Object.assign(new Cluster(), { program: RELEASED_EVERVIEW });
    const clients = new Clients();
    context.after(() => clients.end());
    context.after(() => cluster.end());
    await cluster.start(store, { options: ["--mode", mode] });
    await clients.start(cluster, released.connect);

    for (const node of cluster.nodes) {
      await clients.during(async () => {
        await clients.answered();
        await upgrade(node);
        await cluster.mend();
        // Each node writes in turn, so that both releases read what the other has written.
        for (const writer of cluster.nodes) {
          if (mode === "active-passive") {
            await writer.ask("/cluster/leader", { method: "POST" });
            await until(`${writer.name} leads`, async () => (await cluster.leader()) === writer);
          }
          const id = crypto.randomUUID();
          assert.equal((await writer.append(id, id, { customer: "ann", region: "north" })).status, 201);
          await clients.answered();
        }
      });

      await cluster.agree(clients.followers);
      for (const reader of cluster.nodes) assert.deepEqual(await clients.violations(reader), []);
    }
  });
}
