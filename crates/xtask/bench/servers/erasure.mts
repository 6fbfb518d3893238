// Measures erasures, and how long another user waits meanwhile. `cargo xtask bench --only erasure` runs it:
//
//   node erasure.mjs EVERVIEW MODULE EVENTS ROUNDS
//
// It prints the figures as JSON, for logs of EVENTS events and of ten times as many. TMPDIR must be on a disk.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { batches, folder, listening, note, ORDERS, printFigures, seconds } from "./long-log.mjs";

const [everview, module] = process.argv.slice(2);
const [EVENTS, ROUNDS] = process.argv.slice(4).map(Number);
const USER = "customer-7";
const SLICES = `[slices]
streams = "SELECT subject, customer FROM orders"
members = "SELECT DISTINCT customer, customer AS own FROM orders"
`;

const run = (...words: string[]) => execFileSync(everview, words, { cwd: folder, stdio: "pipe" }).toString().trim();
const ADMIN_KEY = run("key", "root", "--role", "admin");
const USER_KEY = run("key", USER, "--role", "user");
run("log-key", "log.keys");
const files = { data: "data", access: "access.toml", "log-keys": "log.keys" };
const options = Object.entries(files).flatMap(([option, file]) => [`--${option}`, join(folder, file)]);
const node = await listening(
  everview,
  ["serve", ...options, "--app", module, "--listen", "127.0.0.1:0"],
  /http:\/\/[\d.:]+/,
);

async function ask(key: string, path: string, body?: string, type = "application/json") {
  const headers = { authorization: `Bearer ${key}`, "content-type": type };
  const answer = await fetch(node.address + path, { method: body ? "POST" : "GET", headers, body });
  const text = await answer.text();
  assert(answer.ok, text);
  return JSON.parse(text);
}

const { app } = await ask(ADMIN_KEY, "/definitions?original=true");
const defined = await fetch(`${node.address}/definitions`, {
  method: "PUT",
  headers: { authorization: `Bearer ${ADMIN_KEY}` },
  body: `app = "${app}"\n${readFileSync(ORDERS, "utf8")}\n${SLICES}`,
});
assert(defined.ok, await defined.text());

let orders = 0;

/** Returns the longest time in ms that a row, a command, or its event in the user's slice takes during some work. */
async function longestWait(work: () => Promise<unknown>): Promise<number> {
  const { body } = await fetch(`${node.address}/slice`, { headers: { authorization: `Bearer ${USER_KEY}` } });
  assert(body);
  const slice = body.pipeThrough(new TextDecoderStream()).getReader();
  const order = async () => {
    orders += 1;
    await ask(
      USER_KEY,
      `/commands/PlaceOrder?stream=own-${orders}`,
      JSON.stringify({ customer: USER, region: "north" }),
    );
    for (let text = ""; !text.includes(`"own-${orders}"`);) {
      const { value } = await slice.read();
      assert(value !== undefined, "the slice stays connected");
      text = text.slice(-100) + value;
    }
  };
  const read = () => ask(ADMIN_KEY, "/views/orders?where=subject='own-1'");
  await order();
  await read();
  let longest = 0;
  let isDone = false;
  const repeat = async (request: () => Promise<unknown>) => {
    for (; !isDone; await pause(10)) {
      const time = await seconds(request);
      longest = Math.max(longest, time);
    }
  };
  // The last two seconds show any work that was only put off.
  const working = work().then(() => pause(2_000));
  await Promise.all([working.finally(() => (isDone = true)), repeat(order), repeat(read)]);
  await slice.cancel();
  return longest * 1_000;
}

const erased = new Set<string>();

/** Erases orders from all parts of a log. */
async function erase(count: number, events: number) {
  const streams = Array.from({ length: count }, (_, at) => {
    let number = Math.floor((at * events) / 5 / count);
    while (erased.has(`order-${number}`)) number += 1;
    erased.add(`order-${number}`);
    return `order-${number}`;
  });
  assert.equal((await ask(ADMIN_KEY, "/erasures", JSON.stringify({ streams }))).events, 5 * count);
  assert.deepEqual((await ask(ADMIN_KEY, `/views/orders?where=subject='${streams[0]}'`)).rows, []);
}

let head = 0;
for (const size of [1, 10]) {
  for (; head < size * EVENTS; head += 2_000) {
    await Promise.all(batches(head, 2_000).map((body) => ask(ADMIN_KEY, "/events", body, "application/x-ndjson")));
  }
  await ask(ADMIN_KEY, "/views/top_customers");
  execFileSync("sync");
  const waits = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const count of [1, 100]) {
      const work = async () => note(`erase-${count}`, size, "everview", await seconds(() => erase(count, head)));
      waits.push(await longestWait(work));
      note("wait", size, "everview", waits[waits.length - 1]);
    }
  }
  note("worst-wait", size, "everview", Math.max(...waits));
  note("idle-wait", size, "everview", await longestWait(() => pause(10_000)));
}
await node.end("SIGKILL");
printFigures();
