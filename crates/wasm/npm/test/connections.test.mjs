// Connections that end although nothing is wrong: for a new token, for other tabs, and when the user leaves a page.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { chromium } from "playwright-core";

import { inPackage, member, Site } from "./ledger.mjs";
import { listen, until } from "./network.mjs";
import { statesOf, tokenOf } from "./tracker.mjs";

const { Rows } = await inPackage("rows/index.js");
const TABS = process.env.EVERVIEW_FULL ? 20 : 8;

test("the routine renewal of a token shows nothing, and a token that stays expired does", async (context) => {
  const site = await Site.open(context);
  let seconds = 2;
  const db = await site.page({}, { token: () => member(seconds) });
  const rows = new Rows(site.network.url, { token: () => tokenOf("v", "viewer", seconds) });
  context.after(() => rows.close());
  const lists = [db, rows].map((source) => source.live({ view: "debts" }));
  await until(() => lists.every(({ isCurrent }) => isCurrent));
  const states = lists.map((list) => statesOf(list));

  await until(() => site.network.asked.filter((line) => /slice|changes/.test(line)).length >= 6);

  assert.deepEqual(states, [["current"], ["current"]]);
  seconds = -600;
  await until(() => [db, rows].every(({ connection }) => connection.status === "reconnecting"));
});

test("a token with other groups takes effect with the next command, or when the page says so", async (context) => {
  const site = await Site.open(context);
  let token = tokenOf("ann");
  const db = await site.page({}, { token: () => token });
  token = member();

  await db.send("Spend", "a", { euros: 1 });
  assert.equal((await db.query({ view: "debts" })).length, 1);
  token = tokenOf("ann");
  await db.renewToken();
  await until(() => db.head === 0);
});

/** Returns a browser whose back button has its cache, and a function that opens the application in a page. */
async function withBrowser(context) {
  const [origin, close] = await listen(async ({ url }, response) => {
    const file = await readFile(join(process.env.CONSUMER, "node_modules/everview", url)).catch(() => undefined);
    response.writeHead(200, { "content-type": file ? "text/javascript" : "text/html" }).end(file ?? "<!doctype html>");
  });
  const site = await Site.open(context, { options: ["--allow-origin", origin] });
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    ignoreDefaultArgs: ["--disable-back-forward-cache"],
  });
  context.after(() => browser.close().then(close));
  const visit = async (page, number) => {
    await page.goto(`${origin}/${number}`);
    const token = number % 2 ? member() : tokenOf("w", "writer");
    await page.evaluate(
      async ({ url, token, worker }) => {
        globalThis.db = await (await import("/everview.js")).Everview.open({ worker });
        globalThis.debts = db.live({ view: "debts" });
        await db.follow(url, { token });
      },
      { url: site.server.url, token, worker: number % 3 > 0 },
    );
    return page;
  };
  return { site, profile: await browser.newContext(), visit };
}

const shows = (page, sum) => until(() => page.evaluate((sum) => debts.isCurrent && debts.rows[0]?.sum === sum, sum));

test(`${TABS} tabs and a page with eight lists send and follow over HTTP/1.1, also when the latest have closed`, async (context) => {
  const { site, profile, visit } = await withBrowser(context);
  const tabs = [];
  for (let number = 0; number < TABS; number += 1) tabs.push(await visit(await profile.newPage(), number));
  await tabs[0].evaluate(
    async ({ url, token }) => {
      const rows = new (await import("/rows/index.js")).Rows(url, { token });
      globalThis.lists = Array.from({ length: 8 }, (_, at) => rows.live({ view: "debts", limit: at + 1 }));
    },
    { url: site.server.url, token: tokenOf("v", "viewer") },
  );

  const begun = performance.now();
  for (const tab of tabs) await tab.evaluate(() => db.send("Spend", "a", { euros: 1 }));
  context.diagnostic(`${Math.round((performance.now() - begun) / TABS)} ms a command`);
  for (const tab of tabs) await shows(tab, TABS);
  for (const tab of tabs.splice(-3)) await tab.close();
  await site.ask("POST", "/commands/Spend?stream=a", '{"euros":1}');
  for (const tab of tabs) await shows(tab, TABS + 1);
  await until(() => tabs[0].evaluate((sum) => lists.every(({ rows }) => rows[0]?.sum === sum), TABS + 1));
});

test("pages that the user has left give their connections back", async (context) => {
  const { site, profile, visit } = await withBrowser(context);
  const page = await profile.newPage();
  const headers = { authorization: `Bearer ${tokenOf("root", "admin")}` };
  for (const number of [0, 1]) {
    await visit(page, number);
    await page.goto(`${page.url()}/elsewhere`);
    await until(
      async () => /^everview_followers 0/m.test(await (await fetch(`${site.server.url}/metrics`, { headers })).text()),
      15_000,
    );
  }
});
