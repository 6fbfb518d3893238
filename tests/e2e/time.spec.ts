import { expect } from "@playwright/test";
import { cells, go, goToView, openShop, press, test, timeBar, visit, where } from "./dashboard.js";

test.beforeEach(async ({ page }) => {
  await visit(page);
  await openShop(page);
});

test("the time bar takes the views to any position and back to the same digest", { tag: "@quick" }, async ({ page }) => {
  await goToView(page, "orders");
  const digest = page.locator("#view-digest");
  const before = await digest.getAttribute("title");
  const line = await timeBar(page).boundingBox();
  if (!line) throw new Error("the time bar has a place");
  await page.mouse.move(line.x + line.width - 1, line.y + 10);
  await page.mouse.down();
  await page.mouse.move(line.x + line.width * 0.6, line.y + 10, { steps: 5 });
  await page.mouse.move(line.x + line.width * 0.4, line.y + 10, { steps: 5 });
  await page.mouse.up();
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "4");
  await expect(page.locator(".view-facts")).toContainText("2 rows as of event #4");
  expect(await digest.getAttribute("title")).not.toBe(before);
  await expect(where(page)).toContainText("event 4 of 10");
  await page.getByRole("button", { name: "Go to the end" }).click();
  await expect(digest).toHaveAttribute("title", before ?? "");
});

test("the slider describes its position in words", async ({ page }) => {
  await press(page, "Home");
  await expect(timeBar(page)).toHaveAttribute("aria-valuetext", "Event 0 of 10");
  await press(page, "ArrowRight");
  await expect(timeBar(page)).toHaveAttribute("aria-valuetext", /^Event 1 of 10, OrderPlaced, 5 Jan 2026, 09:00:00\.000 UTC/);
});

test.describe("away from Greenwich", () => {
  test.use({ timezoneId: "Asia/Kathmandu" });

  test("times are shown in UTC or in local time, with the zone", async ({ page }) => {
    const [utc, local] = ["5 Jan 2026, 10:00:00.000 UTC", "5 Jan 2026, 15:45:00.000 +05:45"];
    await go(page, "Events");
    await page.getByRole("gridcell", { name: "#8", exact: true }).click();
    await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "8");
    await page.getByRole("button", { name: "Whole event" }).click();
    const drawer = page.getByRole("complementary", { name: "Event" });
    const row = page.locator(".grid-row", { hasText: "#8" });
    await expect(where(page)).toHaveAttribute("title", new RegExp(`^${utc}`));
    await expect(row).toContainText("10:00:00");
    await expect(drawer).toContainText(utc);

    await press(page, "z");
    await expect(row).toContainText("15:45:00");
    await expect(drawer).toContainText(local);
    await expect(page.locator(".moment-flag")).toContainText("Mon 5 Jan 2026, 15:45:00");
    await drawer.getByRole("button", { name: "Raw" }).click();
    await expect(drawer).toContainText("2026-01-05T10:00:00Z");
    await expect(timeBar(page)).toHaveAttribute("aria-valuetext", /15:45:00\.000 \+05:45/);

    await page.reload();
    await expect(where(page)).toHaveAttribute("title", /\+05:45/);
    await page.getByTitle("Scale of the time bar").click();
    await page.getByRole("button", { name: "Times: local" }).click();
    await expect(where(page)).toHaveAttribute("title", /UTC/);
    await expect(page.getByRole("button", { name: "Times: UTC" })).toHaveText("UTC");
  });
});

test("keys step, jump and play", async ({ page }) => {
  await page.getByLabel("Speed").selectOption("count:20");
  const now = timeBar(page);
  await press(page, "Home");
  await expect(now).toHaveAttribute("aria-valuenow", "0");
  await press(page, ".");
  await press(page, ".");
  await expect(now).toHaveAttribute("aria-valuenow", "2");
  await press(page, ",");
  await expect(now).toHaveAttribute("aria-valuenow", "1");
  await press(page, "End");
  await expect(now).toHaveAttribute("aria-valuenow", "10");
  await press(page, "Home");
  await press(page, " ");
  await expect(now).toHaveAttribute("aria-valuenow", "10");
});

test("two quick steps are two steps", async ({ page }) => {
  await press(page, "Home");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "0");
  await page.evaluate(() => {
    const press = () => new KeyboardEvent("keydown", { key: ".", cancelable: true });
    window.dispatchEvent(press());
    window.dispatchEvent(press());
  });
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "2");
});

test("going to the latest event overrides earlier seeks", async ({ page }) => {
  await timeBar(page).evaluate((line) => {
    for (const key of ["Home", "PageUp", "f"]) {
      line.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true }));
    }
  });
  await expect(where(page)).toContainText("The last event");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "10");
});

test("playing goes on at its speed until it is paused", async ({ page }) => {
  await page.getByLabel("Speed").selectOption("count:1");
  await press(page, "Home");
  await page.getByRole("button", { name: "Play", exact: true }).click();
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", /^[1-9]$/);
  await page.getByRole("button", { name: "Pause" }).click();
  await expect(page.getByRole("button", { name: "Play", exact: true })).toBeVisible();
});

