import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
import { cells, defineShop, fixture, go, goToView, manyEvents, open, openShop, pick, press, source, test, timeBar, visit, where } from "./dashboard.js";

test.beforeEach(async ({ page }) => visit(page));

test("the page opens with a simulated shop that is running", async ({ page }) => {
  await expect(source(page)).toHaveText("A made-up shop");
  await expect(where(page)).toHaveText(/Live/);
  const before = await timeBar(page).getAttribute("aria-valuenow");
  await expect(timeBar(page)).not.toHaveAttribute("aria-valuenow", before ?? "");
});

test("a file of orders gets the views that are defined for it", async ({ page }) => {
  await openShop(page);
  await goToView(page, "revenue_by_region");
  await expect(page.locator(".grid-row")).toHaveText([/^north19.00$/]);
  await goToView(page, "orders");
  const keys = async () => (await cells(page)).map((row) => row[0]);
  await expect.poll(keys).toEqual(["order-1", "order-2", "order-3"]);
});

test("a gzipped file is unpacked", async ({ page }) => {
  await pick(page, "orders.ndjson.gz", gzipSync(fixture("orders.ndjson")));
  await expect(source(page)).toHaveText("orders.ndjson.gz");
  await go(page, "Events");
  await expect(page.locator(".page-summary")).toContainText("10 events in 3 streams");
});

test("a file that is dropped on the page is opened", async ({ page }) => {
  const text = fixture("orders.ndjson").toString();
  const files = await page.evaluateHandle((content) => {
    const data = new DataTransfer();
    data.items.add(new File([content], "dropped.ndjson"));
    return data;
  }, text);
  await page.dispatchEvent("main", "dragover", { dataTransfer: files });
  await expect(page.getByText("Drop it to open it")).toBeVisible();
  await page.dispatchEvent("main", "drop", { dataTransfer: files });
  await expect(source(page)).toHaveText("dropped.ndjson");
  await expect(page.getByText("Drop it to open it")).toBeHidden();
});

test("an address is opened, and its link leads to the same moment", async ({ page }) => {
  await page.route("**/shop/orders.ndjson", (route) =>
    route.fulfill({ body: fixture("orders.ndjson") }),
  );
  await page.goto("about:blank");
  await visit(page, "#/views/streams?src=/shop/orders.ndjson&at=3");
  await expect(source(page)).toHaveText("orders.ndjson");
  await expect(page.locator(".view-facts")).toContainText("2 rows as of event #3");
});

test("an address that cannot be opened is reported, and the open session stays", async ({ page }) => {
  await page.route("**/missing.ndjson", (route) => route.fulfill({ status: 404, body: "" }));
  await page.getByTitle("Open a file, an address or the simulation").click();
  await page.getByLabel("Address of a file").fill("/missing.ndjson");
  await page.getByRole("button", { name: "Open", exact: true }).click();
  await expect(page.getByRole("alert")).toContainText("missing.ndjson could not be opened");
  await expect(page.getByRole("alert")).toContainText("404");
  await expect(source(page)).toHaveText("A made-up shop");
});

test("a table asks for its fields, and is read with the corrections", { tag: "@quick" }, async ({ page }) => {
  await pick(page, "permits.csv", fixture("permits.csv"));
  const dialog = page.getByRole("dialog", { name: "Which field is which?" });
  await expect(dialog).toBeVisible();
  await expect(dialog.getByRole("cell", { name: "Kim, A.", exact: true })).toBeVisible();
  await expect(dialog.getByLabel(/^Type/)).toHaveValue("activity");
  await expect(dialog.getByLabel(/^Stream/)).toHaveValue("case");
  await expect(dialog.getByLabel(/^Time/)).toHaveValue("timestamp");
  await dialog.getByLabel(/^Stream/).selectOption("clerk");
  await dialog.getByRole("button", { name: "Read the file like this" }).click();
  await expect(source(page)).toHaveText("permits.csv");
  await goToView(page, "streams");
  const keys = async () => (await cells(page)).map((row) => row[0]);
  await expect.poll(keys).toEqual(["Kim, A.", "Lee"]);
});

