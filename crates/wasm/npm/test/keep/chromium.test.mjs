// Tests `keep` in Chromium, with a profile that lasts. Without EVERVIEW_FULL, only the first two tests run.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, test } from "node:test";

import { chromium } from "playwright-core";

import { hold, Network } from "../network.mjs";
import { fixture, order, Shop, token, until } from "./shop.mjs";

const full = { skip: !process.env.EVERVIEW_FULL && "needs --full" };

const files = createServer(async ({ url }, answer) => {
  if (url === "/") return answer.writeHead(200, { "content-type": "text/html" }).end("<!doctype html>");
  const file = await readFile(join(process.env.CONSUMER, "node_modules/everview", url)).catch(() => undefined);
  answer.writeHead(file ? 200 : 404, { "content-type": "text/javascript" }).end(file);
}).listen(0, "127.0.0.1");
await once(files, "listening");
after(() => files.close());
const site = `http://127.0.0.1:${files.address().port}`;

/** A browser with its profile, and a server. */
class Device {
  #profile = mkdtempSync(join(tmpdir(), "everview-"));
  #process;

  static async open(context) {
    const device = new Device();
    context.after(() =>
      device.kill().then(() => rmSync(device.#profile, { recursive: true, force: true, maxRetries: 5 })),
    );
    [device.shop] = await Promise.all([Shop.open(context, "--allow-origin", site), device.start()]);
    return device;
  }

  async start() {
    const flags = [
      "--headless",
      "--no-sandbox",
      "--disable-gpu",
      "--disable-background-networking",
      "--no-first-run",
      "--remote-debugging-port=0",
    ];
    const options = { detached: true, stdio: ["ignore", "ignore", "pipe"] };
    this.#process = spawn(process.env.CHROMIUM, [...flags, `--user-data-dir=${this.#profile}`, "about:blank"], options);
    for await (const line of createInterface({ input: this.#process.stderr })) {
      const [address] = line.match(/ws:\S+/) ?? [];
      if (!address) continue;
      this.browser = await chromium.connectOverCDP(address);
      break;
    }
    this.#process.stderr.resume();
  }

  /** Kills all its processes without warning. */
  async kill() {
    const ended = once(this.#process, "exit");
    process.kill(-this.#process.pid, "SIGKILL");
    await ended;
  }

  async tab(context = this.browser.contexts()[0]) {
    const page = await context.newPage();
    await page.goto(site);
    return page;
  }

  /** Loads the application in a tab, as `db`. */
  async visit({ page, user = "ann", given = token(user), url = this.shop.url, worker = true } = {}) {
    const tab = page ?? (await this.tab());
    if (page) await page.reload();
    const begin = async ([keep, token, url, worker]) => {
      globalThis.Everview = (await import("/everview.js")).Everview;
      globalThis.db = await Everview.open({ keep, worker });
      await db.follow(url, { token });
    };
    await tab.evaluate(begin, [user, given, url, worker]);
    return tab;
  }
}

const devtools = async (page, method, values) =>
  (await page.context().newCDPSession(page)).send(method, { origin: site, ...values });
const streams = (page) =>
  page.evaluate(async () => (await db.query({ view: "orders", orderBy: "subject" })).map((row) => row.subject));
const pending = (page) => page.evaluate(() => db.pending.map(({ stream }) => stream));
const holds = (page, look, value) => until(() => page.evaluate(look, value));
const settled = (page) => holds(page, () => db.pending.length === 0);

/** Sends commands without waiting for the server. Resolves when they are kept. */
async function leave(page, ...commands) {
  await page.evaluate((all) => all.forEach((command) => void db.send(...command).catch(() => undefined)), commands);
  await holds(page, (last) => db.pending.some(({ stream, isKept }) => stream === last && isKept), commands.at(-1)[1]);
}

test("offline, two tabs share their commands, which outlive a reload and a killed browser and are done once", async (context) => {
  const device = await Device.open(context);
  const one = await device.visit();
  await device.shop.kill();
  await leave(one, order("new-3"), order("north-0"));
  await device.visit({ page: one });
  const other = await device.visit({ worker: false });
  assert.deepEqual(await streams(other), ["new-3", "north-0"]);
  await leave(other, order("new-2"));
  await holds(one, () => db.pending.length === 3);
  await leave(one, order("new-1"));
  await until(async () => (await streams(other)).length === 4);

  await device.kill();
  await device.start();
  const tabs = [await device.visit(), await device.visit()];
  for (const tab of tabs) assert.deepEqual(await pending(tab), ["new-3", "north-0", "new-2", "new-1"]);
  await device.shop.start();
  for (const tab of tabs) await holds(tab, () => db.pending.length === 0 && db.rejected.length === 1);
  assert.deepEqual(await device.shop.done(), ["new-3", "new-2", "new-1"]);

  await device.visit({ page: tabs[0] });
  assert.deepEqual(await tabs[0].evaluate(() => db.rejected.map(({ stream, code }) => [stream, code])), [
    ["north-0", "command-rejected"],
  ]);
  await tabs[0].evaluate(() => db.dismiss(db.rejected[0].key));
  await holds(tabs[1], () => db.rejected.length === 0);
});

/** Lets a page close its connections to IndexedDB as a browser does, and refuse new ones while `isAway`. */
function closable() {
  const open = indexedDB.open.bind(indexedDB);
  const connections = [];
  indexedDB.open = (...values) => {
    if (globalThis.isAway) throw new DOMException("the connection to the database is lost", "UnknownError");
    const request = open(...values);
    request.addEventListener("success", () => connections.push(request.result));
    return request;
  };
  globalThis.closeAll = (isTold) => {
    for (const connection of connections.splice(0)) {
      connection.close();
      if (isTold) connection.onclose(new Event("close"));
    }
  };
}

test("a database that the browser has closed is opened again, unless it was deleted meanwhile", async (context) => {
  const device = await Device.open(context);
  const page = await device.tab();
  await page.addInitScript(closable);
  const reload = () => device.visit({ page, worker: false });
  const send = (stream) => page.evaluate((command) => void db.send(...command).catch(() => undefined), order(stream));
  await reload();
  for (const [at, status] of ["memory", "kept"].entries()) {
    await page.evaluate(`isAway = ${status === "memory"}; closeAll(true)`);
    await device.shop.place("north", at + 1, at + 2);
    await holds(page, (status) => db.storage.status === status, status);
  }
  await device.shop.kill();
  for (const isTold of [true, false]) {
    await page.evaluate((isTold) => closeAll(isTold), isTold);
    await leave(page, order(`new-${isTold}`));
  }
  await page.evaluate("isAway = true; closeAll(true)");
  await send("new-late");
  await holds(page, () => db.storage.status === "memory");
  await page.evaluate("isAway = false");
  await holds(page, () => db.storage.status === "kept" && db.pending.every(({ isKept }) => isKept));
  await reload();
  assert.deepEqual(await pending(page), ["new-true", "new-false", "new-late"]);

  await page.evaluate(() => {
    closeAll(false);
    return Everview.forget("ann", { discardUnsent: true });
  });
  await send("new-forgotten");
  await holds(page, () => db.storage.status === "memory" && Object.values(localStorage)[0] === "4");
  assert.deepEqual(await page.evaluate(() => indexedDB.databases()), []);

  // The open page would send the commands from its memory as soon as the node is back.
  await page.reload();
  await device.shop.start();
  await reload();
  assert.deepEqual(await page.evaluate(() => db.rejected.map(({ code }) => code)), Array(4).fill("command-lost"));
  await page.evaluate(async () => {
    closeAll(false);
    await Everview.forget("ann", { discardUnsent: true });
    await (await import("/keep/encrypted-store.js")).EncryptedStore.open("ann");
  });
  await send("new-other-key");
  await holds(page, () => /has removed it/.test(db.storage.problem));
});

test("a browser that is killed in the middle of writes loses no kept command", full, async (context) => {
  const device = await Device.open(context);
  const kept = [];
  for (let round = 0; round < 4; round += 1) {
    const page = await device.visit();
    assert.equal(await page.evaluate(() => db.storage.problem), undefined);
    const commands = Array.from({ length: 60 }, (_, at) => order(`new-${round}-${at}`));
    await device.shop.place("north", 1 + round * 2_000, 2_001 + round * 2_000);
    const send = (all) =>
      new Promise((resolve) => {
        db.subscribe(() => {
          const last = db.pending.findLast(({ stream, isKept }) => isKept && stream.startsWith(all[0][1].slice(0, 6)));
          if (last) resolve(last.stream);
        });
        for (const command of all) db.send(...command).catch(() => undefined);
      });
    const last = await page.evaluate(send, commands);
    await device.kill();
    kept.push(
      ...commands.slice(0, commands.findIndex(([, stream]) => stream === last) + 1).map(([, stream]) => stream),
    );
    await device.start();
  }
  const page = await device.visit();
  await settled(page);
  const done = await device.shop.done();
  assert.deepEqual(
    done.filter((stream) => kept.includes(stream)),
    kept,
  );
  await until(async () => (await streams(page)).length === 8_001 + done.length);
  assert.deepEqual(await page.evaluate(() => db.rejected), []);
});

test("a private window keeps for itself, and a refused storage means memory", full, async (context) => {
  const device = await Device.open(context);
  const page = await device.visit({ page: await device.tab(await device.browser.newContext()) });
  await device.shop.kill();
  await leave(page, order("new-1"));
  assert.deepEqual(await streams(await device.visit({ page })), ["new-1", "north-0"]);
  await assert.rejects(device.visit(), /does not answer/);
  await page.close();

  await device.shop.start();
  const refused = await device.tab();
  await refused.addInitScript(() => {
    indexedDB.open = () => {
      throw new DOMException("the user has refused it", "SecurityError");
    };
  });
  await device.visit({ page: refused, worker: false });
  await refused.evaluate((command) => db.send(...command), order("new-2"));
  assert.deepEqual(await refused.evaluate(() => db.storage), {
    status: "memory",
    problem: "the storage cannot be used: the user has refused it",
    held: 0,
  });
});

test("a full storage is told, and commands go before events", full, async (context) => {
  const device = await Device.open(context);
  const page = await device.tab();
  await devtools(page, "Storage.overrideQuotaForOrigin", { quotaSize: 200_000 });
  await device.shop.place("north", 1, 3_000);
  await device.visit({ page });
  assert.deepEqual(await page.evaluate(() => [db.head, db.storage.status, db.storage.problem]), [
    3_000,
    "memory",
    "the storage is full",
  ]);

  await device.shop.kill();
  await leave(page, order("new-1"));
  await device.shop.start();
  await settled(await device.visit({ page }));
  const large = ["PlaceOrder", "new-2", { customer: "ann", region: "north", note: "x".repeat(400_000) }];
  await device.shop.kill();
  await page.evaluate((command) => void db.send(...command), large);
  await holds(page, () => db.pending.length === 1 && db.storage.status === "memory");
  await device.shop.start();
  assert.equal(await page.evaluate(() => db.pending.some(({ isKept }) => isKept)), false);
  await settled(page);
  assert.deepEqual(await device.shop.done(), ["new-1", "new-2"]);
});

test("another user gets nothing, and logging out deletes everything", full, async (context) => {
  const device = await Device.open(context);
  const page = await device.visit();
  await device.shop.kill();
  await leave(page, order("new-1"));
  await page.reload();
  await device.shop.start();

  await device.visit({ page, user: "bob" });
  assert.deepEqual([await streams(page), await pending(page)], [["south-0"], []]);
  await device.visit({ page, given: token("bob") }).catch((error) => assert.match(error.message, /found another/));
  await holds(page, () => db.head === 0 && db.connection.status === "closed");
  assert.deepEqual([await pending(page), await device.shop.done()], [[], []]);

  assert.equal(await page.evaluate(() => Everview.forget("ann").catch(({ code }) => code)), "commands-unsent");
  await page.evaluate(() => Promise.all([Everview.forget("ann", { discardUnsent: true }), Everview.forget("bob")]));
  await holds(page, () => db.storage.status === "memory");
  assert.deepEqual(await page.evaluate(async () => [await indexedDB.databases(), localStorage.length]), [[], 0]);
});

test("a server that was restored meanwhile takes its events back, also from the storage", full, async (context) => {
  const device = await Device.open(context);
  const { shop } = device;
  const backup = join(shop.folder, "backup");
  shop.run("backup", backup);
  await shop.place("north", 1, 900);
  await shop.kill();
  await shop.start();
  const page = await device.visit();
  await shop.kill();
  await leave(page, order("new-1"));
  await page.reload();
  shop.run("restore", backup, "--replace");
  await shop.start();
  await shop.place("north", 900, 901);

  await device.visit({ page });
  await until(async () => (await streams(page)).join() === "new-1,north-0,north-900");
  await page.evaluate((command) => db.send(...command), order("new-2"));
  await shop.kill();
  assert.deepEqual(await streams(await device.visit({ page })), ["new-1", "new-2", "north-0", "north-900"]);
});

test("an evicted storage costs a reload, and its commands are told as lost", full, async (context) => {
  const device = await Device.open(context);
  const page = await device.visit();
  await device.shop.kill();
  await leave(page, order("new-1"));
  await holds(page, () => localStorage.length === 1);
  await page.reload();
  await devtools(page, "Storage.clearDataForOrigin", { storageTypes: "indexeddb" });
  await device.shop.start();

  await device.visit({ page });
  assert.deepEqual(
    [await streams(page), await page.evaluate(() => db.rejected.map(({ code }) => code))],
    [["north-0"], ["command-lost"]],
  );
  await devtools(page, "Storage.clearDataForOrigin", { storageTypes: "indexeddb" });
  await holds(page, () => db.storage.status === "memory");
});

test("format 1 opens from IndexedDB, and a newer one is left alone", full, async (context) => {
  const device = await Device.open(context);
  const page = await device.tab();
  await page.route("http://kept.invalid/**", (route) => route.abort());
  const write = async ([version, records]) => {
    const key = await crypto.subtle.importKey("raw", new Uint8Array(records.key), "AES-GCM", false, [
      "encrypt",
      "decrypt",
    ]);
    const request = indexedDB.open(
      `everview-${await (await import("/keep/encrypted-store.js")).nameOf("ann")}`,
      version,
    );
    const done = (asked) => new Promise((resolve) => asked.addEventListener("success", resolve));
    request.onupgradeneeded = () => {
      if (version > 1) return;
      const store = request.result.createObjectStore("records");
      for (const [name, bytes] of Object.entries(records))
        store.put(name === "key" ? key : new Uint8Array(bytes), name);
    };
    await done(request);
    const count = request.result.transaction("records").objectStore("records").count();
    await done(count);
    request.result.close();
    return count.result;
  };
  const records = Object.fromEntries(
    fixture().flatMap(([name, bytes]) => (name === "format" ? [] : [[name, [...bytes]]])),
  );
  const count = await page.evaluate(write, [1, records]);
  await device.visit({ page, url: "http://kept.invalid", worker: false });
  assert.deepEqual([await streams(page), await pending(page)], [["new-1", "north-0", "north-1"], ["new-1"]]);

  await page.evaluate(write, [2, records]);
  await device.visit({ page });
  assert.match(await page.evaluate(() => db.storage.problem), /newer one.*reload the page/);
  assert.equal(await page.evaluate(write, [2, records]), count);
});

test("a first visit has live rows before its events, and keeps these", full, async (context) => {
  const device = await Device.open(context);
  for (let from = 1; from < 10_000; from += 1_000) await device.shop.place("north", from, from + 1_000);
  const network = await new Network().open(device.shop.url);
  context.after(() => network.close());
  for (const worker of [true, false]) {
    const release = hold(network, /^GET \/slice\?after=0&/);
    const page = await device.tab(await device.browser.newContext());
    const begin = async ({ token, url, worker }) => {
      globalThis.db = await (await import("/everview.js")).Everview.open({ keep: "ann", worker });
      globalThis.list = db.live({ view: "orders", orderBy: "subject", limit: 2 });
      globalThis.followed = db.follow(url, { token });
    };
    await page.evaluate(begin, { token: token("ann"), url: network.url, worker });
    await holds(page, () => list.isCurrent && list.rows.length === 2 && db.connection.past);
    const stream = `new-${worker}`;
    await leave(page, order(stream));
    await holds(page, (stream) => list.rows[0].subject === stream && db.connection.past, stream);

    release();
    await page.evaluate(() => followed);
    await settled(page);
    network.asked.length = 0;
    await device.visit({ page, url: network.url, worker });
    await until(async () => (await streams(page)).length === 10_001 + (await device.shop.done()).length);
    assert.doesNotMatch(network.asked.join(), /snapshot|after=0&/);
  }
  assert.deepEqual(await device.shop.done(), ["new-true", "new-false"]);
});

test("a page whose engine loads after a logout stores nothing", full, async (context) => {
  const device = await Device.open(context);
  const page = await device.tab();
  const visit = async ([url, token]) => {
    const { Everview } = await import("/everview.js");
    // The engine starts after the next frame, or after a timeout.
    const frames = [];
    const { setTimeout } = globalThis;
    globalThis.requestAnimationFrame = (paint) => frames.push(paint);
    globalThis.setTimeout = () => {};
    const db = await Everview.open({ keep: "ann" });
    globalThis.setTimeout = setTimeout;
    await Everview.forget("ann");
    for (const paint of frames) paint();
    await db.follow(url, { token });
    return [db.storage.status, await indexedDB.databases()];
  };

  assert.deepEqual(await page.evaluate(visit, [device.shop.url, token("ann")]), ["memory", []]);
});
