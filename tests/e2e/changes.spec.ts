// The replay screen leads with a person's own views, and a what-if with the rows that really differ.

import { expect, type Page } from "@playwright/test";
import { cells, editor, editorText, go, goToView, pick, source, visit, where } from "./dashboard.js";
import { fill, openDashboard, random, showRoute, startShop, test } from "./inspected-shop.js";

const OWN_VIEWS = `
[views.balances]
key = "subject"
on."*".add = { balance = "data.amount" }

[views.total]
sql = "SELECT SUM(balance) AS balance FROM balances"
`;

test.use({ hasTouch: true });

/** Opens 300 payments of 1,001 to 1,300 for three accounts, and adds two views after the proposed ones. */
async function openPayments(page: Page): Promise<void> {
  const lines = Array.from({ length: 300 }, (_, index) => {
    const time = new Date(Date.UTC(2026, 0, 13) + index * 3_600_000).toISOString();
    const day = `${time.slice(8, 10)}.${time.slice(5, 7)}.${time.slice(0, 4)} ${time.slice(11, 19)}`;
    return `${day},${index % 2 ? "Refunded" : "Paid"},${70 + (index % 3)},${1_001 + index}`;
  });
  await visit(page);
  await pick(page, "payments.csv", Buffer.from(["time,type,stream,amount", ...lines].join("\n")));
  await page.getByRole("button", { name: "Read the file like this" }).click();
  await expect(source(page)).toHaveText("payments.csv");
  await go(page, "Definitions");
  await expect(editor(page)).toContainText("views.records");
  await editor(page).fill(`${await editorText(page)}${OWN_VIEWS}`);
  await page.keyboard.press("Control+Enter");
  await expect(page.locator(".definitions-result")).toContainText("applied to every event");
}

test("own views come first, and one removed event removes one record", { tag: "@quick" }, async ({ page }) => {
  await openPayments(page);
  await page.evaluate(() => location.assign("#/streams?src=file:payments.csv&at=2"));
  const changes = page.locator("#changes");
  await expect(changes).toHaveAttribute("data-position", "2");
  await expect(changes.locator("h3 a")).toHaveText(["balances", "total", "records", "streams", "events_by_type"]);
  await expect(changes.locator("[data-view=balances]")).toBeInViewport({ ratio: 1 });
  await expect(page.locator(".grid-row-playhead td").last()).toHaveText("amount 1002");

  await changes.getByRole("button", { name: "Replay without it" }).tap();
  await expect(page).toHaveURL(/#\/views\/balances/);
  const links = page.locator("#outcome").getByRole("link");
  await expect(links).toHaveText(["balances", "total", "records", "streams", "events_by_type"]);
  await links.getByText("records").tap();
  await expect(page.locator("#diff-summary")).toContainText("+ 0 added, ~ 0 changed, − 1 removed");
  await expect.poll(async () => (await cells(page)).map((row) => row.slice(0, 2))).toEqual([["− removed", "2"]]);
});

test("a replay without an event stays on its cell, above labels that do not overlap", async ({ page }) => {
  await openPayments(page);
  await goToView(page, "balances");
  await page.getByRole("gridcell", { name: /115,150$/ }).tap();
  await page.getByRole("button", { name: "Replay without the last one" }).tap();
  await expect(where(page)).toContainText("What if w1");
  await expect(page.locator("#why-value")).toHaveText("113,850");
  await expect(page.locator("#outcome").getByRole("link", { name: "total" })).toBeVisible();

  const overlaps = () =>
    page.locator(".ticks").evaluate((line) => {
      const boxes = [...line.children].map((tick) => tick.getBoundingClientRect());
      const end = line.getBoundingClientRect().right;
      const overlapping = boxes.filter((box, index) => (boxes[index + 1]?.left ?? end) < box.right);
      return { hasTicks: boxes.length > 0, overlapping };
    });
  for (const width of [1_440, 1_100, 900, 390]) {
    await page.setViewportSize({ width, height: 800 });
    await expect.poll(overlaps, `${width} px`).toEqual({ hasTicks: true, overlapping: [] });
  }
});

test("a reducer's change shows the fields that differ", async ({ page, origin, baseURL }) => {
  await page.goto(origin);
  const shop = await startShop(page, baseURL, true);
  await fill(shop, random(9), 1);
  const added = (sku: string) => ({ type: "Added", subject: "cart-long", data: { sku, count: 2 } });
  const events = ["a jar of honey from the heather of the north", "a loaf of rye", "tea"].map(added);
  await shop.evaluate(({ db }, events) => db.add(events), events);
  const dashboard = await openDashboard(page);
  await expect(where(dashboard)).toHaveText(/Live/);
  await showRoute(dashboard, "#/streams");
  await expect(dashboard.locator("[data-view=carts] .replay-fields > span")).toHaveText([
    "items 4 → 6",
    'skus[2] – → "tea"',
  ]);
});
