// Measures the commands a second of one log and of two logs in the same store. Each log has one node.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { loadavg } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

import { Cluster } from "./cluster.mjs";
import { JetStream, Postgres } from "./stores.mjs";

const CONNECTIONS_A_LOG = 128;

async function rateOf({ url, name }) {
  const script = join(import.meta.dirname, "commands.lua");
  const words = ["-t1", `-c${CONNECTIONS_A_LOG}`, "-d4s", "-s", script, url, "--", name];
  const { stdout } = await promisify(execFile)("wrk", words);
  assert.doesNotMatch(stdout, /Non-2xx|Socket errors/);
  return Math.round(stdout.match(/Requests\/sec: +(\S+)/)[1]);
}

async function measure(store, logs) {
  const cluster = await new Cluster().start(store, { count: 0 });
  for (let number = 0; number < logs; number += 1) {
    cluster.store = { ports: [], url: () => store.urlOf(`log${number}`), end: () => store.end() };
    await cluster.add();
  }
  const rates = await Promise.all(cluster.nodes.map(rateOf));
  console.log(`${store.constructor.name}: ${rates.join(" + ")} commands/s, at a load of ${loadavg()[0]}`);
  await cluster.end();
}

for (let turn = 0; turn < 3; turn += 1) {
  for (const logs of [1, 2]) await measure(new Postgres(), logs);
  for (const logs of [1, 2]) await measure(new JetStream({ servers: 1 }), logs);
}
