// Questions to a file: views that are built by choosing, conditions on events, and Why.

import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";
import { cells, go, goToView, open, pick, press, source, test, visit } from "./dashboard.js";

const violations = async (page: Page) => (await new AxeBuilder({ page }).analyze()).violations;
const choose = (page: Page, group: string, name: string | RegExp) =>
  page.getByRole("group", { name: group }).getByRole("button", { name, exact: true }).click();
const built = (page: Page) => page.getByRole("region", { name: "Rows of your view" }).locator("tbody tr");

test.beforeEach(async ({ page }) => {
  await visit(page);
  await open(page, "orders.ndjson");
});

test("a view gets a filter, a second grouping and a name, and is kept in its order", async ({ page }) => {
  await go(page, "New view");
  await choose(page, "Which events?", /^every event/);
  await choose(page, "One row for each", "sku");
  await choose(page, "Work out", /^quantity/);
  await page.getByLabel("Field", { exact: true }).selectOption("price_cents");
  await page.getByLabel("Comparison").selectOption("is less than");
  await page.getByLabel("Value", { exact: true }).fill("cheap");
  await page.keyboard.press("Enter");
  await expect(page.getByRole("alert").filter({ hasText: "Enter a number" })).toBeVisible();
  await page.getByLabel("Value", { exact: true }).fill("1000");
  await page.keyboard.press("Enter");
  await expect(built(page)).toHaveText(["tea12"]);
  await page.getByLabel("and for each").selectOption("stream");
  await expect(built(page)).toHaveText(["teaorder-310", "teaorder-12"]);
  await expect(page.getByRole("heading", { level: 1 })).toHaveText(
    "Add up the quantity of every event, for each sku and stream, where price_cents is less than 1000",
  );
  expect(await violations(page)).toEqual([]);

  await page.getByLabel("Name of the view").fill("Records");
  await expect(page.getByRole("alert").filter({ hasText: "“records” is taken" })).toBeVisible();
  await page.getByLabel("Name of the view").fill("Cheap things");
  await page.getByRole("button", { name: "Keep as “cheap things”" }).click();
  await expect
    .poll(() => cells(page))
    .toEqual([
      ["tea", "order-3", "10"],
      ["tea", "order-1", "2"],
    ]);
});

test("the time until a later event is worked out", async ({ page }) => {
  await go(page, "New view");
  await choose(page, "Which events?", /^OrderPlaced/);
  await choose(page, "One row for each", "region");
  await choose(page, "Work out", /^time until/);
  await page.getByLabel("until", { exact: true }).selectOption("OrderPaid");
  await page.getByLabel("counted in").selectOption("minutes");
  await expect(built(page)).toHaveText(["south391", "north21"]);
  await page.getByRole("button", { name: "Keep as “minutes until order paid by region”" }).click();
  await expect
    .poll(() => cells(page))
    .toEqual([
      ["south", "39", "1"],
      ["north", "2", "1"],
    ]);
});

test("events are found by a condition, which is in the address, and a wrong one gets advice", async ({ page }) => {
  await go(page, "Events");
  const search = page.getByLabel("Text in the event");
  await search.fill("quantity > 1");
  await expect(search).toHaveAccessibleDescription(/Did you mean data\.quantity\?/);
  expect(await violations(page)).toEqual([]);
  await search.fill("data.quantity > 1");
  await expect(page.locator(".grid-row")).toHaveText([/^#2/, /^#9/]);
  await expect(search).toHaveAccessibleDescription("");
  await expect(page).toHaveURL(/q=data.quantity%20%3E%201/);
  await page.reload();
  await expect(page.locator(".grid-row")).toHaveText([/^#2/, /^#9/]);
});

test("Why has dates and an axis, and gives the focus back", async ({ page }) => {
  const line = (year: number) =>
    `{"specversion":"1.0","id":"${year}","source":"/t","type":"T","subject":"s","time":"${year}-03-04T05:06:07Z","data":{}}\n`;
  await pick(page, "years.ndjson", Buffer.from([2019, 2020, 2023].map(line).join("")));
  await expect(source(page)).toHaveText("years.ndjson");
  await goToView(page, "streams");
  await expect(page.locator("#view-digest code")).toBeHidden();
  await page.getByRole("gridcell").last().click();
  await expect(page.locator("#why-causes .step-time")).toHaveText([
    "4 Mar 2023, 05:06:07",
    "4 Mar 2020, 05:06:07",
    "4 Mar 2019, 05:06:07",
  ]);
  await expect(
    page.getByRole("img", { name: "from 4 Mar 2019, 05:06 to 4 Mar 2023, 05:06, between 0 and 3" }),
  ).toBeVisible();
  expect(await violations(page)).toEqual([]);

  await page.getByRole("complementary", { name: "Row" }).focus();
  await page.keyboard.press("Escape");
  await expect(page.getByRole("grid")).toBeFocused();
  await press(page, "w");
  await page.getByRole("button", { name: "Close" }).click();
  await expect(page.getByRole("main")).toBeFocused();
});
