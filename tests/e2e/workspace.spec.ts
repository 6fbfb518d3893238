// A person's work outlasts newer files, other tabs, the cache and earlier releases. EVERVIEW is the server's command.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";
import { event, Server } from "../../crates/wasm/npm/test/server.mjs";
import {
  cells,
  editor,
  editorText,
  go,
  goToView,
  manyEvents,
  pick,
  press,
  source,
  timeBar,
  visit,
} from "./dashboard.js";
import { paste, tap } from "./firefox.js";
import { test } from "./profiles.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");

const MAPPING = "Which field is which?";
const MISFIT = "These events do not fit your views";

/** Returns a CSV file with a sale of 10, 20, 30… on each day, in three shops. */
function sales(days: number, header = "time,type,shop,amount"): Buffer {
  const row = (day: number) =>
    `2026-03-${`${day + 1}`.padStart(2, "0")}T10:00:00Z,sale,shop-${day % 3},${(day + 1) * 10}`;
  return Buffer.from(`${header}\n${Array.from({ length: days }, (_, day) => row(day)).join("\n")}\n`);
}

const list = (page: Page) => page.getByRole("region", { name: "Workspaces" });
const tile = (page: Page, name: string) => page.locator(".tile").getByRole("heading", { name, exact: true });
const toBoard = (page: Page) => page.getByRole("navigation").getByRole("link").first().click();

async function expectSaved(page: Page): Promise<void> {
  await go(page, "Settings");
  await expect(page.getByText("Saved in this browser")).toBeVisible();
}

/** Opens `sales.csv`, with its shops as the streams. */
async function openSales(page: Page): Promise<void> {
  await visit(page);
  await pick(page, "sales.csv", sales(6));
  const dialog = page.getByRole("dialog", { name: MAPPING });
  await dialog.getByLabel(/^Stream/).selectOption("shop");
  await dialog.getByRole("button", { name: "Read the file like this" }).click();
  await expect(source(page)).toHaveText("sales.csv");
  await expect(page).toHaveURL(/src=file:sales/);
}

/** Adds a declaration to the draft of the definitions. */
async function draftView(page: Page, declaration: string): Promise<void> {
  await page.bringToFront();
  await expect.poll(() => editorText(page)).toContain("[views.");
  const text = `${await editorText(page)}\n${declaration}`;
  await paste(editor(page), text);
  expect(await editorText(page)).toBe(text);
}

async function addView(page: Page, name: string, key = "subject", value = "data.amount"): Promise<void> {
  await go(page, "Views");
  await page.getByRole("link", { name: "Edit the definitions" }).click();
  await draftView(page, `[views.${name}]\nkey = "${key}"\non."*".add = { sum = "${value}" }\n`);
  await page.getByRole("button", { name: "Apply" }).click();
  await expect(page.getByText("applied to every event")).toBeVisible();
}

async function addTile(page: Page, title: string): Promise<void> {
  await page.bringToFront();
  await page.getByRole("button", { name: "Add tile" }).click();
  const menu = page.getByRole("dialog", { name: "Menu of the tile" });
  await menu.getByLabel("Title").fill(title);
  await menu.getByLabel("Title").dispatchEvent("change");
  await expect(tile(page, title)).toBeVisible();
  await menu.getByRole("button", { name: "Save on the board" }).click();
  await expect(page.locator(".board-saved")).toHaveText("Saved in the workspace");
}

async function addBookmark(page: Page, position: number): Promise<void> {
  await page.bringToFront();
  await press(page, "Home");
  for (let step = 0; step < position; step += 1) await page.keyboard.press(".");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", `${position}`);
  await press(page, "b");
  await expect(page).toHaveURL(new RegExp(`bookmark=${position}`));
  await press(page, "End");
}

/** Checks the sums of a view, row by row. */
async function expectSums(page: Page, view: string, sums: string[]): Promise<void> {
  await goToView(page, view);
  await expect.poll(async () => (await cells(page)).map((row) => row.at(-1))).toEqual(sums);
}

