// Measures the first load of a client: the bytes of a slice, and the time of a long log. `cargo xtask bench --only follow` runs it:
//
//   node follow.mjs EVERVIEW PACKAGE EVENTS ROUNDS

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { appendFileSync, createReadStream, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pathToFileURL } from "node:url";

import { Line } from "../visit/line.js";
import { batches, folder, listening, note, ORDERS, printFigures, seconds } from "./long-log.mjs";

const [everview, packageFolder] = process.argv.slice(2);
const [EVENTS, ROUNDS] = process.argv.slice(4).map(Number);
const { Everview } = await import(pathToFileURL(join(packageFolder, "everview.js")).href);

const ROWS = 20_000;
/** The rows among which all events are shared in `measureBusyRows`. */
const BUSY_ROWS = 1_000;
const WORDS = "login page export fails slow crash search empty menu after update wrong total mail sync dark".split(" ");
const ISSUES = join(folder, "issues.toml");
writeFileSync(
  ISSUES,
  `[views.issues]
key = "subject"
on.Opened.set = { title = "data.title", opened_at = "time" }
on."Opened, Changed".set = { status = "data.status", assignee = "data.assignee", points = "data.points" }
`,
);

const key = (...words: string[]) =>
  `${execFileSync(everview, ["key", ...words], { cwd: folder, stdio: "pipe" })}`.trim();
const ADMIN_KEY = key("root", "--role", "admin");
const SLICE_KEY = key("reader", "--role", "viewer", "--stream", "order-*", "--stream", "issue-*");

async function start(data: string, views: string) {
  const files = ["--data", join(folder, data), "--access", join(folder, "access.toml"), "--views", views];
  const node = await listening(everview, ["serve", ...files, "--listen", "127.0.0.1:0"], /http:\/\/[\d.:]+/);
  const ask = async (path: string, body?: string) => {
    const headers = { authorization: `Bearer ${ADMIN_KEY}`, "content-type": "application/x-ndjson" };
    const response = await fetch(node.address + path, { method: body ? "POST" : "GET", headers, body });
    assert(response.ok, await response.clone().text());
    return response.json();
  };
  return { ...node, ask };
}

/** Returns the event that opens an issue, or one of its updates. */
function issueEvent(number: number, update: number): string {
  const below = (end: number) => Math.floor(Math.random() * end);
  const title = update === 0 ? Array.from({ length: 4 }, () => WORDS[below(WORDS.length)]).join(" ") : undefined;
  const data = {
    title,
    status: ["open", "started", "done"][below(3)],
    assignee: `user-${below(50)}`,
    points: below(13),
  };
  const time = new Date(1.76e12 + (update * ROWS + number) * 1_000 + below(1_000)).toISOString();
  const type = update === 0 ? "Opened" : "Changed";
  return `${JSON.stringify({ specversion: "1.0", id: randomUUID(), source: "/tracker", type, subject: `issue-${number}`, time, data })}\n`;
}

type Node = Awaited<ReturnType<typeof start>>;

/** Opens some issues, or updates each of them once. */
async function writeIssues(node: Node, count: number, update: number) {
  for (let first = 0; first < count; first += 500)
    await node.ask("/events", Array.from({ length: 500 }, (_, at) => issueEvent(first + at, update)).join(""));
}

/** Returns the seconds and kilobytes of a first visit. Without a live query, a client gets no snapshot. */
async function firstVisit(node: Node, count: number, hasLiveQuery: boolean) {
  const { rows } = await node.ask("/views/issues?limit=50");
  // Each visit has a line of its own, since `fetch` would use the connections of the last one.
  const line = new Line();
  const url = `${await line.open(new Map(), node.address)}/node`;
  const db = await Everview.open();
  const query = { view: "issues", limit: 50 };
  const list = hasLiveQuery ? db.live(query) : undefined;
  const current = new Promise<void>((resolve) => list?.subscribe(() => list.isCurrent && resolve()));
  const time = await seconds(() => Promise.race([db.follow(url, { token: SLICE_KEY }), current]));
  const kilobytes = line.received / 1_000;
  assert.deepEqual(await db.page(query), { rows, count });
  db.close();
  return { time, kilobytes };
}

async function measureVisits() {
  const node = await start("issues", ISSUES);
  for (let update = 0; update <= 5; update += 1) {
    await writeIssues(node, ROWS, update);
    if (update % 5 > 0) continue;
    for (const way of ["snapshot", "events"]) {
      const { time, kilobytes } = await firstVisit(node, ROWS, way === "snapshot");
      note(`${way}-time`, update, "everview", time);
      note(`${way}-data`, update, "everview", kilobytes);
    }
  }
  await node.end("SIGTERM");
}

async function measureBusyRows() {
  const node = await start("busy", ISSUES);
  const updates = Math.ceil(EVENTS / BUSY_ROWS);
  for (let update = 0; update <= updates; update += 1) {
    await writeIssues(node, BUSY_ROWS, update);
    if (update % updates > 0) continue;
    const { kilobytes } = await firstVisit(node, BUSY_ROWS, true);
    note(update === 0 ? "quiet-data" : "busy-data", 1, "everview", kilobytes);
  }
  await node.end("SIGTERM");
}

async function measureLongLog() {
  const node = await start("orders", ORDERS);
  const file = join(folder, "orders.ndjson");
  for (const body of batches(0, EVENTS)) {
    await node.ask("/events", body);
    appendFileSync(file, body);
  }
  const { rows } = await node.ask("/views/top_customers");
  const keep = { user: "root", folder: join(folder, "kept") };
  const ways = { plain: {}, file: { views: readFileSync(ORDERS, "utf8") }, keep: { keep }, kept: { keep }, slice: {} };
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const [way, options] of Object.entries(ways)) {
      const db = await Everview.open(options);
      const load = async () => {
        if (way === "file") await db.add(Readable.toWeb(createReadStream(file, { highWaterMark: 1 << 20 })));
        else await db.follow(node.address, { token: way === "slice" ? SLICE_KEY : ADMIN_KEY });
        // A second visit has its rows before the node has responded.
        if (way === "kept" && db.connection.status !== "live")
          await new Promise<void>((resolve) => db.subscribe(() => db.connection.status === "live" && resolve()));
        assert.deepEqual(await db.query({ view: "top_customers" }), rows);
      };
      note(way, 1, "everview", await seconds(load));
      assert.equal(db.storage?.problem, undefined);
      db.close();
    }
    rmSync(keep.folder, { recursive: true });
  }
  await node.end("SIGTERM");
}

await measureLongLog();
await measureVisits();
await measureBusyRows();
printFigures();
process.exit();
