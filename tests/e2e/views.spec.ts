import { expect } from "@playwright/test";
import { cells, editor, editorText, go, goToView, openShop, test, visit } from "./dashboard.js";

test.beforeEach(async ({ page }) => {
  await visit(page);
  await openShop(page);
});

test("a table is sorted by its titles, and the order is in the link", async ({ page }) => {
  await goToView(page, "orders");
  const column = async (index: number) => (await cells(page)).map((row) => row[index]);
  const title = page.getByRole("columnheader", { name: "total_cents" });
  await title.getByRole("button").click();
  await expect(title).toHaveAttribute("aria-sort", "ascending");
  await expect.poll(() => column(0)).toEqual(["order-1", "order-2", "order-3"]);
  await title.getByRole("button").click();
  await expect(title).toHaveAttribute("aria-sort", "descending");
  await expect.poll(() => column(0)).toEqual(["order-3", "order-2", "order-1"]);
  await expect(page).toHaveURL(/sort=-total_cents/);
});

test("rows are filtered by text", async ({ page }) => {
  await goToView(page, "orders");
  await page.getByLabel("Text in a row").fill("Cancelled");
  await expect(page.locator(".search")).toHaveText("1 of 3 rows match");
  await expect(page.locator(".grid-row")).toHaveText([/^order-2bosouth.*cancelled/]);
  await page.getByLabel("Text in a row").fill("nothing of the kind");
  await expect(page.locator(".grid-frame .empty")).toHaveText("None of its 3 rows has this text.");
});

test("a new view is computed over the open events", { tag: "@quick" }, async ({ page }) => {
  await go(page, "Views");
  await page.getByRole("link", { name: "Edit the definitions" }).click();
  await expect.poll(() => editorText(page)).toMatch(/views\.orders/);
  const sold = '\n[views.sold]\nkey = "data.sku"\n[views.sold.on.ItemAdded]\nadd = { pieces = "data.quantity" }\n';
  await editor(page).fill((await editorText(page)) + sold);
  await page.getByRole("button", { name: "Apply" }).click();
  await expect(page.locator(".definitions-result")).toContainText("applied to every event");
  await goToView(page, "sold");
  await expect(page.locator(".grid-row")).toHaveText([/^cup1$/, /^tea12$/]);
});

test("an invalid definition is reported with its place, and the views stay", async ({ page }) => {
  await page.goto("/#/definitions");
  await expect.poll(() => editorText(page)).toMatch(/views\.orders/);
  await editor(page).fill("[views.orders]\nkey = \n");
  await expect(page.locator(".definitions-result")).toContainText("Line 2, column");
  await expect(page.getByRole("button", { name: "Apply" })).toBeDisabled();
  await go(page, "Views");
  await expect(page.locator("tbody tr")).toHaveCount(6);
  await page.getByRole("link", { name: "Edit the definitions" }).click();
  await expect.poll(() => editorText(page)).toBe("[views.orders]\nkey = \n");
  await page.getByRole("button", { name: "Discard draft" }).click();
  await expect.poll(() => editorText(page)).toMatch(/views\.revenue_by_region/);
});
