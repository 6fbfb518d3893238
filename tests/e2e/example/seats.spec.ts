// The example in Rust. SITE has its page and its module for JavaScript, and PACKAGE is the npm package.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { type Browser, expect, type Page, test } from "@playwright/test";

import { goToView, source, timeBar, where } from "../dashboard.js";

// The example has fixed ports.
test.describe.configure({ mode: "default" });
const NODE = "http://127.0.0.1:4350";
const PAGE = "http://127.0.0.1:8090";

const { EVERVIEW = "", PACKAGE = "", SITE = "" } = process.env;
const html = readFileSync(join(import.meta.dirname, "../../../examples/seats/page/index.html"), "utf8");
const loader = (name: string) =>
  `<script type="module">import init from "./${name}.js"; init({ module_or_path: "${name}_bg.wasm" });</script>`;
const PAGES: Record<string, string> = { "/": html + loader("seats-page"), "/faulty": html + loader("faulty-page") };

const site = createServer((request, response) => {
  const { pathname } = new URL(request.url ?? "", PAGE);
  const file = pathname.startsWith("/npm/") ? join(PACKAGE, pathname.slice(5)) : join(SITE, pathname);
  const type = file.endsWith(".js") ? "text/javascript" : file.endsWith(".wasm") ? "application/wasm" : "text/html";
  response.writeHead(200, { "content-type": type });
  response.end(PAGES[pathname] ?? (existsSync(file) ? readFileSync(file) : ""));
});
let folder: string;
let server: ChildProcess;

async function start(): Promise<void> {
  const child = spawn(join(EVERVIEW, "../seats-server"), { cwd: folder });
  server = child;
  await once(child.stdout, "data");
}

async function kill(): Promise<void> {
  if (server.kill("SIGKILL")) await once(server, "exit");
}

test.beforeAll(() => once(site.listen(8090, "127.0.0.1"), "listening"));
test.afterAll(() => site.close());
test.beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "seats-"));
  await start();
});
test.afterEach(async () => {
  await kill();
  rmSync(folder, { recursive: true });
});

async function book(stream: string, guest: string): Promise<void> {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ guest }) };
  expect((await fetch(`${NODE}/commands/Book?stream=${stream}`, request)).status).toBe(200);
}

async function visit(browser: Pick<Browser, "newPage">, name: string): Promise<Page> {
  const page = await browser.newPage();
  await page.goto(PAGE);
  await page.getByLabel("Your name").fill(name);
  await expect(page.getByRole("status")).toHaveText("Live");
  return page;
}

const seat = (page: Page, name: string) => page.getByRole("button", { name });

test("two users book one seat while the node is dead, and end with its digest", async ({ browser }) => {
  const ann = await visit(browser, "ann");
  const bob = await visit(browser, "bob");
  await seat(ann, "A1").click();
  await expect(seat(bob, "A1")).toHaveText("A1 ann");

  await kill();
  await bob.context().setOffline(true);
  await seat(ann, "A2").click();
  await seat(bob, "A2").click();
  await expect(seat(ann, "A2")).toHaveText("A2 ann");
  await expect(bob.getByRole("listitem")).toHaveText(["ann: 1", "bob: 1"]);
  await expect(bob.getByRole("status")).toHaveText("Connecting… Not saved yet: 1");

  await start();
  await expect(ann.getByRole("status")).toHaveText("Live");
  await bob.context().setOffline(false);
  await expect(bob.getByRole("alert")).toHaveText("A2 is taken by ann.");
  const { digest } = await (await fetch(`${NODE}/views`)).json();
  for (const page of [ann, bob]) {
    await expect(page.getByRole("listitem")).toHaveText(["ann: 2"]);
    await expect(page.locator("code")).toHaveText(digest);
  }

  const row = await bob.getByRole("listitem").elementHandle();
  await seat(bob, "B1").click();
  await expect(ann.getByRole("listitem")).toHaveText(["ann: 2", "bob: 1"]);
  expect(await row?.evaluate((it) => it.isConnected), "a row that has not changed is not drawn again").toBe(true);
  await ann.getByRole("slider").fill("1");
  await expect(ann.getByRole("listitem")).toHaveText(["ann: 1"]);
});