test("steps go to the next event that the filter lets through", async ({ page }) => {
  await go(page, "Events");
  await page.locator(".types summary").click();
  await page.getByLabel("OrderPaid").check();
  await press(page, "Home");
  for (const [key, at] of [["ArrowRight", 5], ["ArrowRight", 7], ["ArrowLeft", 5]] as const) {
    await press(page, key);
    await expect(page.locator(".grid-row[aria-current]")).toContainText(`#${at}`);
  }
  await expect(timeBar(page)).toHaveAttribute("aria-valuetext", "Event 1 of 2 in the list");
});

test("the event at the playhead is marked in the list", async ({ page }) => {
  await go(page, "Events");
  await press(page, "Home");
  await press(page, "ArrowRight");
  await press(page, "ArrowRight");
  await expect(page.locator(".grid-row[aria-current]")).toContainText("#2");
});

test("a link to a moment of the simulation shows that moment", async ({ page }) => {
  await page.goto("about:blank");
  await visit(page, "#/views/orders?src=sim:7&at=50");
  await expect(page.locator(".view-facts")).toContainText("as of event #50");
  let rows: string[][] = [];
  await expect(async () => {
    rows = await cells(page);
    expect(rows.length).toBeGreaterThan(1);
    expect(rows.flat()).not.toContain("…");
  }).toPass();
  await page.goto("about:blank");
  await visit(page, "#/views/orders?src=sim:7&at=50");
  await expect(page.locator(".view-facts")).toContainText("as of event #50");
  await expect.poll(() => cells(page)).toEqual(rows);
});

test("files and the past take no commands, and say why", async ({ page }) => {
  await go(page, "Send a command");
  await expect(page.getByRole("main")).toContainText("A file takes no commands");
  await expect(page.getByRole("button", { name: "Send PlaceOrder" })).toHaveCount(0);
  await page.goto("/#/commands?src=sim:42");
  await expect(page.getByRole("button", { name: "Send PlaceOrder" })).toBeEnabled();
  await press(page, "Home");
  await expect(page.getByRole("button", { name: "Send PlaceOrder" })).toBeDisabled();
  await expect(page.locator("form")).toContainText("You are looking at the past");
  await page.locator("form").getByRole("button", { name: "To the latest" }).click();
  await expect(page.getByRole("button", { name: "Send PlaceOrder" })).toBeEnabled();
});

test("two marks show what differs in a view, by row and by cell", async ({ page }) => {
  await goToView(page, "orders");
  await page.getByRole("button", { name: "Compare" }).click();
  await expect(page.locator(".grid-frame")).toContainText("set mark A there");
  await press(page, "Home");
  for (let event = 0; event < 4; event += 1) await press(page, ".");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "4");
  await press(page, "a");
  await expect(page).toHaveURL(/a=4/);
  await expect(page.locator(".grid-frame")).toContainText("No row differs");
  await press(page, "End");
  await expect(page.locator("#diff-summary")).toHaveText("from #4 to #10: + 1 added, ~ 2 changed, − 0 removed");
  const rows = () => cells(page);
  await expect.poll(async () => (await rows()).map((row) => [row[0], row[1]])).toEqual([
    ["~ changed", "order-1"],
    ["~ changed", "order-2"],
    ["+ added", "order-3"],
  ]);
  await expect.poll(async () => (await rows())[0]).toContain("placed ▸ shipped");

  await press(page, "Shift+A");
  await expect(page).toHaveURL(/b=10/);
  await press(page, "Home");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "0");
  await expect(page.locator("#diff-summary")).toHaveText(/from #4 to #10/);
  await expect(page).toHaveURL(/a=4&b=10&show=diff/);

  await press(page, "d");
  await expect(page.getByLabel("Text in a row")).toBeVisible();
  await expect(page.locator("#diff-summary")).toHaveCount(0);
});

test("the difference between two fixed positions stays while events arrive", async ({ page }) => {
  await page.goto("about:blank");
  await visit(page, "#/views/orders?src=sim:7&a=10&b=60&show=diff");
  const summary = page.locator("#diff-summary");
  await expect(summary).toContainText("from #10 to #60");
  await page.evaluate(() => {
    const seen = ((globalThis as unknown as { seen: number }).seen = 0);
    const grid = document.querySelector(".grid-table tbody");
    if (!grid) throw new Error(`a grid, after ${seen}`);
    new MutationObserver(() => ((globalThis as unknown as { seen: number }).seen += 1)).observe(grid, { childList: true, subtree: true });
  });
  const head = async () => Number(await timeBar(page).getAttribute("aria-valuemax"));
  const before = await head();
  await expect.poll(head).toBeGreaterThan(before + 5);
  expect(await page.evaluate(() => (globalThis as unknown as { seen: number }).seen)).toBe(0);
  await expect(page.getByRole("button", { name: "Compare" })).toHaveAttribute("aria-pressed", "true");
});
