// Measures how long two regions take to heal after a partition, to list their conflicts, and to decide a command.
//
// usage: EVERVIEW=target/release/everview node regions-measure.mjs [EVENTS_A_SIDE] [STREAMS]

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

import { BANK, command } from "./regions/bank.mjs";
import { Regions } from "./regions.mjs";

const [EVENTS = 50_000, STREAMS = 5_000] = process.argv.slice(2).map(Number);
const BATCH = 1_000;

const regions = await new Regions().start(0, { app: BANK, isApart: true });
const { nodes } = regions;
const headers = { "content-type": "application/cloudevents-batch+json" };
for (let first = 0; first < EVENTS; first += BATCH) {
  for (const [region, node] of nodes.entries()) {
    const body = Array.from({ length: BATCH }, (_, at) => {
      const [id, subject] = [`${region}-${first + at}`, `account-${(first + at) % STREAMS}`];
      return { specversion: "1.0", id, source: "/till", type: "Deposited", subject, data: { cents: 1 } };
    });
    const response = await node.ask("/events", { body, headers });
    assert.equal(response.status, 201, response.text);
  }
}

const start = performance.now();
const report = (what) => console.log(`${what}: ${((performance.now() - start) / 1_000).toFixed(1)} s`);
const read = (node, path) => fetch(node.url + path).then((response) => response.json());
regions.unplug(false);
for (const node of nodes) {
  while ((await read(node, "/views/totals")).rows?.[0].cents !== 2 * EVENTS) await pause(100);
}
report("both regions have all events in their views");

for (let round = 0; round < 5; round += 1) {
  const asked = performance.now();
  const { total } = await read(nodes[0], "/conflicts");
  report(`the first of ${total} conflicts came in ${Math.round(performance.now() - asked)} ms, at`);
  await pause(2_000);
}

const lengths = [100, 100_000];
const deposit = async (length, times) => {
  const response = await command(nodes[0], "Deposit", `of-${length}`, { cents: 1, times });
  assert.ok(response.status < 300, response.text);
};
for (const length of lengths) for (let done = 0; done < length; done += 100) await deposit(length, 100);
await pause(5_000);
const times = lengths.map(() => []);
for (let turn = 0; turn < 51; turn += 1) {
  for (const [at, length] of lengths.entries()) {
    const sent = performance.now();
    await deposit(length, 1);
    times[at].push(performance.now() - sent);
  }
}
for (const [at, length] of lengths.entries())
  console.log(`a command in a stream of ${length} events: ${times[at].sort((a, b) => a - b)[25].toFixed(2)} ms`);
await regions.end();
