// Tests tabs of Chromium that share a backend and a storage. Their engines run in workers.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { after, describe, test } from "node:test";

import { chromium } from "playwright-core";

import { listen, until } from "../network.mjs";
import { Bank, inPackage, never, views } from "./bank.mjs";

const [site, closeSite] = await listen(async ({ url }, response) => {
  if (url === "/") return response.writeHead(200, { "content-type": "text/html" }).end("<!doctype html>");
  const file = await readFile(new URL(inPackage(url))).catch(() => undefined);
  response.writeHead(file ? 200 : 404, { "content-type": "text/javascript" }).end(file);
});
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM });
after(() => browser.close().then(closeSite));

const nameOf = (text) => createHash("sha256").update(text).digest("hex").slice(0, 32);
const SCOPE = nameOf('["ann","bank"]');

async function openTabs(bank, count) {
  const profile = await browser.newContext();
  await profile.exposeFunction("callBank", (method, value) => bank[method](value));
  const open = async () => {
    const tab = await profile.newPage();
    await tab.goto(site);
    await tab.evaluate(async (views) => {
      const { Everview } = await import("/everview.js");
      globalThis.db = await Everview.open({ views, keep: "ann" });
      const pull = (after) => callBank("pull", after);
      await db.follow({ name: "bank", pollMs: 500, pull, push: (command) => callBank("push", command) });
    }, views);
    return tab;
  };
  return Promise.all(Array.from({ length: count }, open));
}

/** Sends deposits, and returns their statuses or the messages of their errors. */
function deposit(tab, ...amounts) {
  return tab.evaluate((amounts) => {
    const send = (cents) =>
      db.send("Deposit", "ann", { cents }, { key: `k${cents}`, expect: { type: "Deposited", data: { cents } } });
    return Promise.all(
      amounts.map((cents) =>
        send(cents).then(
          ({ status }) => status,
          ({ message }) => message,
        ),
      ),
    );
  }, amounts);
}

async function allSettle(tabs, cents) {
  const isSettled = async (cents) =>
    db.pending.length + db.rejected.length === 0 && (await db.query({ view: "accounts" }))[0]?.cents === cents;
  for (const tab of tabs) await until(() => tab.evaluate(isSettled, cents));
}

describe("tabs", { concurrency: true }, () => {
  test("the backend gets each command once, and its sender gets the outcome", async () => {
    const bank = new Bank();
    const tabs = await openTabs(bank, 3);
    // All tabs have all commands before the first push ends.
    const shared = Promise.all(tabs.map((tab) => until(() => tab.evaluate(() => db.pending.length === 6))));
    bank.aroundPush = (run) => shared.then(run);
    const outcomes = await Promise.all([deposit(tabs[0], 1, -1, 2), deposit(tabs[1], 4, -2, 8)]);
    assert.deepEqual(outcomes, Array(2).fill(["accepted", "no amount", "accepted"]));
    await allSettle(tabs, 15);
    assert.deepEqual(bank.pushes.map(({ key }) => key).sort(), ["k-1", "k-2", "k1", "k2", "k4", "k8"]);

    // Only its event confirms this one.
    bank.aroundPush = (run) => run() ?? never();
    await deposit(tabs[0], 100);
    await allSettle(tabs, 115);
    assert.equal(bank.pushes.length, 7);

    const mend = bank.fail();
    deposit(tabs[0], 16).catch(() => undefined);
    await until(() => tabs[1].evaluate(() => db.pending.length === 1));
    await tabs.shift().close();
    mend();
    await allSettle(tabs, 131);
  });

  test("the guide's functions read other field names, and outlast a WebSocket", async () => {
    const guide = await readFile(new URL(inPackage("docs/build/backend.md")), "utf8");
    const functions = guide.match(/^(const backend = |function ).*?^}/gms).join("\n");
    const items = [];
    const sockets = [];
    const tab = await browser.newPage();
    await tab.routeWebSocket(/changes/, (socket) => sockets.push(socket));
    await tab.route(/history/, (route) => {
      const since = Number(new URL(route.request().url()).searchParams.get("since"));
      return route.fulfill({ json: { items: items.slice(since), more: false } });
    });
    await tab.goto(site);
    await tab.evaluate(`import("/everview.js").then(async ({ Everview }) => {
      ${functions}
      globalThis.db = await Everview.open(${JSON.stringify({ views })});
      await db.follow({ ...backend, listen }, { pollMs: Infinity });
    })`);
    for (const seq of [1, 2]) {
      await until(() => sockets.length === seq);
      const payload = { cents: 1 };
      items.push({ uuid: `e${seq}`, seq, kind: "Deposited", aggregateId: "ann", payload, createdAt: new Date() });
      sockets.at(-1).send("changed");
      await allSettle([tab], seq);
      await sockets.at(-1).close();
    }
  });

  test("a tab takes the lock from a frozen one, and reads its receipts of version 1", async () => {
    const bank = new Bank();
    const [tab] = await openTabs(bank, 1);
    const freeze = async ([database, scope]) => {
      const result = (request) =>
        new Promise((resolve) => request.addEventListener("success", () => resolve(request.result)));
      const opened = await result(indexedDB.open(database));
      const records = () => opened.transaction("records", "readwrite").objectStore("records");
      const encode = (text) => new TextEncoder().encode(text);
      const text = '{"version":1,"receipts":[{"key":"k1","time":9000000000000,"rejected":"too late"}]}';
      const cipher = { name: "AES-GCM", iv: new Uint8Array(12), additionalData: encode(`receipts.${scope}`) };
      const sealed = await crypto.subtle.encrypt(cipher, await result(records().get("key")), encode(text));
      await result(records().put(Uint8Array.of(...cipher.iv, ...new Uint8Array(sealed)), `receipts.${scope}`));
      await new Promise((held) => {
        globalThis.lock = navigator.locks
          .request(`everview-push-${scope}`, () => new Promise(() => held()))
          .catch(({ name }) => name);
      });
    };
    await tab.evaluate(freeze, [`everview-${nameOf("ann")}`, SCOPE]);
    assert.deepEqual(await deposit(tab, 1, 2), ["too late", "accepted"]);
    assert.deepEqual([await tab.evaluate(() => lock), bank.pushes.length], ["AbortError", 1]);
  });
});
