// Tests the package as users have it: CONSUMER is a project that has only installed it.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";

import { chromium } from "playwright-core";
import { build } from "vite";

const consumer = process.env.CONSUMER;
const site = "http://localhost";

let browser;

before(async () => {
  cpSync(join(import.meta.dirname, "consumer"), consumer, { recursive: true });
  browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: ["--no-sandbox", "--disable-gpu", "--disable-quic", "--disable-background-networking"],
  });
});

after(() => browser?.close());

/** Returns the result of `exercise` on a page of a site whose files are in `folder`. */
async function resultOnPage(folder, path) {
  const page = await browser.newPage();
  const failures = [];
  page.on("pageerror", (error) => failures.push(error.message));
  await page.route(`${site}/**`, (route) => {
    const file = join(folder, new URL(route.request().url()).pathname);
    return route.fulfill({ path: file }).catch(() => route.abort());
  });
  await page.goto(`${site}${path}`, { waitUntil: "load" });
  assert.deepEqual(failures, []);
  const result = await page.evaluate(() => globalThis.result);
  await page.close();
  return result;
}

function runInNode(script) {
  return execFileSync(process.execPath, [script], { cwd: consumer, encoding: "utf8" });
}

function resultInNode() {
  return JSON.parse(runInNode("node.mjs"));
}

test("it works in Node.js", () => {
  const { digest: atHead, ...head } = resultInNode().atHead;
  const { digest: atTwo, ...two } = resultInNode().earlier;

  assert.deepEqual(head, { position: 4, revenue: [["north", 900], ["süd", 297]] });
  assert.deepEqual(two, { position: 2, revenue: [["north", 900]] });
  assert.notEqual(atHead, atTwo);
});

test("views are written in JavaScript too", () => {
  const { regions, total, refused } = resultInNode().projected;

  assert.deepEqual(regions, [["north", 1]]);
  assert.deepEqual(total, [[1, 1]]);
  assert.deepEqual(refused, ["3 Error: not there", "4 it waits behind the event at #3"]);
});

test("views are built beside those that answer, and given back", () => {
  const { refused, begun, built, undone } = resultInNode().redefined;

  assert.equal(refused, 2);
  assert.deepEqual(begun, { done: 3, total: 4, revenue: [["north", 900], ["süd", 297]] });
  assert.deepEqual(built, { done: 4, total: 4, revenue: [["north", 9000], ["süd", 2970]] });
  assert.deepEqual(undone, { done: 4, total: 4 });
});

test("it says why a cell is what it is, and where something becomes so, changes or happens", () => {
  const { why, rests, bisect, nextChange, nextEvent } = resultInNode().searched;

  assert.deepEqual(why, [[1, null, 0], [2, 0, 900]]);
  assert.deepEqual(rests, [0, [[297, ["o-2"]]]]);
  assert.deepEqual(bisect, [2, "never"]);
  assert.deepEqual([nextChange, nextEvent], [3, 4]);
});

test("a client's views go on from a snapshot of a simulated cluster", () => {
  const { kinds, isSame, refused } = resultInNode().restored;
  assert.deepEqual(kinds, [["event", "resume"], ["event"]]);
  assert.equal(isSame, true);
  assert.equal(refused, "definitions-invalid");
});

test("a client's views go through a failover of a simulated cluster", () => {
  const { leader, epoch, from, to, phases, isSame, isFollowed, refused } = resultInNode().simulated;

  assert.equal(leader, to);
  assert.notEqual(from, to);
  assert.equal(epoch, 2);
  assert.equal(phases.length, 5);
  assert.deepEqual([isSame, isFollowed, refused], [true, true, "scenario-invalid"]);
});

test("its errors have codes, also when init was forgotten", () => {
  const { beforeInit, unknownView, badDefinitions } = resultInNode();

  assert.equal(beforeInit, "not-initialised");
  assert.equal(unknownView, "view-unknown");
  assert.equal(badDefinitions, "definitions-invalid");
});

test("it works on a plain page, and comes to the same as in Node.js", async () => {
  assert.deepEqual(await resultOnPage(consumer, "/plain/index.html"), resultInNode());
});

test("in a worker it spills to a file of the browser's own, and says so when that is closed", async () => {
  const { digests, bytes, size, code, failure, position } = await resultOnPage(consumer, "/plain/worker.html");
  const [whole, spilled] = digests;

  assert.deepEqual(spilled, whole);
  assert.equal(new Set(whole).size, 3);
  assert.ok(0 < bytes && bytes <= size, `${bytes} of ${size} bytes`);
  assert.deepEqual([code, failure], ["storage-failed", "storage-failed"]);
  assert.ok(20 < position);
});

