// Measures a node as its log grows. `cargo xtask bench --only node` runs it:
//
//   node node.mjs EVERVIEW PACKAGE PYTHON NATS EVENTS ROUNDS
//
// It prints the figures as JSON, for logs of EVENTS events and of ten times as many. TMPDIR must be on a disk.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  appendFileSync,
  chmodSync,
  cpSync,
  createReadStream,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";

import { batches, folder, listening, note, ORDERS, printFigures, seconds } from "./long-log.mjs";

const [everview, packageFolder, python, nats] = process.argv.slice(2);
const [EVENTS, ROUNDS] = process.argv.slice(6).map(Number);

/** The requests at a time, and the events of a round of writes. */
const [CONNECTIONS, WRITTEN] = [4, Math.ceil(EVENTS / 5_000) * 500];
const HEAVY = "/views/orders?where=total_cents%20%25%207%20=%203&order=total_cents%20DESC&limit=10";

const [FILE, ARTICLES] = [join(folder, "orders.ndjson"), join(folder, "articles.toml")];
writeFileSync(ARTICLES, '[views.articles]\nkey = "data.sku"\non.ItemAdded.add.sold = "data.quantity"\n');

/** Starts a node, and returns it when it is ready. */
async function start(command: string, data: string, views: string, ...more: string[]) {
  const options = ["serve", "--data", join(folder, data), "--views", views, "--listen", "127.0.0.1:0", ...more];
  const { program, address: url, end } = await listening(command, options, /http:\/\/[\d.:]+/);
  const ask = async (path: string, request?: RequestInit) => {
    const answer = await fetch(url + path, request);
    const text = await answer.text();
    assert(answer.ok, text);
    return JSON.parse(text);
  };
  while (!(await fetch(`${url}/readyz`)).ok) await pause(10);
  return {
    url,
    ask,
    /** Returns when the views have the events too. */
    async write(bodies: string[], view: string) {
      const [left, headers] = [bodies.values(), { "content-type": "application/x-ndjson" }];
      let head = 0;
      const connection = async () => {
        for (const body of left)
          head = Math.max(head, ...(await ask("/events", { method: "POST", headers, body })).positions);
      };
      await Promise.all(Array.from({ length: CONNECTIONS }, connection));
      await ask(`/views/${view}?limit=0&after=${head}&where=${view === "orders" ? "subject" : "sku"}=''`);
    },
    megabytes: () => Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${program.pid}/status`, "utf8"))?.[1]) / 1_024,
    writtenBytes: () => Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${program.pid}/io`, "utf8"))?.[1]),
    end,
  };
}
type Node = Awaited<ReturnType<typeof start>>;

/** Starts the PostgreSQL of `measure.mjs`. Its `write` returns the seconds that it takes for the same batches. */
async function startPeer() {
  const { startPostgres } = await import(pathToFileURL("crates/xtask/bench/servers/postgres.mjs").href);
  chmodSync(folder, 0o711);
  mkdirSync(join(folder, "postgres"));
  const { connect, stop } = await startPostgres(join(folder, "postgres"), { notifies: true });
  process.prependListener("exit", stop);
  const eventOf = (line: string) => JSON.parse(line.replace('"subject"', '"stream"'));
  const write = async (bodies: string[]) => {
    const left = bodies.map((body) => body.trimEnd().split("\n").map(eventOf)).values();
    const connection = async () => {
      const writer = await connect();
      for (const events of left) await writer.writeAll(events);
      await writer.close();
    };
    return seconds(() => Promise.all(Array.from({ length: CONNECTIONS }, connection)));
  };
  return { write, stop };
}
const postgres = await startPeer();

/** Returns the milliseconds of the slowest read by key while a query sorts a seventh of all orders. */
async function longestRead(node: Node): Promise<number> {
  let [longest, isDone] = [0, false];
  const heavy = node.ask(HEAVY).finally(() => (isDone = true));
  while (!isDone) longest = Math.max(longest, await seconds(() => node.ask("/views/orders?where=subject='order-7'")));
  assert.equal((await heavy).rows.length, 10);
  return longest * 1_000;
}

/** Measures a node on the copy of the log, which this leaves longer by its rounds of writes. */
async function measureNode(size: number, head: number) {
  const node = await start(everview, "copy", ORDERS);
  for (let round = 0; round < ROUNDS; round += 1) {
    const bodies = batches(head + round * WRITTEN, WRITTEN);
    note("writes", size, "everview", WRITTEN / (await seconds(() => node.write(bodies, "orders"))));
    note("writes", size, "postgres", WRITTEN / (await postgres.write(bodies)));
  }
  note("written", size, "everview", node.writtenBytes() / (ROUNDS * WRITTEN));
  note("memory-orders", size, "everview", node.megabytes());
  for (let round = 0; round < ROUNDS; round += 1) note("longest-read", size, "everview", await longestRead(node));
  const before = await node.ask("/views/top_customers");
  await node.end("SIGKILL");

  const began = performance.now();
  const again = await start(everview, "copy", ORDERS);
  note("ready", size, "everview", (performance.now() - began) / 1_000);
  const past = `/views/top_customers?at=${Math.floor(head * 0.61)}`;
  note(
    "first-past",
    size,
    "everview",
    await seconds(async () => assert.equal((await again.ask(past)).rows.length, 10)),
  );
  note("memory-past", size, "everview", again.megabytes());
  assert.deepEqual(await again.ask("/views/top_customers"), before, "the same rows and digest as before the kill");
  await again.end("SIGTERM");
}

