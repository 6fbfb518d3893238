// Measures the milliseconds from an election of JetStream until ten clients have an answer to a command, and prints them
// as JSON: node election.mjs ROUNDS [FAULT…]

import assert from "node:assert/strict";

import { Cluster } from "./cluster.mjs";
import { Clients } from "./rounds.mjs";
import { JetStream } from "./stores.mjs";

const [rounds, ...chosen] = process.argv.slice(2);
const times = new Map((chosen.length > 0 ? chosen : ["kill", "freeze"]).map((fault) => [fault, []]));
const settings = { options: ["--mode", "active-passive"], hasLinks: true };
const cluster = await new Cluster().start(new JetStream({ hasLinks: true }), settings);
const clients = await new Clients().start(cluster);
for (let round = 0; round < Number(rounds); round += 1) {
  for (const [fault, all] of times) {
    const { election, commands } = await clients.round(fault, "log");
    all.push(commands - election);
    console.error(`${fault}: ${election.toFixed()} ms, and ${all.at(-1).toFixed()} more`);
  }
}
assert.deepEqual(await clients.violations(), []);
clients.end();
await cluster.end();

const figures = {};
for (const [fault, all] of times) {
  all.sort((one, other) => one - other);
  figures[`${fault}-median`] = all[Math.floor(all.length / 2)];
  figures[`${fault}-worst`] = all.at(-1);
}
console.log(JSON.stringify(figures));
