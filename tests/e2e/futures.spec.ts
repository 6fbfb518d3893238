import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";
import { go, goToView, openShop, press, test, timeBar, visit, where } from "./dashboard.js";

const summary = (page: Page) => page.locator("#diff-summary");
const mode = (page: Page) => where(page);

/** Opens the what-if forms of an event. */
async function whatIf(page: Page, position: number): Promise<void> {
  await page.goto(`/#/streams?src=file:orders.ndjson&event=${position}`);
  await expect(page.getByRole("complementary", { name: "Event" })).toBeVisible();
  await page.getByText("What if…", { exact: true }).click();
}

test.beforeEach(async ({ page }) => {
  await visit(page);
  await openShop(page);
  await expect(page.getByText("Saved in this browser")).toBeVisible();
});

test("a future without an event is compared with the log", { tag: "@quick" }, async ({ page }) => {
  await goToView(page, "orders");
  const before = await page.locator("#view-digest").textContent();
  await whatIf(page, 1);
  await page.locator("#drawer").getByRole("button", { name: "Replay without it" }).click();
  await expect(mode(page)).toContainText("What if w1");
  await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "9");
  const bar = page.getByRole("group", { name: "Another future" });
  await expect(bar).toContainText("without #1 OrderPlaced, branched from the log at #0");
  await expect(page.locator("#outcome")).toContainText("These views end with other rows: orders, revenue_by_region");
  await expect(summary(page)).toContainText(/from the log at #10 to w1 at #9: .*[1-9]/);
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);

  await bar.getByRole("button", { name: "Keep it and return to the log" }).click();
  await expect(mode(page)).not.toContainText("What if");
  await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "10");
  await page.keyboard.press("d");
  await goToView(page, "orders");
  await expect(page.locator("#view-digest")).toHaveText(before ?? "");
});

test("futures with a changed and an added event form a tree", async ({ page }) => {
  await whatIf(page, 1);
  await page.getByLabel("Its data had been").fill(`{"customer":"zoe","region":"far"}`);
  await page.getByRole("button", { name: "Change it" }).click();
  await expect(mode(page)).toContainText("What if w1");
  await goToView(page, "orders");
  await expect(page.locator(".grid-row").first()).toContainText("zoe");

  await page.goto(`/#/streams?src=file:orders.ndjson&fork=1&event=10`);
  await page.getByText("What if…", { exact: true }).click();
  await page.getByLabel("Another event after it, of type").fill("OrderPlaced");
  await page.getByLabel("in stream").fill("order-99");
  await page.getByLabel("with the data").fill(`{"customer":"new","region":"north"}`);
  await page.getByLabel("with the data").press("Tab");
  await page.keyboard.press("Enter");
  await expect(mode(page)).toContainText("What if w2");
  await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "11");

  await page.getByTitle("Other futures").click();
  const tree = page.getByRole("group", { name: "Other futures" });
  await expect(tree.locator("ul ul ul li")).toHaveCount(1);
  await expect(tree.locator("ul ul ul li")).toContainText("OrderPlaced after #10");
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
  await tree.getByRole("button", { name: "w1", exact: true }).click();
  await expect(mode(page)).toContainText("What if w1");
  await expect(page).toHaveURL(/fork=1/);
  await tree.getByRole("button", { name: "Discard w1" }).click();
  await expect(mode(page)).not.toContainText("What if");
  await expect(page.getByTitle("Other futures")).toBeHidden();
});

test("a command is tried out in another future of the simulation, and not of a file", async ({ page }) => {
  await whatIf(page, 10);
  await expect(page.getByRole("button", { name: "Add it" })).toBeVisible();
  await expect(page.getByLabel("A command was sent after it")).toHaveCount(0);

  await page.goto("about:blank");
  await visit(page, "#/streams?src=sim:7&at=10&event=10");
  await page.getByText("What if…", { exact: true }).click();
  await page.getByLabel("A command was sent after it").selectOption("PlaceOrder");
  await page.getByLabel("about order").fill("my-order");
  await expect(page.getByLabel("with", { exact: true })).toHaveValue(/"customer": "ada"/);
  await page.getByRole("button", { name: "Send it" }).click();
  await expect(mode(page)).toContainText("What if w1");
  const bar = page.getByRole("group", { name: "Another future" });
  await expect(bar).toContainText("PlaceOrder my-order after #10");
  // In that future, the order is placed already.
  await page.goto(`/#/streams?src=sim:7&fork=1&event=11`);
  await page.getByText("What if…", { exact: true }).click();
  await page.getByRole("button", { name: "Send it" }).click();
  await expect(page.getByRole("alert")).toContainText("rejected after #11");
});

test("an invalid future is refused, and nothing has changed", async ({ page }) => {
  await whatIf(page, 2);
  await page.getByLabel("Its data had been").fill("{");
  await page.getByRole("button", { name: "Change it" }).click();
  await expect(page.getByRole("alert")).toContainText("There is no such future");
  await expect(mode(page)).not.toContainText("What if");
});

test("futures are still there after a reload", async ({ page }) => {
  await whatIf(page, 4);
  await page.locator("#drawer").getByRole("button", { name: "Replay without it" }).click();
  await expect(page).toHaveURL(/fork=1/);
  await go(page, "Overview");
  await expect(page.getByText("Saved in this browser")).toBeVisible();
  await page.reload();
  await expect(mode(page)).toContainText("What if w1");
  await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "9");
  await page.getByRole("button", { name: "Discard", exact: true }).click();
  await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "10");
});

for (const viewport of [{ width: 1280, height: 800 }, { width: 390, height: 844 }]) {
  test(`what-if is accessible and fits, ${viewport.width} px wide`, async ({ page }) => {
    await page.setViewportSize(viewport);
    await whatIf(page, 3);
    expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
    await page.locator("#drawer").getByRole("button", { name: "Replay without it" }).click();
    await expect(mode(page)).toContainText("What if w1");
    await press(page, "Home");
    expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(viewport.width);
  });
}
