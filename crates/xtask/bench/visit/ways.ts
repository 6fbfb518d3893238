// Measures the ways in which events reach an `Everview` with two live queries, in Node.js and in Chromium.
// `cargo xtask bench --only ways` runs it:
//
//   CHROMIUM=… node ways.mjs PACKAGE EVERVIEW EVENTS ROUNDS
//
// EVENTS is a file of NDJSON. It prints the median milliseconds of each way as JSON.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createReadStream, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

import { build } from "esbuild";
import { chromium } from "playwright-core";

import { folder, listening, note, printFigures } from "../servers/long-log.mjs";
import { type Load, measureLoad } from "./pages/load.js";

const WAYS = ["javascript", "lines", "array", "stream", "objects", "backend", "node"];

/** The bytes of lines after which a request to the node ends. */
const REQUEST_BYTES = 1 << 17;

/** The hand-written views import the benchmark's helpers, whose files a page does not need. */
const IMPORTS = { "node:fs": "data:text/javascript,export let existsSync, readFileSync, writeFileSync" };

const [packageFolder, everview, events, rounds, given] = process.argv.slice(2);
const viewsFile = `${events}.views.toml`;
const views = readFileSync(viewsFile, "utf8");

function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** Serves the page with the package and the events. Returns its origin. */
async function startSite(): Promise<string> {
  const { outputFiles } = await build({ entryPoints: ["pages/load.ts"], format: "esm", write: false });
  const page = `<script type="importmap">${JSON.stringify({ imports: IMPORTS })}</script><link rel="icon" href="data:,">`;
  const site = createServer(({ url = "/" }, response) => {
    response.setHeader("content-type", url === "/" ? "text/html" : "text/javascript");
    if (url === "/" || url === "/load.js") return response.end(url === "/" ? page : outputFiles[0].text);
    const [, root, ...path] = new URL(url, "http://site").pathname.split("/");
    const file = join({ package: packageFolder, events }[root] ?? "..", ...path);
    return createReadStream(file)
      .on("error", () => response.writeHead(404).end())
      .pipe(response);
  });
  await once(site.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
}

/** Starts a node with the events, and returns its URL. */
async function startNode(origin: string): Promise<string> {
  const files = ["--data", join(folder, "data"), "--views", viewsFile];
  const options = ["serve", ...files, "--listen", "127.0.0.1:0", "--allow-origin", origin];
  const { address } = await listening(everview, options, /http:\/\/[\d.:]+/);
  const lines = readFileSync(events);
  for (let start = 0, end = 0; start < lines.length; start = end) {
    end = lines.indexOf(10, Math.min(start + REQUEST_BYTES, lines.length - 1)) + 1;
    const request = { method: "POST", headers: { "content-type": "application/x-ndjson" } };
    const response = await fetch(`${address}/events`, { ...request, body: lines.subarray(start, end) });
    assert(response.ok, await response.text());
  }
  return address;
}

async function measureAll(): Promise<void> {
  const origin = await startSite();
  const node = await startNode(origin);
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM });
  const hosts: Record<string, (way: string) => ReturnType<typeof measureLoad>> = {
    async node(way) {
      const [entry, javascript] = [join(packageFolder, "everview.node.js"), resolve("../javascript.mjs")];
      const urls = { everview: pathToFileURL(entry).href, javascript: pathToFileURL(javascript).href, node };
      const values = [fileURLToPath(import.meta.url), ...process.argv.slice(2), JSON.stringify({ way, urls, views })];
      return JSON.parse(execFileSync(process.execPath, values, { encoding: "utf8" }));
    },
    async chromium(way) {
      const urls = { everview: "/package/everview.js", javascript: "/bench/javascript.mjs", node };
      const page = await browser.newPage();
      await page.goto(origin);
      const run = async ([script, load]: readonly [string, Load]) => {
        const lines = new Uint8Array(await (await fetch("/events")).arrayBuffer());
        return (await import(script)).measureLoad(load, lines, () => performance.now());
      };
      return page.evaluate(run, ["/load.js", { way, urls, views }] as const).finally(() => page.close());
    },
  };
  // The node makes its blocks for the first client.
  const { top: expected } = await hosts.node("node");
  for (let round = 0; round < Number(rounds); round += 1) {
    for (const [host, measure] of Object.entries(hosts)) {
      for (const way of WAYS) {
        const { ms, top } = await measure(way);
        assert.deepEqual(top, expected, `${way} in ${host}`);
        note(way, 1, host, ms);
      }
    }
  }
  await browser.close();
  printFigures();
}

if (given) console.log(JSON.stringify(await measureLoad(JSON.parse(given), readFileSync(events), processorMs)));
else await measureAll();
process.exit();
