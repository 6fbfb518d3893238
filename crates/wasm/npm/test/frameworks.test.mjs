// The proxies of Vue, and the errors and subscribers of Vue and Svelte.

import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { createRenderer, createSSRApp, reactive, ref, watchSyncEffect } from "vue";
import { renderToString } from "vue/server-renderer";

import { Everview, inPackage } from "./ledger.mjs";
import { until } from "./network.mjs";
import { Project } from "./project.mjs";
import { inThread } from "./thread.mjs";

async function open(context) {
  const db = await Everview.open({ views: { sums: { key: "subject", on: { Added: {} } } } });
  context.after(() => db.close());
  await db.add({ type: "Added", subject: "a" });
  return db;
}

test("Vue leaves the package's objects alone, and its proxies reach a worker", async (context) => {
  const db = await open(context);
  const live = reactive(ref(db).value.live({ view: "sums" }));
  await until(() => live.rows.length === 1);

  const worker = inThread(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview/worker.js")).href);
  const remote = await Everview.open({
    views: { notes: { key: "subject", on: { Put: { set: { n: "data.n" } } } } },
    worker,
  });
  context.after(() => remote.close());
  await remote.add(reactive([{ type: "Put", subject: "a", data: { n: 1n } }]), reactive({ name: "/a" }));
  assert.deepEqual(await remote.query(reactive({ view: "notes", dates: [] })), [{ subject: "a", n: 1 }]);
  assert.equal((await remote.history("notes", reactive(["a"]))).changes.length, 1);
});

test("Vue gets the error of a query, and a server's rendering leaves no listener", async (context) => {
  const { folder } = new Project(context);
  symlinkSync(join(import.meta.dirname, "../node_modules/vue"), join(folder, "node_modules/vue"), "junction");
  const { useConnection, useLiveQuery } = await import(pathToFileURL(join(folder, "node_modules/everview/vue.js")));
  const db = await open(context);
  const using = (use) => ({ setup: () => void use(), render: () => null });
  const results = [];
  const errors = [];
  const { createApp } = createRenderer({ createComment: () => ({}), insert() {} });
  const app = createApp(using(() => results.push(useLiveQuery(db, { view: "smus" }))));
  app.config.errorHandler = ({ code }) => errors.push(code);
  app.mount({});
  await until(() => errors.length > 0);
  assert.deepEqual(
    [errors, results[0].value.isLoading, results[0].value.error.code],
    [["view-unknown"], false, "view-unknown"],
  );

  const listeners = new Set();
  const source = { subscribe: (listener) => listeners.add(listener) && (() => listeners.delete(listener)) };
  await renderToString(createSSRApp(using(() => useConnection(source))));
  assert.equal(listeners.size, 0);
});

test("a store of Svelte has the error of its query, and the same rows for all subscribers", async (context) => {
  const { useLive, useLiveQuery } = await inPackage("svelte.js");
  const db = await open(context);
  const results = [];
  useLiveQuery(db, { view: "smus" }).subscribe((result) => results.push(result));
  const rows = useLive(db, { view: "sums" });
  rows.subscribe(() => {});
  await db.query({ view: "sums" });

  assert.deepEqual([results.at(-1).isLoading, results.at(-1).error.code], [false, "view-unknown"]);
  rows.subscribe((value) => results.push(value))();
  assert.deepEqual(results.at(-1), [{ subject: "a" }]);
});

test("a query of null waits without rows and without a request", async (context) => {
  const { useLiveQuery } = await inPackage("svelte.js");
  const { Rows } = await inPackage("rows/index.js");
  const db = await open(context);
  const fetched = context.mock.method(globalThis, "fetch", () => new Promise(() => {}));
  for (const live of [db.live(null), new Rows("http://127.0.0.1/").live(undefined)]) {
    assert.deepEqual([live.rows, live.isLoading], [[], true]);
  }
  for (const read of [db.query(null), db.page(), db.queryAt(0, null), db.aggregate(null, { n: "COUNT(*)" })]) {
    await assert.rejects(read, { code: "argument-invalid" });
  }

  const query = ref(null);
  const results = [];
  useLiveQuery(db, { subscribe: (run) => watchSyncEffect(() => run(query.value)) }).subscribe((it) => results.push(it));
  query.value = { view: "sums" };
  await until(() => results.at(-1).rows.length === 1);
  query.value = null;
  assert.deepEqual(results.at(-1), { rows: [], isLoading: true, isCurrent: false });
  assert.equal(fetched.mock.callCount(), 0);
});

test("`useUndo` of Vue and Svelte changes only when a button would", async (context) => {
  const { folder } = new Project(context);
  symlinkSync(join(import.meta.dirname, "../node_modules/vue"), join(folder, "node_modules/vue"), "junction");
  const db = await Everview.open({ local: true });
  context.after(() => db.close());
  const seen = { vue: [], svelte: [] };
  const state = (await import(pathToFileURL(join(folder, "node_modules/everview/vue.js")))).useUndo(db);
  watchSyncEffect(() => seen.vue.push(state.value.canRedo));
  (await inPackage("svelte.js")).useUndo(db).subscribe(({ canRedo }) => seen.svelte.push(canRedo));

  await db.add({ type: "Added" });
  await db.add({ type: "Added" });
  await db.undo();

  assert.deepEqual(seen, { vue: [false, false, true], svelte: [false, false, true] });
});

test("`usePending` and `useRejected` of Vue and Svelte follow the commands", async (context) => {
  const { folder } = new Project(context);
  symlinkSync(join(import.meta.dirname, "../node_modules/vue"), join(folder, "node_modules/vue"), "junction");
  const keep = { user: "ann", folder: join(folder, "kept") };
  const backend = (push) => ({ name: "api", pull: () => ({ events: [], hasMore: false }), push });
  const earlier = await Everview.open({ keep });
  await earlier.follow(backend(() => Promise.reject(new Error("offline"))));
  await new Promise((onQueued) => earlier.send("Claim", "a", {}, { onQueued }).catch(() => {}));
  earlier.close();

  const db = await Everview.open({ keep });
  context.after(() => db.close());
  const [vue, svelte] = [
    await import(pathToFileURL(join(folder, "node_modules/everview/vue.js"))),
    await inPackage("svelte.js"),
  ];
  const [pending, rejected, stores] = [vue.usePending(db), vue.useRejected(db), {}];
  for (const name of ["usePending", "useRejected"]) svelte[name](db).subscribe((value) => (stores[name] = value));
  const { promise, resolve } = Promise.withResolvers();
  await db.follow(backend(() => promise));
  await until(() => pending.value.length === 1 && stores.usePending.length === 1);
  resolve({ rejected: "taken", details: { field: "name" } });

  await until(() => pending.value.length === 0 && stores.usePending.length === 0);
  for (const [{ reason, details }] of [rejected.value, stores.useRejected])
    assert.deepEqual([reason, details], ["taken", { field: "name" }]);
});
