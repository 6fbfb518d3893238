// Measures rules in TypeScript: beside the same rules in Rust, and on a short and a long stream. `cargo xtask bench
// --only rules` bundles this and `orders.ts`, and runs it as:
//
//   node rules.mjs EVERVIEW MODULE ROUNDS

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";

const [everview, module, rounds] = process.argv.slice(2);
const [CLIENTS, SECONDS, LONG, SHORT, SAMPLES] = [32, 2, 10_000, 10, 200];
const ITEM = { sku: "tea", quantity: 2, price_cents: 450 };
const ORDER = Object.entries({
  PlaceOrder: { customer: "Ada Okafor", region: "north" },
  AddItem: ITEM,
  PayOrder: { method: "card" },
  ShipOrder: { carrier: "post" },
});

/** Starts a node, gives its address to `use`, and ends it. The log is beside the module, and so on a disk. */
async function withNode<T>(options: string[], use: (url: URL) => Promise<T>) {
  const folder = mkdtempSync(join(module, "..", "data-"));
  const node = spawn(everview, ["serve", "--data", folder, "--listen", "127.0.0.1:0", ...options]);
  const ended = once(node, "close");
  try {
    for await (const line of createInterface({ input: node.stderr })) {
      const found = line.match(/http:\/\/[\d.:]+/);
      if (found) return await use(new URL(found[0]));
    }
    throw new Error("the node did not start");
  } finally {
    node.kill();
    await ended;
    rmSync(folder, { recursive: true });
  }
}

/** Returns a sender of commands. It is a plain socket, since `fetch` would cost more than the node. */
function client({ port, host }: URL) {
  const socket = connect(Number(port), "127.0.0.1").setNoDelay().unref();
  return async (type: string, stream: string, data: object) => {
    const body = JSON.stringify(data);
    const head = `POST /commands/${type}?stream=${stream} HTTP/1.1\r\nhost: ${host}\r\ncontent-length: ${body.length}`;
    socket.write(`${head}\r\n\r\n${body}`);
    let answer = "";
    while (!answer.includes("}")) answer += (await once(socket, "data"))[0];
    assert.ok(answer.startsWith("HTTP/1.1 200"), answer);
  };
}

/** Returns the commands a second. Neither node has views, so that they do not hide the cost of the rules. */
async function speed(url: URL) {
  const original = await (await fetch(`${url}definitions?original=true`)).text();
  if (!original.includes('"app"')) assert.ok((await fetch(`${url}definitions`, { method: "PUT", body: "[views]" })).ok);
  let [orders, count] = [0, 0];
  const start = performance.now();
  const shop = async () => {
    for (const send = client(url); performance.now() < start + 1_000 * SECONDS; count += ORDER.length) {
      const stream = `bench-${orders++}`;
      for (const [type, data] of ORDER) await send(type, stream, data);
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, shop));
  return (1_000 * count) / (performance.now() - start);
}

const median = (figures: number[]) => figures.sort((one, other) => one - other)[figures.length >> 1];

/** Returns the median time of a command on a long stream, divided by that on a short one. */
async function longByShort(url: URL) {
  const send = client(url);
  const fill = async (subject: string, length: number) => {
    const event = (_: unknown, at: number) => {
      const [type, data] = at ? ["ItemAdded", ITEM] : ["OrderPlaced", ORDER[0][1]];
      return { specversion: "1.0", id: `${subject}/${at}`, source: "/bench", type, subject, data };
    };
    const body = JSON.stringify(Array.from({ length }, event));
    const headers = { "content-type": "application/json" };
    assert.ok((await fetch(`${url}events`, { method: "POST", headers, body })).ok);
    await send("AddItem", subject, ITEM);
  };
  await fill("long", LONG - 1);
  for (let at = 0; at < SAMPLES; at += 1) await fill(`short-${at}`, SHORT - 1);
  const times: number[][] = [[], []];
  for (let at = 0; at < SAMPLES; at += 1) {
    for (const [kind, stream] of ["long", `short-${at}`].entries()) {
      const start = performance.now();
      await send("AddItem", stream, ITEM);
      times[kind].push(performance.now() - start);
    }
  }
  return median(times[0]) / median(times[1]);
}

const speeds: number[][] = [];
while (speeds.length < Number(rounds)) {
  speeds.push([await withNode(["--example", "0.01"], speed), await withNode(["--app", module], speed)]);
}
const figures = {
  "rules-rust": median(speeds.map(([rust]) => rust)),
  "rules-typescript": median(speeds.map(([, script]) => script)),
  "rules-ratio": median(speeds.map(([rust, script]) => script / rust)),
  "rules-long-stream": await withNode(["--app", module], longByShort),
};
console.log(JSON.stringify(figures));
