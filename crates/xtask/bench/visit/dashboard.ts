// Measures when the dashboard of a node with a long log shows right rows. The figures are printed as JSON.
//
// usage: CHROMIUM=… npm run --silent dashboard -- SERVER VIEWS EVENTS ROUNDS
// The paths are absolute. The server has the dashboard in it, and the views are those of the orders.

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";

import { type BrowserContext, chromium } from "playwright-core";

/** A view of a few sums, and one with a row for every fifth event. */
const [SUMS, TABLE] = ["revenue_by_region", "orders"];

const [BATCH, WRITERS] = [500, 4];
const REGIONS = ["north", "south", "east", "west"];

/** The time for which the node is left alone after it is filled, and the page after it has the log. */
const SETTLE_MS = 3_000;
const PATIENCE_MS = 600_000;

const [command, views, events, rounds] = process.argv.slice(2);
if (!rounds) throw new Error("expected the server, its views, and the numbers of events and rounds");
const samples = new Map<string, number[]>();
const note = (name: string, value: number) => samples.set(name, [...(samples.get(name) ?? []), value]);

/** Returns an event of one of a hundred orders, which are placed, filled, paid and shipped together. */
function event(number: number): string {
  const [order, step] = [Math.floor(number / 500) * 100 + (number % 100), Math.floor((number % 500) / 100)];
  const item = { sku: `sku-${number % 100}`, quantity: 1 + (number % 3), price_cents: 100 + ((number * 31) % 4_999) };
  const placed = { customer: `customer-${(order * 7_919) % 5_000}`, region: REGIONS[order % 4] };
  const type = ["OrderPlaced", "ItemAdded", "ItemAdded", "OrderPaid", "OrderShipped"][step];
  const [data, time] = [[placed, item, item][step] ?? {}, new Date(1_760_000_000_000 + number * 50)];
  return `${JSON.stringify({ id: randomUUID(), source: "/shop", type, subject: `order-${order}`, time, data })}\n`;
}

async function fill(url: string): Promise<void> {
  let next = 0;
  const write = async () => {
    while (next < Number(events)) {
      const first = next;
      next = Math.min(next + BATCH, Number(events));
      const body = Array.from({ length: next - first }, (_, at) => event(first + at)).join("");
      const headers = { "content-type": "application/x-ndjson" };
      const answer = await fetch(`${url}/events`, { method: "POST", headers, body });
      const text = await answer.text();
      if (!answer.ok) throw new Error(text);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

/** Passes connections on to a port, and counts the bytes that come back. */
async function meter(port: number) {
  const line = { url: "", bytes: 0 };
  const server = createServer({ noDelay: true }, (browser) => {
    const node = connect({ port, host: "127.0.0.1", noDelay: true });
    node.on("data", (bytes) => {
      line.bytes += bytes.length;
    });
    browser.on("error", () => node.destroy()).pipe(node);
    node.on("error", () => browser.destroy()).pipe(browser);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  line.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return line;
}

/** Opens a view in a new tab, and notes when it has the node's rows and when the tab has all that it loads. */
async function visit(browser: BrowserContext, line: { url: string; bytes: number }, name: string, view: string) {
  const known: { views: { name: string; digest: string }[] } = await (await fetch(`${line.url}/views`)).json();
  const digest = known.views.find((one) => one.name === view)?.digest;
  const page = await browser.newPage();
  const when = async (selector: string) => {
    const look = (selector: string) => document.querySelector(selector) && performance.now();
    return Number(
      await (await page.waitForFunction(look, selector, { polling: 10, timeout: PATIENCE_MS })).jsonValue(),
    );
  };
  line.bytes = 0;
  await page.goto(`${line.url}/#/views/${view}`, { waitUntil: "commit" });
  note(`${name}-rows`, await when(`main:has(#view-digest[title="${digest}"]) .grid-row`));
  note(`${name}-rows-data`, line.bytes);
  note(`${name}-paint`, await page.evaluate(() => performance.getEntriesByName("first-contentful-paint")[0].startTime));
  const loaded = await when("main:not(:has(.log-progress))");
  if ((await page.locator("#log-absent").count()) === 0) note(`${name}-log`, loaded);
  note(`${name}-data`, line.bytes);
  await pause(SETTLE_MS);
  await page.close();
}

async function measure(place: string): Promise<void> {
  const options = ["serve", "--data", join(place, "data"), "--listen", "127.0.0.1:0", "--views", views];
  const node = spawn(command, options, { stdio: ["ignore", "ignore", "pipe"] });
  process.on("exit", () => node.kill("SIGKILL"));
  let url: string | undefined;
  for await (const said of createInterface({ input: node.stderr })) {
    url = said.match(/http:\/\/[\d.:]+/)?.[0];
    if (url) break;
  }
  if (!url) throw new Error("the node did not start");
  node.stderr.resume();
  await fill(url);
  const line = await meter(Number(new URL(url).port));
  await pause(SETTLE_MS);
  const args = ["--no-sandbox", "--disable-gpu", "--disable-quic", "--disable-background-networking"];
  for (let round = 0; round < Number(rounds); round += 1) {
    const profile = join(place, `profile-${round}`);
    const browser = await chromium.launchPersistentContext(profile, { executablePath: process.env.CHROMIUM, args });
    try {
      await visit(browser, line, "first", SUMS);
      await visit(browser, line, "reload", SUMS);
      await visit(browser, line, "table", TABLE);
    } finally {
      await browser.close();
    }
    rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
  }
  node.kill("SIGKILL");
}

const place = mkdtempSync(join(tmpdir(), "everview-"));
await measure(place).finally(() => rmSync(place, { recursive: true, force: true, maxRetries: 5 }));
const median = (values: number[]) => values.sort((one, other) => one - other)[Math.ceil(values.length / 2) - 1];
const figures = Object.fromEntries([...samples].map(([name, values]) => [name, median(values)]));
// The server of the meter would keep the process.
process.stdout.write(`${JSON.stringify(figures, undefined, 1)}\n`, () => process.exit());
