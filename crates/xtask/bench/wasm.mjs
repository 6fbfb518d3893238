// Measures Everview in WebAssembly, from the npm package:
// node --expose-gc wasm.mjs PACKAGE EVENTS ROWS LIVE
// EVENTS is a file of NDJSON or, if its name ends in `.batches`, of stored batches.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { mainThreadMs, measure } from "./measure.mjs";

const CHUNK = 1 << 20;

const [packageFolder, events] = process.argv.slice(2);
const memory = rememberMemory();
const beforeInit = mainThreadMs();
const { Engine, Reader, init } = await import(join(packageFolder, "everview.node.js"));
await init();
const initMs = mainThreadMs() - beforeInit;
const isStored = events.endsWith(".batches");
const definitions = readFileSync(`${events.replace(".batches", "")}.views.toml`, "utf8");

let engine;
let tail;
// Like the package's live queries, it subscribes to its view and reads the rows again when they changed.
let followed;
let best;

await measure({
  initMs,
  takesBytes: true,
  memory: () => memory().byteLength,
  kept() {
    const { log, duplicates } = engine.memory();
    return log + duplicates;
  },
  replay(bytes) {
    engine = new Engine(definitions);
    if (isStored) engine.readStored(bytes);
    else readInChunks(bytes);
    tail = new Reader();
    return engine.head;
  },
  complete: () => engine.buildPast?.(),
  apply: (line) => engine.readChunk(tail, line),
  top() {
    followed ??= engine.subscribe({ view: "top_customers" });
    if (engine.pollChanged(followed)) best = engine.rows("top_customers").rows;
    return best;
  },
  views: () => Object.fromEntries(engine.views().map(({ name }) => [name, engine.rows(name).rows])),
});

function readInChunks(bytes) {
  const reader = new Reader();
  for (let start = 0; start < bytes.length; start += CHUNK) {
    engine.readChunk(reader, bytes.subarray(start, start + CHUNK));
  }
  engine.finish(reader);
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
