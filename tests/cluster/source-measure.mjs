// Measures a node that reads the tables of pgbench, and prints the medians as JSON. The arguments are the numbers of
// rows and of rounds.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createWriteStream, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";

import { Team } from "./source.mjs";

const { connect, init } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);
await init();

const [ROWS, ROUNDS] = process.argv.slice(2).map(Number);
const MEMORY_MIB = 512;
const VIEWS = `tables.pgbench_accounts = { key = "aid", columns = ["bid", "abalance"] }
  tables.pgbench_tellers = { key = "tid", columns = ["bid", "tbalance"] }
  tables.pgbench_branches = { key = "bid", columns = ["bbalance"] }
  views.total.sql = "SELECT SUM(abalance) AS balance FROM pgbench_accounts"`;

const run = promisify(execFile);
const pgbench = (team, words) => run(join(process.env.POSTGRES, "pgbench"), [...words.split(" "), team.url]);
const quantile = (values, share) => values.toSorted((one, other) => one - other)[Math.floor(values.length * share)];

async function seconds(work) {
  const start = performance.now();
  await work();
  return (performance.now() - start) / 1_000;
}

async function withTables(scale, measure) {
  const team = await new Team().startDatabase("SELECT");
  try {
    await pgbench(team, `--initialize --quiet --scale=${scale}`);
    await team.sql("CHECKPOINT");
    return await measure(team);
  } finally {
    await team.end();
    rmSync(team.folder, { recursive: true });
  }
}

/** The copy lasts from the start of the node until its views have the rows. The import gets the same events. */
async function firstCopy(team) {
  const copy = await seconds(async () => team.synced(await team.serve(VIEWS, { options: ["--memory", MEMORY_MIB] })));
  const [node] = team.nodes;
  await team.equals("total", "SELECT sum(abalance)::int AS balance FROM pgbench_accounts");
  const memory = readFileSync(`/proc/${node.pid}/status`, "utf8").match(/VmHWM:\s+(\d+)/)[1] / 1_024;
  const file = join(team.folder, "events.ndjson");
  await pipeline((await fetch(`${node.url}/events`)).body, createWriteStream(file));
  const imported = await seconds(() =>
    run(process.env.EVERVIEW, ["import", file, "--data", join(team.folder, "imported")]),
  );
  return { "source-copy": copy, "source-copy-ratio": copy / imported, "source-copy-memory": memory };
}

async function fullSpeed(team) {
  const { stdout } = await pgbench(team, "--no-vacuum --client=8 --time=15");
  const rest = await seconds(() => team.equals("total", "SELECT sum(abalance)::int AS balance FROM pgbench_accounts"));
  return { "source-commits": Number(stdout.match(/tps = ([\d.]+)/)[1]), "source-rest": 1_000 * rest };
}

/** Each event has the time of its commit, and counts when a follower has read the sum with it. */
async function latency(team) {
  const node = await team.serve(VIEWS);
  await team.synced();
  const follower = await connect(node.url);
  const delays = [];
  let seen = follower.head;
  follower.watch(() => {
    follower.rows("total");
    const now = Date.now();
    for (; seen < follower.head; seen += 1) delays.push(now - new Date(follower.event(seen + 1).time));
  });
  await pgbench(team, "--no-vacuum --client=4 --rate=500 --time=15");
  await team.synced();
  await team.agree([follower]);
  follower.free();
  assert.ok(delays.length > 3 * 450 * 15, `expected 500 commits a second, found ${delays.length} events in all`);
  return { "source-median": quantile(delays, 0.5), "source-p99": quantile(delays, 0.99) };
}

const rounds = [];
while (rounds.length < ROUNDS) {
  const large = async (team) => ({ ...(await firstCopy(team)), ...(await fullSpeed(team)) });
  rounds.push({ ...(await withTables(Math.ceil(ROWS / 100_000), large)), ...(await withTables(1, latency)) });
  console.error(JSON.stringify(rounds.at(-1)));
}
const medians = Object.keys(rounds[0]).map((name) => [
  name,
  quantile(
    rounds.map((round) => round[name]),
    0.5,
  ),
]);
console.log(JSON.stringify(Object.fromEntries(medians)));
