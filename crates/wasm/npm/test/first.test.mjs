// Tests the rows that show before the engine has loaded, in Node.js and in Chromium.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";

import { chromium } from "playwright-core";
import { build } from "vite";

import { hold, listen, Network, until } from "./network.mjs";
import { statesOf, tokenOf, tracker, VIEWS } from "./tracker.mjs";

const inPackage = (file) => import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)).href);
const { Everview } = await inPackage("everview.js");
const { fetchRows } = await inPackage("rows/index.js");
const { ROWS, EncryptedStore } = await inPackage("keep/encrypted-store.js");

const [token, ISSUES] = [tokenOf("ann"), { view: "issues" }];

async function opened(context, options) {
  const db = await Everview.open(options);
  context.after(() => db.close());
  return db;
}

/** Starts a node behind a network, and returns it with the option `keep`. */
async function started(context) {
  const node = await tracker(context);
  const network = await new Network().open(node.url);
  context.after(network.close);
  return { ...node, network, keep: { user: "ann", folder: join(node.folder, "kept") } };
}

/** Returns the texts of the kept rows. */
async function keptOf(keep) {
  return [...(await (await EncryptedStore.open(keep)).read(ROWS)).values()];
}

/** Makes a visit that leaves the rows of the issues. */
async function visit(context, { network, keep }, views) {
  const db = await opened(context, { keep, views });
  db.live(ISSUES);
  await db.follow(network.url, { token });
  await until(async () => (await keptOf(keep)).length === 1);
  db.close();
}

