// Every way to read rows tells of stale rows, or throws if one may match. EVERVIEW is the command of the server.

import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { Component, createElement } from "react";
import { createRoot } from "react-dom/client";
import { createRenderer, effectScope } from "vue";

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

/** Returns the hooks for Vue or React, from a project that has both. */
function hooksOf(name, context) {
  const { folder } = new Project(context);
  symlinkSync(join(import.meta.dirname, "../node_modules/vue"), join(folder, "node_modules/vue"), "junction");
  return import(pathToFileURL(join(folder, `node_modules/everview/${name}.js`)));
}

test("subscribers get each change of the number of stale rows, although no row changes", async (context) => {
  const server = await started(context);
  const db = await Everview.open();
  const rows = new Rows(server.url);
  const scope = effectScope();
  context.after(() => [scope.stop(), db.close(), rows.close()]);
  await db.follow(server.url);
  const vue = await hooksOf("vue", context);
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
  assert.match(
    (await db.ignored())[0],
    /`sums` has quarantined the event `Added` of `b` \(id 3, position 1\): .*expected a number/,
  );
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

const STALE = { code: "row-stale" };

/** Returns a client with the sums 1 for `a`, 0 for `b` and 100 for `c`. */
async function withSums(context, views = VIEWS) {
  const db = await Everview.open({ views });
  context.after(() => db.close());
  await db.add(Object.entries({ a: 1, b: 0, c: 100 }).map(([subject, n]) => ({ type: "Added", subject, data: { n } })));
  return db;
}

test("a read without a place for a doubt throws, but only if a stale row may match", async (context) => {
  const db = await withSums(context);
  const others = { view: "sums", where: "subject <> 'a'" };
  const [total, ofOthers] = [db.live(TOTAL), db.live(others)];
  await db.add({ type: "Added", subject: "a", data: { n: "5 EUR" } });

  await assert.rejects(db.query(TOTAL), { ...STALE, message: /`sums` has quarantined event/ });
  await assert.rejects(db.query(sql`SELECT SUM(n) AS n FROM sums`), STALE);
  await assert.rejects(db.queryAt(4, TOTAL), STALE);
  await assert.rejects(db.aggregate({ view: "sums" }, { n: "SUM(n)" }), STALE);
  const { rows, doubt } = await db.page(TOTAL);
  assert.deepEqual([rows, total.rows, total.doubt, total.isCurrent], [[{ n: 101 }], rows, doubt, false]);

  assert.deepEqual(await db.queryAt(3, TOTAL), [{ n: 101 }]);
  assert.deepEqual(await db.query(sql`SELECT SUM(n) AS n FROM sums WHERE subject > 'a'`), [{ n: 100 }]);
  assert.deepEqual(await db.aggregate(others, { n: "SUM(n)" }), { n: 100 });
  assert.deepEqual([await db.query(others), ofOthers.doubt, ofOthers.isCurrent], [ofOthers.rows, undefined, true]);
});

test("a row that a derived view cannot compute is a doubt until an event corrects it", async (context) => {
  const db = await withSums(context, `${VIEWS}[views.shares]\nsql = "SELECT subject, 100 / n AS share FROM sums"`);
  const sum = sql`SELECT SUM(share) AS share FROM shares`;
  const live = db.live(sum);

  await assert.rejects(db.query(sum), { ...STALE, message: /`shares` cannot compute a row.*zero/ });
  assert.deepEqual(await db.query({ view: "shares", where: "subject = 'c'" }), [{ subject: "c", share: 1 }]);
  assert.equal(live.isCurrent, false);

  await db.add({ type: "Added", subject: "b", data: { n: 50 } });
  assert.deepEqual([await db.query(sum), live.isCurrent], [[{ share: 103 }], true]);
});

test("`useLive` throws for the rows of a node that a stale one may match, and goes on after the repair", async (context) => {
  const server = await started(context);
  const rows = new Rows(server.url);
  const { ChangingQuery } = await inPackage("query/changing-query.js");
  const queries = [TOTAL, { view: "sums", where: "subject = 'b'" }].map((query) => {
    const changing = new ChangingQuery(rows, () => {});
    changing.set(query);
    return changing;
  });
  context.after(() => rows.close());
  const [total, other] = queries;
  await server.post(event("3", "Added", "a", { n: "5 EUR" }));
  await until(() => queries.every(({ result }) => result.stale === 1));

  assert.throws(() => total.rows, STALE);
  assert.deepEqual([other.rows, other.result.isCurrent], [[{ subject: "b", n: 100 }], true]);

  await define(server, VIEWS.replace("on.Added.add", `on.Added.when = "data.n = 100"\non.Added.add`));
  await until(() => total.result.isCurrent);
  assert.deepEqual(total.rows, [{ n: 200 }]);
});

test("Vue gets a doubt as an error of `useLive`, which then has no rows", async (context) => {
  const db = await withSums(context);
  const { useLive } = await hooksOf("vue", context);
  const errors = [];
  let rows;
  const setup = () => {
    rows = useLive(db, TOTAL);
    return () => null;
  };
  const nodes = { createComment: () => ({}), insert() {}, remove() {}, parentNode() {}, nextSibling() {} };
  const app = createRenderer(nodes).createApp({ setup });
  app.config.errorHandler = ({ code }) => errors.push(code);
  app.mount({});
  context.after(() => app.unmount());
  await until(() => rows.value.length === 1);

  await db.add({ type: "Added", subject: "a", data: { n: "5 EUR" } });
  await until(() => errors.length > 0);
  assert.deepEqual([errors[0], rows.value], ["row-stale", []]);
});

const Hook = ({ use }) => void use();

class Boundary extends Component {
  state = { hasFailed: false };
  static getDerivedStateFromError = () => ({ hasFailed: true });
  render = () => (this.state.hasFailed ? null : this.props.children);
}

test("React gets a doubt as an error of `useLive`, which its boundary catches", async (context) => {
  const db = await withSums(context);
  const { useLive: rowsOf } = await hooksOf("react", context);
  const rendered = [];
  const errors = [];
  // React needs no more of a document for components without elements.
  globalThis.window = { HTMLIFrameElement: class {} };
  const ownerDocument = { nodeType: 9, defaultView: window, addEventListener() {} };
  const container = { nodeType: 1, tagName: "DIV", ownerDocument, addEventListener() {} };
  const root = createRoot(container, { onCaughtError: ({ code }) => errors.push(code) });
  context.after(async () => {
    root.unmount();
    await new Promise(setImmediate);
    delete globalThis.window;
  });
  root.render(createElement(Boundary, null, createElement(Hook, { use: () => rendered.push(rowsOf(db, TOTAL)) })));
  await until(() => rendered.at(-1)?.[0]?.n === 101);

  await db.add({ type: "Added", subject: "a", data: { n: "5 EUR" } });
  await until(() => errors.length > 0);
  assert.deepEqual(errors, ["row-stale"]);
});

test("a doubt empties Svelte's `useLive`, and is an uncaught error", async (context) => {
  const db = await withSums(context);
  const { useLive } = await inPackage("svelte.js");
  const errors = [];
  // The test runner would take an uncaught error for a failure.
  context.mock.method(globalThis, "queueMicrotask", (run) => {
    Promise.resolve()
      .then(run)
      .catch(({ code }) => errors.push(code));
  });
  const seen = [];
  const store = useLive(db, TOTAL);
  const stop = store.subscribe((rows) => seen.push(rows));
  await until(() => seen.at(-1)[0]?.n === 101);

  await db.add({ type: "Added", subject: "a", data: { n: "5 EUR" } });
  await until(() => errors.length > 0);
  assert.deepEqual([errors[0], seen.at(-1)], ["row-stale", []]);
  assert.throws(() => store.subscribe(() => {}), STALE);
  stop();
});
