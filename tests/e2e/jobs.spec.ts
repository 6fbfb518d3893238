// The three things for which people come, with the number of presses that they take.

import { expect, type Page } from "@playwright/test";
import { openShop, source, test, visit } from "./dashboard.js";

test.beforeEach(async ({ page }) => {
  await page.addInitScript(() => {
    const counted = { clicks: 0, keys: 0 };
    Object.assign(window, { counted });
    addEventListener("click", (event) => (counted.clicks += event.isTrusted ? 1 : 0), true);
    addEventListener("keydown", () => (counted.keys += 1), true);
  });
  await visit(page);
});

/** Returns the clicks and keys so far. */
function counted(page: Page): Promise<{ clicks: number; keys: number }> {
  return page.evaluate(() => Reflect.get(window, "counted"));
}

test("the day with the largest revenue is found without typing", { tag: "@quick" }, async ({ page }) => {
  await page.getByRole("button", { name: "Try one" }).click();
  await expect(source(page)).toHaveText("example-orders.ndjson");
  await page.getByRole("navigation").getByRole("link", { name: "Views", exact: true }).click();
  await page.getByRole("link", { name: "New view" }).click();
  const choices = page.getByRole("region", { name: "Choices" });
  await choices.getByRole("button", { name: /^amount_cents/ }).click();
  await choices.getByRole("button", { name: "day", exact: true }).click();
  await expect(page.locator(".answer")).toHaveText(/Add up the\s+amount_cents\s+of every\s+OrderPaid\s+event, for each\s+day/);
  await page.getByRole("button", { name: "Keep as “amount cents by day”" }).click();
  await expect(page.getByText(/has the most amount: [\d,]+\.\d\d/).first()).toBeVisible();
  await expect(page.getByRole("img", { name: /the most amount/ })).toBeVisible();
  const { clicks, keys } = await counted(page);
  expect(clicks).toBeLessThanOrEqual(6);
  expect(keys).toBe(0);
});

test("a tile of one's own is on a saved board after five choices and a confirmation", { tag: "@quick" }, async ({ page }) => {
  await openShop(page);
  await expect(page.locator(".board-saved")).toHaveText("Proposed from the views");
  const before = await counted(page);
  const lists = { View: "orders", Measure: "Average total", "Split by": "status" };

  await page.getByRole("button", { name: "Add tile" }).click();
  const menu = page.getByRole("dialog", { name: "Menu of the tile" });
  await menu.getByRole("button", { name: "Bars" }).click();
  for (const [name, label] of Object.entries(lists)) await menu.getByLabel(name).selectOption({ label });
  await expect(page.locator(".board-saved")).toHaveText("Proposed from the views");
  await menu.getByRole("button", { name: "Save on the board" }).click();

  await expect(page.locator(".board-saved")).toHaveText("Saved in the workspace");
  const { clicks, keys } = await counted(page);
  expect(clicks - before.clicks + Object.keys(lists).length).toBeLessThanOrEqual(6);
  expect(keys).toBe(before.keys);
  await page.reload();
  await expect(page.locator(".tile").last()).toContainText(/Average total by status.*shipped\d+\.\d\d/);
});

test("one press kills the leader, and leads to the sentence that says what was lost", { tag: "@quick" }, async ({ page }) => {
  await page.getByRole("button", { name: /^Switch off [A-C]$/ }).click();
  await expect(page.locator("#incident-story")).toHaveText(/^[A-C] was killed\. [A-C] led after \d\.\d s\. Nothing was lost\.$/, { timeout: 20_000 });
  expect(await counted(page)).toEqual({ clicks: 1, keys: 0 });
});

test("two presses lead to a verdict to take along", async ({ page }) => {
  await page.getByRole("button", { name: "Compare designs" }).click();
  await expect(page.locator("#verdict")).toContainText("is enough for 99.99 %", { timeout: 80_000 });
  await expect(page.locator("#study-progress")).toBeHidden({ timeout: 80_000 });
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.getByRole("button", { name: "Copy as Markdown" }).click();
  await expect.poll(() => page.evaluate(() => navigator.clipboard.readText())).toMatch(/is enough for 99\.99 %[\s\S]*\| design/);
  expect(await counted(page)).toEqual({ clicks: 2, keys: 0 });
});
