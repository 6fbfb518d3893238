// Gives a cluster of two nodes a compacted log, and measures two times: the pause from the stop of the nodes to the
// first write that is accepted again, and the start of a node with an empty folder. The arguments are the number of
// events in a round, how many of the first round's are kept, and the number of rounds.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { JetStream, Postgres } from "./stores.mjs";

const [EVENTS, KEPT, ROUNDS = 1] = process.argv.slice(2).map(Number);
const BATCH = 2_000;
const JOINS = 3;

function event(id) {
  const subject = `${id < KEPT ? "kept" : "ticket"}-${id >> 1}`;
  return {
    id,
    source: "/",
    type: id < KEPT ? "Opened" : "Noted",
    subject,
    time: "2020-01-01T00:00:00Z",
    data: { title: `Title ${id}` },
  };
}

const optionOf = ({ command }, name) => command[command.indexOf(name) + 1];
const setOption = ({ command }, name, value) => command.splice(command.indexOf(name) + 1, 1, value);
const secondsSince = (start) => ((performance.now() - start) / 1_000).toFixed(2);

/** Moves the first node to a compacted log, and returns the seconds without writes. The other node stays stopped. */
async function switchLog({ nodes, store }, name) {
  const [first] = nodes;
  const old = optionOf(first, "--data");
  const logs = ["--log", optionOf(first, "--log"), "--to-log", store.urlOf(name)];
  const words = ["compact", old, "--data", `${old}+`, ...logs, "--before", "1 day", "--drop", "ticket-*", "--quiet"];
  const compact = async () => (await once(spawn(process.env.EVERVIEW, words, { stdio: "inherit" }), "exit"))[0];
  assert.equal(await compact(), 4);

  const start = performance.now();
  await Promise.all(nodes.map((node) => node.kill("SIGTERM")));
  assert.equal(await compact(), 0);
  for (const node of nodes) setOption(node, "--log", store.urlOf(name));
  setOption(first, "--data", `${old}+`);
  await first.start();
  await until("a write is accepted", async () => (await first.append("after", name, {})).status < 300);
  const seconds = secondsSince(start);
  rmSync(old, { recursive: true });
  return seconds;
}

/** Starts a node with an empty folder, and measures it until it serves all rows. */
async function join(node) {
  await node.kill("SIGTERM");
  rmSync(optionOf(node, "--data"), { recursive: true });
  const start = performance.now();
  await node.start();
  await until("it has the rows", async () => (await node.ask("/views/notes?limit=0&count=true")).count === KEPT / 2);
  const seconds = secondsSince(start);
  const written = readFileSync(`/proc/${node.pid}/io`, "utf8").match(/wchar: (\d+)/)[1];
  return { seconds, bytes: Math.round(written / KEPT) };
}

for (const store of [new Postgres(), new JetStream({ servers: 1 })]) {
  const cluster = await new Cluster().start(store, { count: 2, rate: 0 });
  const [first, second] = cluster.nodes;
  const views = 'views.notes = { key = "subject", on.Opened = {} }';
  assert.equal((await first.ask("/definitions", { method: "PUT", body: views })).status, 202);
  for (let round = 1, done = 0; round <= ROUNDS; round += 1) {
    for (; done < round * EVENTS; done += BATCH) {
      const body = Array.from({ length: BATCH }, (_, at) => event(done + at));
      assert.equal((await first.ask("/events", { body, headers: { "content-type": "application/json" } })).status, 201);
    }
    const pause = await switchLog(cluster, `log${round}`);
    const joins = [];
    while (joins.length < JOINS) joins.push(await join(second));
    const { seconds, bytes } = joins.sort((one, other) => one.seconds - other.seconds)[JOINS >> 1];
    const joined = `a new node took ${seconds} s, and wrote ${bytes} bytes per event`;
    console.log(`${store.constructor.name}, round ${round}: writes paused for ${pause} s; ${joined}`);
  }
  await cluster.end();
}
