// Measures how fast events are written and followed: Everview beside PostgreSQL and Redis, on this
// machine. Each answers after the event is on disk, so TMPDIR must be on one. Run as:
//
//   cargo build --release -p everview-server
//   npm ci --prefix crates/xtask/bench/servers
//   EVERVIEW=target/release/everview node crates/xtask/bench/servers/measure.mjs [SECONDS] [ROUNDS] [NAME]
//
// With a NAME, only the programs that begin with it run beside Everview.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { startEverview } from "./everview.mjs";
import { startPostgres } from "./postgres.mjs";
import { startRedis } from "./redis.mjs";

const [seconds = 5, rounds = 3] = process.argv.slice(2).map(Number);

const GROUP = 500;

/**
 * Each starts with a folder, and returns these functions:
 * - `connect()` opens a connection, with which `write` writes one event and `writeAll` several;
 * - `follow(onEvent)` passes on the id of each new event, and returns a function that ends this;
 * - `stop()` ends the program.
 */
const programs = {
  Everview: startEverview,
  "Everview, encrypted": (folder) => startEverview(folder, { isEncrypted: true }),
  PostgreSQL: (folder) => startPostgres(folder, { notifies: true }),
  // NOTIFY lets only one transaction commit at a time.
  "PostgreSQL without NOTIFY": (folder) => startPostgres(folder, { notifies: false }),
  "Redis Streams": startRedis,
};

for (const name of Object.keys(programs).slice(1)) {
  if (!name.startsWith(process.argv[4] ?? "")) delete programs[name];
}

let events = 0;

/** Returns the next event, of 250 bytes. Five have the same stream. */
function next() {
  events += 1;
  const stream = `order-${Math.floor(events / 5)}`;
  return { id: crypto.randomUUID(), stream, type: "ItemAdded", data: { note: "x".repeat(128) } };
}

function percentile(values, percent) {
  return values.toSorted((one, other) => one - other)[Math.ceil((percent / 100) * values.length) - 1];
}

/**
 * Writes over several connections at once. Returns writes per second, and how long each took. The
 * first second does not count, in which programs grow their files and compile.
 */
async function load({ connect }, connections, write) {
  const writers = await Promise.all(Array.from({ length: connections }, connect));
  const times = [];
  const begin = performance.now() + 1_000;
  const end = begin + 1_000 * seconds;
  const run = async (writer) => {
    for (let asked = performance.now(); asked < end; asked = performance.now()) {
      await write(writer);
      if (begin <= asked) times.push(performance.now() - asked);
    }
  };
  await Promise.all(writers.map(run));
  const rate = (1_000 * times.length) / (performance.now() - begin);
  await Promise.all(writers.map((writer) => writer.close()));
  return { rate, times };
}

/**
 * Writes one event after another. Returns how long after its writing began each one came to a
 * follower, and how long after its answer. That is less than 0 if the follower was first.
 */
async function latencies({ connect, follow }) {
  const arrivals = new Map();
  const stop = await follow((id) => arrivals.get(id)?.(performance.now()));
  const writer = await connect();
  const times = { afterWrite: [], afterAnswer: [] };
  const end = performance.now() + 1_000 * seconds;
  for (let asked = performance.now(); asked < end; asked = performance.now()) {
    const event = next();
    const arrival = new Promise((resolve) => arrivals.set(event.id, resolve));
    await writer.write(event);
    const answered = performance.now();
    const arrived = await arrival;
    arrivals.delete(event.id);
    times.afterWrite.push(arrived - asked);
    times.afterAnswer.push(arrived - answered);
  }
  await writer.close();
  await stop();
  return times;
}

/** Returns the KB of memory that each of 2,000 followers takes, on Linux. */
async function followerMemory({ follow, pid }) {
  const memory = () => Number(readFileSync(`/proc/${pid}/status`, "utf8").match(/VmRSS:\s*(\d+)/)[1]);
  const [before, stops] = [memory(), []];
  while (stops.length < 2_000) stops.push(await follow(() => {}));
  const each = (memory() - before) / stops.length;
  await Promise.all(stops.map((stop) => stop()));
  return each;
}

/** Measures a program with an empty log. */
async function measure(start) {
  const folder = mkdtempSync(join(tmpdir(), "everview-bench-"));
  const program = await start(folder);
  try {
    const memory = program.pid && process.platform === "linux" ? await followerMemory(program) : undefined;
    const single = await load(program, 64, (writer) => writer.write(next()));
    const groups = await load(program, 4, (writer) => writer.writeAll(Array.from({ length: GROUP }, next)));
    const figures = {
      "single writes/s": single.rate,
      "p99 (ms)": percentile(single.times, 99),
      "events/s in batches": GROUP * groups.rate,
      "KB a follower": memory,
    };
    if (!program.follow) return figures;
    const { afterWrite, afterAnswer } = await latencies(program);
    return {
      ...figures,
      "write to subscriber, p50 (ms)": percentile(afterWrite, 50),
      "write to subscriber, p99 (ms)": percentile(afterWrite, 99),
      "answer to subscriber, p50 (ms)": percentile(afterAnswer, 50),
      "answer to subscriber, p99 (ms)": percentile(afterAnswer, 99),
    };
  } finally {
    await program.stop();
    rmSync(folder, { recursive: true });
  }
}

const results = Object.fromEntries(Object.keys(programs).map((name) => [name, []]));
for (let round = 0; round < rounds; round += 1) {
  for (const [name, start] of Object.entries(programs)) results[name].push(await measure(start));
}

const { Everview } = results;
const median = (rounds, figure) => percentile(rounds.map((round) => round[figure]), 50);
const shown = (value) => (value === undefined ? "–" : value.toFixed(Math.abs(value) < 100 ? 2 : 0));
console.log(`| medians of ${rounds} rounds | ${Object.keys(results).join(" | ")} |`);
console.log(`|---|${"---|".repeat(Object.keys(results).length)}`);
for (const figure of Object.keys(Everview[0])) {
  const cells = Object.values(results).map((rounds) => {
    const value = median(rounds, figure);
    // A ratio says nothing of times that can be less than 0.
    if (value === undefined || rounds === Everview || figure.startsWith("answer")) return shown(value);
    return `${shown(value)} (${shown(value / median(Everview, figure))} ×)`;
  });
  console.log(`| ${figure} | ${cells.join(" | ")} |`);
}
