// Tests `npx everview build`.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { test } from "node:test";

import { until } from "./network.mjs";

const command = join(process.env.CONSUMER, "node_modules/.bin/everview");

/** Returns a folder of the consumer with these files. */
function project(files) {
  const folder = mkdtempSync(join(process.env.CONSUMER, "built-"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const build = (...values) =>
    spawnSync(process.execPath, [command, "build", ...values], { cwd: folder, encoding: "utf8" });
  return { folder, build, read: (name) => readFileSync(join(folder, name), "utf8") };
}

test("an application becomes one module with a source map", async () => {
  const source = readFileSync(join(import.meta.dirname, "consumer/application.ts"));
  const { build, read } = project({ "tracker.ts": source });

  assert.equal(build("tracker.ts").status, 0);
  assert.equal(build("tracker.ts", "--out", "new/app.js").status, 0);

  // Such an address can import no package.
  const { default: app } = await import(`data:text/javascript,${encodeURIComponent(read("tracker.js"))}`);
  assert.deepEqual(Object.keys(app), ["views", "slices", "commands", "deciders", "reactions"]);
  const map = JSON.parse(atob(read("new/app.js").match(/base64,(.*)\n$/)[1]));
  assert.deepEqual([map.sources.at(-1), map.sourcesContent], ["../tracker.ts", undefined]);
});

test("errors name their places, and nothing is written", () => {
  for (const [text, said] of [
    ["export default {};\nlet a = ;", /app\.ts:2:9: Unexpected/],
    ['export { default } from "./other.ts";', /other\.ts:2:\d+: "node:fs" is a module of Node\.js/],
    ['import path from "path";\nexport default path;', /app\.ts:1:\d+: "path" is a module of Node\.js/],
    ['export { default } from "./none.js";', /app\.ts:1:\d+: Could not resolve/],
    ['export { default } from "https://example.invalid/a.js";', /app\.ts:1:\d+: expected a file/],
    ['import "./a.css";\nexport default {};', /only code and JSON, found a\.css/],
    ["export const app = {};", /export default/],
  ]) {
    const files = { "a.css": "a { top: 0 }", "app.ts": text, "other.ts": '\nexport { default } from "node:fs";' };
    const { folder, build } = project(files);
    const { status, stderr } = build("app.ts");

    assert.match(stderr, said);
    assert.deepEqual([status, readdirSync(folder).sort()], [1, Object.keys(files)]);
  }
  assert.match(project({}).build("app.ts").stderr, /found nothing at app\.ts/);
});

test("no source is overwritten", () => {
  const files = { "app.js": "export default {};", "app.ts": 'export { default } from "./app.js";' };
  const { folder, build, read } = project(files);
  mkdirSync(join(folder, "a"));
  symlinkSync(folder, join(folder, "a/link"), "junction");

  for (const values of [["app.js"], ["app.ts"], ["app.ts", "--out", "a/link/app.ts"], ["app.js", "--watch"]]) {
    assert.match(build(...values).stderr, /would overwrite/);
  }
  assert.deepEqual(Object.keys(files).map(read), Object.values(files));
});

test("with --watch, each good change is written, and a bad one leaves the file", async (context) => {
  const { folder, read } = project({ "app.ts": 'export { default } from "./part.ts";', "part.ts": "(" });
  const child = spawn(process.execPath, [command, "build", "app.ts", "--watch"], { cwd: folder });
  context.after(() => child.kill());
  let said = "";
  for (const output of [child.stdout, child.stderr]) output.on("data", (bytes) => (said += bytes));
  const change = (text, answer) => {
    said = "";
    writeFileSync(join(folder, "next"), text);
    renameSync(join(folder, "next"), join(folder, "part.ts"));
    return until(() => answer.test(said));
  };
  await until(() => /part\.ts:1.*stays as it was/s.test(said));

  await change('export default { views: { first: { key: "id", on: { A: {} } } } };', /is in app\.js/);
  await change("\nexport default ];", /part\.ts:2.*stays as it was/s);
  assert.match(read("app.js"), /first: \{ key/);
  await change('export default { views: { second: { key: "id", on: { A: {} } } } };', /is in app\.js/);
  assert.match(read("app.js"), /second: \{ key/);

  // The output closes only when the process of esbuild has ended too.
  child.kill();
  assert.deepEqual(await once(child, "close"), [0, null]);
});

test("other commands go to the program, although npm puts the package's command first", async () => {
  const { folder } = project({});
  const env = (...folders) => ({ PATH: [dirname(command), ...folders, dirname(process.execPath)].join(delimiter) });
  const options = { cwd: folder, encoding: "utf8", env: env(dirname(process.env.EVERVIEW)) };

  assert.match(spawnSync("everview", ["key", "lead", "--role", "user"], options).stdout, /^everview_/);
  assert.equal(spawnSync("everview", ["key"], options).status, 2);

  const node = spawn("everview", ["serve", "--data", "data", "--listen", "127.0.0.1:0"], options);
  let said = "";
  for (const output of [node.stdout, node.stderr]) output.on("data", (text) => (said += text));
  await until(() => /http:\S+ /.test(said));
  node.kill();
  await until(() => node.exitCode === 0);
  await assert.rejects(fetch(said.match(/http:\S+/)[0]));

  symlinkSync(command, join(folder, "everview"));
  for (const without of [env(), env(folder)]) {
    const { status, stderr } = spawnSync("everview", ["serve"], { ...options, env: without });
    assert.deepEqual([status, /not on the PATH.*cargo install/.test(stderr)], [1, true]);
  }
});
