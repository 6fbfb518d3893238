// A change of the definitions is a draft, a replay and a version. EVERVIEW is the server's command.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";
import { event, Server } from "../../crates/wasm/npm/test/server.mjs";
import { editor, editorText, go, source, test } from "./dashboard.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");

const VIEWS = `[views.orders]
key = "subject"
[views.orders.on.OrderPlaced]
set = { region = "data.region" }
[views.orders.on.ItemAdded]
add = { items = "data.quantity" }

[views.by_region]
sql = "SELECT region, SUM(items) AS items FROM orders GROUP BY region"
`;
const MENDED = "CASE WHEN data.quantity = 'two' THEN 2 ELSE data.quantity END";

const result = (page: Page) => page.locator(".definitions-result");
const versions = (page: Page) => page.getByRole("region", { name: "Versions" }).getByRole("row");
const publish = (page: Page) => page.getByRole("button", { name: /^Publish/ });

let folder: string;
let server: Server;
let keys: Record<string, string>;

function ask(path: string, options: RequestInit = {}): Promise<Response> {
  const headers = { authorization: `Bearer ${keys.bo}`, "content-type": "application/json" };
  return fetch(`${server.url}${path}`, { headers, ...options });
}

/** Opens the page that the node serves, with the key of a user. */
async function enter(page: Page, user: string, place: string): Promise<void> {
  await page.setExtraHTTPHeaders({ authorization: `Bearer ${keys[user]}` });
  await page.goto(`${server.url}/${place}`);
  await expect(source(page)).toHaveText(new URL(server.url).host, { timeout: 30_000 });
}

test.beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "everview-"));
  const [views, access] = [join(folder, "views.toml"), join(folder, "access.toml")];
  writeFileSync(views, VIEWS);
  writeFileSync(access, "");
  const key = (name: string, role: string) =>
    execFileSync(`${process.env.EVERVIEW}`, ["key", name, "--role", role], { cwd: folder, stdio: "pipe" });
  const roles = Object.entries({ ann: "operator", bo: "operator", vi: "viewer" });
  keys = Object.fromEntries(roles.map(([name, role]) => [name, `${key(name, role)}`.trim()]));
  server = await new Server("--views", views, "--access", access).start();
  const events = [
    event("1", "OrderPlaced", "o-1", { region: "north" }),
    event("2", "ItemAdded", "o-1", { quantity: 1 }),
    event("3", "ItemAdded", "o-1", { quantity: "two", price: 450 }),
  ];
  expect((await ask("/events", { method: "POST", body: JSON.stringify(events) })).status).toBe(201);
});

test.afterEach(async () => {
  await server.end();
  rmSync(folder, { recursive: true });
});

test("a refused event is repaired and published in four choices and the edit", { tag: "@quick" }, async ({ page }) => {
  await page.addInitScript(() => {
    const counted = { clicks: 0 };
    Object.assign(window, { counted });
    addEventListener("click", (event) => (counted.clicks += event.isTrusted ? 1 : 0), true);
  });
  const loaded: string[] = [];
  page.on("request", (request) => loaded.push(request.url()));
  await enter(page, "ann", "#/views/orders");
  const repair = page.getByRole("link", { name: /^Repair event/ });
  await expect(repair).toBeVisible();
  expect(loaded.filter((url) => url.includes("editor"))).toEqual([]);

  await repair.click();
  const cause = page.getByRole("region", { name: "The refused event" });
  await expect(cause.locator(".code-read")).toHaveText('"two"');
  await expect(cause).toContainText(/Version 1\s*refuses it/);
  await expect(editor(page).locator(".cm-lintRange-info")).toHaveText("data.quantity");
  await editor(page).fill(VIEWS.replace("data.quantity", MENDED));
  await expect(result(page)).toContainText("1 refused event is repaired. 2 rows differ.");
  await expect(page.getByRole("table", { name: "Cells that differ" })).toContainText(/o-1\s*items\s*1\s*\+2\s*3/);
  await expect(cause).toContainText(/The draft\s*takes it: items \+2/);
  expect(await (await ask("/definitions")).text()).toBe(VIEWS);
  await page.getByLabel("What changed").click();
  await page.keyboard.type("Read “two” as 2");
  await page.getByRole("button", { name: "Publish as version 2" }).click();

  await expect(result(page)).toContainText("Version 2 is in use.");
  await expect(versions(page).first()).toContainText(/2\s*Read “two” as 2\s*ann.*In use/);
  expect((await (await ask("/views/by_region")).json()).rows).toEqual([{ region: "north", items: 3 }]);
  expect(await page.evaluate(() => Reflect.get(window, "counted").clicks)).toBeLessThanOrEqual(4);
});

test("a draft outlasts a reload, and is carried over to a version that came meanwhile", async ({ page }) => {
  await enter(page, "ann", "#/definitions");
  await editor(page).fill(VIEWS.replace("data.quantity", MENDED));
  await expect(page.getByText("Draft, only in this tab")).toBeVisible();
  await page.reload();
  await expect(page.getByText("1 line added, 1 removed")).toBeVisible();

  const other = `${VIEWS}\n[views.all]\nsql = "SELECT COUNT(*) AS orders FROM orders"\n`;
  await ask("/definitions?reason=Count", { method: "PUT", body: other });
  await expect(page.getByText("Version 2 came after your draft began, from bo: “Count”.")).toBeVisible();
  await expect(publish(page)).toHaveCount(0);
  await page.getByRole("button", { name: "Carry my changes over to version 2" }).click();
  await expect(result(page)).toContainText("1 refused event is repaired.");
  await publish(page).click();

  await expect(versions(page).first()).toContainText("Repair 1 refused event. Change orders");
  expect(await (await ask("/definitions")).text()).toBe(other.replace("data.quantity", MENDED));
});

