// Measures a reducer as a view, with a sorted list and a sum. `cargo xtask bench --only reducers` runs it:
//
//   node --expose-gc reducers.mjs PACKAGE SHAPE ROUNDS
//
// The programs take turns. It prints the median processor time of each in seconds, as JSON.

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { evolve, finalOrders, type OrderEvent, orderEvents } from "./reducer-orders.js";

const NEWEST = 20;

const [folder, shape, rounds] = process.argv.slice(2);
const inPackage = (file: string) => import(pathToFileURL(join(folder, file)).href);
const { Everview } = await inPackage("everview.node.js");
const { projection } = await inPackage("app.js");
const events = orderEvents(shape);

interface Shown {
  newest: { id: string }[];
  revenue: { region: string; total: unknown }[];
  close(): unknown;
}

async function inEverview(orders: object, total: string): Promise<Shown> {
  const revenue = { sql: `SELECT region, ${total} AS total FROM orders GROUP BY region` };
  const db = await Everview.open({ views: { orders, revenue } });
  await db.add(events);
  return {
    newest: await db.query({ view: "orders", orderBy: "createdAt DESC", limit: NEWEST }),
    revenue: await db.query({ view: "revenue" }),
    close: () => db.close(),
  };
}

/** Keeps each state as JSON in a cell, as a program has to without `projection`. */
function projectAsJson(event: OrderEvent, rows: Map<string[], Record<string, unknown>>): void {
  const key = [event.subject];
  const order = evolve(JSON.parse(String(rows.get(key)?.json ?? null)), event);
  if (!order) return;
  const { region, createdAt, total } = order;
  rows.set(key, { json: JSON.stringify(order), region, createdAt, cents: Math.round(total * 100) });
}

const PROGRAMS: Record<string, () => Promise<Shown>> = {
  projection() {
    const key = (event: OrderEvent) => event.subject;
    return inEverview(projection({ key, evolve, columns: ["region", "createdAt", "total"] }), "SUM(total)");
  },

  json() {
    const columns = ["json", "region", "createdAt", "cents"];
    return inEverview({ key: ["id"], columns, events: "*", project: projectAsJson }, "SUM(cents) / 100.0");
  },
};

function check({ newest, revenue }: Shown): void {
  const orders = finalOrders(events);
  const ids = (rows: Shown["newest"]) => rows.map(({ id }) => id);
  assert.deepEqual(ids(newest), ids(orders.slice(-NEWEST).reverse()));
  const totals = new Map<string, number>();
  for (const { region, total } of orders) totals.set(region, (totals.get(region) ?? 0) + total);
  assert.deepEqual(
    new Map(revenue.map(({ region, total }) => [region, Number(total).toFixed(2)])),
    new Map(Array.from(totals, ([region, total]) => [region, total.toFixed(2)])),
  );
}

const times = new Map(Object.keys(PROGRAMS).map((name) => [name, [] as number[]]));
for (let round = 0; round < Number(rounds); round += 1) {
  for (const [name, seconds] of times) {
    // No program pays for the garbage of the one before it.
    globalThis.gc?.();
    const start = process.cpuUsage();
    const shown = await PROGRAMS[name]();
    const { user, system } = process.cpuUsage(start);
    seconds.push((user + system) / 1e6);
    check(shown);
    await shown.close();
  }
}
const median = (seconds: number[]) => seconds.sort((one, other) => one - other)[seconds.length >> 1];
console.log(JSON.stringify(Object.fromEntries(Array.from(times, ([name, seconds]) => [name, median(seconds)]))));
