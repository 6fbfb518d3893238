// Runs the package in each host of `docs/build/hosts.md`, as that page says. CONSUMER is a project that has installed it.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";

import { buildSync, transformSync } from "esbuild";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import puppeteer from "puppeteer-core";

import { until } from "../network.mjs";
import { Server } from "../server.mjs";

const here = import.meta.dirname;
const folder = join(here, "projects");
const expected = { rows: [{ customer: "zoë", hour: 12 }], added: 2, views: 1 };
const installed = (path) => join(here, "node_modules", path);
const write = (name, text) => writeFileSync(join(folder, name), text);

const site = createServer(({ url }, response) => {
  const file = join(folder, new URL(url, "http://localhost").pathname);
  const isScript = file.endsWith(".js") && existsSync(file);
  response.writeHead(200, { "content-type": isScript ? "text/javascript" : "text/html" });
  response.end(isScript ? readFileSync(file) : "<!doctype html>");
});
let origin;
let node;

before(async () => {
  for (const old of [folder, installed("everview")]) rmSync(old, { recursive: true, force: true });
  cpSync(join(process.env.CONSUMER, "node_modules/everview"), installed("everview"), { recursive: true });
  mkdirSync(folder);
  cpSync(join(here, "exercise.js"), join(folder, "exercise.js"));
  await once(site.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${site.address().port}`;
  node = await new Server("--example", "--example-days", "0", "--allow-origin", origin).start();
});

after(async () => {
  site.close();
  await node.end();
});

const IMPORT = 'import { exercise } from "./exercise.js";';
const call = (stream, keep) => `exercise("${node.url}", "${stream}", ${JSON.stringify(keep)})`;

async function run(program, ...words) {
  const offline = {
    DENO_NO_UPDATE_CHECK: "1",
    DO_NOT_TRACK: "1",
    WRANGLER_SEND_METRICS: "false",
    WRANGLER_HIDE_BANNER: "true",
  };
  const options = { cwd: folder, env: { ...process.env, ...offline }, timeout: 180_000 };
  return (await promisify(execFile)(program, words, options)).stdout;
}

/** Bundles a script for browsers, with the engine in files of its own, and returns its path. */
function bundled(name, text) {
  write(`${name}.js`, text);
  const options = { bundle: true, splitting: true, format: "esm", outdir: join(folder, name) };
  buildSync({ ...options, entryPoints: [join(folder, `${name}.js`)] });
  return `/${name}/${name}.js`;
}

const runtimes = {
  deno: [installed(`@deno/linux-${process.arch}-glibc/deno`), "run", "--no-lock", "--allow-net=127.0.0.1"],
  bun: [installed(`@oven/bun-linux-${process.arch === "x64" ? "x64" : "aarch64"}/bin/bun`), "--no-install"],
};

for (const [name, command] of Object.entries(runtimes)) {
  test(name, async () => {
    write(`${name}.js`, `${IMPORT} console.log(JSON.stringify(await ${call(name)}));`);
    assert.deepEqual(JSON.parse(await run(...command, `${name}.js`)), expected);
  });
}

test("a Cloudflare Worker, bundled by Wrangler, in two requests", async (context) => {
  const answer = `Response.json(await exercise("${node.url}", new URL(request.url).pathname.slice(1)))`;
  write("edge.js", `${IMPORT} export default { fetch: async (request) => ${answer} };`);
  const compatibilityDate = "2025-01-01";
  const options = ["--dry-run", "--name=edge", `--compatibility-date=${compatibilityDate}`, "--outdir=edge"];
  await run(process.execPath, installed("wrangler/bin/wrangler.js"), "deploy", "edge.js", ...options);
  const module = readdirSync(join(folder, "edge")).find((name) => name.endsWith(".wasm"));
  const modules = [
    { type: "ESModule", path: join(folder, "edge/edge.js") },
    { type: "CompiledWasm", path: join(folder, "edge", module) },
  ];
  const worker = new Miniflare(convertV4MiniflareOptions({ modules, compatibilityDate, cf: false }));
  context.after(() => worker.dispose());
  for (const stream of ["edge-1", "edge-2"]) {
    const response = await worker.dispatchFetch(`http://localhost/${stream}`);
    assert.equal(await response.text(), JSON.stringify(expected));
  }
});