test("several files become one log, with the events that the dialog previews", async ({ page }) => {
  const table = (day: number) => Buffer.from(`Date,Time,Level\n2026-03-${day},09:15:00,INFO\n2026-03-${day},17:05:10,WARN\n`);
  const file = (name: string, buffer: Buffer) => ({ name, mimeType: "application/octet-stream", buffer });
  await source(page).click();
  await page
    .locator("#file-input")
    .setInputFiles([file("d-10.csv.gz", gzipSync(table(14))), file("d-9.csv", table(13)), file("d-11.csv", Buffer.from(""))]);
  const dialog = page.getByRole("dialog", { name: "Which field is which?" });
  const last = dialog.getByRole("region", { name: "The first events" }).getByRole("row").last();
  await expect(last).toContainText(/13 Mar 2026.*17:05:10.*WARN/);
  await dialog.getByLabel(/^Clock/).selectOption("");
  await expect(last).toContainText(/13 Mar 2026.*00:00:00.*WARN/);
  await dialog.getByLabel(/^Clock/).selectOption("Level");
  await expect(dialog.getByRole("status")).toContainText("Line 2");
  await dialog.getByLabel(/^Clock/).selectOption("Time");
  await dialog.getByRole("button", { name: "Read the file like this" }).click();
  await expect(source(page)).toHaveText("d-9.csv and 2 more files");
  await expect(page.getByRole("alert")).toContainText("d-11.csv was left out: it is empty.");
  await go(page, "Settings");
  await expect(page.getByRole("main").getByText("Saved in this browser")).toBeVisible();
  await expect(page).toHaveURL(/src=file:d-9/);
  await page.reload();
  await expect(source(page)).toHaveText("d-9.csv and 2 more files");
  await goToView(page, "streams");
  const keys = async () => (await cells(page)).map((row) => row[0]);
  await expect.poll(keys).toEqual(["/d-10.csv.gz", "/d-9.csv"]);
});

test("a file with ambiguous dates asks for their order", async ({ page }) => {
  const rows = "kind,who,at\nPlaced,o-1,01/02/2026\nPaid,o-1,03/02/2026\n";
  await pick(page, "days.csv", Buffer.from(rows));
  const dialog = page.getByRole("dialog", { name: "Which field is which?" });
  await dialog.getByLabel(/^Stream/).selectOption("who");
  await dialog.getByLabel(/^Time/).selectOption("at");
  await dialog.getByRole("button", { name: "Read the file like this" }).click();
  await expect(dialog).toContainText("such as 01/02/2026");
  await dialog.getByLabel("Dates begin with").selectOption("the month");
  await dialog.getByRole("button", { name: "Read the file like this" }).click();
  await expect(source(page)).toHaveText("days.csv");
  await go(page, "Events");
  await expect(page.locator(".grid-row").last()).toContainText("2 Mar 2026");
});

test("a long table whose dates become clear late is not asked about", async ({ page }) => {
  const early = `01/02/2026,1,${"x".repeat(500)}\n`.repeat(9_000);
  await pick(page, "late.csv", Buffer.from(`sold,amount,note\n${early}13/02/2026,1,x\n`));
  await page.getByRole("button", { name: "Read the file like this" }).click();
  await expect(page.locator(".tile").first()).toContainText(/Amount.*9,001/, { timeout: 30_000 });
});

test("a long table loses no row whose type or id is empty after the sample", async ({ page }) => {
  const row = (_: unknown, index: number) => `${index + 2},Sold,2026-02-01,1,${"x".repeat(500)}\n`;
  const late = ",Sold,2026-02-02,10,x\n,Sold,2026-02-02,10,x\n1,,2026-02-03,100,x\n";
  const table = `id,type,time,amount,note\n${Array.from({ length: 9_000 }, row).join("")}${late}`;
  await pick(page, "gaps.csv", Buffer.from(table));
  await page.getByRole("button", { name: "Read the file like this" }).click();
  await expect(page.locator(".tile").first()).toContainText(/Amount.*9,120/, { timeout: 30_000 });
  await page.getByRole("button", { name: "1 notice" }).click();
  await expect(page.getByRole("dialog", { name: "Notices" })).toContainText("line 9002: 3 events read with a default");
});

test("the board is drawn once, and not again when its file is saved", { tag: "@quick" }, async ({ page }) => {
  await expect(source(page)).toHaveText("A made-up shop");
  await page.evaluate(`{
    globalThis.boards = new Set();
    const note = () => document.querySelectorAll(".board-page").forEach((board) => boards.add(board));
    new MutationObserver(note).observe(document.body, { childList: true, subtree: true });
  }`);

  await pick(page, "orders.ndjson", fixture("orders.ndjson"));

  await expect(page.getByRole("main").getByText("Saved in this browser")).toBeVisible();
  await expect(page.locator(".tile").first()).toContainText(/\d/);
  expect(await page.evaluate("boards.size")).toBe(1);
});