const unsaved = (page: Page) => page.locator(".unsaved span");

async function bookedSeats(): Promise<string[]> {
  const { rows } = await (await fetch(`${NODE}/views/bookings`)).json();
  return rows.map((row: { subject: string; times: number }) => `${row.subject} ${row.times}`);
}

test("unsent commands survive a reload in their order, and any tab withdraws them", async ({ context }) => {
  const first = await visit(context, "ann");
  const second = await visit(context, "bob");
  await kill();
  for (const name of ["B1", "A1", "A1", "A1"]) await seat(first, name).click();
  await expect(unsaved(second)).toHaveCount(4);
  await seat(second, "A1").click();
  await second.reload();
  await expect(unsaved(second)).toHaveText([/Book B1/, /Book A1/, /Release A1/, /Book A1/, /Book A1/]);
  await second.getByRole("button", { name: "Withdraw" }).first().click();
  await expect(seat(first, "B1")).toHaveText("B1");
  await first.reload();

  await start();
  for (const page of [first, second]) {
    await expect(unsaved(page)).toHaveText(["Book A1 has failed: A1 is taken by ann."]);
    await expect(page.getByRole("status")).toHaveText("Live");
  }
  expect(await bookedSeats()).toEqual(["A1 2"]);
  await first.getByRole("button", { name: "Dismiss" }).click();
  await expect(unsaved(second)).toHaveCount(0);
});

test("eight tabs send and follow over six connections", async ({ context }) => {
  const names = ["A1", "A2", "A3", "A4", "B1", "B2", "B3", "B4"];
  const tabs: Page[] = [];
  while (tabs.length < names.length) tabs.push(await visit(context, "ann"));
  for (const [index, tab] of tabs.entries()) await seat(tab, names[index]).click();
  await book("C1", "ann");
  for (const tab of tabs) {
    await expect(tab.getByRole("listitem")).toHaveText(["ann: 9"]);
    await expect(tab.getByRole("status")).toHaveText("Live");
  }
});

test("a page in the back/forward cache has no stream, and follows again when it returns", async ({
  playwright,
  launchOptions,
}) => {
  const browser = await playwright.chromium.launch({
    ...launchOptions,
    // The headless shell has no such cache.
    executablePath: launchOptions.executablePath?.replace(/-headless-shell$/, ""),
    ignoreDefaultArgs: ["--disable-back-forward-cache"],
  });
  try {
    const page = await visit(browser, "ann");
    await page.evaluate("globalThis.isCached = true");
    await page.goto(`${PAGE}/empty`);
    await expect.poll(async () => (await fetch(`${NODE}/metrics`)).text()).toMatch(/^everview_followers 0/m);
    await book("A1", "bob");
    await page.evaluate("history.back()");
    // Locators do not work in a page from the cache.
    await expect
      .poll(() => page.evaluate("isCached && document.body.innerText").catch(String))
      .toMatch(/Live.*bob: 1/s);
  } finally {
    await browser.close();
  }
});

test("signals show an outdated projector and each kind of panic, and the next visit works", async ({ page }) => {
  const connection = page.locator("#connection");
  await page.goto(`${PAGE}/faulty`);
  await expect(connection).toHaveText(/status: Live/);
  await kill();
  await page.getByRole("button", { name: "ann" }).click();
  await page.getByRole("button", { name: "panic" }).click();
  await expect(connection).toHaveText(/status: Closed.*a bug in the projector/);
  await expect(page.locator("#result")).toHaveText(/a bug in the projector/);

  // Without events, this one is stored before it is predicted.
  await page.reload();
  await page.getByRole("button", { name: "panic" }).click();
  await page.reload();
  await start();
  await expect(connection).toHaveText(/status: Closed.*a bug in the projector/);
  await page.reload();
  await expect(connection).toHaveText(/status: Live.*outdated: None.*pending: 0/);
  await expect(page.locator("#rejected")).toHaveText(/(dispatch-failed.*a bug in the projector.*){2}/);
  expect(await bookedSeats()).toEqual(["ann 1"]);

  await page.getByRole("button", { name: "ask" }).click();
  await expect(connection).toHaveText(/status: Closed.*a bug in a question/);
  await page.reload();
  await book("A1", "unknown");
  await expect(connection).toContainText('views: ["seats", "guests"]');
  await book("A2", "panic");
  await expect(connection).toHaveText(/status: Closed.*a bug in the projector/);
  await expect(page.locator("#rows")).toHaveText(/a bug in the projector/);
});