const spec = (name) =>
  `test("it", async () => expect(await ${call(name)}).toStrictEqual(${JSON.stringify(expected)}), 90_000);`;

test("Vitest with jsdom", async () => {
  write("vitest.test.js", IMPORT + spec("vitest"));
  await run(
    process.execPath,
    installed("vitest/vitest.mjs"),
    "run",
    "--globals",
    "--environment=jsdom",
    "vitest.test.js",
  );
});

for (const testEnvironment of ["node", "jsdom"]) {
  test(`Jest with ${testEnvironment}`, async () => {
    write("exercise.cjs", transformSync(readFileSync(join(here, "exercise.js")), { format: "cjs" }).code);
    const imports = 'const { exercise } = require("./exercise.cjs"); require("everview/react");';
    write("jest.test.cjs", imports + spec(`jest-${testEnvironment}`));
    const config = JSON.stringify({ setupFiles: ["everview/jest"], testEnvironment, rootDir: folder });
    await run(process.execPath, installed("jest/bin/jest.js"), "--config", config, "jest.test.cjs");
  });
}

async function pageOf(context, options) {
  const browser = await puppeteer.launch(options);
  context.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(origin);
  return page;
}

test("a service worker, with `keep`", async (context) => {
  const answer = `${call("service", "ann")}.catch(String).then((result) => event.source.postMessage(result))`;
  const script = bundled(
    "service",
    `import "everview/service-worker"; ${IMPORT} onmessage = (event) => event.waitUntil(${answer});`,
  );
  const page = await pageOf(context, { executablePath: process.env.CHROMIUM, args: ["--no-sandbox"] });
  const result = await page.evaluate(async (script) => {
    const { installing } = await navigator.serviceWorker.register(script, { type: "module" });
    installing.postMessage("go");
    return new Promise((resolve) => {
      navigator.serviceWorker.onmessage = ({ data }) => resolve(data);
    });
  }, script);
  assert.deepEqual(result, expected);
});

/** Returns an expression for the result in a page. */
function inPage(name) {
  const script = bundled(name, `${IMPORT} export const result = ${call(name, "ann")};`);
  return `import("${origin}${script}").then(({ result }) => result).catch(String)`;
}

test("Firefox, with `keep`", async (context) => {
  const page = await pageOf(context, { browser: "firefox", executablePath: "/usr/bin/firefox-esr" });
  assert.deepEqual(await page.evaluate(inPage("firefox")), expected);
});

test("WebKit, with `keep`", async (context) => {
  const spare = createServer().listen(0, "127.0.0.1");
  await once(spare, "listening");
  const { port } = spare.address();
  spare.close();
  const options = { detached: true, stdio: "ignore", env: { ...process.env, WEBKIT_DISABLE_COMPOSITING_MODE: "1" } };
  const driver = spawn("xvfb-run", ["-a", "WebKitWebDriver", `--port=${port}`, "--host=127.0.0.1"], options);
  context.after(() => process.kill(-driver.pid));
  const post = async (path, body) => {
    const response = await fetch(`http://127.0.0.1:${port}/session${path}`, {
      method: "POST",
      body: JSON.stringify(body),
    });
    return (await response.json()).value;
  };
  await until(() => fetch(`http://127.0.0.1:${port}/status`).catch(() => false));
  const { sessionId } = await post("", { capabilities: { alwaysMatch: { timeouts: { script: 120_000 } } } });
  await post(`/${sessionId}/url`, { url: origin });
  const script = `${inPage("webkit")}.then(arguments[0])`;
  assert.deepEqual(await post(`/${sessionId}/execute/async`, { script, args: [] }), expected);
});
