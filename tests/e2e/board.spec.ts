// Boards of files and of servers. EVERVIEW is the server's command.

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

import { event, Server } from "../../crates/wasm/npm/test/server.mjs";
import { defineShop, pick, press, source, test, timeBar, visit } from "./dashboard.js";
import { slowLine } from "./slow-line.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");

const tile = (page: Page, title: string) =>
  page.locator(".tile", { has: page.getByRole("heading", { name: title, exact: true }) });
const titles = (page: Page) => page.locator(".tile h2");
const menu = (page: Page) => page.getByRole("dialog", { name: "Menu of the tile" });
const saved = (page: Page) => page.locator(".board-saved");

/** Returns a shop with an order every so many seconds, each of five events and 1,000 cents. */
function shop(orders: number, seconds: number): Buffer {
  const lines: string[] = [];
  for (let order = 0; order < orders; order += 1) {
    const time = new Date(Date.UTC(2026, 2, 2) + order * seconds * 1000).toISOString();
    const item = { quantity: 1, price_cents: 500 };
    const placed = { customer: `c-${order % 1000}`, region: ["north", "south", "west"][order % 3] };
    const steps = [placed, item, item, {}, {}];
    const types = ["OrderPlaced", "ItemAdded", "ItemAdded", "OrderPaid", "OrderShipped"];
    for (const [step, type] of types.entries()) {
      const id = `${order}-${step}`;
      lines.push(
        JSON.stringify({ specversion: "1.0", id, source: "/s", type, subject: `o-${order}`, time, data: steps[step] }),
      );
    }
  }
  return Buffer.from(`${lines.join("\n")}\n`);
}

async function openOrders(page: Page, orders = 120, seconds = 3600): Promise<void> {
  // Playwright passes large files only by their paths.
  const file = test.info().outputPath("shop.ndjson");
  writeFileSync(file, shop(orders, seconds));
  await visit(page);
  await page.getByTitle("Open a file, an address or the simulation").click();
  await page.locator("#file-input").setInputFiles(file);
  await expect(source(page)).toHaveText("shop.ndjson", { timeout: 120_000 });
  await expect(page).toHaveURL(/src=file:shop/);
  await defineShop(page, 120_000);
}

test("a file opens on a board that follows the time bar and answers Why", async ({ page }) => {
  await openOrders(page);
  const revenue = tile(page, "Revenue");
  await expect(revenue).toContainText(/all time1,200\.00$/);
  await expect(tile(page, "Revenue by day and region")).toContainText("north: 400.00");
  await expect(page.locator(".board")).not.toContainText(/not yet|so far/);

  await revenue.getByRole("button", { name: /^1,200/ }).click();
  const why = page.getByRole("complementary", { name: "Why" });
  await expect(why).toContainText(/3 rows.*SELECT SUM\(revenue_cents\).*north 400\.00/s);
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
  await page.keyboard.press("Escape");
  await expect(revenue.getByRole("button", { name: /^1,200/ })).toBeFocused();

  await press(page, "ArrowLeft");
  await press(page, "ArrowLeft");
  await expect(page.locator(".board-past")).toContainText("Fri 6 Mar 2026, 23:00");
  await expect(revenue).toContainText("1,190.00");
  await press(page, "Home");
  await expect(revenue).toContainText("0.00");
  await expect(tile(page, "Top customers")).toContainText("No rows at this moment.");
});

test("the range says which period, and the time bar as of when", { tag: "@quick" }, async ({ page }) => {
  await openOrders(page);
  await page.getByRole("button", { name: "Menu of Revenue", exact: true }).click();
  await menu(page).getByLabel("Show").selectOption("The chosen day");
  await menu(page).getByLabel("Only where").fill("region <> 'west'");
  await page.getByRole("button", { name: "Previous period" }).click();
  const revenue = tile(page, "Revenue");
  await expect(revenue).toContainText("placed Thu 5 Mar 2026, where region <> 'west'160.00");
  await expect(page).toHaveURL(/range=day@2026-03-05/);

  await page.goto(`${page.url()}&at=${(3 * 24 + 6) * 5}`);

  await expect(page.locator(".board-past")).toContainText("Thu 5 Mar 2026, 05:00");
  await expect(revenue).toContainText(/Thu 5 Mar 2026.*40\.00±0\.00 vs the day before/);
  await revenue.getByRole("button", { name: "vs the day before" }).click();
  const why = page.getByRole("complementary", { name: "Why" });
  await expect(why).toContainText("compares 40.00 with 40.00 from 4 Mar, 00:00 to 4 Mar, 05:01.");

  await page.getByLabel("Period", { exact: true }).selectOption("Last 7 days");
  await expect(revenue).toContainText("The log does not cover the 7 days before");
});

