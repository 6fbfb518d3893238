// Updates the 1,000 rows of a table in ten rounds, and compacts the log after each. One node runs through all rounds.
// The argument is the number of updates in a round. It prints the range of each figure from round two on, as JSON.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";

import { Server } from "../../crates/wasm/npm/test/server.mjs";
import { Team } from "./source.mjs";

const { Everview } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.node.js")).href);

const UPDATES = Number(process.argv[2]);
const ROWS = 1_000;
const ROUNDS = 10;
const REPEATS = 21;
const AS_JSON = { "content-type": "application/json" };

const team = await new Team().startDatabase(
  `CREATE TABLE stock (id int PRIMARY KEY, n int); INSERT INTO stock SELECT generate_series(1, ${ROWS}), 0`,
);
const node = await team.serve('tables.stock = { key = "id", columns = ["n"] }');
const data = join(team.folder, node.name);

async function milliseconds(work) {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

async function medians(measure) {
  const all = [];
  while (all.length < REPEATS) all.push(await measure());
  const median = (name) => all.map((it) => it[name]).sort((one, other) => one - other)[REPEATS >> 1];
  return Object.fromEntries(Object.keys(all[0]).map((name) => [name, median(name)]));
}

/** Times a compaction, and the longest write meanwhile. The next round drops these writes. */
async function compact(round) {
  let isDone = false;
  let longest = 0;
  const write = async () => {
    for (; !isDone; await pause(10)) {
      const body = {
        specversion: "1.0",
        id: randomUUID(),
        source: "/",
        type: "Tried",
        subject: `try-${round}`,
        time: new Date(),
      };
      const post = async () => assert.equal((await node.ask("/events", { headers: AS_JSON, body })).status, 201);
      longest = Math.max(longest, await milliseconds(post));
    }
  };
  const body = { before: new Date(), drop: ["try-*"], archives: 0 };
  const compacting = milliseconds(async () => {
    const { dropped_events, text } = await node.ask("/compactions", { headers: AS_JSON, body, signal: null });
    assert.ok(UPDATES <= dropped_events, text);
  });
  const [time] = await Promise.all([compacting.finally(() => (isDone = true)), write()]);
  return { compact: time / 1_000, "write-pause": longest };
}

/** Times a start on a copy of the data folder, until the rows are served. */
async function start() {
  const server = new Server();
  cpSync(data, server.dataFolder, { recursive: true });
  const time = await milliseconds(async () => {
    await server.start();
    assert.equal((await (await fetch(`${server.url}/views/stock?limit=${ROWS}`)).json()).rows.length, ROWS);
  });
  await server.end();
  return { start: time };
}

/** Times two visits of a client with `keep`, each until it is live with all rows. */
async function visits() {
  const keep = { user: "ann", folder: mkdtempSync(join(team.folder, "kept-")) };
  const times = {};
  for (const name of ["first-visit", "second-visit"]) {
    let client;
    times[name] = await milliseconds(async () => {
      client = await Everview.open({ keep });
      await client.follow(node.url);
      const isLive = () => client.connection.status === "live";
      if (!isLive()) await new Promise((resolve) => client.subscribe(() => isLive() && resolve()));
      assert.equal((await client.query({ view: "stock" })).length, ROWS);
    });
    await client.close();
    assert.match(readdirSync(keep.folder, { recursive: true }).join(), /events\.\w+\.head/);
  }
  return times;
}

function footprint() {
  const sizes = readdirSync(data, { recursive: true }).map((name) => statSync(join(data, name)).size);
  const memory = readFileSync(`/proc/${node.pid}/status`, "utf8").match(/VmRSS:\s+(\d+)/)[1] / 1_024;
  return { disk: sizes.reduce((sum, size) => sum + size) / 1_000, memory };
}

const rounds = [];
for (let round = 1; round <= ROUNDS; round += 1) {
  await team.synced();
  for (let done = 0; done < UPDATES; done += ROWS) await team.sql("UPDATE stock SET n = n + 1");
  await team.synced();
  const compaction = await compact(round);
  await team.equals("stock", "SELECT * FROM stock");
  rounds.push({ ...compaction, ...(await medians(start)), ...(await medians(visits)), ...footprint() });
  console.error(
    round,
    JSON.stringify(rounds.at(-1), (_, it) => it.toFixed?.(1) ?? it),
  );
}
await team.end();
rmSync(team.folder, { recursive: true });

const figures = {};
for (const name of Object.keys(rounds[0])) {
  for (const end of ["min", "max"])
    figures[`compaction-${name}-${end}`] = Math[end](...rounds.slice(1).map((it) => it[name]));
}
console.log(JSON.stringify(figures));