test("rolling back shows its differences, and makes a new version", async ({ page }) => {
  await ask("/definitions", { method: "PUT", body: VIEWS.replace("data.quantity", MENDED) });
  await enter(page, "ann", "#/definitions");
  await page.getByRole("button", { name: "Roll back to version 1" }).click();
  await expect(result(page)).toContainText("1 event is newly refused. 2 rows differ.");
  for (const [colorScheme, width] of [
    ["light", 1440],
    ["dark", 390],
  ] as const) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    await page.setViewportSize({ width, height: 900 });
    const { violations } = await new AxeBuilder({ page }).analyze();
    expect(violations.map(({ id, nodes }) => `${id}: ${nodes.map((node) => node.html)}`)).toEqual([]);
    expect(await page.locator("main").evaluate((main) => main.scrollWidth)).toBeLessThanOrEqual(width);
  }
  await page.getByRole("button", { name: "Publish as version 3" }).click();
  await expect(versions(page).first()).toContainText("Roll back to version 1");
  expect(await (await ask("/definitions")).text()).toBe(VIEWS);
});

test("a viewer sees the same result, from the node while the tab lacks the log", async ({ page, context }) => {
  await ask("/definitions", { method: "PUT", body: `# Orders\n${VIEWS}` });
  await context.route(/\/events(\?|$)/, () => {});
  await enter(page, "vi", "#/definitions");
  const replayed = page.waitForRequest((request) => Boolean(request.postData()?.includes(MENDED)));
  await editor(page).fill(VIEWS.replace("data.quantity", MENDED));

  expect((await replayed).url()).toContain("/definitions/dry-run");
  await expect(result(page)).toContainText("1 refused event is repaired. 2 rows differ.");
  await expect(page.getByText("Only an operator can publish")).toBeVisible();
  await expect(versions(page)).toHaveCount(2);
  await expect(page.getByRole("button", { name: /^(Publish|Roll back)/ })).toHaveCount(0);
  await editor(page).fill(VIEWS.replace("SUM(items)", "SUM(itmes)"));
  await expect(result(page)).toContainText("Line 9, column 27");
});

test("the editor completes names, colours SQL and marks a mistake at its place", async ({ page }) => {
  await enter(page, "ann", "#/definitions");
  await expect(result(page)).toContainText("1 event is refused.");
  const complete = async (typed: string, name: string) => {
    await page.keyboard.type(typed);
    await page.getByRole("option", { name: new RegExp(`^${name}`) }).click();
  };
  await editor(page).focus();
  await page.keyboard.press("Control+End");
  await complete('[views.x]\nkey = "subj', "subject");
  await complete('"\n[views.x.on.Item', "ItemAdded");
  await complete(']\nset = { p = "coal', "coalesce");
  await complete("data.pr", "data.price");
  await complete(', 0)" }\n[views.y]\nsql = "SELECT * FROM by_', "by_region");
  await complete(" WHERE reg", "region");
  await page.keyboard.type(' = nort"');

  expect((await editorText(page)).slice(VIEWS.length)).toBe(`[views.x]
key = "subject"
[views.x.on.ItemAdded]
set = { p = "coalesce(data.price, 0)" }
[views.y]
sql = "SELECT * FROM by_region WHERE region = nort"`);
  await expect(result(page)).toContainText("Line 15, column 47");
  await expect(editor(page).locator(".cm-lintRange-error")).toHaveText("nort");
  await expect(editor(page).getByText("WHERE", { exact: true })).toHaveCSS("font-weight", "600");
  await expect(publish(page)).toBeDisabled();
});

test("on a server, keeping a built view opens it as a draft", async ({ page }) => {
  await enter(page, "ann", "#/build");
  await page.getByRole("button", { name: /^Keep as “\w/ }).click();
  await expect(result(page)).toContainText("1 view is added.");
  await expect(page.getByText("Draft, only in this tab")).toBeVisible();
  await go(page, "Views");
  await expect(page.getByRole("main").locator("tbody tr")).toHaveCount(2);

  await page.getByRole("link", { name: "by_region", exact: true }).click();
  await page.getByRole("link", { name: "Change this view" }).click();
  await page.getByLabel("Definition of the view").fill("SELECT region FROM orders");
  await page.getByRole("button", { name: "Keep as “by region”" }).click();
  await expect(page.getByText("Draft, only in this tab")).toBeVisible();
  expect(await editorText(page)).toContain(`${VIEWS.replace(/SELECT.*region/, "SELECT region FROM orders")}\n[views.`);
});

test("a change to an application's views warns that pages lack it, and is offered as its source", async ({ page }) => {
  const orders = (items: string) => ({ key: "subject", on: { ItemAdded: { set: { items } } } });
  const views = { orders: orders("data.quantity"), all: { sql: "SELECT COUNT(*) AS orders FROM orders" } };
  await ask("/app", { method: "PUT", body: `export default ${JSON.stringify({ views })}` });
  await enter(page, "ann", "#/definitions");
  await expect(editor(page)).toContainText("COUNT(*)");
  await editor(page).fill((await editorText(page)).replace("data.quantity", "data.price"));
  await expect(page.locator("#misspelt")).toContainText("its next build undoes this change");
  await publish(page).click();

  await expect(result(page)).toContainText("Pages keep the views of their bundle");
  const text = await page.getByRole("group", { name: "The changed parts" }).textContent();
  expect(runInNewContext(`JSON.stringify({${text}})`)).toBe(
    JSON.stringify({ views: { orders: orders("data.price") } }),
  );
});