/** Opens `theatre` in a JavaScript page, with the live query `guests`. */
async function openInScript(page: Page, module?: string): Promise<void> {
  await page.goto(`${PAGE}/empty`);
  await page.evaluate(`import("/npm/everview.js").then(async ({ Everview, setModule }) => {
    ${module ? `setModule("${module}");` : ""}
    globalThis.theatre = await Everview.open({ keep: "ann" });
    await theatre.follow("${NODE}");
    globalThis.guests = theatre.live({ view: "guests" });
  })`);
}

test("a JavaScript page predicts with the crate's rules in its worker, also after a reload without a node @full", async ({
  page,
}) => {
  await book("A1", "ann");
  await openInScript(page, "/everview_bg.wasm");
  const guests = expect.poll(() => page.evaluate("guests.rows"));
  await guests.toEqual([{ guest: "ann", seats: 1 }]);
  expect(page.workers()).toHaveLength(1);

  await kill();
  await page.evaluate('void theatre.send("Book", "A2", { guest: "ann" }).catch(String)');
  await guests.toEqual([{ guest: "ann", seats: 2 }]);
  await page.evaluate("theatre.close()");
  await openInScript(page, "/everview_bg.wasm");
  await guests.toEqual([{ guest: "ann", seats: 2 }]);

  await start();
  await expect.poll(() => page.evaluate("theatre.pending.length")).toBe(0);
  expect(await page.evaluate('theatre.query({ view: "bookings" })')).toHaveLength(2);
  await expect(openInScript(page, "/seats-page_bg.wasm")).rejects.toThrow(/must be built for this version/);
});

test("a JavaScript page is told that its module is outdated, or has panicked", async ({ page }) => {
  test.skip(Boolean(process.env.EVERVIEW_FULL), "the module fits only the package of the quick build");
  const module = "/faulty/everview_bg.wasm";
  const connection = expect.poll(() => page.evaluate("theatre.connection"));
  const closed = { status: "closed", problem: expect.stringContaining("a bug in the projector") };
  await openInScript(page, module);
  const send =
    'theatre.send("Book", "A1", { guest: "panic" }, { expect: { type: "Booked", data: { guest: "panic" } } })';
  await expect(page.evaluate(send)).rejects.toThrow(/a bug in the projector/);
  await connection.toMatchObject(closed);

  await openInScript(page, module);
  await book("A1", "unknown");
  await connection.toMatchObject({ status: "live", outdated: { views: ["seats", "guests"] } });
  await book("A2", "panic");
  await connection.toMatchObject(closed);
  expect(await page.evaluate("guests.isCurrent")).toBe(false);
  await expect(page.evaluate('theatre.query({ view: "seats" })')).rejects.toThrow(/a bug in the projector/);
  await page.evaluate("theatre.close()");
  await openInScript(page, module).catch(String);
  await connection.toMatchObject(closed);
});

test("without that module, it builds the other views, and names those that it lacks", async ({ page }) => {
  await book("A1", "ann");
  await openInScript(page);
  expect(await page.evaluate('theatre.query({ view: "bookings" })')).toEqual([{ subject: "A1", times: 1 }]);
  await expect(page.evaluate('theatre.query({ view: "guests" })')).rejects.toThrow(/needs Rust code/);
  expect(JSON.stringify(await page.evaluate("theatre.ignored()"))).toMatch(/`seats` needs.*`guests` needs/);
});

