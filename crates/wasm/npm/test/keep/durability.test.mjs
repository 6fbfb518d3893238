// Tests in Chromium that stored data outlasts a reload, a frozen tab and a lost file.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { chromium } from "playwright-core";

import { inPackage, views } from "../backend/bank.mjs";
import { listen, until } from "../network.mjs";

/** The responses for which frozen tabs wait. */
const frozen = [];
const [site, closeSite] = await listen(async ({ url }, response) => {
  if (url === "/") return response.writeHead(200, { "content-type": "text/html" }).end("<!doctype html>");
  if (url === "/freeze") return frozen.push(response);
  const file = await readFile(new URL(inPackage(url))).catch(() => undefined);
  response.writeHead(file ? 200 : 404, { "content-type": "text/javascript" }).end(file);
});
const profile = mkdtempSync(join(tmpdir(), "everview-"));
const browser = await chromium.launchPersistentContext(profile, { executablePath: process.env.CHROMIUM });
after(async () => {
  await browser.close().then(closeSite);
  rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
});

/** Runs in each page. Without `local`, the client follows a backend that takes no command. */
function defineClient(views) {
  globalThis.openClient = async (options) => {
    const { Everview } = await import("/everview.js");
    globalThis.db = await Everview.open({ views, ...options });
    const pull = async () => ({ events: [], hasMore: false });
    if (!options.local) await db.follow({ name: "bank", pull, push: () => Promise.reject(new Error("offline")) });
  };
  globalThis.deposit = (cents, note) =>
    new Promise((onQueued, reject) => {
      const data = { cents, note };
      db.send("Deposit", "ann", data, { expect: { type: "Deposited", data }, onQueued }).catch(reject);
    });
  globalThis.balance = async () => (await db.page({ view: "accounts" })).rows[0]?.cents ?? 0;
}
await browser.addInitScript(defineClient, views);

async function visit(context, options) {
  const tab = await browser.newPage();
  context.after(() => tab.close());
  await tab.goto(site);
  if (options) await tab.evaluate((options) => openClient(options), options);
  return tab;
}

const blobFiles = () =>
  readdirSync(profile, { recursive: true })
    .map((name) => join(profile, name))
    .filter((path) => path.includes(".indexeddb.blob") && statSync(path).isFile());

for (const [kind, local] of Object.entries({ "a local log": true, "a backend": false })) {
  test(`with ${kind}, a row survives a reload from the listener that first sees it`, async (context) => {
    const tab = await visit(context);
    const keep = crypto.randomUUID();
    const depositAndReload = (before) => {
      const accounts = db.live({ view: "accounts" });
      accounts.subscribe(() => accounts.rows[0]?.cents > before && location.reload());
      setTimeout(() => deposit(1));
    };

    for (const [before, worker] of [true, false, true, false, undefined].entries()) {
      await tab.evaluate((options) => openClient(options), { keep, local, worker });
      assert.equal(await tab.evaluate(() => balance()), before);
      if (worker !== undefined) await Promise.all([tab.waitForEvent("load"), tab.evaluate(depositAndReload, before)]);
    }
  });

  test(`with ${kind}, a tab that freezes in a transaction blocks no other`, { timeout: 50_000 }, async (context) => {
    const options = { keep: crypto.randomUUID(), local, worker: false };
    const sleeper = await visit(context, options);
    const other = await visit(context, options);
    // A request that waits for its response stops the tab's thread, as freezing does.
    const depositAndFreeze = (mode) => {
      const { transaction } = IDBDatabase.prototype;
      IDBDatabase.prototype.transaction = function (...values) {
        if (values[1] !== mode) return transaction.apply(this, values);
        IDBDatabase.prototype.transaction = transaction;
        queueMicrotask(() => {
          const request = new XMLHttpRequest();
          request.open("POST", "/freeze", false);
          request.send();
        });
        return transaction.apply(this, values);
      };
      return deposit(1);
    };

    for (const mode of ["readonly", "readwrite"]) {
      const woken = sleeper.evaluate(depositAndFreeze, mode);
      await until(() => frozen.length > 0);
      await other.evaluate(() => deposit(10));
      frozen.pop().end();
      await woken;
    }

    for (const tab of [sleeper, other]) await until(async () => (await tab.evaluate(() => balance())) === 22);
  });

  test(`with ${kind}, a record whose file is lost is reported, and the others stay`, async (context) => {
    const options = { keep: crypto.randomUUID(), local };
    const tab = await visit(context, options);
    const before = blobFiles();
    await tab.evaluate(async () => {
      const noise = Array.from({ length: 10_000 }, () => crypto.randomUUID()).join();
      for (const [cents, note] of [[1], [10, noise], [100]]) await deposit(cents, note);
    });
    await tab.reload();
    const added = blobFiles().filter((path) => !before.includes(path));
    assert.equal(added.length, 1);
    rmSync(added[0]);

    await tab.evaluate((options) => openClient(options), options);

    assert.equal(await tab.evaluate(() => balance()), 101);
    if (local) {
      assert.match(await tab.evaluate(() => db.storage.problem), /record 2 of the local log is damaged/);
      const exported = await tab.evaluate(async () => new Response(await db.export()).text());
      assert.deepEqual(exported.match(/"cents":\d+/g), ['"cents":1', '"cents":100']);
    } else assert.deepEqual(await tab.evaluate(() => db.rejected.map(({ code }) => code)), ["command-lost"]);
  });
}

