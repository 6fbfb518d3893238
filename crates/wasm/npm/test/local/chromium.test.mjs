// Tests the local log in IndexedDB, on the page's thread and in workers.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, describe, test } from "node:test";

import { runBackendTabs } from "../backend/oracle.mjs";
import { openBrowser } from "../starter/browser.mjs";
import { checkRecords, runLocalTabs } from "./oracle.mjs";
import { SEEDS } from "./remote-tab.mjs";

const WORKER = 'import { serve } from "/serve.js"; import { app } from "/tab.mjs"; serve(app);';

const files = createServer(async ({ url }, response) => {
  if (url === "/") return response.writeHead(200, { "content-type": "text/html" }).end("<!doctype html>");
  const folder = url.endsWith(".mjs") ? import.meta.dirname : join(process.env.CONSUMER, "node_modules/everview");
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

/** Runs in a page. */
async function openTab({ isInWorker, hasBackend }) {
  const { Everview } = await import("/everview.js");
  const { app, serveTab } = await import("/tab.mjs");
  let isFull = false;
  // Chromium notices a changed quota only after a while, so a single write has to be refused here.
  const { add } = IDBObjectStore.prototype;
  IDBObjectStore.prototype.add = function (...values) {
    if (isFull) throw new DOMException("", "QuotaExceededError");
    return add.apply(this, values);
  };
  const worker = isInWorker && new Worker("/names-worker.js", { type: "module" });
  const db = await Everview.open({ app, keep: "notes", local: !hasBackend, worker });
  const device = { report: (news) => report(JSON.stringify(news)), die() {}, setFull: (is) => (isFull = is) };
  const receive = serveTab(db, { hasBackend }, device);
  return (json) => receive(JSON.parse(json));
}

const pageLauncher = (device, options) => (receive) => {
  let isKilled = false;
  const page = device.newPage();
  const opened = page.then(async (page) => {
    await page.exposeFunction("report", (json) => receive(JSON.parse(json)));
    await page.goto(site);
    return page.evaluateHandle(openTab, options);
  });
  const deliver = (json) => opened.then((tab) => tab.evaluate((take, json) => take(json), json));
  return {
    post: (message) => deliver(JSON.stringify(message)).catch((error) => isKilled || Promise.reject(error)),
    kill() {
      isKilled = true;
      return page.then((page) => page.close());
    },
    ended: Promise.all([opened, page.then((page) => once(page, "close"))]),
  };
};

for (const seed of SEEDS) {
  describe(`seed ${seed}`, { concurrency: true }, () => {
    const launchersOf = (page, hasBackend) =>
      [false, true].map((isInWorker) => pageLauncher(page.context(), { isInWorker, hasBackend }));

    test(`two tabs share a local log, while they are closed and lack room: seed ${seed}`, async (context) => {
      const page = await visit(context);

      const file = await runLocalTabs(context, launchersOf(page, false), { seed, rounds: 16, killEvery: 4 });

      const texts = await page.evaluate(async () => {
        const range = IDBKeyRange.bound("log.", "log.~");
        const key = await inDatabase((records) => records.get("key"));
        const names = await inDatabase((records) => records.getAllKeys(range));
        const values = await inDatabase((records) => records.getAll(range));
        return Promise.all(names.map((name, at) => decrypt(key, name, values[at])));
      });
      checkRecords(texts, file);
    });

    test(`two tabs send each command to a faulty backend once, while they are closed: seed ${seed}`, async (context) => {
      await runBackendTabs(context, launchersOf(await visit(context), true), { seed, kills: 2 });
    });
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

  await context.test("is not opened with another key", async () => {
    const code = await page.evaluate(async () => {
      const other = await crypto.subtle.generateKey({ name: "AES-GCM", length: 256 }, false, ["encrypt", "decrypt"]);
      await inDatabase((records) => records.put(other, "key"));
      return (await openLog().catch((error) => error)).code;
    });
    assert.equal(code, "storage-failed");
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
    const add = () => db.add({ type: "Added", subject: "b", data: { n: 5 } }).catch(({ code }) => code);
    assert.equal(await page.evaluate(add), "storage-failed");
    assert.match(await page.evaluate(() => exported(db)), /^.*"n":1}}\n.*"n":100}}\n$/);
  });
});
