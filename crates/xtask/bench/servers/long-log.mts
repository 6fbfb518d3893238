// The parts that the measurements of a long log share: its events, the programs, and the figures.

import { type ChildProcess, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

/** The events of a request. */
const BATCH = 500;
export const ORDERS = "crates/core/src/orders/views.toml";

export const folder = mkdtempSync(join(tmpdir(), "everview-"));
const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const program of running) program.kill("SIGKILL");
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));

/** Returns an event by its number. An order has five, and a hundred orders are open at a time. */
function event(number: number): string {
  const [order, step] = [Math.floor(number / 500) * 100 + (number % 100), Math.floor((number % 500) / 100)];
  const item = [
    "ItemAdded",
    { sku: `sku-${number % 100}`, quantity: 1 + (number % 3), price_cents: 100 + ((number * 31) % 4_999) },
  ];
  const placed = {
    customer: `customer-${(order * 7_919) % 5_000}`,
    region: ["north", "south", "east", "west"][order % 4],
  };
  const [type, data] = [["OrderPlaced", placed], item, item, ["OrderPaid", { method: "card" }], ["OrderShipped", {}]][
    step
  ];
  const id = createHash("md5")
    .update(`${number}`)
    .digest("hex")
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  const time = new Date(1.76e12 + number * 100).toISOString();
  return JSON.stringify({ specversion: "1.0", id, source: "/shop", type, subject: `order-${order}`, time, data });
}

/** Returns the lines of the events from a number on, in batches. */
export function batches(first: number, count: number): string[] {
  const batch = (from: number) => Array.from({ length: BATCH }, (_, at) => `${event(from + at)}\n`).join("");
  return Array.from({ length: count / BATCH }, (_, number) => batch(first + number * BATCH));
}

export async function seconds(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return (performance.now() - start) / 1_000;
}

/** Starts a program, and returns it when it has printed its address. */
export async function listening(command: string, options: string[], pattern: RegExp) {
  const program = spawn(command, options, { stdio: ["ignore", "ignore", "pipe"] });
  running.add(program);
  const ended = once(program, "close").then(() => running.delete(program));
  const address = await new Promise<string>((resolve, reject) => {
    const said: string[] = [];
    createInterface({ input: program.stderr }).on("line", (line) => {
      said.push(line);
      for (const found of line.match(pattern) ?? []) resolve(found);
    });
    ended.then(() => reject(new Error(said.join("\n"))));
  });
  const end = async (signal: NodeJS.Signals) => {
    program.kill(signal);
    await ended;
  };
  return { program, address, end };
}

const figures = new Map<string, number[]>();
export function note(name: string, size: number, who: string, figure: number) {
  const key = `${name} ${size} ${who}`;
  figures.set(key, [...(figures.get(key) ?? []), figure]);
  console.error(`${key}: ${figure.toFixed(2)}`);
}

/** Prints the median of each figure, as JSON. */
export function printFigures() {
  const median = (all: number[]) => all.sort((a, b) => a - b)[Math.floor(all.length / 2)];
  console.log(JSON.stringify(Object.fromEntries([...figures].map(([key, all]) => [key, median(all)]))));
}
