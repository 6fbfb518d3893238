// The builder edits one view, as SQL or as a declaration. PACKAGE is the folder of the npm package.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";
import { cells, editor, editorText, go, goToView, open, source, visit, where } from "./dashboard.js";
import { paste, tap } from "./firefox.js";
import { host } from "./host.mjs";
import { test } from "./profiles.js";

const ITEMS = `# Items by order.
[views.items]
key = "subject"
on.ItemAdded.add = { n = "data.quantity" }
`;
const TOTAL = `[views.total]
sql = "SELECT SUM(n) AS n FROM items"
`;
const DEFINITIONS = `${ITEMS}\n${TOTAL}`;
const LARGEST = "SELECT MAX(n) AS largest FROM items";

const text = (page: Page) => page.getByLabel("Definition of the view");
const name = (page: Page) => page.getByLabel("Name of the view");
const keep = (page: Page) => page.getByRole("button", { name: /^Keep as/ });
const previewed = (page: Page) => page.getByRole("region", { name: "Rows of your view" }).locator("tbody tr");
const problem = (page: Page) => page.getByRole("main").getByRole("alert").filter({ hasText: /./ });

async function newView(page: Page): Promise<void> {
  await go(page, "Views");
  await page.getByRole("link", { name: "New view" }).click();
  await expect(text(page)).toContainText("[views.");
}

async function showDefinitions(page: Page): Promise<void> {
  await go(page, "Views");
  await page.getByRole("link", { name: "Edit the definitions" }).click();
  await expect(editor(page)).toContainText("views");
}