test("the dashboard has rows, past and Why of such views from the node, and forks the others", async ({ page }) => {
  await book("A1", "ann");
  await book("A2", "ann");
  await page.goto(NODE);
  await goToView(page, "guests");
  const count = page.locator(".grid-row td").nth(1);
  await expect(page.getByRole("progressbar", { name: "Loading the log" })).toBeHidden();
  await book("A3", "ann");
  await expect(count).toHaveText(/3$/);
  // The node is asked for the rows and for its head separately.
  await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "3");
  await timeBar(page).press("ArrowLeft");
  await expect(count).toHaveText(/2$/);
  await count.click();
  await expect(page.locator("#why-contributions li")).toHaveCount(2);

  await page.evaluate(() => location.assign("#/streams?event=1"));
  await page.getByText("What if…", { exact: true }).click();
  await page.locator("#drawer").getByRole("button", { name: "Replay without it" }).click();
  await expect(page.getByText("need the node’s Rust code: seats, guests.")).toBeVisible();
  await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "2");
  await page.getByTitle("Other futures").click();
  await page.getByRole("button", { name: "Discard w1" }).click();
  await goToView(page, "guests");
  await timeBar(page).press("End");
  await expect(count).toHaveText(/3$/);
});

test("the dashboard has the page's rows at each position, its commands, and rewinds it", async ({ context }) => {
  const bookings = ["A1 ann", "B2 bob", "A3 ann", "B4 cy"];
  for (const [stream, guest] of bookings.map((booking) => booking.split(" "))) await book(stream, guest);
  const page = await visit(context, "dee");
  const opened = context.waitForEvent("page");
  await page.getByRole("button", { name: "Everview", exact: true }).click();
  const dashboard = await opened;
  const show = (route: string) => dashboard.evaluate((hash) => location.assign(hash), route);
  // A cell may also show by how much it has changed.
  const rows = () =>
    dashboard
      .locator(".grid-row")
      .evaluateAll((all) =>
        all.map((row) =>
          [...row.querySelectorAll("td")].map((cell) => [...cell.childNodes].find((it) => it instanceof Text)?.data),
        ),
      );
  async function compare(position: number, at = `&at=${position}`) {
    const taken = bookings.slice(0, position).sort();
    await show(`#/views/seats?as=table${at}`);
    await expect(page.locator(".hall .taken")).toHaveText(taken);
    await expect.poll(async () => (await rows()).map((row) => row.join(" ")).sort()).toEqual(taken);
    await show(`#/views/guests?as=table${at}`);
    const guests = await page.getByRole("listitem").allTextContents();
    await expect.poll(async () => (await rows()).map((row) => row.join(": ")).sort()).toEqual(guests.sort());
  }
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuemax", "4", { timeout: 60_000 });
  for (const position of [3, 1, 2]) await compare(position);
  await expect(page.getByRole("button", { name: "in the past, at event 2 of 4" })).toBeVisible();
  const heldNote = page.getByText("Changes are refused while the dashboard holds this page in the past.");
  await expect(heldNote).toBeVisible();
  await seat(page, "B1").click();
  await expect(page.getByRole("alert")).toHaveText(/^the dashboard holds this page at event 2 of 4/);

  await page.getByLabel("Go back").fill("3");
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuenow", "3");
  await expect(heldNote).toBeHidden();
  await page.getByRole("button", { name: "Go to live" }).click();
  await expect(where(dashboard)).toHaveText(/^Live\s*4 events/);

  await compare(1);
  await show("#/streams?src=sim:7");
  await expect(source(dashboard)).toContainText("seed 7");
  await page.getByRole("button", { name: "Everview", exact: true }).click();
  await expect(source(dashboard)).toHaveText(/^Page/);
  await compare(4, "");

  await seat(page, "A1").click();
  await expect(page.getByRole("alert")).toHaveText("A1 is taken by ann.");
  await kill();
  await seat(page, "A2").click();
  bookings.push("A2 dee");
  await compare(5, "");
  await show("#/streams");
  await expect(dashboard.getByText("A1 is taken by ann.")).toBeVisible();
  await expect(dashboard.locator(".grid-row").filter({ hasText: "predicted" })).toHaveText([/A2/]);
  await dashboard.getByRole("list", { name: "Its command" }).getByRole("button", { name: "Withdraw" }).click();
  await expect(seat(page, "A2")).toHaveText("A2");
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuemax", "4");

  await start();
  await compare(2);
  await page.reload();
  await compare(3);
  await dashboard.close();
  await expect(page.getByRole("status")).toHaveText("Live");
});