test("a log is counted until the link names a measure, and a type keeps its colour", async ({ page }) => {
  const logged = Array.from({ length: 300 }, (_, at) => ({
    ...event(`${at}`, ["Forked", "Pushed", "Starred"][at % 3] ?? "", `repo-${at % 17}`, { size: (at * 7) % 23 }),
    time: new Date(Date.UTC(2026, 2, 1) + at * 3_600_000).toISOString(),
  }));
  const size = logged.reduce((sum, _, at) => sum + ((at * 7) % 23), 0);
  await visit(page);
  await pick(page, "log.ndjson", Buffer.from(logged.map((it) => JSON.stringify(it)).join("\n")));
  const lead = page.locator(".tile-value").first();
  await expect(lead).toHaveText("300");
  await expect(tile(page, "Records by type")).toContainText("Pushed100");

  await page.getByLabel("Measure").focus();
  await page.keyboard.press("ArrowDown");
  await expect(page).toHaveURL(/measure=sum:size/);
  await expect(page.getByLabel("Measure")).toBeFocused();
  await page.reload();
  await expect(lead).toHaveText(size.toLocaleString("en-US"));
  await expect(saved(page)).toHaveText("Proposed from the views");

  const legend = tile(page, "Size by day and type").locator(".chart-entry");
  await expect(legend.last()).toHaveClass(/series-2/);
  await legend.getByRole("button", { name: "Filter by Starred" }).click();
  await expect(legend).toHaveClass([/series-2/]);
});

async function csvOf(page: Page, title: string): Promise<string[]> {
  const download = page.waitForEvent("download");
  await page.getByRole("button", { name: `Download ${title} as CSV` }).click();
  return readFileSync(await (await download).path(), "utf8")
    .trimEnd()
    .split(/\r?\n/);
}

test("a pressed group and a range narrow the board, its Why and its CSV", { tag: "@quick" }, async ({ page }) => {
  await openOrders(page);
  const revenue = tile(page, "Revenue").locator(".tile-value");
  const customers = tile(page, "Top customers");
  await page.locator(".chart-key").getByRole("button", { name: "Filter by south" }).click();
  await expect(revenue).toHaveText("400.00");
  await expect(customers).toContainText(/all time.*c-1.*c-10.*c-100.*c-103/);
  await page.getByLabel("Period", { exact: true }).selectOption("Two dates");
  await page.getByLabel("First day").fill("2026-03-03");
  await page.getByLabel("Last day").fill("2026-03-04");
  await expect(page).toHaveURL(/range=2026-03-03\.\.2026-03-04&where=region:south/);
  await expect(revenue).toHaveText("160.00");
  expect(await csvOf(page, "Revenue by day")).toEqual([
    "period_start,revenue_cents",
    "2026-03-03T00:00:00.000Z,8000",
    "2026-03-04T00:00:00.000Z,8000",
  ]);
  await revenue.click();
  const why = page.getByRole("complementary", { name: "Why" });
  await expect(why).toContainText(/region: south.*16 rows/s);
  await customers.getByRole("button", { name: "10.00" }).first().click();
  await expect(why.getByRole("link")).toHaveText(["o-25"]);
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);

  await page.goto(`${page.url()}&at=${30 * 5}`);
  await expect(revenue).toHaveText("20.00");
  await customers.getByRole("button", { name: "Filter by c-28" }).click();
  await expect(revenue).toHaveText("10.00");
  await page.getByRole("button", { name: "Remove the filter Customer: c-28" }).click();
  await page.getByRole("button", { name: "Remove the filter Region: south" }).click();
  await expect(revenue).toHaveText("60.00");
  await expect(saved(page)).toHaveText("Proposed from the views");
});

