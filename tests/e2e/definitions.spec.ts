import { expect, type Page } from "@playwright/test";
import { editor, editorText, go, goToView, manyEvents, open, pick, source, test, visit } from "./dashboard.js";

/** Returns the definition of a view that is slow to fold. */
const slow = (columns: number) => {
  const value = "length(replace(replace(subject || source || type, 's', 'xy'), 'y', 'zzz'))";
  const set = Array.from({ length: columns }, (_, at) => `c${at} = "${value} + ${at}"`);
  return `[views.slow]\nkey = "subject"\n[views.slow.on."*"]\nset = { ${set.join(", ")} }\n`;
};

const result = (page: Page) => page.locator(".definitions-result");
const building = (page: Page) => page.getByRole("group", { name: "Building the views" });

/** Opens many events, and begins to build a slow view. */
async function buildForLong(page: Page): Promise<void> {
  await visit(page);
  await pick(page, "many.ndjson", manyEvents(100_000));
  await expect(source(page)).toHaveText("many.ndjson");
  await expect(page.getByRole("group", { name: "Opening a file" })).toHaveCount(0);
  await go(page, "Views");
  await page.getByRole("link", { name: "Edit the definitions" }).click();
  await expect.poll(() => editorText(page)).toMatch(/\[views\./);
  await editor(page).fill(slow(400));
  await page.getByRole("button", { name: "Apply" }).click();
  await expect(building(page)).toBeVisible();
}

test("while views are built, the progress and the previous views are shown", async ({ page }) => {
  await buildForLong(page);
  await expect(page.getByText("The previous views are shown until it is done.")).toBeVisible();
  await expect(building(page)).toContainText(/^[\d,]+ of 100,000 events/);
  const bar = building(page).getByRole("progressbar", { name: "Built so far" });
  await expect.poll(async () => Number(await bar.getAttribute("value"))).toBeGreaterThan(0);
  await go(page, "Views");
  const names = page.getByRole("main").locator("tbody").getByRole("link");
  await expect(names).not.toHaveText([]);
  await expect(page.getByRole("main").getByRole("link", { name: "slow", exact: true })).toHaveCount(0);
});

test("building views can be cancelled", async ({ page }) => {
  await buildForLong(page);
  await building(page).getByRole("button", { name: "Cancel" }).click();
  await expect(building(page)).toHaveCount(0);
  await expect(page.getByText("Cancelled; the views have not changed.")).toBeVisible();
  await expect.poll(() => editorText(page), "what was written stays").toMatch(/^\[views\.slow\]/);
  await page.getByRole("button", { name: "Discard draft" }).click();
  await expect.poll(() => editorText(page)).not.toMatch(/slow/);
  await go(page, "Views");
  await expect(page.getByRole("main").getByRole("link", { name: "slow", exact: true })).toHaveCount(0);
});

test("the previous views can be restored, and the later ones again", async ({ page }) => {
  await visit(page);
  await open(page, "orders.ndjson");
  await page.goto("/#/definitions");
  await expect.poll(() => editorText(page)).toMatch(/views\.records/);
  const back = page.getByRole("button", { name: "Restore the previous views" });
  await expect(back).toHaveCount(0);
  await editor(page).fill('[views.pieces]\nkey = "data.sku"\n[views.pieces.on.ItemAdded]\nadd = { pieces = "data.quantity" }\n');
  await page.getByRole("button", { name: "Apply" }).click();
  await expect(result(page)).toContainText("applied to every event");
  await goToView(page, "pieces");
  await expect(page.locator(".grid-row")).toHaveText([/^cup1$/, /^tea12$/]);

  await page.goto("/#/definitions");
  await back.click();
  await expect.poll(() => editorText(page)).toMatch(/views\.records/);
  await expect(result(page)).toContainText("applied to every event");
  await goToView(page, "streams");
  await expect(page.locator(".grid-row")).toHaveCount(3);

  await page.goto("/#/definitions");
  await back.click();
  await expect.poll(() => editorText(page)).toMatch(/^\[views\.pieces\]/);
});
