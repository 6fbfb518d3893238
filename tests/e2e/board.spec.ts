// Boards of files and of servers. EVERVIEW is the server's command.

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

import { event, Server } from "../../crates/wasm/npm/test/server.mjs";
import { press, source, test, timeBar, visit } from "./dashboard.js";
import { slowLine } from "./slow-line.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");

const tile = (page: Page, title: string) =>
  page.locator(".tile", { has: page.getByRole("heading", { name: title, exact: true }) });
const titles = (page: Page) => page.locator(".tile h2");
const menu = (page: Page) => page.getByRole("dialog", { name: "Menu of the tile" });
const saved = (page: Page) => page.locator(".board-saved");

/** Returns a shop with an order every so many seconds, each of five events and €10. */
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

async function openShop(page: Page, orders = 120, seconds = 3600): Promise<void> {
  // Playwright passes large files only by their paths.
  const file = test.info().outputPath("shop.ndjson");
  writeFileSync(file, shop(orders, seconds));
  await visit(page);
  await page.getByTitle("Open a file, an address or the simulation").click();
  await page.locator("#file-input").setInputFiles(file);
  await expect(source(page)).toHaveText("shop.ndjson", { timeout: 120_000 });
}

test("a file opens on a board that follows the time bar and answers Why", async ({ page }) => {
  await openShop(page);
  const revenue = tile(page, "Revenue");
  await expect(revenue).toContainText(/in total€1,200\.00$/);
  await expect(tile(page, "Revenue by day and region")).toContainText("north €400.00");
  await expect(page.locator(".board")).not.toContainText(/not yet|so far/);

  await revenue.getByRole("button", { name: "€1,200" }).click();
  const why = page.getByRole("complementary", { name: "Why" });
  await expect(why).toContainText(/3 rows made it.*SELECT SUM\(revenue_cents\).*north €400\.00/s);
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
  await page.keyboard.press("Escape");
  await expect(revenue.getByRole("button", { name: "€1,200" })).toBeFocused();

  await press(page, "ArrowLeft");
  await press(page, "ArrowLeft");
  await expect(page.locator(".board-past")).toContainText("Fri 6 Mar 2026, 23:00");
  await expect(revenue).toContainText("€1,190.00");
  await press(page, "Home");
  await expect(revenue).toContainText("€0.00");
  await expect(tile(page, "All orders by region")).toContainText("No rows at this moment.");
});

test("the range says which period, and the time bar as of when", { tag: "@quick" }, async ({ page }) => {
  await openShop(page);
  await page.getByRole("button", { name: "Menu of Revenue", exact: true }).click();
  await menu(page).getByLabel("Show").selectOption("The chosen day");
  await menu(page).getByLabel("Only where").fill("region <> 'west'");
  await page.getByRole("button", { name: "Previous period" }).click();
  const revenue = tile(page, "Revenue");
  await expect(revenue).toContainText("Thu 5 Mar 2026, where region <> 'west', by “placed at”€160.00");

  await page.goto(`${page.url()}&at=${(3 * 24 + 6) * 5}`);

  await expect(page.locator(".board-past")).toContainText("Thu 5 Mar 2026, 05:00");
  await expect(revenue).toContainText(/Thu 5 Mar 2026.*€40\.00±€0\.00 from €40\.00 at this time a day earlier/);
});

test("tiles are moved and removed by keys and by the pointer", async ({ page }) => {
  await openShop(page);
  await page.getByRole("button", { name: "Menu of Orders", exact: true }).focus();
  await page.keyboard.press("Alt+ArrowLeft");
  await expect(titles(page).nth(2)).toHaveText("Orders");
  await expect(page.getByRole("button", { name: "Menu of Orders", exact: true })).toBeFocused();
  await page.keyboard.press("Delete");
  await expect(tile(page, "Orders")).toHaveCount(0);
  await expect(page.getByRole("button", { name: "Undo" })).toBeFocused();
  await page.keyboard.press("Enter");

  await tile(page, "Orders").getByRole("heading").dragTo(tile(page, "Revenue"));
  await expect(titles(page).first()).toHaveText("Orders");
  await expect(saved(page)).toHaveText("Saved with the file");
  await page.reload();
  await expect(titles(page).first()).toHaveText("Orders");
});

test("a query says where it is wrong, and its numbers lead to their rows", async ({ page }) => {
  await openShop(page);
  await page.getByRole("button", { name: "Add tile" }).click();
  await menu(page).getByRole("button", { name: "SQL" }).click();
  await menu(page).getByLabel("SELECT over the views").fill("SELECT\nnothing FROM orders");
  await page.keyboard.press("Control+Enter");
  await expect(tile(page, "Query")).toContainText(/in line 2, .*`nothing`/);
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);

  await menu(page).getByLabel("SELECT over the views").fill("SELECT SUM(total_cents) FROM orders");
  await page.keyboard.press("Control+Enter");
  await tile(page, "Query").getByRole("button", { name: "€1,200.00" }).click();
  await page.getByRole("complementary", { name: "Why" }).getByRole("link", { name: /^o-/ }).first().click();
  await expect(page).toHaveURL(/#\/views\/orders\?.*cell=total_cents&tab=why/);
});

test.describe("on a server", () => {
  const views = '[views.sales]\nkey = "data.region"\non.Sold.add = { price_cents = "data.cents" }\n';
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
      await expect(page.locator(".tile").first()).toContainText("€12.50");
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

    await define(views.replace("price_cents", "other"));
    await expect(tile(first, "Second")).toContainText("has no column `price_cents` any more");
    await define(views.replace("sales", "other"));
    await expect(tile(first, "Second")).toContainText("There is no view `sales` any more");
  });

  test("the node's numbers do not wait for the worker", async ({ page, context }) => {
    await start();
    await define(views);
    await server.post(sold("1", 1250));
    await context.route(/worker.*\.js$/, () => {});

    await page.goto(server.url);

    await expect(page.locator(".tile-value").first()).toHaveText("€12.50");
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

  test("Tell me when posts once the total passes the limit", async ({ page }) => {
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

    await page.locator("#tile-menu-0").click();
    await menu(page).getByText("Tell me when…").click();
    await menu(page).getByLabel("Limit").fill("€20");
    await menu(page).getByLabel("Webhook").fill(`http://${host}/told`);
    await menu(page).getByRole("button", { name: "Set alert" }).click();
    await expect(menu(page).getByRole("status")).toContainText("Published as the reaction");
    await server.post(sold("2", 700), sold("3", 100));

    await expect.poll(() => posts).toEqual([expect.stringContaining('"alert_value":2050')]);
    receiver.close();
  });
});

test("nine tiles keep 60 frames a second while the time bar is dragged over a million events @alone", async ({
  page,
}) => {
  test.skip(!process.env.EVERVIEW_FULL, "it takes a minute, and needs a release build");
  test.setTimeout(300_000);
  await page.setViewportSize({ width: 1440, height: 1100 });
  await openShop(page, 200_000, 4);
  await expect(page.locator("#log-facts")).toContainText("1,000,000 events", { timeout: 200_000 });
  await expect(tile(page, "Revenue")).toContainText("€2,000,000.00");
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
