// Measures second visits and clicks in Chromium, beside TanStack DB and Dexie. The figures are printed as JSON.
//
// usage: CHROMIUM=… npm run --silent measure -- PACKAGE [SERVER [ROUNDS]]
// The paths are absolute. Without a server, only the scripts are weighed.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { gzipSync } from "node:zlib";

import { type BrowserContext, chromium } from "playwright-core";

import { bundled, sizesOf } from "./bundles.js";
import { Line } from "./line.js";
import { startShop } from "./shop.js";

const PROGRAMS = ["everview", "tanstack", "dexie"];

/** The clicks of a round, and the time between two, which lets each reach the server before the next. */
const [CLICKS, CLICK_PAUSE_MS] = [60, 250];

/** The time for which a page stays after it is complete, so that it can store its rows. */
const STAY_MS = 1_000;

const [folder, server, rounds = "5"] = process.argv.slice(2);
if (!folder) throw new Error("expected the folder of the package, and optionally the server and a number of rounds");
const figures: Record<string, number> = await sizesOf(folder);
const samples = new Map<string, number[]>();

function note(name: string, ...values: number[]): void {
  samples.set(name, [...(samples.get(name) ?? []), ...values]);
}

async function filesOf(token: string): Promise<Map<string, Uint8Array>> {
  const all = new Map<string, Uint8Array>();
  for (const program of PROGRAMS) {
    const banner = { js: "globalThis.times ??= { start: performance.now(), clicks: [] };" };
    const { files } = await bundled(folder, `import "./pages/${program}.ts";`, { banner });
    const body = `<body data-token="${token}"><button>Add</button><ol></ol><script type="module" src="main.js"></script>`;
    files.set("index.html", gzipSync(`<!doctype html><link rel="icon" href="data:,">${body}`));
    for (const [name, bytes] of files) all.set(`/${program}/${name}`, bytes);
  }
  return all;
}

/** Opens a page in a new tab. Returns its times, the bytes that it needed, and the text of its rows. */
async function visit(browser: BrowserContext, line: Line, address: string, clicks = 0) {
  line.hangUp();
  const page = await browser.newPage();
  page.on("pageerror", (error) => console.error(`${address}: ${error.message}`));
  await page.goto(address, { waitUntil: "commit" });
  await page.waitForFunction(() => globalThis.isStored && times.rows, undefined, { polling: 100, timeout: 60_000 });
  const [bytes, text] = [line.received, await page.textContent("ol")];
  await pause(STAY_MS);
  const { x = 0, y = 0 } = (await page.locator("button").boundingBox()) ?? {};
  for (let click = 1; click <= clicks; click += 1) {
    await page.mouse.click(x + 5, y + 5);
    await pause(CLICK_PAUSE_MS);
    await page.waitForFunction((count) => times.clicks.length === count, click, { polling: 100 });
  }
  if (clicks > 0) await pause(STAY_MS);
  const seen = await page.evaluate(() => times);
  await page.close();
  return { ...seen, bytes, text };
}

async function measure(command: string, place: string): Promise<void> {
  const [shop, line] = [await startShop(command, place), new Line()];
  const files = (await filesOf(shop.token)).set("/orders.json", gzipSync(JSON.stringify(shop.orders)));
  const site = await line.open(files, shop.url);
  const args = ["--no-sandbox", "--disable-gpu", "--disable-quic", "--disable-background-networking"];
  const browser = await chromium.launchPersistentContext(join(place, "profile"), {
    executablePath: process.env.CHROMIUM,
    args,
  });
  const pageOf = (program: string) => `${site}/${program}/index.html`;
  try {
    for (const program of PROGRAMS) await visit(browser, line, `${pageOf(program)}#first`);
    for (let round = 0; round < Number(rounds); round += 1) {
      const texts = new Set<string | null>();
      for (const program of PROGRAMS.map((_, at) => PROGRAMS[(at + round) % PROGRAMS.length])) {
        line.isOffline = true;
        const offline = await visit(browser, line, `${pageOf(program)}#offline`);
        line.isOffline = false;
        const online = await visit(browser, line, pageOf(program), CLICKS);
        texts.add(offline.text).add(online.text);
        note(`rows-online ${program}`, online.rows ?? Number.NaN);
        note(`rows-offline ${program}`, offline.rows ?? Number.NaN);
        note(`click ${program}`, ...online.clicks);
        if (online.engine === undefined || offline.engine === undefined) continue;
        note(`data ${program}`, online.bytes);
        note(`engine-online ${program}`, online.engine);
        note(`engine-offline ${program}`, offline.engine);
      }
      if (texts.size > 1) throw new Error(`expected the same rows in all pages, found\n${[...texts].join("\n")}`);
    }
  } finally {
    await browser.close();
    shop.end();
  }
}

if (server) {
  const place = mkdtempSync(join(tmpdir(), "everview-"));
  await measure(server, place).finally(() => rmSync(place, { recursive: true, force: true, maxRetries: 5 }));
}
for (const [name, values] of samples) {
  const share = (part: number) => values.sort((one, other) => one - other)[Math.ceil(part * values.length) - 1];
  figures[name] = share(0.5);
  if (name.startsWith("click ")) figures[name.replace("click", "click-p99")] = share(0.99);
}
// The servers of the line would keep the process.
process.stdout.write(`${JSON.stringify(figures, undefined, 1)}\n`, () => process.exit());
