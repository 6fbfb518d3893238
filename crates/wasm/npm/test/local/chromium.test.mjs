// Tests the local log in IndexedDB, on the page's thread and in workers.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, test } from "node:test";

import { openBrowser } from "../starter/browser.mjs";
import { checkLog, runWriters, SEEDS } from "./oracle.mjs";

const WORKER = 'import { serve } from "/serve.js"; import { app } from "/names.mjs"; serve(app);';

const files = createServer(async ({ url }, response) => {
  if (url === "/") return response.writeHead(200, { "content-type": "text/html" }).end("<!doctype html>");
  const folder = url === "/names.mjs" ? import.meta.dirname : join(process.env.CONSUMER, "node_modules/everview");
  const file = url === "/names-worker.js" ? WORKER : await readFile(join(folder, url)).catch(() => undefined);
  response.writeHead(file ? 200 : 404, { "content-type": "text/javascript" }).end(file);
}).listen(0, "127.0.0.1");
await once(files, "listening");
after(() => files.close());
const site = `http://127.0.0.1:${files.address().port}`;

/** Runs in a page. */
async function loadModules() {
  Object.assign(globalThis, await import("/everview.js"), await import("/names.mjs"));
  const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
  globalThis.inDatabase = async (makeRequest) => {
    const database = await result(indexedDB.open((await indexedDB.databases())[0].name));
    const records = database.transaction("records", "readwrite").objectStore("records");
    return result(makeRequest(records)).finally(() => database.close());
  };
}

async function visit(context) {
  const page = await (await openBrowser(context)).visit(site);
  await page.evaluate(loadModules);
  return page;
}

function tabWriter(device, isInWorker) {
  let page;
  let isKilled;
  const open = async (isInWorker) => {
    // Chromium notices a changed quota only after a while, so a single write has to be refused here.
    const { add } = IDBObjectStore.prototype;
    IDBObjectStore.prototype.add = function (...values) {
      if (globalThis.isFull) throw new DOMException("", "QuotaExceededError");
      return add.apply(this, values);
    };
    const worker = isInWorker && new Worker("/names-worker.js", { type: "module" });
    globalThis.db = await Everview.open({ app, keep: "notes", local: true, worker });
  };
  const performInPage = (call) => {
    globalThis.isFull = call.isFull;
    return perform(db, call);
  };
  return {
    async start() {
      isKilled = false;
      page = await device.newPage();
      await page.goto(site);
      await page.evaluate(loadModules);
      await page.evaluate(open, isInWorker);
    },
    perform: (call) =>
      page.evaluate(performInPage, call).catch((error) => (isKilled ? "unknown" : Promise.reject(error))),
    kill() {
      isKilled = true;
      return page.close();
    },
    state: () => page.evaluate(async () => ({ file: await exported(db), rows: await rowsOf(db) })),
  };
}

for (const seed of SEEDS) {
  test(`two tabs record each resolved step once, while they are closed and lack room: seed ${seed}`, async (context) => {
    const page = await visit(context);
    const writers = [tabWriter(page.context(), false), tabWriter(page.context(), true)];

    const calls = await runWriters(writers, { seed, lives: 1 + seed, callsPerLife: 50 });

    const texts = await page.evaluate(async () => {
      const range = IDBKeyRange.bound("log.", "log.~");
      const key = await inDatabase((records) => records.get("key"));
      const names = await inDatabase((records) => records.getAllKeys(range));
      const values = await inDatabase((records) => records.getAll(range));
      return Promise.all(names.map((name, at) => decrypt(key, name, values[at])));
    });
    await checkLog(calls, texts, await Promise.all(writers.map((writer) => writer.state())));
    context.diagnostic(`${calls.length} calls, ${texts.length} records`);
  });
}

test("the log of the default worker", async (context) => {
  const page = await visit(context);
  const devtools = await page.context().newCDPSession(page);
  await devtools.send("Storage.overrideQuotaForOrigin", { origin: site, quotaSize: 500_000 });
  await page.evaluate(() => {
    globalThis.openLog = () => Everview.open({ views: app.views, keep: "notes", local: true });
  });

  await context.test("reports whether the browser may evict it", async () => {
    const ask = async (isGranted) => {
      navigator.storage.persist = async () => isGranted;
      globalThis.db = await openLog();
      return db.storage.isPersistent;
    };
    assert.deepEqual([await page.evaluate(ask, false), await page.evaluate(ask, true)], [false, true]);
  });

  await context.test("refuses a step beyond the quota, and takes the next one", async () => {
    const found = await page.evaluate(async () => {
      const add = (n, text) => db.add({ type: "Added", subject: "a", data: { n, text } });
      await add(1);
      const { code, message } = await add(10, "x".repeat(2_000_000)).catch((error) => error);
      await add(100);
      return [code, message, await (await openLog()).query({ view: "sums" })];
    });
    assert.deepEqual(found, ["storage-failed", "the storage is full", [{ subject: "a", n: 101 }]]);
  });

  await context.test("keeps a damaged key", async () => {
    const found = await page.evaluate(async () => {
      await inDatabase((records) => records.put("damaged", "key"));
      const { code } = await openLog().catch((error) => error);
      return [code, await inDatabase((records) => records.get("key"))];
    });
    assert.deepEqual(found, ["storage-failed", "damaged"]);
  });

  await context.test("takes no step after the browser has removed it, but can be exported", async () => {
    await devtools.send("Storage.clearDataForOrigin", { origin: site, storageTypes: "indexeddb" });
    assert.equal(await page.evaluate(() => perform(db, { kind: "add", id: "b" })), "storage-failed");
    assert.match(await page.evaluate(() => exported(db)), /^.*"n":1}}\n.*"n":100}}\n$/);
  });
});
