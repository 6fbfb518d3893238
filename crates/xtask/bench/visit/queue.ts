// Measures how a page with `keep` sends 2,000 commands that have waited offline. The figures are printed as JSON.
//
// usage: CHROMIUM=… npm run --silent queue -- PACKAGE SERVER ROUNDS

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";

import { chromium } from "playwright-core";

import { bundled } from "./bundles.js";
import { Line } from "./line.js";
import { startShop, tokenOf } from "./shop.js";

const [folder, server, rounds] = process.argv.slice(2);
const { files: scripts } = await bundled(folder, 'import "./pages/queue.ts";');
const { files: module } = await bundled(folder, 'export { default } from "./pages/visits.ts";');

async function measure(place: string) {
  const shop = await startShop(server, place);
  const headers = { authorization: `Bearer ${tokenOf("admin")}` };
  const released = await fetch(`${shop.url}/app`, {
    method: "PUT",
    headers,
    body: String(gunzipSync(module.get("main.js") ?? "")),
  });
  if (!released.ok) throw new Error(await released.text());
  const files = new Map(Array.from(scripts, ([name, bytes]) => [`/${name}`, bytes]));
  files.set(
    "/index.html",
    gzipSync(`<!doctype html><body data-token="${shop.token}"><script type="module" src="main.js"></script>`),
  );
  const line = new Line();
  const browser = await chromium.launchPersistentContext(join(place, "profile"), {
    executablePath: process.env.CHROMIUM,
  });
  try {
    const page = await browser.newPage();
    await page.goto(`${await line.open(files, shop.url)}/index.html`);
    await page.waitForFunction(() => "drain" in globalThis, undefined, { timeout: 60_000 });
    line.isOffline = true;
    line.hangUp();
    await page.evaluate(
      (orders) => fill(orders),
      shop.orders.map(({ subject }) => subject),
    );
    line.isOffline = false;
    return await page.evaluate(() => drain());
  } finally {
    await browser.close();
    shop.end();
  }
}

const samples: Record<string, number>[] = [];
while (samples.length < Number(rounds)) {
  const place = mkdtempSync(join(tmpdir(), "everview-"));
  samples.push(await measure(place).finally(() => rmSync(place, { recursive: true, force: true, maxRetries: 5 })));
}
const median = (name: string) => samples.map((it) => it[name]).sort((one, other) => one - other)[samples.length >> 1];
const figures = Object.fromEntries(Object.keys(samples[0]).map((name) => [name, median(name)]));
// The servers of the line would keep the process.
process.stdout.write(`${JSON.stringify(figures, undefined, 1)}\n`, () => process.exit());
