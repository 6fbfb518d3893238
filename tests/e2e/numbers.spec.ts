// No log is special, and no number misleads.

import { expect, type Page } from "@playwright/test";
import { cells, editor, editorText, go, goToView, open, pick, source, test, visit } from "./dashboard.js";

test.use({ hasTouch: true });
test.beforeEach(async ({ page }) => visit(page));

const tiles = (page: Page) => page.locator(".tile");
const tile = (page: Page, title: string) =>
  page.locator(".tile", { has: page.getByRole("heading", { name: title, exact: true }) });
const confirm = (page: Page) => page.getByRole("button", { name: "Read the file like this" }).tap();
const hour = (hours: number) => new Date(Date.UTC(2026, 0, 1, hours)).toISOString();

/** Returns a CSV file with a row for each number from `first` up to `end`. */
function table(header: string, first: number, end: number, row: (number: number) => string): Buffer {
  return Buffer.from([header, ...Array.from({ length: end - first }, (_, at) => row(first + at))].join("\n"));
}

test("only the example has the views and the currency of the shop", { tag: "@quick" }, async ({ page }) => {
  await page.getByRole("button", { name: "Try one" }).tap();
  await expect(source(page)).toHaveText("example-orders.ndjson", { timeout: 30_000 });
  await expect(tile(page, "Revenue")).toContainText(/€[\d,]+\.\d\d/);
  await expect(tile(page, "Top customers")).toContainText("€");

  await open(page, "orders.ndjson");
  await expect(tiles(page).first()).toContainText(/Records.*10$/);
  await expect(page.getByRole("main")).not.toContainText("€");
  await go(page, "Views");
  await expect(page.getByRole("main")).toContainText("events_by_type");
  await expect(page.getByRole("main")).not.toContainText("revenue_by_region");
});

test("files that overlap add each event once, and one that is left out is no failure", async ({ page }) => {
  const steps = ["opened", "assigned", "commented", "closed", "reopened"];
  const row = (id: number) => `e${id},${hour(id)},${["ann", "bo", "cy"][id % 3]},${steps[id % 5]}`;
  const files = {
    "a.csv": table("id,when,who,what", 0, 350, row),
    "b.csv": table("id,when,who,what", 300, 600, row),
    "c.pdf": Buffer.from("%PDF-1.7"),
  };
  await source(page).tap();
  await page
    .locator("#file-input")
    .setInputFiles(Object.entries(files).map(([name, buffer]) => ({ name, buffer, mimeType: "text/plain" })));
  await expect(page.getByRole("dialog", { name: "Which field is which?" }).getByLabel(/^Type/)).toHaveValue("what");
  await confirm(page);

  await expect(tiles(page).first()).toContainText(/Records.*600$/);
  await expect(page.getByRole("alert")).toContainText(/opened in part.*c\.pdf was left out/);
  await expect(page.getByRole("alert")).not.toContainText("failed");
  await expect(page.locator("#log-facts")).toContainText("50 repeated and counted once");
});

test("yen and dollars are totalled apart", { tag: "@quick" }, async ({ page }) => {
  const row = (at: number) => `${hour(at * 24)},${["JPY,7400", "USD,76.50"][at % 2]}`;
  await pick(page, "sales.csv", table("date,currency,revenue", 0, 12, row));
  await confirm(page);

  await expect(tile(page, "Revenue in JPY")).toContainText("44,400");
  await expect(tile(page, "Revenue in USD")).toContainText("$459.00");
  await expect(page.getByRole("main")).not.toContainText("44,859");
  await expect(page.getByLabel("Measure").getByRole("option", { name: /revenue$/ })).toHaveCount(0);
});

test("Why begins with the refund that explains a sum", async ({ page }) => {
  const row = (at: number) => `${hour(at)},${at === 17 ? "-99999.99" : 1 + ((at * 7) % 11)}`;
  await pick(page, "bank.csv", table("time,amount", 0, 60, row));
  await confirm(page);
  await tile(page, "Amount").locator(".tile-value").tap();
  await expect(page.locator("#why-contributions li").first()).toContainText(/[−-]99,999\.99/);
});

test("a search finds a text that JSON has escaped, in events and in rows", async ({ page }) => {
  const line = (id: number, city: string) =>
    `{"id":"${id}","source":"/s","type":"Moved","subject":"s${id}","data":{"city":"${city}","via":["${city}"]}}\n`;
  await pick(page, "moves.ndjson", Buffer.from(line(1, "Z\\u00fcrich") + line(2, "Bern")));
  await expect(source(page)).toHaveText("moves.ndjson");
  await go(page, "Events");
  await page.getByLabel("Text in the event").fill("zürich");
  await expect(page.locator(".search")).toHaveText("1 of 2 match");
  await expect(page.locator(".grid-row")).toHaveText([/city Zürich · via \["Zürich"\]/]);

  await go(page, "Definitions");
  await expect.poll(() => editorText(page)).toMatch(/\[views\./);
  await editor(page).fill('[views.routes]\nkey = "subject"\non.Moved.set.via = "data.via"\n');
  await page.keyboard.press("Control+Enter");
  await expect(page.locator(".definitions-result")).toContainText("applied to every event");
  await goToView(page, "routes");
  await page.getByPlaceholder("Find in the rows").fill("Zürich");
  await expect.poll(async () => (await cells(page)).map(([key]) => key)).toEqual(["s1"]);
});