/** Measures an ordinary start, and that of another program file. */
async function measureUpdate(size: number) {
  const updated = join(folder, "updated");
  for (let round = 0; round < ROUNDS; round += 1) {
    cpSync(everview, updated);
    for (const [name, command] of Object.entries({ restart: everview, update: updated })) {
      const began = performance.now();
      const node = await start(command, "copy", ORDERS);
      note(name, size, "everview", (performance.now() - began) / 1_000);
      await node.end("SIGTERM");
    }
  }
}

/** Measures a start that folds the whole log into a view of 100 rows, and the memory after more events. */
async function measureSmallView(size: number, head: number) {
  const bodies = batches(head, WRITTEN);
  const began = performance.now();
  const node = await start(everview, "copy", ARTICLES);
  note("refold", size, "everview", (performance.now() - began) / 1_000);
  await node.write(bodies, "articles");
  assert.equal((await node.ask("/views/articles")).rows.length, 100);
  note("memory-articles", size, "everview", node.megabytes());
  await node.end("SIGTERM");
}

/** Measures the package until it has the rows of a node, and of a file with the same events. */
async function measureClient(size: number, node: Node) {
  const { Everview } = await import(pathToFileURL(join(packageFolder, "everview.js")).href);
  const [views, top] = [readFileSync(ORDERS, "utf8"), { view: "top_customers" }];
  const { rows, position } = await node.ask("/views/top_customers");
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const who of ["everview", "file"]) {
      const db = await Everview.open({ views });
      const load = async () => {
        await (who === "file"
          ? db.add(Readable.toWeb(createReadStream(FILE, { highWaterMark: 1 << 20 })))
          : db.follow(node.url));
        while (db.position < position) await pause(5);
        assert.deepEqual(await db.query(top), rows);
      };
      note("catch-up", size, who, await seconds(load));
      db.close();
    }
  }
}

/** Measures a new node of a cluster on JetStream until it is ready. */
async function measureNewNode(size: number) {
  const options = ["--jetstream", "--store_dir", join(folder, "nats"), "--addr", "127.0.0.1", "--port", "-1"];
  const store = await listening(nats, options, /(?<=client connections on )[\d.:]+/);
  const joined = (data: string) => start(everview, data, ORDERS, "--log", `nats://${store.address}/shop`);
  const first = await joined("first");
  for (let head = 0; head < size * EVENTS; head += WRITTEN) await first.write(batches(head, WRITTEN), "orders");
  const { rows } = await first.ask("/views/top_customers");
  await first.end("SIGTERM");
  for (let round = 0; round < ROUNDS; round += 1) {
    execFileSync("sync");
    const began = performance.now();
    const node = await joined("new");
    note("new-node", size, "everview", (performance.now() - began) / 1_000);
    assert.deepEqual((await node.ask("/views/top_customers")).rows, rows);
    await node.end("SIGKILL");
    rmSync(join(folder, "new"), { recursive: true });
  }
  await store.end("SIGTERM");
}

function measureReplay(size: number) {
  const said = execFileSync(python, ["crates/xtask/bench/command-line.py", FILE, everview], { encoding: "utf8" });
  const [ours, theirs] = [...said.matchAll(/: ([\d.]+) s/g)].map(([, figure]) => Number(figure));
  note("replay", size, "everview", ours);
  note("replay", size, "duckdb", theirs);
}

await measureNewNode(1);
// The rounds of writes go to a copy of the node's log, but to the only table of PostgreSQL, which is then ahead.
let postgresHead = 0;
let head = 0;
for (const size of [1, 10]) {
  const node = await start(everview, "log", ORDERS);
  for (; head < size * EVENTS; head += WRITTEN) {
    const bodies = batches(head, WRITTEN);
    appendFileSync(FILE, bodies.join(""));
    await Promise.all([node.write(bodies, "orders"), head >= postgresHead && postgres.write(bodies)]);
  }
  note("memory-filled", size, "everview", node.megabytes());
  if (size === 1) await measureClient(size, node);
  await node.end("SIGTERM");
  measureReplay(size);
  cpSync(join(folder, "log"), join(folder, "copy"), { recursive: true });
  // Otherwise the copy would be written to the disk during the measurements.
  execFileSync("sync");
  await measureNode(size, head);
  postgresHead = head + ROUNDS * WRITTEN;
  await measureUpdate(size);
  await measureSmallView(size, head + ROUNDS * WRITTEN);
  rmSync(join(folder, "copy"), { recursive: true });
}
await postgres.stop();
printFigures();
