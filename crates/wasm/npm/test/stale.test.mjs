// Every way to read rows tells how many of their source rows are stale. EVERVIEW is the command of the server.

import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { effectScope } from "vue";

import { Everview, inPackage } from "./ledger.mjs";
import { until } from "./network.mjs";
import { Project } from "./project.mjs";
import { event, Server } from "./server.mjs";

const { Engine, init, sql } = await inPackage("everview.js");
const { Rows, fetchRows } = await inPackage("rows/index.js");

const VIEWS = `
[views.sums]
key = "subject"
on.Added.add.n = "data.n"
[views.total]
sql = "SELECT SUM(n) AS n FROM sums"
`;
const TOTAL = { view: "total" };

async function define(server, body) {
  assert.equal((await fetch(`${server.url}/definitions`, { method: "PUT", body })).status, 202);
}

async function started(context) {
  const server = await new Server().start();
  context.after(() => server.end());
  await define(server, VIEWS);
  await server.post(event("1", "Added", "a", { n: 100 }), event("2", "Added", "b", { n: 100 }));
  return server;
}

/** Returns the hooks for Vue, from a project that has it. */
function vueHooks(context) {
  const { folder } = new Project(context);
  symlinkSync(join(import.meta.dirname, "../node_modules/vue"), join(folder, "node_modules/vue"), "junction");
  return import(pathToFileURL(join(folder, "node_modules/everview/vue.js")));
}

test("subscribers get each change of the number of stale rows, although no row changes", async (context) => {
  const server = await started(context);
  const db = await Everview.open();
  const rows = new Rows(server.url);
  const scope = effectScope();
  context.after(() => [scope.stop(), db.close(), rows.close()]);
  await db.follow(server.url);
  const vue = await vueHooks(context);
  const svelte = await inPackage("svelte.js");
  const seen = {};
  const lists = { view: db.live(TOTAL), select: db.live(sql`SELECT SUM(n) AS n FROM sums`), node: rows.live(TOTAL) };
  for (const [name, live] of Object.entries(lists)) {
    live.subscribe(() => Object.assign(seen, { [name]: { rows: live.rows, stale: live.stale } }));
  }
  context.after(svelte.useLiveQuery(db, TOTAL).subscribe((result) => Object.assign(seen, { svelte: result })));
  const inVue = scope.run(() => vue.useLiveQuery(rows, TOTAL));
  const allHave = (stale) =>
    until(() => {
      const results = [...Object.values(seen), inVue.value];
      return results.length === 5 && results.every((result) => result.rows[0]?.n === 200 && result.stale === stale);
    });
  await allHave(undefined);

  await server.post(event("3", "Added", "a", { n: "5 EUR" }));
  await allHave(1);
  await server.post(event("4", "Added", "b", { n: "5 EUR" }));
  await allHave(2);
  await define(server, VIEWS.replace("on.Added.add", `on.Added.when = "data.n = 100"\non.Added.add`));
  await allHave(undefined);
});

test("single queries, first rows and the engine tell of stale rows", async (context) => {
  const server = await started(context);
  const bad = event("3", "Added", "b", { n: "5 EUR" });
  await server.post(bad);
  await fetch(`${server.url}/views/total?after=3`);

  const db = await Everview.open({ views: VIEWS });
  context.after(() => db.close());
  await db.add(bad);
  await db.aggregate({ view: "sums" }, { n: "SUM(n)" });
  assert.match((await db.ignored()).join(), /a query of `sums` has 1 stale source row/);
  assert.match((await db.ignored())[0], /`sums` has quarantined the event `Added` of `b` \(id 3, position 1\): .*CAST/);
  assert.equal((await db.page(TOTAL)).stale, 1);

  const rows = new Rows(server.url, { rows: await fetchRows(server.url, [TOTAL]) });
  context.after(() => rows.close());
  assert.equal(rows.live(TOTAL).stale, 1);

  await init();
  const engine = new Engine();
  context.after(() => engine.free());
  engine.define(VIEWS);
  engine.read(new TextEncoder().encode(JSON.stringify(bad)));
  assert.equal(engine.countStale("total"), 1);
  assert.throws(() => engine.countStale("totals"), { code: "view-unknown" });
});
