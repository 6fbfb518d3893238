// Tests that the data of time zones is loaded when it is needed, and only then. EVERVIEW is the command of the server.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";

import { chromium } from "playwright-core";
import { build } from "vite";

import { event, Server } from "./server.mjs";

const consumer = process.env.CONSUMER;

const table = (key) => `[views.days]\nkey = "${key}"\non.Sold.set = { at = "time" }\n`;
const [PLAIN, ZONED] = [table("date(time)"), table("date(time AT TIME ZONE 'Asia/Tokyo')")];
const SOLD = { ...event("1", "Sold", "s", {}), time: "2026-07-01T22:30:00Z" };
const LOCAL = "hour(at AT TIME ZONE 'Asia/Tokyo') = 7";
const GIVEN = `const [PLAIN, ZONED, SOLD, LOCAL] = ${JSON.stringify([PLAIN, ZONED, SOLD, LOCAL])};
  const day = async (db) => Object.values((await db.query({ view: "days" }))[0])[0];
  const until = async (is) => { while (!(await is())) await new Promise((go) => setTimeout(go, 10)); };`;
const opened = (views) => `const db = await Everview.open({ views: ${views} }); await db.add(SOLD);`;

/** Returns the result of a function's body, in a new process. By its file, the package is that of browsers. */
async function resultOf(body, entry = "./node_modules/everview/everview.js") {
  const code = `import { Engine, Everview, connect, init } from "${entry}"; ${GIVEN}
    console.log(JSON.stringify(await (async () => { ${body} })())); process.exit();`;
  const run = promisify(execFile)(process.execPath, ["--input-type=module", "-e", code], { cwd: consumer });
  return JSON.parse((await run).stdout);
}

async function started(context, body) {
  const server = await new Server().start();
  context.after(() => server.end());
  await fetch(`${server.url}/definitions`, { method: "PUT", body });
  await server.post(SOLD);
  return server;
}

describe("the data of time zones", { concurrency: 2, timeout: 120_000 }, () => {
  test("is named by the error of an engine that lacks it, and may come later", async () => {
    const [code, message, columns] = await resultOf(`await init();
      const error = await (async () => new Engine(ZONED))().catch((error) => error);
      await import("everview/zones");
      return [error.code, error.message, new Engine(ZONED).rows("days").columns.length];`);

    assert.deepEqual([code, columns], ["zones-missing", 2]);
    assert.match(message, /add the line: import "everview\/zones";$/);
  });

  test("is there in Node.js and in the module's own file", async () => {
    const views = "return new Engine(ZONED).views().length;";
    const file = `(await import("node:fs")).readFileSync("node_modules/everview/everview_bg.wasm")`;

    assert.equal(await resultOf(`await init(); ${views}`, "everview"), 1);
    assert.equal(await resultOf(`await init(${file}); ${views}`), 1);
  });

  test("is loaded for views, queries and inquiries, and calls keep their order", async () => {
    const result = await resultOf(`${opened("PLAIN")}
      return (await Promise.all([db.define({ views: ZONED }), day(db)]))[1];`);
    const counted = `${opened("PLAIN")} return db.aggregate({ view: "days", where: LOCAL }, { n: "COUNT(*)" });`;

    assert.equal(result, "2026-07-02");
    assert.deepEqual(await resultOf(counted), { n: 1 });
  });

  test("is loaded for the definitions of a server, which has the same rows", async (context) => {
    const server = await started(context, ZONED);
    const { digest } = await server.views();

    for (const options of ["{}", "{ views: ZONED }", '{ start: "snapshot" }']) {
      assert.equal(await resultOf(`await init(); return (await connect("${server.url}", ${options})).digest;`), digest);
    }
  });

  test("is loaded when a server gets new definitions, and for kept ones without the server", async (context) => {
    const server = await started(context, PLAIN);
    const folder = mkdtempSync(join(tmpdir(), "everview-"));
    context.after(() => rmSync(folder, { recursive: true, force: true }));
    const follow = `const db = await Everview.open({ keep: ${JSON.stringify({ user: "ann", folder })} });
      await db.follow("${server.url}");`;

    await resultOf(`const db = await Everview.open();
      await db.follow("${server.url}");
      await fetch("${server.url}/definitions", { method: "PUT", body: ZONED });
      await until(async () => (await day(db)) === "2026-07-02");
      return true;`);
    assert.equal(await resultOf(`${follow} return day(db);`), "2026-07-02");
    await server.kill();

    assert.equal(await resultOf(`${follow} return day(db);`), "2026-07-02");
  });
});

describe("a bundled page with a worker", { timeout: 120_000 }, () => {
  const root = join(consumer, "zones");
  let browser;

  before(async () => {
    mkdirSync(root, { recursive: true });
    writeFileSync(join(root, "index.html"), '<script type="module" src="./main.js"></script>');
    writeFileSync(join(root, "main.js"), 'import { Everview } from "everview"; globalThis.Everview = Everview;');
    await build({ root, build: { chunkSizeWarningLimit: 20_000 }, logLevel: "warn" });
    browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ["--no-sandbox", "--disable-gpu"] });
  });

  after(() => browser?.close());

  /** Returns the result of a function's body on the page, and the number of its files that have the data. */
  async function visit(body, isRefused = false) {
    const page = await browser.newPage();
    let files = 0;
    await page.route("http://localhost/**", (route) => {
      const path = join(root, "dist", new URL(route.request().url()).pathname);
      const hasData = readFileSync(path, "utf8").includes("Africa/Abidjan");
      files += hasData;
      return hasData && isRefused ? route.abort() : route.fulfill({ path });
    });
    await page.goto("http://localhost/index.html");
    const result = await page.evaluate(`(async () => { ${GIVEN} ${body} })()`);
    await page.close();
    return [result, files];
  }

  const watched = `${opened("PLAIN")} const live = db.live({ view: "days", where: LOCAL });
    await until(() => !live.isLoading);
    try { return live.rows.length; } catch ({ code }) { return code; }`;

  test("downloads the data only if it names a zone", async () => {
    assert.deepEqual(await visit(`${opened("PLAIN")} return day(db);`), ["2026-07-01", 0]);
    assert.deepEqual(await visit(`${opened("ZONED")} return day(db);`), ["2026-07-02", 1]);
    assert.deepEqual(await visit(watched), [1, 1]);
  });

  test("says so if the data cannot be loaded", async () => {
    const [code] = await visit("return Everview.open({ views: ZONED }).catch(({ code }) => code);", true);

    assert.deepEqual([code, (await visit(watched, true))[0]], ["not-loaded", "not-loaded"]);
  });
});
