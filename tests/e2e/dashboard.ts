// Functions that all specs share.

import { type BrowserContext, test as base, expect, type Page } from "@playwright/test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { skipMediaOverride } from "./firefox.js";

/**
 * A test that also fails if the page or its worker reports an error, or warns of a reactive read. If a
 * test causes errors on purpose, it names them: `test.use({ expectedErrors: /…/ })`.
 */
export const test = base.extend<{
  expectedErrors: RegExp;
  watchErrors: (context: BrowserContext) => void;
}>({
  browser: async ({ browser, browserName }, use) => {
    if (browserName === "firefox") skipMediaOverride(browser);
    await use(browser);
  },
  // The page itself reports failed requests.
  expectedErrors: [/^Failed to load resource/, { option: true }],
  watchErrors: [
    async ({ context, expectedErrors }, use) => {
      const errors: string[] = [];
      const watch = (watched: BrowserContext) => {
        watched.on("weberror", (error) => errors.push(String(error.error())));
        watched.on("console", (message) => {
          // A debug build of Leptos warns of a signal that is read where no change of it is followed.
          const isReactive = message.type() === "warning" && /reactive/.test(message.text());
          if (message.type() === "error" || isReactive) errors.push(message.text());
        });
      };
      watch(context);
      await use(watch);
      expect([...new Set(errors)].filter((error) => !expectedErrors.test(error))).toEqual([]);
    },
    { auto: true },
  ],
});

/** Opens the dashboard at a place, and waits until a session is open. */
export async function visit(page: Page, place = "#/"): Promise<void> {
  await page.goto(`/${place}`);
  await expect(page.locator(".page, .definitions")).toBeVisible({ timeout: 30_000 });
  await expect(source(page)).not.toHaveText("…", { timeout: 30_000 });
}

/** Returns the bytes of a fixture. */
export function fixture(name: string): Buffer {
  return readFileSync(join(import.meta.dirname, "fixtures", name));
}

/** Chooses a file in the dialog for opening. */
export async function pick(page: Page, name: string, bytes: Buffer): Promise<void> {
  await page.getByTitle("Open a file, an address or the simulation").click();
  const buffer = { name, mimeType: "application/octet-stream", buffer: bytes };
  await page.locator("#file-input").setInputFiles(buffer);
}

/** Opens a fixture, and waits until that is done. */
export async function open(page: Page, name: string): Promise<void> {
  await pick(page, name, fixture(name));
  await expect(source(page)).toHaveText(name);
}

/** Returns the name of the open source in the header. */
export function source(page: Page) {
  return page.locator(".source-name");
}

/** Opens a page by the navigation, or by a search if it is not there. */
export async function go(page: Page, name: string): Promise<void> {
  // Until its module has started, the page has no links and hears no keys.
  await expect(source(page)).toBeAttached();
  const link = page.getByRole("navigation").getByRole("link", { name, exact: true });
  // The status of the node decides between these two names, so their link may come late.
  if (["Cluster", "Server"].includes(name) || (await link.count())) {
    await link.click();
    await expect(page.getByRole("navigation").locator("[aria-current]")).toContainText(name);
    return;
  }
  await page.keyboard.press("Control+k");
  const find = page.getByRole("dialog", { name: "Find" });
  await find.getByRole("searchbox").fill(name);
  await find.getByRole("link", { name: `${name} page`, exact: true }).click();
  await expect(find).toBeHidden();
}

/** Returns what the time bar says about the playhead: live, an event, or that nobody leads. */
export function where(page: Page) {
  return page.locator("#time-where");
}

/** Opens a view by the list of views. */
export async function goToView(page: Page, name: string): Promise<void> {
  await go(page, "Views");
  await page.getByRole("region", { name: "Views", exact: true }).getByRole("link", { name, exact: true }).click();
  await expect(page.locator("#view-digest")).toBeVisible();
}

/** Returns the editor of the definitions. */
export function editor(page: Page) {
  return page.getByLabel("Definitions of the views, in TOML");
}

