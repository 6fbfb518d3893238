// Runs one contender in JavaScript: node --expose-gc CONTENDER EVENTS ROWS LIVE
//
// It folds the file EVENTS and writes the resulting rows to the file ROWS. Then it applies the
// first LIVE events of EVENTS.live one at a time, and reads the ten best customers after each. It
// prints its measurements as JSON.

import { existsSync, readFileSync, writeFileSync } from "node:fs";

const CHUNK = 1 << 16;

/** The most seconds for the live events: a slow contender takes fewer of them. */
const LIVE_SECONDS = 5;

/**
 * Measures a contender:
 * - `replay(bytes)` folds all events into up-to-date views and returns the number of events;
 * - `complete()` does what a replay has left for later, so that its memory counts;
 * - `views()` returns the rows of the four views, those of `top_customers` in order;
 * - `top()` returns the rows of `top_customers`;
 * - `apply(line)` folds one event from its text or, if `takesBytes`, from its bytes; without it the
 *   contender takes no live events;
 * - `memory()` returns the bytes it holds; without it, the growth of JavaScript's heap counts;
 * - `kept()` returns how many of these are not for the views; without it, all of them are;
 * - `initMs` is the time that the main thread took to load it.
 */
export async function measure(contender) {
  const [events, rows, live] = process.argv.slice(-3);
  const memory = contender.memory ?? heap;
  const bytes = readFileSync(events);
  const memoryBefore = memory();
  const mainBefore = mainThreadMs();
  const start = process.cpuUsage();
  const count = await contender.replay(bytes);
  await contender.top();
  const { user, system } = process.cpuUsage(start);
  const mainMs = mainThreadMs() - mainBefore;
  await contender.complete?.();
  const report = { events: count, seconds: (user + system) / 1e6, memory: memory() - memoryBefore };
  Object.assign(report, { main_ms: mainMs, main_with_init_ms: mainMs + (contender.initMs ?? 0) });
  report.memory_views = report.memory - (contender.kept?.() ?? 0);
  writeRows(rows, await contender.views());
  if (contender.apply && Number(live) > 0) {
    Object.assign(report, await latencies(contender, readFileSync(`${events}.live`), Number(live)));
  }
  console.log(JSON.stringify(report));
}

/** Calls `apply` with each event of NDJSON bytes, parsed, and returns the number of events. */
export function eachEvent(bytes, apply) {
  const decoder = new TextDecoder();
  let events = 0;
  for (let start = 0, end; start < bytes.length; start = end + 1) {
    end = bytes.indexOf(10, Math.min(start + CHUNK, bytes.length - 1));
    const batch = JSON.parse(`[${decoder.decode(bytes.subarray(start, end)).replaceAll("\n", ",")}]`);
    batch.forEach((event) => apply(event));
    events += batch.length;
  }
  return events;
}

/** Does the same in batches, for contenders that are faster with many events at once. */
export function eachBatch(bytes, size, take) {
  let batch = [];
  const events = eachEvent(bytes, (event) => {
    batch.push(event);
    if (batch.length === size) {
      take(batch);
      batch = [];
    }
  });
  if (batch.length > 0) take(batch);
  return events;
}

/** Returns the processor time of the main thread. Only Linux reports it; elsewhere this is NaN. */
export function mainThreadMs() {
  const file = "/proc/thread-self/schedstat";
  if (!existsSync(file)) return NaN;
  // This makes the kernel count the time since its last tick.
  process.cpuUsage();
  return parseInt(readFileSync(file, "utf8")) / 1e6;
}

function heap() {
  // Buffers are freed in the background, and only the next collection waits for that.
  globalThis.gc();
  globalThis.gc();
  return process.memoryUsage().heapUsed + process.memoryUsage().external;
}

async function latencies(contender, bytes, count) {
  const lines = [];
  for (let from = 0; lines.length < count && from < bytes.length; ) {
    const end = bytes.indexOf(10, from) + 1;
    const line = bytes.subarray(from, end);
    lines.push(contender.takesBytes ? Uint8Array.from(line) : line.toString());
    from = end;
  }
  const times = [];
  const until = performance.now() + LIVE_SECONDS * 1000;
  for (const line of lines) {
    const start = process.hrtime.bigint();
    const applied = contender.apply(line);
    if (applied instanceof Promise) await applied;
    const top = contender.top();
    if (top instanceof Promise) await top;
    times.push(Number(process.hrtime.bigint() - start) / 1000);
    if (performance.now() > until) break;
  }
  times.sort((a, b) => a - b);
  const at = (part) => times[Math.min(times.length - 1, Math.floor(times.length * part))];
  return { live: times.length, p50: at(0.5), p99: at(0.99) };
}

function writeRows(path, views) {
  const lines = [];
  for (const name of ["orders", "revenue_by_region", "top_customers", "orders_per_minute"]) {
    const rows = [...views[name]];
    if (name !== "top_customers") rows.sort(([a], [b]) => (a < b ? -1 : 1));
    for (const row of rows) lines.push(`${name}\t${JSON.stringify(row)}\n`);
  }
  writeFileSync(path, lines.join(""));
}
