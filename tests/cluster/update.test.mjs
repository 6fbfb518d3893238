import assert from "node:assert/strict";
import { appendFileSync, copyFileSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { Disk } from "./stores.mjs";

test("another program file goes on from the snapshot of the last one", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(new Disk(), { count: 1 });
  const [node] = cluster.nodes;
  const data = { customer: "ada", region: "north" };
  const placed = (number) => ({ id: `${number}`, source: "/shop", type: "OrderPlaced", subject: `o-${number}`, data });
  for (let first = 0; first < 21_000; first += 1_000) {
    const body = Array.from({ length: 1_000 }, (_, at) => placed(first + at));
    assert.equal((await node.ask("/events", { body, headers: { "content-type": "application/json" } })).status, 201);
  }
  const rows = async () => (await node.ask("/views/orders?where=subject='o-20999'&after=21000")).rows;
  const folder = join(node.command[node.command.indexOf("--data") + 1], "views.snapshots");
  /** A node that has folded the whole log writes another snapshot when it stops. */
  const stop = async () => {
    assert.equal((await rows()).length, 1);
    await node.kill("SIGTERM");
    return readdirSync(folder).map((name) => [name, statSync(join(folder, name)).ino]);
  };
  const snapshots = await stop();
  assert.equal(snapshots.length, 1);

  node.command[0] = join(cluster.folder, "updated");
  copyFileSync(process.env.EVERVIEW, node.command[0]);
  appendFileSync(node.command[0], "another build");
  await node.start();

  assert.deepEqual(await stop(), snapshots);
});
