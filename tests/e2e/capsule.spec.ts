import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";
import { readFileSync } from "node:fs";
import { fixture, go, goToView, manyEvents, openShop, pick, press, source, test, timeBar, visit } from "./dashboard.js";

const said = (page: Page) => page.locator("#capsule-said");

/** Makes a capsule of the open session, and returns the saved file. */
async function saved(page: Page): Promise<Buffer> {
  await page.getByTitle("Copy a link to exactly this place").click();
  await page.getByRole("button", { name: "Make a capsule" }).click();
  const download = page.waitForEvent("download");
  await page.getByRole("button", { name: "Save the file" }).click();
  return readFileSync(await (await download).path());
}

test.beforeEach(async ({ page }) => {
  await visit(page);
  await openShop(page);
});

// A page that stayed open would play its simulation during all later tests.
test.afterEach(({ browser, context }) =>
  Promise.all(browser.contexts().filter((other) => other !== context).map((other) => other.close())),
);

test("a capsule file opens as it was made, in another browser", { tag: "@quick" }, async ({ page, browser }) => {
  await goToView(page, "orders");
  await press(page, "Home");
  for (const _ of [1, 2, 3]) await page.keyboard.press(".");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "3");
  await press(page, "a");
  await press(page, "b");
  const digest = await page.locator("#view-digest").textContent();
  const bytes = await saved(page);
  expect(bytes.length).toBeLessThan(20_000);
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);

  const other = await (await browser.newContext()).newPage();
  await visit(other);
  await pick(other, "any-name.bin", bytes);
  await expect(source(other)).toHaveText("capsule of orders.ndjson");
  await expect(said(other)).toContainText("reproduced");
  await expect(said(other)).toContainText("the same at 10 positions");
  await expect(timeBar(other)).toHaveAttribute("aria-valuenow", "3");
  await expect(other.locator(".track-bookmark")).toHaveCount(1);
  await expect(other).toHaveURL(/a=3/);
  expect((await new AxeBuilder({ page: other }).analyze()).violations).toEqual([]);
  await goToView(other, "orders");
  await expect(other.locator("#view-digest")).toHaveText(digest ?? "");
});

test("the capsule of a long file opens in another browser, and its link says what it lacks", async ({ page, browser }) => {
  await pick(page, "many.ndjson", manyEvents(100_001));
  await expect(source(page)).toHaveText("many.ndjson");
  await page.evaluate(() => location.assign("#/views/streams?at=7"));
  await expect(page).toHaveURL(/src=file:many.ndjson&at=7/);
  const bytes = await saved(page);
  await expect(page.getByRole("group", { name: "Share" })).toContainText("It holds every event");

  const other = await (await browser.newContext()).newPage();
  await other.goto(page.url());
  await expect(other.getByRole("main")).toContainText("The link names many.ndjson, but holds no events");
  await pick(other, "many.everview", bytes);
  await expect(said(other)).toContainText("the same at 64 positions");
  await expect(timeBar(other)).toHaveAttribute("aria-valuenow", "7");
});

test("a small capsule is a link, which can be made with the keyboard alone", async ({ page, browser }) => {
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.getByTitle("Copy a link to exactly this place").focus();
  await page.keyboard.press("Enter");
  await expect(page.getByText("Copied. The link shows what you see to someone who has the same file")).toBeVisible();
  await page.getByRole("button", { name: "Make a capsule" }).focus();
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Copy a link with the events" }).focus();
  await page.keyboard.press("Enter");
  await expect(page.getByText("Copied.", { exact: true })).toBeVisible();
  const link = await page.evaluate(() => navigator.clipboard.readText());
  expect(link.length).toBeLessThanOrEqual(6_000);

  const other = await (await browser.newContext()).newPage();
  await other.goto(link);
  await expect(source(other)).toHaveText("capsule of orders.ndjson");
  await expect(said(other)).toContainText("reproduced");
  await expect(other).toHaveURL(/src=file:capsule/);
  await other.getByRole("button", { name: "Dismiss" }).click();
  await expect(said(other)).toBeEmpty();
});

test("a damaged capsule and a truncated link are refused", async ({ page, browser }) => {
  const bytes = await saved(page);
  bytes[40] = (bytes[40] ?? 0) ^ 1;
  await pick(page, "orders.everview", bytes);
  await expect(page.getByRole("alert")).toContainText("orders.everview could not be opened: the capsule is damaged");
  await expect(source(page)).toHaveText("orders.ndjson");

  const other = await (await browser.newContext()).newPage();
  await visit(other, "#/?src=capsule:ZXZjYXBzdWwBAAAA");
  await expect(other.getByRole("alert")).toContainText("the capsule could not be opened");
  await expect(source(other)).toHaveText("Nothing open");
});

test("a capsule without events opens over those that the browser keeps, and shows where they differ", async ({ page }) => {
  const kept = page.getByRole("main").getByText("Saved in this browser");
  await pick(page, "many.ndjson", manyEvents(100_001));
  await expect(source(page)).toHaveText("many.ndjson");
  await expect(kept).toBeVisible();
  // Made of these events by a release that left out more than 100,000.
  const bytes = fixture("without-events.everview");
  await pick(page, "many.everview", bytes);
  await expect(source(page)).toHaveText("capsule of many.ndjson");
  await expect(said(page)).toContainText("the same at 64 positions");

  const changed = manyEvents(100_001).toString().replace(`"subject":"s7"`, `"subject":"other"`);
  await pick(page, "many.ndjson", Buffer.from(changed));
  await expect(source(page)).toHaveText("many.ndjson");
  await expect(kept).toBeVisible();
  await pick(page, "many.everview", bytes);
  await expect(said(page)).toContainText("diverged between events #1 and #1,562");
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);

  await go(page, "Settings");
  await page.getByRole("button", { name: "Delete many.ndjson", exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete", exact: true }).click();
  await expect(page.getByRole("button", { name: "Delete many.ndjson", exact: true })).toBeHidden();
  await pick(page, "many.everview", bytes);
  await expect(page.getByRole("alert")).toContainText("its events are not in it, but in many.ndjson");
});
