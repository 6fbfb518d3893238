// Measures how long writes pause while a cluster of two nodes gets a compacted log: from the stop of the nodes to the
// first write that is accepted again. The arguments are the number of events, and how many of them are kept.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { JetStream, Postgres } from "./stores.mjs";

const [EVENTS, KEPT] = process.argv.slice(2).map(Number);
const BATCH = 2_000;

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

for (const store of [new Postgres(), new JetStream({ servers: 1 })]) {
  const cluster = await new Cluster().start(store, { count: 2, rate: 0 });
  const [first] = cluster.nodes;
  const views = 'views.notes = { key = "subject", on.Opened = {} }';
  assert.equal((await first.ask("/definitions", { method: "PUT", body: views })).status, 202);
  for (let done = 0; done < EVENTS; done += BATCH) {
    const body = Array.from({ length: BATCH }, (_, at) => event(done + at));
    assert.equal((await first.ask("/events", { body, headers: { "content-type": "application/json" } })).status, 201);
  }
  const logs = ["--log", store.url(store.ports), "--to-log", store.urlOf("next")];
  const words = ["compact", "A", "--data", "A.new", ...logs, "--before", "1 day", "--drop", "ticket-*", "--quiet"];
  const compact = async () =>
    (await once(spawn(process.env.EVERVIEW, words, { cwd: cluster.folder, stdio: "inherit" }), "exit"))[0];
  assert.equal(await compact(), 4);

  const start = performance.now();
  const seconds = () => ((performance.now() - start) / 1_000).toFixed(1);
  await Promise.all(cluster.nodes.map((node) => node.kill("SIGTERM")));
  assert.equal(await compact(), 0);
  const compacted = seconds();
  first.command[first.command.indexOf("--log") + 1] = store.urlOf("next");
  first.command[first.command.indexOf("--data") + 1] = join(cluster.folder, "A.new");
  await first.start();
  await until("a write is accepted", async () => (await first.append("after", "after", {})).status < 300);
  console.log(`${store.constructor.name}: writes paused for ${seconds()} s, ${compacted} s of it until the start`);
  await cluster.end();
}