/** Returns the whole text of the editor, which draws only the lines in sight. */
export async function editorText(page: Page): Promise<string> {
  await expect(page.locator(".cm-content")).toBeVisible();
  return page.locator("everview-editor").evaluate((element) => Reflect.get(element, "value"));
}

/** Gives the open file the definitions of the made-up shop, as a user would, and returns to the same place. */
export async function defineShop(page: Page, timeout = 30_000): Promise<void> {
  const files = ["core/src/orders/views.toml", "sync/src/definitions/any_stream.toml"];
  const text = files.map((file) => readFileSync(join(import.meta.dirname, "../../crates", file), "utf8")).join("\n");
  await expect(page).toHaveURL(/src=/);
  const place = new URL(page.url()).hash;
  await page.evaluate(() => location.assign("#/definitions"));
  await expect.poll(() => editorText(page)).toMatch(/\[views\./);
  await editor(page).fill(text);
  await page.keyboard.press("Control+Enter");
  await expect(page.locator(".definitions-result")).toContainText("applied to every event", { timeout });
  await page.evaluate((hash) => location.assign(hash), place);
  await expect(page.locator(".definitions")).toHaveCount(0);
}

/** Opens the fixture with orders, and defines the views of the made-up shop. */
export async function openShop(page: Page): Promise<void> {
  await open(page, "orders.ndjson");
  await expect(page).toHaveURL(/src=file:orders/);
  await defineShop(page);
}

/** Defines a view `shares` over orders. It divides by zero at #3, so it refuses that event. */
export async function defineShares(page: Page): Promise<void> {
  await page.goto("/#/definitions");
  await editor(page).fill(
    '[views.shares]\nkey = "subject"\n[views.shares.on.OrderPlaced]\nset = { share = "10 / (position - 3)" }\n',
  );
  await page.keyboard.press("Control+Enter");
  await expect(page.locator(".definitions-result")).toContainText("applied to every event");
}

/** Returns the texts of the visible cells, row by row. */
export async function cells(page: Page): Promise<string[][]> {
  const rows = await page.locator(".grid-row").all();
  return Promise.all(rows.map((row) => row.locator("td").allTextContents()));
}

/** Returns the slider of the time bar. */
export function timeBar(page: Page) {
  return page.getByRole("slider", { name: "Position in the log" });
}

/** Presses a key while no control has the focus. */
export async function press(page: Page, key: string): Promise<void> {
  await page.locator("main").focus();
  await page.keyboard.press(key);
}

/** Returns a number of small events as NDJSON. */
export function manyEvents(events: number): Buffer {
  const lines = Array.from(
    { length: events },
    (_, index) =>
      `{"id":"${index}","source":"/m","type":"T${index % 3}","subject":"s${index % 1000}","data":{}}`,
  );
  return Buffer.from(`${lines.join("\n")}\n`);
}

/** Opens the dashboard of a node as another user. */
export async function logIn(page: Page, url: string, key: string): Promise<void> {
  await page.context().clearCookies();
  await page.goto("about:blank");
  await page.goto(url);
  await page.locator("[name=key]").fill(key);
  await page.keyboard.press("Enter");
  await expect(where(page)).toHaveText(/Live/);
}

/** Opens a tab of the simulated cluster, or a part that is folded away below one. */
export async function part(page: Page, name: string): Promise<void> {
  const tab = { "As a table": "Nodes", Conflicts: "Failovers" }[name];
  const tabs = page.getByRole("group", { name: "Parts of the cluster" });
  if (!(await tabs.count())) await go(page, "Cluster");
  await tabs.getByRole("link", { name: tab ?? name }).click();
  await expect(page.locator(".section[aria-current]")).toHaveText(tab ?? name);
  await expect(page.locator(".fold[aria-expanded=true]")).toHaveCount(0);
  if (!tab) return;
  await page.locator(".fold", { hasText: name }).click();
  await expect(page.locator(".fold[aria-expanded=true]")).toHaveText(name);
}