test("of new records, none is written behind a name that another tab has taken", async (context) => {
  const tab = await visit(context);

  const found = await tab.evaluate(async () => {
    const store = await (await import("/keep/encrypted-store.js")).EncryptedStore.open(crypto.randomUUID());
    const create = (text, ...names) =>
      store.createAll(
        "part",
        names.map((name) => [name, text]),
      );
    return [await create("first", "1", "2"), await create("second", "2", "3"), ...(await store.read("part"))];
  });

  assert.deepEqual(found, [2, 0, ["1", "first"], ["2", "first"]]);
});

test("a full storage refuses several records at once, each time", async (context) => {
  const tab = await visit(context);
  // Chromium remembers the free space of an origin that it has written to.
  const origin = site.replace("127.0.0.1", "localhost");
  await (await browser.newCDPSession(tab)).send("Storage.overrideQuotaForOrigin", { origin, quotaSize: 100_000 });
  await tab.goto(origin);

  const errors = await tab.evaluate(async () => {
    const store = await (await import("/keep/encrypted-store.js")).EncryptedStore.open("ann");
    const texts = Object.entries({ long: "x".repeat(300_000), short: "x" });
    const names = new Set();
    for (let round = 0; round < 20; round += 1) {
      names.add((await store.createAll("part", texts).catch((error) => error)).name);
      names.add((await store.replace("part", new Map(texts)).catch((error) => error)).name);
    }
    return [...names, ...(await store.names("part"))];
  });

  assert.deepEqual(errors, ["QuotaExceededError"]);
});

test("frozen tabs that wait for a lock cost one timeout in all", { timeout: 50_000 }, async (context) => {
  const tab = await visit(context);

  const timeouts = await tab.evaluate(async () => {
    const lock = new (await import("/keep/tab-lock.js")).TabLock("turn", 123);
    for (let count = 0; count < 4; count += 1)
      navigator.locks.request("turn", () => new Promise(() => {})).catch(() => undefined);
    let started = 0;
    const { setTimeout } = globalThis;
    globalThis.setTimeout = (run, delay) => {
      if (delay === 123) started += 1;
      return setTimeout(run, delay);
    };
    for (let turn = 0; turn < 4; turn += 1) (await lock.acquire())();
    return started;
  });

  assert.equal(timeouts, 1);
});