describe("first rows", { concurrency: 4, timeout: 120_000 }, () => {
  test("of a page stay until the engine has all events, and rows that are equal stay the same objects", async (context) => {
    const { url, network, save } = await started(context);
    const query = { view: "issues", where: "project = 'p'" };
    const rows = await fetchRows(url, [query], { token: tokenOf("staff", "viewer") });
    await save("b", 5);
    await save("c", 6);
    network.rate = 2_000;
    const db = await opened(context, { rows });
    const [issues, none] = [db.live(query), db.live({ view: "issues", where: "points > 9" })];
    const [[a, b], states, others] = [issues.rows, statesOf(issues), statesOf(none)];

    await db.follow(network.url, { token });

    assert.deepEqual(states, ["a,b stale", "a,b,c current"]);
    assert.deepEqual(others, ["loading", "current"]);
    assert.deepEqual([issues.rows[0] === a, issues.rows[1] === b], [true, false]);
    assert.deepEqual(statesOf(db.live(query)), ["loading"]);
  });

  test("are those of the last visit, and the engine goes on from them without a server", async (context) => {
    const node = await started(context);
    await visit(context, node);
    await node.save("c", 3);
    node.network.leave();
    const db = await opened(context, { keep: node.keep });
    const issues = db.live(ISSUES);
    const [before, states] = [issues.rows, statesOf(issues)];

    await db.follow(node.network.url, { token });
    assert.equal(issues.rows, before);
    node.network.isAway = false;
    await until(() => issues.isCurrent && issues.rows.length === 3);

    assert.deepEqual([states[0], states.at(-1)], ["a,b stale", "a,b,c current"]);
    assert.deepEqual(
      states.filter((state) => !state.startsWith("a,b")),
      [],
    );
    assert.equal(issues.rows[0], before[0]);
  });

  test("of a page are not replaced by older events of the last visit", async (context) => {
    const node = await started(context);
    await visit(context, node);
    await node.save("c", 3);
    const rows = await fetchRows(node.url, [{ view: "totals" }], { token });
    const release = hold(node.network, /./);
    const db = await opened(context, { keep: node.keep, rows });
    const totals = db.live({ view: "totals" });
    const states = statesOf(totals, "n");

    await db.follow(node.network.url, { token });
    assert.deepEqual(await db.query({ view: "totals" }), [{ project: "p", n: 2 }]);
    release();
    await until(() => totals.isCurrent);

    assert.deepEqual(states, ["3 stale", "3 current"]);
  });

  test("are not those of another user, other definitions or another server", async (context) => {
    const node = await started(context);
    await visit(context, node, VIEWS);
    const first = async (options) => statesOf((await opened(context, options)).live(ISSUES));

    assert.deepEqual(await first({ views: VIEWS, keep: { ...node.keep, user: "bob" } }), ["loading"]);
    assert.deepEqual(await first({ views: VIEWS.replace("title =", "name ="), keep: node.keep }), ["loading"]);
    const db = await opened(context, { views: VIEWS, keep: node.keep });
    const states = statesOf(db.live(ISSUES));
    await db.follow(node.url, { token });
    assert.deepEqual(states, ["a,b stale", "loading", "a,b current"]);
  });

  test("leave if the token turns out to be another user's", async (context) => {
    const node = await started(context);
    await visit(context, node);
    const db = await opened(context, { keep: node.keep });
    const issues = db.live(ISSUES);

    await db
      .follow(node.network.url, { token: tokenOf("bob") })
      .catch(({ code }) => assert.equal(code, "user-changed"));

    await until(() => issues.rows.length === 0 && db.connection.status === "closed");
  });

  test("lose the streams that leave the slice, also in queries that are closed", async (context) => {
    const node = await started(context);
    await node.append("MemberAdded", "q", '{"user":"ann"}');
    await visit(context, node);
    const db = await opened(context, { keep: node.keep });
    db.live({ view: "totals", where: "project = 'p'" });
    await db.follow(node.network.url, { token });
    await until(async () => (await keptOf(node.keep)).length === 2);

    await node.append("MemberRemoved", "q", '{"user":"ann"}');

    await until(async () => /^[^x]*totals[^x]*$/.test((await keptOf(node.keep)).join()));
  });

  test("are kept only for the present, and within bounds", async (context) => {
    const node = await started(context);
    await node.save("long", 9, "p", "x".repeat(600_000));
    const db = await opened(context, { keep: node.keep });
    await db.follow(node.url, { token });
    db.live(ISSUES);
    for (let least = 0; least < 70; least += 1) db.live({ view: "totals", where: `n > ${-least}` });
    await until(async () => (await keptOf(node.keep)).join().includes("n > -69"));
    await db.seek(2);
    await db.query(ISSUES);
    db.close();

    await until(async () => (await keptOf(node.keep)).length === 64);
    for (const text of await keptOf(node.keep)) assert.deepEqual(JSON.parse(text).rows, [["p", 3]]);
  });

  test("leave mistakes to the calls that wait for the engine", async (context) => {
    const db = await opened(context, { views: "[views", rows: [] });
    const issues = db.live(ISSUES);

    await assert.rejects(db.query(ISSUES), { code: "definitions-invalid" });

    await until(() => !issues.isLoading);
    assert.throws(() => issues.rows, { code: "definitions-invalid" });
    assert.equal(db.connection.status, "closed");
    await assert.rejects(Everview.open({ views: "[views" }), { code: "definitions-invalid" });
    await assert.rejects(Everview.open({ rows: "[]" }), { code: "argument-invalid" });
  });

  test("are not needed to tell loading from empty", async (context) => {
    const { url } = await tracker(context);
    const db = await opened(context, { views: VIEWS });
    const states = statesOf(db.live({ view: "issues", where: "points > 9" }));

    await db.follow(url, { token });

    assert.deepEqual(states, ["loading", "current"]);
  });

  test("show in Chromium while the engine is still on its way, beside the rows of a node", async (context) => {
    const root = join(process.env.CONSUMER, "first");
    let [arrive, arrival, loaded] = [undefined, undefined, []];
    const [site, close] = await listen(async ({ url }, answer) => {
      const file = join(root, "dist", url === "/" ? "index.html" : url);
      if (!existsSync(file)) return answer.writeHead(404).end();
      if (/wasm|script|beside|page-side/.test(url)) await arrival;
      else loaded.push(gzipSync(readFileSync(file)).length);
      answer.writeHead(200, { "content-type": url === "/" ? "text/html" : "text/javascript" }).end(readFileSync(file));
    });
    context.after(close);
    const { url, save } = await tracker(context, "--allow-origin", site);
    mkdirSync(root, { recursive: true });
    const main = `
      import { Everview } from "everview";
      import { Rows } from "everview/rows";
      const [url, token] = ${JSON.stringify([url, token])};
      const db = await Everview.open({ keep: "ann" });
      db.follow(url, { token: () => token });
      const statesOf = ${statesOf};
      globalThis.issues = db.live({ view: "issues" });
      globalThis.first = issues.rows[0];
      globalThis.states = statesOf(issues);
      globalThis.totals = statesOf(new Rows(url, { token }).live({ view: "totals" }), "n");
      globalThis.keptRows = async () => (await Everview.open({ keep: "ann" })).live({ view: "issues" }).rows.length;`;
    writeFileSync(join(root, "index.html"), `<!doctype html><script type="module">${main}</script>`);
    await build({ root, logLevel: "error" });
    const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ["--no-sandbox"] });
    context.after(() => browser.close());
    const page = await browser.newPage();
    const seen = (name) => page.evaluate((name) => globalThis[name] ?? [], name);
    await page.goto(site);
    await until(() => page.evaluate(async () => globalThis.issues?.isCurrent && (await globalThis.keptRows()) === 2));
    assert.deepEqual(await seen("states"), ["loading", "a,b current"]);

    // An open page might cache the new row before it is left.
    await page.goto("about:blank");
    await save("c", 3);
    [arrival, loaded] = [
      new Promise((resolve) => {
        arrive = resolve;
      }),
      [],
    ];
    await page.goto(site, { waitUntil: "commit" });
    await until(async () => (await seen("totals")).at(-1) === "3 current");
    assert.deepEqual(await seen("states"), ["a,b stale"]);
    assert.ok(loaded.reduce((sum, size) => sum + size) < 20_000, `${loaded}`);
    arrive();
    await until(async () => (await seen("states")).at(-1) === "a,b,c current");

    assert.ok((await seen("states")).every((state) => state.startsWith("a,b")));
    assert.ok(await page.evaluate(() => globalThis.issues.rows[0] === globalThis.first));
  });
});
