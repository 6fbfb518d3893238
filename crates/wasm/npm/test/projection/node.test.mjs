// With a node, only pages have function views and the SQL over them.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { until } from "../network.mjs";
import { Project } from "../project.mjs";
import { Server } from "../server.mjs";
import { added, app, CARTS, folder, open, reduced } from "./setup.mjs";

/** Builds the application with further parts into `app.js`. */
function build(parts = "") {
  writeFileSync(join(folder, "app.mjs"), `import app from "./carts.mjs"; export default { ...app, ${parts} };`);
  const words = ["../node_modules/everview/bin.js", "build", "app.mjs"];
  return spawnSync(process.execPath, words, { cwd: folder, encoding: "utf8" });
}

test("a page that follows a node has its projections, also offline at its next visit", async (context) => {
  const older = 'old: { key: ["id"], columns: [], on: { Added() {} } }, over: { sql: "SELECT * FROM old" }';
  assert.match(build(`views: { ...app.views, ${older} }`).stdout, /^Only pages .*: carts, tally, doubled, old, over\n/);
  const server = await new Server("--app", join(folder, "app.js")).start();
  context.after(() => server.end());
  assert.deepEqual(
    (await server.views()).views.map(({ name }) => name),
    ["streams"],
  );

  const keep = { user: "ann", folder: join(folder, "kept") };
  const log = [added("a", 1), added("a", 2)];
  await server.post({ specversion: "1.0", id: "1", source: "/shop", ...log[0] });
  const db = await open(context, { app, keep });
  const live = db.live(CARTS);
  await db.follow(server.url, { start: "snapshot" });
  await db.send("Add", "a", { n: 2 });
  await assert.rejects(db.send("Repeat", "a"), { code: "command-undecided", message: /only pages have `carts`/ });
  await until(() => live.isCurrent);
  assert.deepEqual([live.rows, await db.query({ view: "doubled" })], [reduced(log), [{ n: 2 }]]);
  assert.deepEqual([db.connection.outdated, db.connection.problem, db.reloads], [undefined, undefined, 0]);
  // It resolves when the events are stored.
  await db.follow(server.url);
  db.close();

  const plain = await open(context, { app });
  await plain.follow(server.url, { start: "snapshot" });
  assert.deepEqual(await plain.query(CARTS), reduced(log));
  await server.kill();

  const later = await open(context, { app, keep });
  const again = later.live(CARTS);
  assert.deepEqual([again.rows, again.isLoading], [[], true]);
  await later.follow(server.url);
  assert.deepEqual(again.rows, reduced(log));
});

test("the build refuses a projection wherever the node would need it", () => {
  const { status, stderr } = build(`
    slices: { streams: "SELECT id, id AS team FROM carts", owned: ["own-*"] },
    reactions: { mail: { view: "tally", command: "Add" } },
    critical: ["carts", "streams"],
    views: { ...app.views, doubled: { ...app.views.doubled, public: true } }`);
  const places = Array.from(
    stderr.matchAll(/^error: app.mjs: (\S+): the node would need `carts`/gm),
    (found) => found[1],
  );
  assert.deepEqual([status, places], [1, ["slices.streams", "reactions.mail", "critical", "views.doubled.public"]]);
});

test("a TestApp shows the rows of pages, and explains why a rule cannot read them", async (context) => {
  const project = new Project(context);
  project.write("app.mjs", readFileSync(join(folder, "carts.mjs")));
  const { TestApp } = await import(pathToFileURL(join(project.folder, "node_modules/everview/testing.js")));
  const tested = await TestApp.open(join(project.folder, "app.mjs"));
  context.after(() => tested.close());
  const ann = tested.as("ann");
  await ann.send("Add", "a", { n: 1 });
  assert.deepEqual([await ann.rows("carts"), await tested.rows("tally")], [reduced([added("a", 1)]), [{ carts: 1 }]]);
  await assert.rejects(ann.send("Repeat", "a"), { message: /only pages have `carts`/ });
  await assert.rejects(ann.send("Count", "a"), { message: /only pages have `doubled`/ });
});