test("a file without a readable record opens the dialog with its lines", { tag: "@quick" }, async ({ page }) => {
  await pick(page, "python.ndjson", Buffer.from("{'type': 'Sold'}\n{'type': '<b>Paid'}\n"));
  const dialog = page.getByRole("dialog", { name: "Which field is which?" });
  await expect(dialog).toContainText("python.ndjson has no record that can be read. Line 1:");
  await expect(dialog.getByRole("row").last()).toContainText("2{'type': '<b>Paid'}");
  await expect(dialog.getByRole("button", { name: "Read the file like this" })).toBeDisabled();
});

test("a long list within an object asks for its fields", async ({ page }) => {
  const rows = Array.from({ length: 9_000 }, (_, hour) => ({ at: 1_767_225_600 + hour * 3_600, amount: 2 }));
  await pick(page, "page.json", Buffer.from(JSON.stringify({ rows })));
  await page.getByRole("button", { name: "Read the file like this" }).click();
  await expect(page.locator(".tile").first()).toContainText(/Amount.*18,000/, { timeout: 30_000 });
});

test("a file that cannot be read opens the dialog with the reason", async ({ page }) => {
  const event = { specversion: "1.0", id: "1", source: "/s", type: "T", time: "noon", sent: "2026-01-02" };
  await pick(page, "noon.ndjson", Buffer.from(JSON.stringify(event)));
  const dialog = page.getByRole("dialog", { name: "Which field is which?" });
  await expect(dialog).toContainText(/cannot be read like this. Line 1: .*found `noon`/);
  await dialog.getByLabel(/^Time/).selectOption("sent");
  await dialog.getByRole("button", { name: "Read the file like this" }).click();
  await expect(source(page)).toHaveText("noon.ndjson");
  await expect(page.getByText("cannot be read")).toBeHidden();
});

test("events that are newest first are sorted, or else reported", async ({ page }) => {
  const lines = fixture("orders.ndjson").toString().trim().split("\n").reverse();
  await pick(page, "sorted.ndjson", Buffer.from(lines.join("\n")));
  await page.getByRole("button", { name: "1 notice" }).click();
  await expect(page.getByRole("dialog", { name: "Notices" })).toContainText("were sorted by time");
  await page.keyboard.press("Escape");
  await source(page).click();
  await page.getByRole("checkbox", { name: "Sort by time" }).uncheck();
  await page.keyboard.press("Escape");
  await pick(page, "newest.ndjson", Buffer.from(lines.join("\n")));
  await expect(source(page)).toHaveText("newest.ndjson");
  await page.getByRole("button", { name: "The times run backwards" }).click();
  const dialog = page.getByRole("dialog", { name: "Notices" });
  await expect(dialog).toContainText("earlier than the one before");
  await dialog.getByRole("button", { name: "Sort by time" }).click();
  await expect(dialog).toBeHidden();
  await defineShop(page);
  await goToView(page, "revenue_by_region");
  await expect(page.locator(".grid-row")).toHaveText([/^north19.00$/]);
});

test("a file that is opened from the builder gets views of its own", async ({ page }) => {
  await openShop(page);
  await go(page, "New view");
  await expect(page.getByRole("button", { name: /^Keep as/ })).toBeVisible();
  await pick(page, "many.ndjson", manyEvents(30));
  await expect(source(page)).toHaveText("many.ndjson");
  await go(page, "Views");
  await expect(page.getByRole("main")).toContainText("events_by_type");
  await expect(page.getByRole("main")).not.toContainText("revenue_by_region");
});

test("the question about a table can be cancelled", async ({ page }) => {
  await pick(page, "permits.csv", fixture("permits.csv"));
  const dialog = page.getByRole("dialog", { name: "Which field is which?" });
  await expect(dialog).toBeVisible();
  await page.keyboard.press("Escape");
  await expect(dialog).toBeHidden();
  await expect(page.getByRole("group", { name: "Opening a file" })).toBeHidden();
  await expect(source(page)).toHaveText("A made-up shop");
});