test("it works in a bundle, and comes to the same as in Node.js", async () => {
  const outDir = join(consumer, "dist");
  const root = join(consumer, "bundler");
  await build({ root, build: { outDir, emptyOutDir: true }, logLevel: "warn" });

  assert.deepEqual(await resultOnPage(outDir, "/index.html"), resultInNode());
});

test("a bundled page runs deciders in its worker, and downloads nothing more for Why", async () => {
  const outDir = join(consumer, "dist-app");
  await build({ root: join(consumer, "app"), build: { outDir, emptyOutDir: true, chunkSizeWarningLimit: 20_000 }, logLevel: "warn" });

  assert.deepEqual(await resultOnPage(outDir, "/index.html"), { reason: "none, in a worker", causes: [1], downloads: 0 });
});

test("installed from the repository, it has the same entries", () => {
  const installed = join(consumer, "from-repository/node_modules/everview");
  cpSync(join(consumer, "node_modules/everview"), join(installed, "target/npm/everview"), { recursive: true });
  cpSync(join(import.meta.dirname, "../../../../package.json"), join(installed, "package.json"));
  const { exports } = JSON.parse(readFileSync(join(consumer, "node_modules/everview/package.json"), "utf8"));
  const { resolve } = createRequire(join(installed, "../../index.js"));
  for (const [path, target] of Object.entries(exports).filter(([path]) => path !== "./package.json")) {
    assert.equal(resolve(join("everview", path)), join(installed, "target/npm/everview", target.node?.default ?? target.default ?? target));
  }
});

test("its types are declared", () => {
  const compiler = join(import.meta.dirname, "../node_modules/typescript/bin/tsc");
  const options = ["--noEmit", "--strict", "--target", "es2022", "--module", "nodenext"];
  for (const [library, file] of [["dom", "types.ts"], ["webworker", "worker.ts"]]) {
    const libraries = ["--lib", `es2022,esnext.disposable,${library}`, file];
    const compilation = [compiler, ...options, ...libraries];
    const { stdout } = spawnSync(process.execPath, compilation, { cwd: consumer, encoding: "utf8" });

    assert.equal(stdout, "");
  }
});

/** Returns the path and the text of its README and of each further page. */
function pages() {
  const folder = join(consumer, "node_modules/everview");
  const names = readdirSync(join(folder, "docs"), { recursive: true }).filter((name) => name.endsWith(".md"));
  const paths = ["README.md", "CHANGELOG.md", "llms.txt", ...names.map((name) => `docs/${name}`)];
  return paths.map((path) => [join(folder, path), readFileSync(join(folder, path), "utf8")]);
}

test("the links of its pages lead to files of the package", () => {
  const links = pages().flatMap(([path, text]) => [...text.matchAll(/\]\(([^):#]+)[#)]/g)].map(([, to]) => join(dirname(path), to)));

  assert.ok(links.length > 0);
  assert.deepEqual(links.filter((link) => !existsSync(link)), []);
});

test("the examples in its pages print what they say", () => {
  const readme = pages().map(([, text]) => text).join("\n");
  const examples = [...readme.matchAll(/```js\n((?:(?!```).)*)```\s*```text\n(.*?)```/gs)];

  assert.ok(examples.length >= 8, `only ${examples.length} examples have their output`);
  for (const [, example, output] of examples) {
    writeFileSync(join(consumer, "readme.mjs"), example);
    assert.equal(runInNode("readme.mjs"), output);
  }
});

test("the example in the project's README prints what its comments say", () => {
  const readme = readFileSync(join(import.meta.dirname, "../../../../README.md"), "utf8");
  const [, example] = readme.match(/```js\n(.*?)```/s);
  const comments = [...example.matchAll(/console\.log\(.*\); \/\/ (\[.*)/g)];
  writeFileSync(join(consumer, "project.mjs"), example);

  const output = runInNode("project.mjs").split("\n");

  assert.ok(comments.length > 0);
  assert.deepEqual(output.slice(0, comments.length), comments.map(([, comment]) => comment));
});

test("Node.js has all exports, and starts from either the module's file or its scripts", (context) => {
  const run = (folder, script) => execFileSync(process.execPath, ["--input-type=module", "-e", script], { cwd: folder, encoding: "utf8" });
  const names = (entry) => `const all = await import("./${entry}"); await all.init(); new all.Engine("[views]"); console.log(Object.keys(all))`;
  const installed = join(consumer, "node_modules/everview");
  for (const missing of [/everview_bg\.wasm$/, /(wasm|seldom)\.js$/]) {
    const copy = mkdtempSync(join(tmpdir(), "everview-"));
    context.after(() => rmSync(copy, { recursive: true }));
    cpSync(installed, copy, { recursive: true, dereference: true, filter: (file) => !missing.test(file) });

    assert.equal(run(copy, names("everview.node.js")), run(installed, names("everview.js")));
  }
});