test.describe("workspaces", { tag: "@firefox" }, () => {
  test("a newer file gets the mapping, views, board and bookmarks", { tag: "@quick" }, async ({ page }) => {
    await openSales(page);
    await addView(page, "takings");
    await toBoard(page);
    await addTile(page, "Mine");
    await addBookmark(page, 2);
    await visit(page, "#/?src=sim:42");
    await expect(list(page)).toContainText("1 mapping, 4 views, 1 board, 1 bookmark");

    await pick(page, "sales.csv", sales(9));
    await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "9");
    await expect(tile(page, "Mine")).toBeVisible();
    await expect(page).toHaveURL(/bookmark=2/);
    await expectSums(page, "takings", ["120", "150", "180"]);
  });

  test("a file that does not fit asks, and nothing is lost meanwhile", async ({ page }) => {
    await openSales(page);
    await addView(page, "takings");
    await pick(page, "sales.csv", sales(9, "time,type,store,amount"));
    await expect(page.getByRole("dialog", { name: MAPPING })).toContainText("sales.csv lacks “shop”");
    await page.getByRole("dialog", { name: MAPPING }).getByRole("button", { name: "Cancel" }).click();

    const renamed = sales(9, "time,type,shop,total");
    const question = page.getByRole("dialog", { name: MISFIT });
    await pick(page, "sales.csv", renamed);
    await expect(question).toContainText("view `takings` reads `data.amount`, which no event has");
    await page.reload();
    await expectSums(page, "takings", ["50", "70", "90"]);

    await pick(page, "sales.csv", renamed);
    await question.getByRole("button", { name: "Open in a new workspace" }).click();
    await expect(source(page)).toHaveText("sales.csv (2)");
    await expectSaved(page);
    await list(page).getByRole("link", { name: "sales.csv", exact: true }).click();
    await expect(source(page)).toHaveText("sales.csv");
    await expectSums(page, "takings", ["50", "70", "90"]);

    await pick(page, "sales.csv", renamed);
    await question.getByRole("button", { name: "Use my views anyway" }).click();
    await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "9");
    await expectSaved(page);
    await pick(page, "sales.csv", sales(3));
    await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "3");
    await expectSums(page, "takings", ["10", "20", "30"]);
  });

  test("two tabs keep a view, a tile and a bookmark each", async ({ page, context }) => {
    test.slow();
    await openSales(page);
    await expectSaved(page);
    const other = await context.newPage();
    await visit(other, "#/?src=file:sales.csv");
    await addView(page, "first");
    await addView(other, "second", "type");
    await Promise.all([page, other].map(toBoard));
    await addTile(page, "One");
    await addTile(other, "Two");
    await addBookmark(page, 1);
    await addBookmark(other, 3);
    await expectSaved(page);
    await expectSaved(other);

    for (const tab of [page, other]) {
      await tab.reload();
      await expectSums(tab, "first", ["50", "70", "90"]);
      await expectSums(tab, "second", ["210"]);
      await toBoard(tab);
      await expect(tile(tab, "One")).toBeVisible();
      await expect(tile(tab, "Two")).toBeVisible();
      await expect(tab).toHaveURL(/bookmark=1.*bookmark=3/);
    }
  });

  test("two tabs that keep other views of one name both keep theirs", async ({ page, context }) => {
    await openSales(page);
    await expectSaved(page);
    const other = await context.newPage();
    await visit(other, "#/definitions?src=file:sales.csv");
    await draftView(other, '[views.sums]\nkey = "type"\non."*".add = { sum = "1" }\n');
    await addView(page, "sums");
    await expectSaved(page);
    await other.bringToFront();
    await other.getByRole("button", { name: "Apply" }).click();
    await expect(other.locator(".notices")).toContainText("Your version is “sums_2”");
    await expectSums(other, "sums", ["50", "70", "90"]);
    await expectSums(other, "sums_2", ["6"]);
  });

  test("only events are evicted, the least recently used first", async ({ page }) => {
    test.slow();
    const drop = async (...numbers: number[]) => {
      for (const number of numbers) {
        await pick(page, `${number}.ndjson`, manyEvents(3));
        await expect(source(page)).toHaveText(`${number}.ndjson`);
        await expectSaved(page);
      }
    };
    const link = (name: string) => list(page).getByRole("link", { name, exact: true });
    await openSales(page);
    await addView(page, "takings");
    await drop(1, 2, 3, 4, 5, 6, 7, 8, 9);
    await link("sales.csv").click();
    await expect(source(page)).toHaveText("sales.csv");
    await drop(10);
    await expect(link("1.ndjson")).toBeHidden();
    await expect(link("sales.csv")).toBeVisible();

    await drop(11, 12, 13, 14, 15, 16, 17, 18, 19);
    await visit(page, "#/?src=sim:42");
    const file = { name: "export.csv", mimeType: "text/csv", buffer: sales(3) };
    await list(page).getByLabel("Choose the file of sales.csv").setInputFiles(file);
    await expect(source(page)).toHaveText("sales.csv");
    await expectSums(page, "takings", ["10", "20", "30"]);
  });

  test("the start page lists the workspaces after a restart", async ({ restart }) => {
    test.slow();
    const page = await restart();
    await openSales(page);
    await addView(page, "takings");
    await expectSaved(page);

    const next = await restart();
    await visit(next);
    await list(next).getByRole("link", { name: "sales.csv" }).click();
    await expect(source(next)).toHaveText("sales.csv");
    await expectSums(next, "takings", ["50", "70", "90"]);
  });

  test("the simulation and an address have workspaces too", async ({ page, context }) => {
    test.slow();
    await visit(page);
    await addView(page, "counted", "type", "1");
    await expectSaved(page);
    await page.reload();
    await goToView(page, "counted");

    await context.route("**/feed.ndjson", (route) => route.fulfill({ body: manyEvents(6) }));
    await visit(page, `#/?src=${new URL("/feed.ndjson", page.url())}`);
    await expect(source(page)).toHaveText("feed.ndjson");
    await addView(page, "kinds", "type", "1");
    await toBoard(page);
    await addTile(page, "Mine");
    await page.reload();
    await expect(tile(page, "Mine")).toBeVisible();
    await expectSums(page, "kinds", ["2", "2", "2"]);
  });

  for (const form of ["encrypted", "plain"]) {
    test(`a session of an earlier release opens whole, and outlasts its events (${form})`, async ({ page }) => {
      await visit(page);
      await expect(page.getByRole("heading", { name: "Open my events" })).toBeVisible();
      await storeEarlierSession(page, form === "encrypted");
      await page.goto("about:blank");
      await visit(page);
      await list(page).getByRole("link", { name: "sales.csv" }).click();
      await expect(tile(page, "My tile")).toBeVisible();
      await expectSums(page, "takings", ["220", "260", "300"]);

      // Those releases stored no mapping.
      await pick(page, "sales.csv", sales(3));
      await page
        .getByRole("dialog", { name: MAPPING })
        .getByLabel(/^Stream/)
        .selectOption("shop");
      await page.getByRole("button", { name: "Read the file like this" }).click();
      await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "3");
      await expectSaved(page);
      await page.reload();
      await expectSums(page, "takings", ["10", "20", "30"]);
      await toBoard(page);
      await expect(tile(page, "My tile")).toBeVisible();
    });
  }
});

