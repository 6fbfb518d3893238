// The node answers while the tab lacks its log. EVERVIEW is the server's command.

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

import { event, Server } from "../../crates/wasm/npm/test/server.mjs";
import { cells, go, logIn, press, test, where } from "./dashboard.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");

const VIEWS = join(import.meta.dirname, "../../crates/core/src/orders/views.toml");
const everview = (...words: string[]) => `${execFileSync(`${process.env.EVERVIEW}`, words, { stdio: "pipe" })}`.trim();
const rows = (page: Page) => page.locator(".grid-row");
const flag = (page: Page) => page.locator(".moment-flag");
const loading = (page: Page) => page.getByRole("progressbar", { name: "Loading the log" });

/** Returns an order for each number, a second apart. */
function orders(...numbers: number[]) {
  return numbers.map((number) => ({
    ...event(`${number}`, "OrderPlaced", `o-${number}`, { customer: "ann", region: "north" }),
    time: new Date(1_760_000_000_000 + number * 1_000).toISOString(),
  }));
}

/** Returns the positions after which the page has asked for events, as it goes on. */
function cursors(page: Page): number[] {
  const asked: number[] = [];
  page.context().on("request", (request) => {
    const after = request.url().match(/\/events\?after=(?:\w+\.)?(\d+)/);
    if (after) asked.push(Number(after[1]));
  });
  return asked;
}

/** Returns the files of all kept sessions, each as its beginning. */
function kept(page: Page): Promise<string[]> {
  return page.evaluate(async () => {
    const found: string[] = [];
    const sessions = await (await navigator.storage.getDirectory()).getDirectoryHandle("sessions", { create: true });
    try {
      for await (const folder of sessions.values()) {
        for await (const file of (folder as FileSystemDirectoryHandle).values()) {
          found.push(await (await (file as FileSystemFileHandle).getFile()).slice(0, 8).text());
        }
      }
    } catch {
      return ["in use"];
    }
    return found;
  });
}

const SEALED = ["EVSEALED", "EVSEALED"];

let server: Server;

test.afterEach(() => server?.end());

test("rows come before the log, and a reload asks only for new events", { tag: "@quick" }, async ({ page }) => {
  server = await new Server("--views", VIEWS).start();
  await server.post(...orders(1, 2, 3));
  const asked = cursors(page);
  await page.context().route("**/events?*", (route) => route.abort());
  await page.goto(`${server.url}/#/views/orders`);
  await expect(rows(page)).toHaveText([/o-1/, /o-2/, /o-3/]);
  await expect(where(page)).toHaveText(/Live.*loading the log: 0 %/);
  await server.post(...orders(4));
  await expect(rows(page)).toHaveCount(4);
  await press(page, "ArrowLeft");
  await expect(rows(page)).toHaveCount(3);
  const [before, place] = [await cells(page), await rows(page).first().boundingBox()];

  await page.context().unrouteAll();
  await expect(loading(page)).toHaveCount(0);
  await expect(where(page)).toHaveText(/event 3 of 4/);
  expect([await cells(page), await rows(page).first().boundingBox()]).toEqual([before, place]);

  await expect.poll(() => kept(page)).toEqual(SEALED);
  await page.goto("about:blank");
  await server.post(...orders(5));
  asked.length = 0;
  await page.goto(`${server.url}/#/views/orders`);
  await expect(where(page)).toHaveText(/Live\s*5 events/);
  await expect(rows(page)).toHaveCount(5);
  expect(asked).toEqual([4]);
});

test("a log beyond the memory budget stays on the node, which answers", async ({ page }) => {
  server = await new Server("--views", VIEWS).start();
  await server.post(...orders(1, 2, 3, 4));
  const asked = cursors(page);
  await page.addInitScript(() => localStorage.setItem("everview-budget", "100"));
  await page.goto(`${server.url}/#/views/orders?at=2`);
  await expect(page.locator("#log-absent")).toContainText("too large");
  await expect(rows(page)).toHaveText([/o-1/, /o-2/]);
  await rows(page).getByText("north").first().click();
  await expect(page.getByRole("complementary")).toContainText("1 event made it");
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: "Play", exact: true }).click();
  await expect(flag(page)).toHaveText(/^Live/);

  await go(page, "Events");
  await expect(rows(page)).toHaveCount(4);
  await page.locator("#page-filter").fill("o-3");
  await expect(rows(page)).toHaveText([/o-3/]);
  await server.post(...orders(30));
  await expect(rows(page)).toHaveText([/o-3/, /o-30/]);
  await expect(page.locator("#changes [data-view=orders]")).toContainText(/new o-30.*on\.OrderPlaced\.set/);

  await server.kill();
  await expect(page.locator("#connection-said")).toContainText("does not answer");
  await expect(where(page)).not.toHaveText(/Live/);
  await server.start();
  await server.post(...orders(31));
  await expect(rows(page)).toHaveCount(3);
  await expect(where(page)).toHaveText(/Live/);
  expect(asked).toEqual([]);
});