test("tiles are moved and removed by keys and by the pointer", async ({ page }) => {
  await openOrders(page);
  await page.getByRole("button", { name: "Menu of Revenue per order", exact: true }).focus();
  await page.keyboard.press("Alt+ArrowLeft");
  await expect(titles(page).nth(1)).toHaveText("Revenue per order");
  await expect(page.getByRole("button", { name: "Menu of Revenue per order", exact: true })).toBeFocused();
  await page.keyboard.press("Delete");
  await expect(tile(page, "Revenue per order")).toHaveCount(0);
  await expect(page.getByRole("button", { name: "Undo" })).toBeFocused();
  await page.keyboard.press("Enter");

  await tile(page, "Revenue per order").getByRole("heading").dragTo(tile(page, "Revenue"));
  await expect(titles(page).first()).toHaveText("Revenue per order");
  await expect(saved(page)).toHaveText("Saved in the workspace");
  await page.reload();
  await expect(titles(page).first()).toHaveText("Revenue per order");
});

test("a query says where it is wrong, and its numbers lead to their rows", async ({ page }) => {
  await openOrders(page);
  await page.getByRole("button", { name: "Add tile" }).click();
  await menu(page).getByRole("button", { name: "SQL" }).click();
  await menu(page).getByLabel("SELECT over the views").fill("SELECT\nnothing FROM orders");
  await page.keyboard.press("Control+Enter");
  await expect(tile(page, "Query")).toContainText(/in line 2, .*`nothing`/);
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);

  await menu(page).getByLabel("SELECT over the views").fill("SELECT SUM(total_cents) FROM orders");
  await page.keyboard.press("Control+Enter");
  await tile(page, "Query").getByRole("button", { name: "1,200.00" }).click();
  await page.getByRole("complementary", { name: "Why" }).getByRole("link", { name: /^o-/ }).first().click();
  await expect(page).toHaveURL(/#\/views\/orders\?.*cell=total_cents&tab=why/);
});

