// Measures Everview in WebAssembly as a page uses it, through `Everview` with a live query:
// node --expose-gc wasm.mjs PACKAGE EVENTS ROWS LIVE
// EVENTS is a file of NDJSON or, if its name ends in `.batches`, of stored batches, which only an `Engine` reads.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { mainThreadMs, measure } from "./measure.mjs";

const VIEWS = ["orders", "revenue_by_region", "top_customers", "orders_per_minute"];

const [packageFolder, events] = process.argv.slice(2);
const memory = rememberMemory();
const beforeInit = mainThreadMs();
const { Engine, Everview, init } = await import(join(packageFolder, "everview.node.js"));
await init();
const initMs = mainThreadMs() - beforeInit;
const views = readFileSync(`${events.replace(".batches", "")}.views.toml`, "utf8");

await measure({ initMs, memory: () => memory().byteLength, ...(events.endsWith(".batches") ? ofStored() : ofLines()) });

function ofLines() {
  let db;
  let best;
  return {
    async replay(bytes) {
      db = await Everview.open({ views });
      best = db.live({ view: "top_customers" });
      return (await db.add(bytes)).accepted;
    },
    complete: () => db.queryAt(1, { view: "top_customers" }),
    // Only an `Engine` says what its memory is for.
    kept() {
      const engine = new Engine();
      engine.read(readFileSync(events));
      const { log, duplicates } = engine.memory();
      engine.free();
      return log + duplicates;
    },
    apply: (line) => db.add(JSON.parse(line)),
    top: () => best.rows,
    async views() {
      const rowsOf = async (view) => [view, (await db.query({ view })).map(Object.values)];
      return Object.fromEntries(await Promise.all(VIEWS.map(rowsOf)));
    },
  };
}

function ofStored() {
  let engine;
  return {
    replay(bytes) {
      engine = new Engine(views);
      engine.readStored(bytes);
      return engine.head;
    },
    top: () => engine.rows("top_customers").rows,
    views: () => Object.fromEntries(VIEWS.map((view) => [view, engine.rows(view).rows])),
  };
}

/** Returns a function that gives the module's memory, which the package does not export. */
function rememberMemory() {
  const { instantiate } = WebAssembly;
  let instance;
  WebAssembly.instantiate = async (...input) => {
    const result = await instantiate(...input);
    instance = result;
    return result;
  };
  return () => instance.exports.memory.buffer;
}