test("a kept log goes with an erasure, another history and Delete", async ({ page }) => {
  const keys = test.info().outputPath("log.keys");
  everview("log-key", keys);
  server = await new Server("--views", VIEWS, "--log-keys", keys).start();
  await server.post(...orders(1, 2));
  await page.goto(`${server.url}/#/views/orders`);
  await expect.poll(() => kept(page)).toEqual(SEALED);

  // With this budget the browser keeps nothing new, so whatever it has would be the old log.
  await page.evaluate(() => localStorage.setItem("everview-budget", "100"));
  await page.goto("about:blank");
  everview("erase", "o-1", "--node", server.url);
  await page.goto(`${server.url}/#/views/orders`);
  await expect(rows(page)).toHaveText([/erased/, /o-2/]);
  await expect.poll(() => kept(page)).toEqual([]);

  await page.evaluate(() => localStorage.removeItem("everview-budget"));
  await page.reload();
  await expect.poll(() => kept(page)).toEqual(SEALED);
  await page.goto("about:blank");
  everview("erase", "o-2", "--node", server.url);
  await page.goto(`${server.url}/#/views/orders`);
  await expect(where(page)).toHaveText(/Live\s*\d+ events/);
  await expect(rows(page)).toHaveText([/erased/, /erased/]);

  await page.goto("about:blank");
  await server.kill();
  server.forget();
  await server.start();
  await server.post(...orders(11, 12, 13, 14, 15, 16, 17));
  await page.goto(`${server.url}/#/views/orders`);
  await expect(where(page)).toHaveText(/Live\s*8 events/);
  await expect(page.getByRole("main")).toContainText("7 rows");
  await expect(rows(page).first()).toHaveText(/o-11/);

  await page.goto(`${server.url}/#/settings`);
  await page.getByRole("button", { name: `Delete ${server.url}` }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete", exact: true }).click();
  await expect(page.getByText("Deleted from this browser")).toBeVisible();
  expect(await kept(page)).toEqual([]);
});

test("a kept log is one user's, and a key for one view sees its live rows", async ({ page }) => {
  const access = test.info().outputPath("access.toml");
  const key = (name: string, ...more: string[]) => everview("key", name, "--access", access, "--role", ...more);
  const [ann, bo, wall] = [key("ann", "admin"), key("bo", "viewer"), key("wall", "viewer", "--view", "orders")];
  server = await new Server("--views", VIEWS, "--access", access).start();
  const post = async (number: number) => {
    const headers = { authorization: `Bearer ${ann}`, "content-type": "application/json" };
    const body = JSON.stringify(orders(number));
    expect((await fetch(`${server.url}/events`, { method: "POST", headers, body })).status).toBe(201);
  };
  await post(1);
  const asked = cursors(page);
  for (const user of [ann, bo]) {
    await logIn(page, server.url, user);
    await expect(where(page)).toHaveText(/Live\s*\d+ events/);
    await expect.poll(() => kept(page)).toEqual(SEALED);
  }
  expect(asked).toEqual([0, 0]);

  await page.getByLabel("Logged in as bo").click();
  await page.getByRole("button", { name: "Log out" }).click();
  await expect(page.locator("[name=key]")).toBeVisible();
  expect(await kept(page)).toEqual([]);
  await logIn(page, server.url, bo);
  await expect.poll(() => kept(page)).toEqual(SEALED);

  await logIn(page, server.url, wall);
  await expect(page.locator("#log-absent")).toContainText("only the rows of some views");
  await expect(rows(page)).toHaveText([/o-1/]);
  await post(2);
  await expect(rows(page)).toHaveText([/o-1/, /o-2/]);
  await expect.poll(() => kept(page)).toEqual([]);
});

test.describe(() => {
  test.use({ serviceWorkers: "allow", permissions: ["clipboard-read", "clipboard-write"] });

  const isKept = (page: Page) =>
    expect.poll(() => page.evaluate(async () => (await navigator.serviceWorker.ready).active?.state)).toBe("activated");

  test("a reload goes on with another node when the page's own is dead", async ({ page }) => {
    // The module handles signals, which the other specs must not get.
    const { Lab } = await import("../cluster/lab.mjs");
    const lab = new Lab();
    try {
      const leader = await (await lab.open()).leader();
      await page.goto(`${leader.url}/#/views/orders`);
      await isKept(page);
      const known = () => page.evaluate((url) => localStorage.getItem(`everview-nodes ${url}`), leader.url);
      await expect.poll(async () => (await known())?.match(/http/g)?.length).toBe(3);
      await leader.kill();
      await page.reload();

      await expect(rows(page).first()).toBeVisible();
      await expect(where(page)).toHaveText(/Live/);
      await page.getByText("Copy link").click();
      await expect(page.getByText(/^Copied/)).toBeVisible();
      const link = new URL(await page.evaluate(() => navigator.clipboard.readText()));
      expect(link.hash).toBe("#/views/orders");
      await expect(page.locator(".source-name")).toHaveText(link.host);
      expect((await fetch(`${link.origin}/healthz`)).status).toBe(200);
    } finally {
      await lab.end();
    }
  });

  test("a reload says for which node it waits, and opens when that is back", async ({ page }) => {
    server = await new Server("--views", VIEWS).start();
    await server.post(...orders(1));
    await page.goto(`${server.url}/#/views/orders`);
    await isKept(page);
    await server.kill();
    await page.reload();
    await expect(page.locator("#server-awaited")).toContainText(`Waiting for ${new URL(server.url).host}`);
    await expect(where(page)).not.toHaveText(/Live/);
    await server.start();
    await expect(rows(page)).toHaveText([/o-1/]);
    await expect(page.locator("#server-awaited")).toBeEmpty();
  });
});

test("no partial sum shows while a long log comes anew after an erasure", async ({ page }) => {
  const keys = test.info().outputPath("log.keys");
  everview("log-key", keys);
  server = await new Server("--views", VIEWS, "--log-keys", keys).start();
  for (let first = 0; first < 30_000; first += 5_000) {
    await server.post(...orders(...Array.from({ length: 5_000 }, (_, at) => first + at)));
  }
  await page.addInitScript(() => {
    const seen = new Set<string>();
    const look = () => document.querySelector(".filters .search")?.textContent;
    new MutationObserver(() => {
      document.documentElement.dataset.seen = [...seen.add(look() ?? "")].join("");
    }).observe(document, { subtree: true, childList: true, characterData: true });
  });
  await page.goto(`${server.url}/#/views/orders`);
  await expect(where(page)).toHaveText(/Live\s*30,001 events/, { timeout: 60_000 });
  // A live view opens at the row that changed last.
  await page.getByRole("grid").press("Control+Home");
  await expect(rows(page).first()).toContainText("o-0");

  everview("erase", "o-0", "--node", server.url);

  await expect(rows(page).first()).toHaveText(/erased/);
  await expect(where(page)).toHaveText(/Live\s*30,002 events/, { timeout: 60_000 });
  await expect(page.locator("html")).toHaveAttribute("data-seen", "30,000 rows");
});

test("without the log, commands are decided and new definitions show", async ({ page }) => {
  server = await new Server("--views", VIEWS, "--example", "0.01").start();
  await page.addInitScript(() => localStorage.setItem("everview-budget", "1"));
  await page.goto(`${server.url}/#/commands`);
  await expect(page.locator("#log-absent")).toBeVisible();
  await page.getByRole("button", { name: "PlaceOrder", exact: true }).click();
  await page.getByLabel("Stream", { exact: true }).fill("mine");
  await page.getByLabel("customer", { exact: true }).fill("ada");
  await page.getByLabel("region", { exact: true }).fill("north");
  await page.getByRole("button", { name: "Send PlaceOrder" }).click();
  await expect(page.getByRole("main")).toContainText("accepted");

  await page.goto(`${server.url}/#/views/own`);
  const body =
    "[views.own]\nkey = 'subject'\non.OrderPlaced = { when = \"subject = 'mine'\", set.by = 'data.customer' }";
  expect((await fetch(`${server.url}/definitions`, { method: "PUT", body })).status).toBe(202);
  await expect(rows(page)).toHaveText([/mine.*ada/]);
});
