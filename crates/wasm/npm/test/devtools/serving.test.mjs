// Tests how the package serves the dashboard, and that production bundles lack `everview/devtools`.

import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";

import { EVERVIEW, PLATFORM, Project, VITE } from "../project.mjs";

/** Returns the starter without a server, and without the dashboard's files. */
function starter(context) {
  const project = new Project(context);
  for (const name of [PLATFORM, "node_modules/everview/dashboard"]) {
    rmSync(join(project.folder, name), { recursive: true, force: true });
  }
  project.run([EVERVIEW, "init", "--local", "--no-install"]);
  return project;
}

/** Returns the status for a path as it is written, which `fetch` would normalise. */
function statusOf(url, path) {
  return new Promise((resolve) => get(url, { path }, (response) => resolve(response.resume().statusCode)));
}

test("the plugin and the command serve only the dashboard's files, or say where to get them", async (context) => {
  const project = starter(context);
  const vite = await project.start([VITE, "--port", "0", "--host", "127.0.0.1"]).says(/(http:\S+)\//);
  assert.match(await (await fetch(`${vite}/__everview/`)).text(), /cargo xtask npm --pack/);
  assert.match(project.run([EVERVIEW, "dashboard"], 1), /cargo xtask npm --pack/);

  const files = { "dashboard/index.html": "page", "dashboard/worker-1/a_bg.wasm": "module", "other.js": "other" };
  for (const [name, text] of Object.entries(files)) project.write(`node_modules/everview/${name}.gz`, gzipSync(text));
  const command = await project.start([EVERVIEW, "dashboard", "--port", "0"]).says(/is at (\S+)\n/);
  for (const [url, base] of [
    [vite, "/__everview"],
    [command, ""],
  ]) {
    assert.equal(await (await fetch(url + base)).text(), "page");
    const module = await fetch(`${url}${base}/worker-1/a_bg.wasm`, { headers: { "accept-encoding": "identity" } });
    assert.deepEqual([module.headers.get("content-type"), await module.text()], ["application/wasm", "module"]);
    assert.equal(await statusOf(url, `${base}/../other.js`), 404);
  }
});

test("a production bundle is the same with and without inspect", (context) => {
  const project = starter(context);
  const build = () => {
    project.run([VITE, "build", "--minify", "false"]);
    // Only the order of the modules may differ.
    const files = readdirSync(join(project.folder, "dist/assets"));
    return files.flatMap((name) => project.read(`dist/assets/${name}`).split("\n")).sort();
  };
  const main = project.read("src/main.tsx");
  assert.match(main, /inspect\(db\)/);
  const lines = build();

  project.write("src/main.tsx", main.replaceAll(/^.*\binspect\b.*\n/gm, ""));
  assert.deepEqual(build(), lines);
});