test.describe("on a server", () => {
  const views = '[views.sales]\nkey = "data.region"\non.Sold.add = { revenue_cents = "data.cents" }\n';
  let server: Server;

  async function start(...options: string[]): Promise<void> {
    server = await new Server(...options).start();
  }

  async function define(text: string, headers = {}): Promise<void> {
    const answer = await fetch(`${server.url}/definitions`, { method: "PUT", body: text, headers });
    expect(answer.status).toBe(202);
  }

  async function rename(page: Page, title: string): Promise<void> {
    await page.locator("#tile-menu-0").click();
    await menu(page).getByLabel("Title").fill(title);
    await page.keyboard.press("Enter");
    await page.keyboard.press("Escape");
  }

  const sold = (id: string, cents: number) => event(id, "Sold", "till", { region: "north", cents });

  test.afterEach(() => server.end());

  test("the second of two editors is told, and a tile says that its view has gone", async ({ context }) => {
    await start();
    await define(views);
    await server.post(sold("1", 1250));
    const [first, second] = [await context.newPage(), await context.newPage()];
    for (const page of [first, second]) {
      await page.goto(server.url);
      await expect(page.locator(".tile").first()).toContainText("12.50");
    }
    // The second editor does not hear of the first one's change before making its own.
    await second.route("**/boards", (route) => route.abort());
    await rename(first, "First");
    await expect(saved(first)).toHaveText("Saved on the server");
    await rename(second, "Second");
    await expect(saved(second)).toHaveText("Not saved");
    await second.unroute("**/boards");
    await second.getByRole("button", { name: "Try again" }).click();
    await expect(second.locator(".board-remark")).toContainText("has changed “Main board” meanwhile");
    await second.getByRole("button", { name: "Replace it with mine" }).click();
    await expect(titles(first).first()).toHaveText("Second");

    await define(views.replace("revenue_cents", "other"));
    await expect(tile(first, "Second")).toContainText("has no column `revenue_cents` any more");
    await define(views.replace("sales", "other"));
    await expect(tile(first, "Second")).toContainText("There is no view `sales` any more");
  });

  for (const reader of ["tab", "node"]) {
    test(`the link has the range and the filters, and the ${reader} computes them`, async ({ page, context }) => {
      await start();
      await define(
        `${views}[views.receipts]\nkey = "id"\non.Sold.set = { card = "data.card", cents = "data.cents", sold_at = "time" }`,
      );
      const sale = (days: number, cents: number, card: string | null) => ({
        ...event(`${cents}`, "Sold", "till", { region: "north", cents, card }),
        time: new Date(Date.now() - days * 86_400_000).toISOString(),
      });
      await server.post(sale(20, 100, null), sale(3, 200, null), sale(0, 400, "visa"));
      const measure = { view: "receipts", column: "cents", by: "card" };
      const tiles = [
        { title: "Takings", measure },
        { title: "Cards", measure, kind: "bars", size: "wide" },
        { title: "Regions", measure: { view: "sales" }, kind: "table", size: "medium" },
      ];
      await fetch(`${server.url}/boards`, {
        method: "POST",
        body: JSON.stringify({ version: 0, boards: [{ name: "Shop", tiles }] }),
      });
      if (reader === "node") await context.route(/worker.*\.js$/, () => {});
      await page.goto(server.url);
      const takings = page.locator(".tile-value");

      for (const [range, sum] of Object.entries({ "24 hours": "4.00", "30 days": "7.00", "7 days": "6.00" })) {
        await page.getByLabel("Period", { exact: true }).selectOption(`Last ${range}`);
        await expect(takings).toHaveText(sum);
      }
      await page.getByRole("button", { name: "Filter by (no value)" }).click();
      await expect(page).toHaveURL(/range=7d&where=card:/);
      await page.reload();

      await expect(tile(page, "Takings")).toContainText("sold in the last 7 days2.00");
      await expect(tile(page, "Regions")).toContainText("Not filtered by card. The range does not apply to this tile.");
      expect(await csvOf(page, "Cards")).toEqual(["card,cents", ",200"]);
      expect(await (await fetch(`${server.url}/boards`)).json()).toMatchObject({ version: 1 });
    });
  }

  test("the node's numbers do not wait for the worker", async ({ page, context }) => {
    await start();
    await define(views);
    await server.post(sold("1", 1250));
    await context.route(/worker.*\.js$/, () => {});

    await page.goto(server.url);

    await expect(page.locator(".tile-value").first()).toHaveText("12.50");
    await expect(page.locator("#log-facts")).toHaveText("Loading the time bar…");
  });

  test("the first number comes within 6 s at 1.6 Mbit/s @alone", async ({ browser }) => {
    test.skip(!process.env.EVERVIEW_FULL, "it needs a release build");
    await start("--example", "0.5", "--example-days", "1");
    const line = await slowLine(server.url);
    const page = await browser.newPage({ serviceWorkers: "allow" });
    const begun = performance.now();

    await page.goto(line.url, { waitUntil: "commit" });
    await page.waitForFunction(() => Number(document.querySelector("progress")?.value) > 0.2);
    await page.waitForFunction(() => document.querySelector(".tile-value"));

    const seconds = (performance.now() - begun) / 1000;
    console.log(`the first number after ${seconds.toFixed(1)} s and ${line.bytes()} bytes`);
    await page.close();
    line.close();
    expect(seconds).toBeLessThan(6);
  });

  test("a viewer sees the board and cannot change it", async ({ page }) => {
    const folder = mkdtempSync(join(tmpdir(), "everview-"));
    const key = (role: string) => {
      const made = execFileSync(`${process.env.EVERVIEW}`, ["key", role, "--role", role], { cwd: folder });
      return { authorization: `Bearer ${String(made).trim()}` };
    };
    const [operator, viewer] = [key("operator"), key("viewer")];
    await start("--access", join(folder, "access.toml"));
    await define(views, operator);
    const boards = [{ name: "Shop", tiles: [{ title: "Regions", measure: { view: "sales" } }] }];
    const body = JSON.stringify({ version: 0, boards });
    await fetch(`${server.url}/boards`, { method: "POST", body, headers: operator });

    await page.setExtraHTTPHeaders(viewer);
    await page.goto(server.url);
    await expect(saved(page)).toHaveText("Saved on the server · operators can change it");
    await expect(titles(page)).toHaveText(["Regions"]);
    await expect(page.getByRole("button", { name: /Add tile|Menu of/ })).toHaveCount(0);
    rmSync(folder, { recursive: true });
  });

  test("an alert posts once the total passes the limit, and is ended on its tile", async ({ page }) => {
    const posts: string[] = [];
    const receiver = createServer(async (request, answer) => {
      posts.push((await request.toArray()).join(""));
      answer.end();
    }).listen(0, "127.0.0.1");
    await once(receiver, "listening");
    const host = `127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    await start("--allow-webhook", host);
    await define(views);
    await server.post(sold("1", 1250));
    await page.goto(server.url);

    const watched = page.locator(".tile").first();
    const read = async (path: string) => (await fetch(`${server.url}${path}`)).text();
    async function setAlert(side: string): Promise<void> {
      await page.locator("#tile-menu-0").click();
      await menu(page).getByText("Tell me when…").click();
      await menu(page).getByLabel("When it").selectOption(`is ${side}`);
      await menu(page).getByLabel("Limit").fill("20");
      await menu(page).getByLabel("Webhook").fill(`http://${host}/told`);
      await menu(page).getByRole("button", { name: "Set alert" }).click();
      await expect(watched).toContainText(`Alert ${side} 20.00`);
      await page.keyboard.press("Escape");
    }
    async function endAlert(): Promise<void> {
      await watched.getByRole("button", { name: "End alert" }).click();
      await expect(watched).not.toContainText("Alert");
      expect(await read("/definitions?original=true")).toBe(views);
      await expect.poll(() => read("/reactions")).not.toContain("alert_");
    }

    await setAlert("above");
    await expect(saved(page)).toHaveText("Saved on the server");
    await server.post(sold("2", 700), sold("3", 100));
    const message =
      '"alert_title":"Revenue","alert_limit":2000,"alert_limit_text":"above 20.00","alert_value":2050,"alert_value_text":"20.50"';
    await expect.poll(() => posts).toEqual([expect.stringContaining(message)]);
    await endAlert();

    await setAlert("above");
    await expect.poll(() => posts.length).toBe(2);
    await endAlert();

    // This one has a call that waits for the end of the day.
    await page.locator("#tile-menu-0").click();
    await menu(page).getByLabel("Show").selectOption("The chosen day");
    await page.keyboard.press("Escape");
    await setAlert("below");
    await expect.poll(() => read("/reactions")).toMatch(/"waiting":[1-9]/);
    await endAlert();
    receiver.close();
  });
});