test("opening can be cancelled, and the open session stays", async ({ page }) => {
  await open(page, "orders.ndjson");
  let finish = (): void => {};
  const held = new Promise<void>((resolve) => (finish = resolve));
  await page.route("**/slow.ndjson", async (route) => {
    await held;
    await route.fulfill({ body: fixture("markup.ndjson") });
  });
  await page.getByTitle("Open a file, an address or the simulation").click();
  await page.getByLabel("Address of a file").fill("/slow.ndjson");
  await page.getByRole("button", { name: "Open", exact: true }).click();
  const progress = page.getByRole("group", { name: "Opening a file" });
  await expect(progress).toContainText("slow.ndjson");
  await progress.getByRole("button", { name: "Cancel" }).click();
  await expect(progress).toBeHidden();
  finish();
  await go(page, "Events");
  await expect(page.locator(".page-summary")).toContainText("10 events");
  await expect(source(page)).toHaveText("orders.ndjson");
});

/** Opens an address that sends these events and does not end. Returns the response, to send more. */
async function openEndless(page: Page, name: string, events: Buffer): Promise<ServerResponse> {
  const server = createServer();
  const asked = once(server, "request") as Promise<[IncomingMessage, ServerResponse]>;
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  const { port } = server.address() as AddressInfo;
  await page.getByTitle("Open a file, an address or the simulation").click();
  await page.getByLabel("Address of a file").fill(`http://127.0.0.1:${port}/${name}`);
  await page.getByRole("button", { name: "Open", exact: true }).click();
  const [, response] = await asked;
  response.writeHead(200, { "Access-Control-Allow-Origin": "*" });
  response.write(events);
  response.on("close", () => server.close());
  return response;
}

test("the events of an endless stream are shown as they arrive, until it is stopped", async ({ page }) => {
  const events = (from: number, to: number): string =>
    manyEvents(to).toString().split("\n").slice(from).join("\n");
  const stream = await openEndless(page, "live.ndjson", manyEvents(10));
  const progress = page.getByRole("group", { name: "Opening a file" });
  await progress.getByRole("button", { name: "Show the events so far" }).press("Enter");
  await expect(source(page)).toHaveText("live.ndjson");
  await go(page, "Events");
  const summary = page.locator(".page-summary");
  await expect(summary).toContainText("10 events");
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
  stream.write(events(10, 30));
  await expect(summary).toContainText("30 events");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "30");
  await press(page, "Home");
  stream.write(events(30, 40));
  await expect(summary).toContainText("40 events");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "0");
  const closed = once(stream, "close");
  await progress.getByRole("button", { name: "Stop" }).click();
  await closed;
  await expect(progress).toBeHidden();
  await expect(source(page)).toHaveText("live.ndjson");
});

test("the events of a stream stay when it breaks off", async ({ page }) => {
  const stream = await openEndless(page, "cut.ndjson", manyEvents(10));
  await page.getByRole("button", { name: "Show the events so far" }).click();
  await expect(source(page)).toHaveText("cut.ndjson");
  stream.destroy();
  await expect(page.getByRole("alert")).toContainText("cut.ndjson was not read to its end");
  await go(page, "Events");
  await expect(page.locator(".page-summary")).toContainText("10 events");
});

test("a large file shows its progress, and can be cancelled", async ({ page }) => {
  await pick(page, "large.ndjson.gz", gzipSync(manyEvents(600_000), { level: 1 }));
  const progress = page.getByRole("group", { name: "Opening a file" });
  await expect(progress).toContainText(/[1-9][\d,]* events · [1-9][\d,]* events\/s/);
  await progress.getByRole("button", { name: "Cancel" }).click();
  await expect(progress).toBeHidden();
  await expect(source(page)).toHaveText("A made-up shop");
});

test("a million events are listed to the last one", async ({ page }) => {
  test.setTimeout(120_000);
  await pick(page, "million.ndjson.gz", gzipSync(manyEvents(1_000_000), { level: 1 }));
  await expect(source(page)).toHaveText("million.ndjson.gz", { timeout: 90_000 });
  await go(page, "Events");
  const grid = page.getByRole("grid", { name: "Events" });
  await expect(grid.getByRole("row", { name: "#1,000,000" })).toBeVisible();
  await grid.focus();
  await page.keyboard.press("Home");
  await expect(grid.getByRole("row", { name: /^#1 / })).toBeVisible();
  await page.keyboard.press("End");
  await expect(grid.getByRole("row", { name: "#1,000,000" })).toBeVisible();
  await grid.evaluate((element) => (element.scrollTop = 0));
  await expect(grid.getByRole("row", { name: /^#1 / })).toBeVisible();
  await grid.evaluate((element) => (element.scrollTop = element.scrollHeight));
  await expect(grid.getByRole("row", { name: "#1,000,000" })).toBeVisible();
});
