// Measures the first load of a client: the bytes of a slice, and the time of a long log. `cargo xtask bench --only follow` runs it:
//
//   node follow.mjs EVERVIEW PACKAGE EVENTS ROUNDS

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { Line } from "../visit/line.js";
import { batches, folder, listening, note, ORDERS, printFigures, seconds } from "./long-log.mjs";

const [everview, packageFolder] = process.argv.slice(2);
const [EVENTS, ROUNDS] = process.argv.slice(4).map(Number);
const { Everview } = await import(pathToFileURL(join(packageFolder, "everview.js")).href);

const ROWS = 20_000;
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

async function measureVisits() {
  const node = await start("issues", ISSUES);
  for (let update = 0; update <= 5; update += 1) {
    for (let first = 0; first < ROWS; first += 500)
      await node.ask("/events", Array.from({ length: 500 }, (_, at) => issueEvent(first + at, update)).join(""));
    if (update % 5 > 0) continue;
    const { rows } = await node.ask("/views/issues?limit=50");
    // Without a live query, a client only loads the events, as those of earlier releases do.
    for (const way of ["snapshot", "events"]) {
      // Each visit has a line of its own, since `fetch` would use the connections of the last one.
      const line = new Line();
      const url = `${await line.open(new Map(), node.address)}/node`;
      const db = await Everview.open();
      const query = { view: "issues", limit: 50 };
      const list = way === "snapshot" ? db.live(query) : undefined;
      const current = new Promise<void>((resolve) => list?.subscribe(() => list.isCurrent && resolve()));
      note(
        `${way}-time`,
        update,
        "everview",
        await seconds(() => Promise.race([db.follow(url, { token: SLICE_KEY }), current])),
      );
      note(`${way}-data`, update, "everview", line.received / 1_000);
      assert.deepEqual(await db.page(query), { rows, count: ROWS });
      db.close();
    }
  }
  await node.end("SIGTERM");
}

async function measureLongLog() {
  const node = await start("orders", ORDERS);
  for (const body of batches(0, EVENTS)) await node.ask("/events", body);
  const { rows } = await node.ask("/views/top_customers");
  const kept = join(folder, "kept");
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const way of ["plain", "keep", "slice"]) {
      const db = await Everview.open(way === "keep" ? { keep: { user: "root", folder: kept } } : {});
      const load = async () => {
        await db.follow(node.address, { token: way === "slice" ? SLICE_KEY : ADMIN_KEY });
        assert.deepEqual(await db.query({ view: "top_customers" }), rows);
      };
      note(way, 1, "everview", await seconds(load));
      assert.equal(db.storage?.problem, undefined);
      db.close();
    }
    rmSync(kept, { recursive: true });
  }
}

await measureLongLog();
await measureVisits();
printFigures();
process.exit();