test("nine tiles keep 60 frames a second while the time bar is dragged over a million events @alone", async ({
  page,
}) => {
  test.skip(!process.env.EVERVIEW_FULL, "it takes a minute, and needs a release build");
  test.setTimeout(300_000);
  await page.setViewportSize({ width: 1440, height: 1100 });
  await openOrders(page, 200_000, 4);
  await expect(page.locator("#log-facts")).toContainText("1,000,000 events", { timeout: 200_000 });
  await expect(tile(page, "Revenue")).toContainText("2,000,000.00");
  while ((await titles(page).count()) < 9) {
    const count = await titles(page).count();
    await page.getByRole("button", { name: "Add tile" }).click();
    await menu(page)
      .getByRole("button", { name: count % 2 ? "Lines" : "Bars" })
      .click();
    await menu(page).getByRole("button", { name: "Save on the board" }).click();
    await expect(titles(page)).toHaveCount(count + 1);
  }
  await expect(page.locator('.tile[aria-busy="true"]')).toHaveCount(0, { timeout: 120_000 });

  const { x, y, width, height } = (await timeBar(page).boundingBox()) ?? { x: 0, y: 0, width: 0, height: 0 };
  await page.mouse.move(x + width - 2, y + height / 2);
  await page.mouse.down();
  const measuring = page.evaluate(async () => {
    const [frames, values] = [[] as number[], new Set<string | null | undefined>()];
    addEventListener("pointerup", () => frames.push(Number.NaN), true);
    while (!frames.includes(Number.NaN)) {
      frames.push(await new Promise<number>(requestAnimationFrame));
      values.add(document.querySelector(".tile-value")?.textContent);
    }
    const times = frames.filter(Number.isFinite);
    const seconds = ((times.at(-1) ?? 0) - (times[0] ?? 0)) / 1000;
    return { frames: (times.length - 1) / seconds, readings: values.size / seconds };
  });
  await page.mouse.move(x + 2, y + height / 2, { steps: 300 });
  await page.mouse.up();

  const { frames, readings } = await measuring;
  console.log(`${frames.toFixed(1)} frames and ${readings.toFixed(1)} new values a second`);
  expect(frames).toBeGreaterThan(55);
  expect(readings).toBeGreaterThan(5);
});
