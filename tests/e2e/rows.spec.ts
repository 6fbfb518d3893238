import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";
import { cells, editor, go, goToView, manyEvents, openShop, pick, press, test, timeBar, visit } from "./dashboard.js";

test.beforeEach(async ({ page }) => {
  await visit(page);
  await openShop(page);
});

/** Returns a cell, by the first text of its row and the title of its column. */
function cell(page: Page, row: string, column: number) {
  return page.locator(".grid-row", { hasText: row }).locator("td").nth(column);
}

const drawer = (page: Page) => page.getByRole("complementary", { name: "Row" });

test("a cell lists the events that made it, with links to their positions", { tag: "@quick" }, async ({ page }) => {
  await goToView(page, "orders");
  await cell(page, "order-1", 3).click();
  await expect(drawer(page).getByRole("heading", { level: 2 })).toHaveText("orders / order-1");
  await expect(page.locator("#why-value")).toHaveText("shipped");
  const causes = page.locator("#why-causes li");
  await expect(causes).toHaveText([
    /^OrderShipped order-1 5 Jan 2026, 09:30:00 status paid → shipped/,
    /^OrderPaid .* status placed → paid/,
    /^ItemAdded .* items 0 → 2 total_cents 0.00 → 9.00/,
    /^OrderPlaced order-1, new row .* status placed/,
  ]);
  await expect(causes.first().getByRole("button")).toHaveAttribute("title", /^#6 · 5 Jan 2026, 09:30:00\.000 UTC · OrderShipped · paid → shipped · on\.OrderShipped\.set\.status/);
  await expect(page).toHaveURL(/sel=row:order-1&cell=status&tab=why/);

  await causes.nth(1).getByRole("button").click();
  await expect(page.locator("#changes h2")).toHaveText("OrderPaid changed 5 rows");
  await expect(timeBar(page)).toHaveAttribute("aria-valuetext", "Event 3 of 4 in the list");
  await expect(page).toHaveURL(/#\/streams.*at=5/);

  await page.goBack();
  await expect(page.locator("#why-value")).toHaveText("shipped");
  await drawer(page).getByRole("button", { name: "Replay without the last one" }).click();
  await expect(page.locator("#why-value")).toHaveText("paid");
  await page.locator("#outcome").getByRole("link", { name: "orders", exact: true }).click();
  await expect(page.locator(".grid-row")).toHaveText([/order-1.*shipped ▸ paid/]);
});

test("ids, times and computed cells are shown as what they are", async ({ page }) => {
  await go(page, "Definitions");
  await editor(page).fill(`[views.sales]
key = "subject"
on.OrderPlaced.set = { invoice = "537631 + position", note = "'12345'", placed = "time" }
on.OrderPaid.set = { paid = "time" }
on."*".add = { points = "500.25" }
[views.waits]
sql = "SELECT note, AVG(unixepoch(paid) - unixepoch(placed)) / 60 AS minutes FROM sales WHERE paid IS NOT NULL GROUP BY note"
`);
  await page.keyboard.press("Control+Enter");
  await expect(page.locator(".definitions-result")).toContainText("applied to every event");

  await goToView(page, "sales");
  await expect
    .poll(async () => (await cells(page))[0])
    .toEqual(["order-1", "537632", "12345", "5 Jan 2026, 09:00:00", "5 Jan 2026, 09:02:00", "2,001.0"]);
  for (const text of ["537632", "12345", "5 Jan 2026, 09:00:00"]) {
    await page.getByRole("gridcell", { name: text }).first().click();
    await expect(page.locator("#why-value")).toHaveText(text);
    await expect(drawer(page)).toContainText(`set it to ${text}.`);
  }
  await expect(page.locator(".grid-changed")).toHaveCount(0);
  await press(page, "ArrowLeft");
  await expect(page.locator(".grid-change")).toHaveText(["+500.25"]);
  await press(page, "End");

  // Two orders were paid, after 2 and 39 minutes.
  await goToView(page, "waits");
  await cell(page, "12345", 1).click();
  await expect(page.locator("#why-value")).toHaveText("20.5");
  await expect(drawer(page).locator(".says")).toHaveText("Computed from 2 rows. It goes back to 4 events.");
  await expect(page.locator("#why-causes li")).toHaveCount(4);
  await expect(page.locator("#why-causes li").first()).toContainText(/^OrderPaid .* minutes 2.* → 20.5/);
});

test("a cell is explained with the keyboard alone", async ({ page }) => {
  await goToView(page, "orders");
  await expect(page.locator(".grid-row")).toHaveCount(3);
  await page.getByRole("grid", { name: "Rows" }).focus();
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("ArrowDown");
  for (let column = 0; column < 6; column += 1) await page.keyboard.press("ArrowRight");
  await expect(page.locator("td[aria-selected=true]")).toHaveText("12.00");
  await page.keyboard.press("w");
  await expect(page.locator("#drawer")).toBeFocused();
  await expect(page.locator("#why-value")).toHaveText("12.00");
  await page.getByLabel("Cell", { exact: true }).selectOption("region");
  await expect(page.locator("#why-value")).toHaveText("south");
  await expect(page).toHaveURL(/sel=row:order-2&cell=region&tab=why/);
  await press(page, "N");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "7");
  for (const position of ["4", "3"]) {
    await press(page, "N");
    await expect(timeBar(page)).toHaveAttribute("aria-valuenow", position);
  }
  await press(page, "N");
  await expect(page.locator("#time-said")).toContainText("was not found");
  await press(page, "n");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "4");
});

