// Does one task with the npm package, and prints its milliseconds: node load.mjs PACKAGE TASK EVENTS STORED
//
// EVENTS is a file of NDJSON. The task `store` writes its events to the file STORED, which `first-event` reads.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

const CHUNK = 1 << 20;

const [packageFolder, task, events, stored] = process.argv.slice(2);
const { Engine, Reader, init } = await import(pathToFileURL(join(packageFolder, "index.js")).href);
await init();
const definitions = readFileSync(`${events}.views.toml`, "utf8");

function replay(bytes: Uint8Array) {
  const engine = new Engine(definitions);
  const reader = new Reader();
  for (let start = 0; start < bytes.length; start += CHUNK) {
    engine.readChunk(reader, bytes.subarray(start, start + CHUNK));
  }
  engine.finish(reader);
  return engine;
}

const TASKS: Record<string, () => number | undefined> = {
  store() {
    writeFileSync(stored, replay(readFileSync(events)).store());
    return undefined;
  },

  /** Returns the processor time to fold the file and then to show the middle of its past. */
  seek() {
    const bytes = readFileSync(events);
    const start = process.cpuUsage();
    const engine = replay(bytes);
    const latest = engine.rows("top_customers").rows;
    engine.seek(Math.floor(engine.head / 2));
    const earlier = engine.rows("top_customers").rows;
    const { user, system } = process.cpuUsage(start);
    assert.notDeepEqual(earlier, latest);
    return (user + system) / 1_000;
  },

  /** Returns the elapsed time of one event that follows the stored events at once. */
  "first-event"() {
    const engine = new Engine(definitions);
    engine.readStored(readFileSync(stored));
    engine.rows("top_customers");
    const { head } = engine;
    const envelope = { specversion: "1.0", id: randomUUID(), source: "/shop", time: new Date() };
    const order = { type: "OrderPlaced", subject: "order-new", data: { customer: "Ada Okafor", region: "north" } };
    const line = Buffer.from(`${JSON.stringify({ ...envelope, ...order })}\n`);
    const start = performance.now();
    engine.readChunk(new Reader(), line);
    engine.rows("top_customers");
    const elapsed = performance.now() - start;
    assert.equal(engine.head, head + 1);
    return elapsed;
  },
};

console.log(JSON.stringify({ ms: TASKS[task]() }));