/** Writes the files of a session as releases up to 26a20ce8 did. The first of them encrypted nothing. */
async function storeEarlierSession(page: Page, isEncrypted: boolean): Promise<void> {
  const read = (name: string) => ({
    name,
    bytes: [...readFileSync(join(import.meta.dirname, "../fixtures/released/26a20ce8/dashboard", name))],
  });
  await go(page, "Settings");
  // The worker has made its key by then.
  await expect(page.getByText("sources are cached")).toBeVisible();
  await page.evaluate(
    async ({ files, isEncrypted }) => {
      const result = <T>(request: IDBRequest<T>) =>
        new Promise<T>((resolve) => request.addEventListener("success", () => resolve(request.result)));
      const database = await result(indexedDB.open("everview"));
      const key: CryptoKey = await result(database.transaction("keys").objectStore("keys").get("sessions"));
      const sessions = await (await navigator.storage.getDirectory()).getDirectoryHandle("sessions");
      const folder = await sessions.getDirectoryHandle("954d761230741eb1dcb6a6fa6b1599db", { create: true });
      for (const { name, bytes } of files) {
        const plain = new Uint8Array(bytes);
        const iv = crypto.getRandomValues(new Uint8Array(12));
        const sealed = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, key, plain);
        const writer = await (await folder.getFileHandle(name, { create: true })).createWritable();
        await writer.write(new Blob(isEncrypted ? ["EVSEALED\x01", iv, sealed] : [plain]));
        await writer.close();
      }
    },
    { files: [read("events"), read("about")], isEncrypted },
  );
}

test.describe("by touch", { tag: "@firefox" }, () => {
  test.use({ hasTouch: true });

  test("a deletion asks, and says what it removes", async ({ page }) => {
    await openSales(page);
    await addView(page, "takings");
    await expectSaved(page);
    const question = page.getByRole("dialog", { name: "Delete this workspace?" });
    await tap(list(page).getByRole("button", { name: "Delete sales.csv" }));
    await expect(question).toContainText("sales.csv loses 1 mapping, 4 views and the cached events.");
    expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
    await tap(question.getByRole("button", { name: "Cancel" }));
    await page.reload();
    await expectSums(page, "takings", ["50", "70", "90"]);

    await go(page, "Settings");
    await tap(list(page).getByRole("button", { name: "Delete sales.csv" }));
    await tap(question.getByRole("button", { name: "Delete" }));
    await expect(page.getByText("Deleted from this browser")).toBeVisible();
    await expect(list(page)).toBeHidden();
    await pick(page, "sales.csv", sales(3));
    await expect(page.getByRole("dialog", { name: MAPPING })).toBeVisible();
  });
});

test("a server's bookmarks are there in the next tab", async ({ page, context }) => {
  const server = await new Server().start();
  try {
    await server.post(event("1", "Sold", "till", {}), event("2", "Sold", "till", {}));
    await page.goto(server.url);
    await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "2");
    await addBookmark(page, 1);
    await expectSaved(page);
    const next = await context.newPage();
    await next.goto(server.url);
    await expect(next).toHaveURL(/bookmark=1/);
  } finally {
    await server.end();
  }
});

test("a stored workspace is encrypted", async ({ page }) => {
  await openSales(page);
  await addView(page, "takings");
  await expectSaved(page);
  const stored = await page.evaluate(async () => {
    const result = <T>(request: IDBRequest<T>) =>
      new Promise<T>((resolve) => request.addEventListener("success", () => resolve(request.result)));
    const database = await result(indexedDB.open("everview-workspaces"));
    const values: Uint8Array[] = await result(database.transaction("workspaces").objectStore("workspaces").getAll());
    return values.map((value) => new TextDecoder("latin1").decode(value));
  });
  expect(stored).toEqual([expect.stringMatching(/^EVSEALED/)]);
  expect(stored[0]).not.toMatch(/takings|sales/);
});