test("three quick presses go three changes back", async ({ page }) => {
  await goToView(page, "orders");
  await cell(page, "order-2", 0).click();
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "10");
  // All three presses are in one task, so no answer arrives between them.
  await page.evaluate(() => {
    const press = () => document.body.dispatchEvent(new KeyboardEvent("keydown", { key: "N", shiftKey: true, bubbles: true }));
    [press, press, press].forEach((ask) => ask());
  });
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "3");
});

test("a sum lists its source rows, with links to their events", async ({ page }) => {
  await goToView(page, "revenue_by_region");
  await cell(page, "north", 2).click();
  await expect(page.locator("#why-value")).toHaveText("9.00");
  await expect(page.locator("#why-contributions li")).toHaveText([/^order-1 9.00$/]);
  await page.locator("#why-contributions").getByRole("link", { name: "order-1" }).click();
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Views / Orders");
  await expect(drawer(page).getByRole("heading", { level: 2 })).toHaveText("orders / order-1");
  await expect(page.locator("#why-value")).toHaveText("9.00");
  await expect(page.locator("td[aria-selected=true]")).toHaveText("9.00");
});

test("a long list says that only some of its rows are traced, and leaves room for them", async ({ page }) => {
  await pick(page, "many.ndjson", manyEvents(900));
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "900");
  await expect(page).toHaveURL(/many\.ndjson/);
  await page.evaluate(() => location.assign(location.hash.replace(/^#[^?]*/, "#/definitions")));
  await editor(page).fill(
    `[views.a]\nkey = "subject"\non."*".set.kind = "type"\n[views.lists]\nsql = "SELECT kind, json_group_array(subject) AS streams FROM a GROUP BY kind"\n`,
  );
  await page.keyboard.press("Control+Enter");
  await expect(page.locator(".definitions-result")).toContainText("applied to every event");
  await goToView(page, "lists");
  await cell(page, "T1", 1).click();
  await expect(drawer(page)).toContainText("Computed from 300 rows. Only the 20 that are listed were traced to their events.");
  await expect(page.locator("#why-contributions li").first()).toBeInViewport();
});

test("a row has a history, also in a derived view and after it is gone", async ({ page }) => {
  // The history once had a tab of its own.
  await page.evaluate(() => location.assign("#/views/orders?sel=row:order-2&tab=history"));
  const versions = page.locator("#why-causes > li");
  await expect(versions).toHaveText([
    /^OrderCancelled.*status paid → cancelled/,
    /^OrderPaid.*status placed → paid/,
    /^ItemAdded.*items 0 → 1 total_cents 0.00 → 12.00/,
    /^OrderPlaced.*new row.*customer bo/,
  ]);

  await page.evaluate(() => location.assign("#/views/revenue_by_region?sel=row:south&tab=why"));
  await expect(drawer(page)).toContainText("has no such row");
  await expect(versions).toHaveText([/^OrderCancelled removed/, /^OrderPaid new row.*revenue_cents 12.00/]);
});

test("a link leads to a cell, and a missing row is reported", async ({ page }) => {
  await page.goto("about:blank");
  await visit(page, "#/views/orders?src=sim:7&sel=row:no-such&tab=why");
  await expect(drawer(page)).toContainText("has no such row at");
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
});

for (const colorScheme of ["light", "dark"] as const) {
  for (const viewport of [{ width: 1280, height: 800 }, { width: 390, height: 844 }]) {
    test(`the drawer of a row is accessible and fits: ${colorScheme}, ${viewport.width}`, async ({ page }) => {
      await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
      await page.setViewportSize(viewport);
      await goToView(page, "revenue_by_region");
      await cell(page, "north", 0).click();
      await expect(page.locator("#why-causes li").first()).toBeVisible();
      const { violations } = await new AxeBuilder({ page }).analyze();
      expect(violations.map(({ id, nodes }) => `${id}: ${nodes.map((node) => node.html).join(" ")}`)).toEqual([]);
      expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
    });
  }
}