test.describe("with a file", () => {
  test.use({ hasTouch: true });

  test.beforeEach(async ({ page }) => {
    await visit(page);
    await open(page, "orders.ndjson");
    await expect(page.getByText("Saved in this browser")).toBeVisible();
    await showDefinitions(page);
    await paste(editor(page), DEFINITIONS);
    await page.keyboard.press("Control+Enter");
    await expect(page.locator(".definitions-result")).toContainText("applied to every event");
  });

  test("Keep takes the text that was just typed", { tag: ["@quick", "@firefox"] }, async ({ page }) => {
    await newView(page);
    await paste(text(page), "SELECT nothing FROM items");
    await expect(keep(page)).toBeDisabled();
    await paste(text(page), LARGEST);
    await tap(keep(page));
    await expect.poll(() => cells(page)).toEqual([["10"]]);
    await showDefinitions(page);
    expect(await editorText(page)).toBe(`${DEFINITIONS}\n[views.my_view]\nsql = "${LARGEST}"\n`);
  });

  test("a preview is no view, and its text lasts until it is cancelled", { tag: "@firefox" }, async ({ page }) => {
    await newView(page);
    await name(page).fill("Largest");
    await paste(text(page), LARGEST);
    await expect(previewed(page)).toHaveText(["10"]);
    await page.reload();
    await expect(previewed(page)).toHaveText(["10"]);
    await expect(name(page)).toHaveValue("Largest");

    await tap(page.getByRole("button", { name: /^every event/ }));
    await expect(text(page)).toContainText("[views.largest]");
    await tap(page.getByRole("button", { name: "Bring my text back" }));
    await expect(text(page)).toHaveText(LARGEST);

    await tap(page.getByRole("button", { name: "Cancel", exact: true }));
    await expect(page.getByRole("main").getByRole("rowheader")).toHaveText(["items", "total"]);
    await expect(page).toHaveURL(/#\/views/);
    await page.reload();
    await expect(page.getByRole("main").getByRole("rowheader")).toHaveText(["items", "total"]);
    await newView(page);
    await expect(name(page)).toHaveValue("");
  });

  test("mistakes follow the typing, at their place in the text", async ({ page }) => {
    await newView(page);
    await paste(text(page), '[views.mine]\nkey = "subject\non.OrderPaid.add = { n = "1" }');
    await expect(problem(page)).toHaveText(/^Line 2, column 15: /);
    await expect(name(page)).toHaveValue("mine");
    await paste(text(page), "SELECT n,\n  cents FROM items");
    await expect(problem(page)).toHaveText(/^Line 2, column 3: no column `cents`/);
    await expect(text(page).locator(".cm-lintRange-error")).toHaveText("cents");
    await expect(text(page).getByText("FROM", { exact: true })).toHaveCSS("font-weight", "600");
    await paste(text(page), `${LARGEST} WHERE n < 1`);
    await page.keyboard.type("0");
    await expect(previewed(page)).toHaveText(["2"]);
    await expect(problem(page)).toHaveCount(0);

    await name(page).fill("Total");
    await expect(problem(page)).toHaveText(/“total” is taken/);
    await expect(keep(page)).toBeDisabled();
    expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
  });

  test("a view is changed by itself, and the others stay as they are written", async ({ page }) => {
    await goToView(page, "total");
    await page.getByRole("link", { name: "Change this view" }).click();
    await expect(text(page)).toHaveText("SELECT SUM(n) AS n FROM items");
    await page.getByRole("button", { name: "Cancel", exact: true }).click();

    await goToView(page, "items");
    await page.getByRole("link", { name: "Change this view" }).click();
    await expect(previewed(page)).toHaveCount(3);
    expect(await editorText(page)).toBe(ITEMS);
    await name(page).fill("things");
    await expect(problem(page)).toHaveText(/view `total`.*no view `items`/);
    await paste(text(page), ITEMS.replace("data.quantity", "1"));
    await keep(page).click();
    await expect.poll(async () => (await cells(page)).map(([, n]) => n)).toEqual(["1", "1", "1"]);
    await showDefinitions(page);
    expect(await editorText(page)).toBe(DEFINITIONS.replace("data.quantity", "1"));
  });

  test("a view is built in a what-if, and goes on after its end", async ({ page }) => {
    await page.goto("/#/streams?src=file:orders.ndjson&event=9");
    await page.getByText("What if…", { exact: true }).click();
    await page.locator("#drawer").getByRole("button", { name: "Replay without it" }).click();
    await expect(where(page)).toContainText("What if");
    await newView(page);
    await paste(text(page), LARGEST);
    await expect(previewed(page)).toHaveText(["2"]);
    await keep(page).click();
    await expect(page.getByRole("heading", { level: 1 })).toContainText("My view");
    await expect(where(page)).toContainText("What if");

    await page.getByRole("link", { name: "Change this view" }).click();
    await expect(previewed(page)).toHaveText(["2"]);
    await page.getByRole("button", { name: "Discard" }).click();
    await expect(previewed(page)).toHaveText(["10"]);
  });
});

test("a page gets a view over its reducer, which lives in its code", async ({ page, baseURL }) => {
  const files = host(process.env.PACKAGE ?? join(import.meta.dirname, "../../target/npm/everview"));
  const server = createServer((request, response) => {
    if (/\.(js|wasm|bundle)$/.test(request.url ?? "")) return files.emit("request", request, response);
    response.writeHead(200, { "Content-Type": "text/html" }).end("<!doctype html><title>Shop</title>");
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  await page.evaluate(async (dashboard) => {
    const load = (name: string) => import(`/${name}.js`);
    const [{ Everview }, { projection }, { inspect }] = await Promise.all(["everview", "app", "devtools"].map(load));
    const carts = projection({
      key: (event: { subject: string }) => event.subject,
      evolve: (cart: { n: number } | null) => ({ n: (cart?.n ?? 0) + 1 }),
      columns: ["n"],
    });
    const items = { key: "subject", on: { Added: { add: { n: "data.count" } } } };
    const db = await Everview.open({ views: { items, carts } });
    await db.add([3, 4].map((count) => ({ type: "Added", subject: "a", data: { count } })));
    inspect(db, { dashboard });
  }, baseURL);
  const opened = page.context().waitForEvent("page");
  await page.getByRole("button", { name: "Everview", exact: true }).click();
  const dashboard = await opened;
  await expect(source(dashboard)).toContainText("127.0.0.1", { timeout: 30_000 });

  await newView(dashboard);
  await text(dashboard).fill("SELECT n FROM carts");
  await name(dashboard).fill("carts");
  await expect(problem(dashboard)).toHaveText(/“carts” is taken/);
  await name(dashboard).fill("mine");
  await keep(dashboard).click();
  // A cell of a live page begins with what the last event added to it.
  await expect(dashboard.locator(".grid-row td")).toHaveText([/^(\+1)?2$/]);

  await goToView(dashboard, "items");
  await dashboard.getByRole("link", { name: "Change this view" }).click();
  await expect(text(dashboard)).toContainText('add = { n = "data.count" }');
  await text(dashboard).fill((await editorText(dashboard)).replace("data.count", "data.count * 2"));
  await keep(dashboard).click();
  await expect(dashboard.locator(".grid-row td")).toHaveText(["a", /^(\+8)?14$/]);

  // Both changes are in the page's workspace.
  await expect(dashboard).toHaveURL(/#\/views\/items/);
  await dashboard.reload();
  await expect(dashboard.locator(".grid-row td")).toHaveText(["a", /^(\+8)?14$/], { timeout: 30_000 });
  await dashboard.getByRole("link", { name: "Change this view" }).click();
  await expect(dashboard).not.toHaveURL(/#\/views\/items/);
  await dashboard.reload();
  await expect(text(dashboard)).toContainText("data.count * 2", { timeout: 30_000 });
  await goToView(dashboard, "mine");

  await goToView(dashboard, "carts");
  await dashboard.getByRole("link", { name: "Change this view" }).click();
  await expect(dashboard.getByRole("main")).toContainText("This view lives in the application’s code");
  server.close();
});
