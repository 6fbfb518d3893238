// Measures a cluster over three servers of JetStream. The argument is the number of rounds of faults, or 0 for speed.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Clients, FAULTS } from "./rounds.mjs";
import { JetStream } from "./stores.mjs";

/** The number of rounds after which the cluster starts anew, so that a new follower has little to read. */
const ROUNDS_A_CLUSTER = 30;

const quantile = (values, share) => values.toSorted((one, other) => one - other)[Math.ceil(share * values.length) - 1];
const sum = (values) => values.reduce((total, value) => total + value, 0);

async function faults(rounds) {
  const times = {};
  const note = (name, ms) => ms !== false && (times[name] ??= []).push(Math.round(ms));
  for (let round = 0; round < rounds; ) {
    const cluster = await new Cluster().start(new JetStream({ hasLinks: true }), { options: ["--mode", "active-passive"], hasLinks: true, hasClocks: true });
    const clients = await new Clients().start(cluster);
    do {
      const [fault, start] = [FAULTS[round % FAULTS.length], Date.now()];
      const { views, election, commands } = await clients.round(...fault);
      note(`${fault.join(" ")}: views`, views);
      note(`${fault.join(" ")}: commands`, commands);
      note(`${fault.join(" ")}: JetStream's election`, election);
      note(`${fault.join(" ")}: commands after it`, election && commands - election);
      if (fault[1] === "node" && ["kill", "freeze"].includes(fault[0])) {
        // A skewed clock has dated earlier ones ahead.
        const isNew = ({ failover }) => failover && start < failover.at_ms + failover.total_ms && failover.at_ms < Date.now();
        const { failover } = await until("it is reported", async () => (await cluster.nodes[0].ask("/cluster")).incidents.find(isNew));
        failover.phases.forEach(({ name, ms }) => note(`phase ${name}`, ms));
      }
    } while (++round % ROUNDS_A_CLUSTER > 0 && round < rounds);
    assert.deepEqual(await clients.violations(), []);
    console.log(`${round} rounds: none of ${clients.answers.length} more commands lost or doubled`);
    clients.end();
    await cluster.end();
  }
  for (const [name, all] of Object.entries(times)) console.log(`${name}: p50 ${quantile(all, 0.5)} ms, p99 ${quantile(all, 0.99)} ms of ${all.length}`);
}

/** Sends commands to nodes for five seconds. Returns what wrk says of each. */
function load(nodes, connections) {
  const words = ["-t1", `-c${connections / nodes.length}`, "-d5s", "--latency", "-s", join(import.meta.dirname, "commands.lua")];
  return Promise.all(nodes.map(async ({ url, name }) => (await promisify(execFile)("wrk", [...words, url, "--", name])).stdout));
}

async function throughput(mode) {
  const cluster = await new Cluster().start(new JetStream(), { options: ["--mode", mode] });
  const said = await load(mode === "active-active" ? cluster.nodes : [await cluster.leader()], 384);
  assert.doesNotMatch(`${said}`, /Non-2xx|Socket errors/);
  const each = (name) => said.map((text) => text.match(new RegExp(`\\n *${name} +(\\S+)`))[1]);
  console.log(`${mode}: ${sum(each("Requests/sec:").map(Number)).toFixed()} commands/s, p50 ${each("50%")}, p99 ${each("99%")}`);
  await cluster.end();
}

/** Measures the processor time of all nodes for each event that one of 3,000 followers gets. */
async function delivery(count) {
  const cluster = await new Cluster().start(new JetStream(), { count });
  const [followers, events, headers] = [3_000, 100, { accept: "text/event-stream" }];
  let delivered = 0;
  for (let index = 0; index < followers; index += 1) {
    const answer = await new Promise((resolve) => get(`${cluster.nodes[index % count].url}/events?heartbeat=60000`, { headers }, resolve));
    answer.on("data", (bytes) => (delivered += bytes.includes("/test"))).on("error", () => answer.destroy());
  }
  const ticks = () => sum(cluster.nodes.flatMap(({ pid }) => readFileSync(`/proc/${pid}/stat`, "utf8").split(" ").slice(13, 15).map(Number)));
  const before = ticks();
  for (let id = 1; id <= events; id += 1) {
    await cluster.nodes[0].append("s", `${id}`, {});
    await until("all have the event", () => delivered === id * followers);
  }
  console.log(`${count} of 3 nodes: ${(((ticks() - before) * 10_000) / delivered).toFixed(1)} µs a delivered event`);
  await cluster.end();
}

const rounds = Number(process.argv[2]);
if (rounds > 0) await faults(rounds);
for (let turn = 0; rounds === 0 && turn < 3; turn += 1) {
  for (const mode of ["active-passive", "active-active"]) await throughput(mode);
  for (const count of [1, 3]) await delivery(count);
}
