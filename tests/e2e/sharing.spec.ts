// A link or capsule shows what its sender saw. The oracle is a second profile with the same screen and digests.

import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { expect, type Page } from "@playwright/test";

import { event, Server } from "../../crates/wasm/npm/test/server.mjs";
import { cells, editor, editorText, fixture, goToView, pick, source, timeBar, visit, where } from "./dashboard.js";
import { savedBy, test } from "./profiles.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");

const NAME = "payments.csv";
const ROWS = ["ada,north,100", "bo,north,99999", "cy,south,-30", "di,south,7", "ed,north,5"];
const csv = (rows: string[]) =>
  Buffer.from(
    `case,activity,timestamp,clerk,region,amount\n${rows.map((row, day) => `p,Paid,2026-02-0${day + 1}T08:00:00Z,${row}\n`).join("")}`,
  );
const PAYMENTS = csv(ROWS);
const totals = (name: string, key: string) =>
  `[views.${name}]\nkey = "${key}"\n[views.${name}.on.Paid]\nadd = { total = "data.amount" }\n`;

const said = (page: Page) => page.locator("#capsule-said");
const panel = (page: Page) => page.getByRole("group", { name: "Share" });
const toggle = (page: Page) => page.getByTitle("Copy a link to exactly this place").click();

/** Returns what a person sees of the place: the screen, the playhead, the what-if, the rows and their digest. */
async function screen(page: Page) {
  const texts = (selector: string) => page.locator(selector).allTextContents();
  const [path, query] = new URL(page.url()).hash.split("?");
  const fields = new URLSearchParams(query);
  for (const local of ["src", "own", "with"]) fields.delete(local);
  return {
    path,
    fields: fields.toString(),
    position: await timeBar(page).getAttribute("aria-valuenow"),
    whatIf: await page.getByRole("group", { name: "Another future" }).locator("strong").allTextContents(),
    shown: await texts("#view-digest, #why-value, #diff-summary, #changes h2, .tile-number"),
    rows: await cells(page),
  };
}

async function expectSame(receiver: Page, sender: Page): Promise<void> {
  await expect(said(receiver)).toContainText("reproduced", { timeout: 30_000 });
  await expect(async () => expect(await screen(receiver)).toEqual(await screen(sender))).toPass({ timeout: 15_000 });
}

async function copiedLink(page: Page): Promise<string> {
  await page.evaluate(() => {
    navigator.clipboard.writeText = async (text) => void Reflect.set(window, "copied", text);
  });
  await toggle(page);
  await expect(panel(page)).toContainText("Copied.");
  await toggle(page);
  return page.evaluate(() => Reflect.get(window, "copied"));
}

async function capsuleOf(page: Page): Promise<Buffer> {
  await toggle(page);
  await page.getByRole("button", { name: "Make a capsule" }).click();
  const bytes = await savedBy(page.getByRole("button", { name: "Save the file" }));
  await toggle(page);
  return bytes;
}

/** Opens the link and the capsule of a page, each in a new profile. `afterLink` supplies what the link lacks. */
async function expectShared(sender: Page, newProfile: () => Promise<Page>, afterLink?: (page: Page) => Promise<void>) {
  const byLink = await newProfile();
  await serveFile(byLink);
  await byLink.goto(await copiedLink(sender));
  await afterLink?.(byLink);
  await expectSame(byLink, sender);
  await byLink.close();

  const byCapsule = await newProfile();
  await visit(byCapsule, "#/?src=file:none");
  await pick(byCapsule, "sent.everview", await capsuleOf(sender));
  await expectSame(byCapsule, sender);
  await byCapsule.close();
}

const serveFile = (page: Page) =>
  page.context().route(`**/exports/${NAME}`, (route) => route.fulfill({ body: PAYMENTS }));

async function readWithStream(page: Page, column: string): Promise<void> {
  const dialog = page.getByRole("dialog", { name: "Which field is which?" });
  await dialog.getByLabel(/^Stream/).selectOption(column);
  await dialog.getByRole("button", { name: "Read the file like this" }).click();
  await expect(source(page)).toHaveText(NAME);
}

async function define(page: Page, text: string): Promise<void> {
  await page.evaluate(() => location.assign("#/definitions"));
  await editor(page).fill(text);
  await page.keyboard.press("Control+Enter");
  await expect(page.locator(".definitions-result")).toContainText("applied to every event");
}

/** Opens the payments with a mapping and a view that are not the proposed ones. */
async function openPayments(page: Page, stream: string, view: string): Promise<void> {
  await visit(page, "#/?src=file:none");
  await pick(page, NAME, PAYMENTS);
  await readWithStream(page, stream);
  await define(page, totals(view, "subject"));
  await goToView(page, view);
}

async function dropPayments(page: Page, bytes = PAYMENTS): Promise<void> {
  await expect(page.getByRole("main")).toContainText(NAME);
  await expect(page.getByRole("alert")).toContainText(`Open the file ${NAME}`);
  await pick(page, NAME, bytes);
}

/** Opens the drawer of an event on the current screen. */
async function showEvent(page: Page, position: number): Promise<void> {
  const fork = await where(page).textContent();
  const number = fork?.match(/What if w(\d+)/)?.[1];
  await page.evaluate(
    (query) => location.assign(`${location.hash.split("?")[0]}?${query}`),
    `event=${position}${number ? `&fork=${number}` : ""}`,
  );
  await page.getByText("What if…", { exact: true }).click();
}

async function replayWithout(page: Page, position: number): Promise<void> {
  await showEvent(page, position);
  await page.locator("#drawer").getByRole("button", { name: "Replay without it" }).click();
  await expect(where(page)).toContainText("What if");
}

test.describe("a place", { tag: "@firefox" }, () => {
  test.slow();

  test("has the mapping, the views and the what-if of a file", { tag: "@quick" }, async ({ page, newProfile }) => {
    await openPayments(page, "region", "totals");
    await page.locator(".grid-row td", { hasText: "100,104" }).click();
    await expect(page.locator("#why-value")).toHaveText("100,104");
    await page.getByRole("button", { name: "Replay without the last one" }).click();
    await expect(where(page)).toContainText("What if w1");
    await expect(page.locator("#why-value")).toHaveText("100,099");

    await expectShared(page, newProfile, dropPayments);
  });

  test("at an address has its stream, and a what-if within a what-if", async ({ page, newProfile }) => {
    await serveFile(page);
    await page.goto(`/#/?src=/exports/${NAME}`);
    await readWithStream(page, "clerk");
    await define(page, totals("totals", "data.region"));
    await goToView(page, "totals");
    await replayWithout(page, 2);
    await showEvent(page, 2);
    await page.getByLabel("Its data had been").fill(`{"region":"west","amount":1}`);
    await page.getByRole("button", { name: "Change it" }).click();
    await expect(where(page)).toContainText("What if w2");
    await page.evaluate(() => location.assign("#/streams?fork=2&stream=cy&at=2"));
    await expect(page.locator("#changes")).toContainText("west");

    await expectShared(page, newProfile);

    // The address bar is a link too.
    const receiver = await newProfile();
    await serveFile(receiver);
    await receiver.goto(page.url());
    await expectSame(receiver, page);
  });

  test("in the example has its board, its figure and its position", async ({ page, newProfile }) => {
    await visit(page);
    await page.getByRole("button", { name: "Try one" }).click();
    await expect(source(page)).toHaveText("example-orders.ndjson", { timeout: 30_000 });
    await page.evaluate(() => location.assign("#/?at=9000&range=7d"));
    await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "9000");
    await page.locator(".tile-value").first().click();
    await expect(page.locator("#why-value")).toBeVisible();

    await expectShared(page, newProfile);
  });

  test("in the simulation has its what-if", async ({ page, newProfile }) => {
    await visit(page, "#/views/orders");
    await expect.poll(async () => Number(await timeBar(page).getAttribute("aria-valuemax"))).toBeGreaterThan(3);
    await replayWithout(page, 1);

    await expectShared(page, newProfile);
  });

  test("on a node has its cell and its what-if, also after more events", async ({ page, newProfile, baseURL }) => {
    const server = await new Server("--allow-origin", `${baseURL}`).start();
    try {
      const paid = (id: number) => event(`${id}`, "Paid", `account-${id % 2}`, { amount: id });
      await server.post(...[1, 2, 3, 4].map(paid));
      await visit(page, `#/views/streams?src=server:${server.url}&at=3&sel=row:account-1&cell=events&tab=why`);
      await expect(page.locator("#why-value")).toHaveText("2");
      await expectShared(page, newProfile);

      await replayWithout(page, 1);
      await server.post(paid(5));
      await expectShared(page, newProfile);
    } finally {
      // Firefox reports each request to a server that has ended as an error of the page.
      await page.close();
      await server.end();
    }
  });

  test("leaves the receiver's own work as it is", async ({ page, newProfile }) => {
    await openPayments(page, "region", "totals");
    await replayWithout(page, 2);
    const receiver = await newProfile();
    await openPayments(receiver, "clerk", "mine");
    await expect(receiver).toHaveURL(/views\/mine.*own=/);
    const own = receiver.url();

    // The stored events were read with another mapping.
    await receiver.goto(await copiedLink(page));
    await dropPayments(receiver);
    await expectSame(receiver, page);
    await expect(source(receiver)).toHaveText(`${NAME} (2)`);

    await receiver.goto(own);
    await expect(source(receiver)).toHaveText(NAME);
    await expect(receiver.locator(".grid-row")).toHaveCount(5);
    await receiver.evaluate(() => location.assign("#/definitions"));
    // Filling the editor leaves an empty first line in Firefox.
    await expect.poll(async () => (await editorText(receiver)).trimStart()).toBe(totals("mine", "subject"));
  });

  test("is not reproduced over other events, or from a link that is cut short", async ({ page, newProfile }) => {
    await openPayments(page, "region", "totals");
    await replayWithout(page, 2);
    const link = await copiedLink(page);

    const receiver = await newProfile();
    await receiver.goto(link);
    await dropPayments(receiver, csv(ROWS.with(3, "di,south,8")));
    await expect(said(receiver)).toContainText("diverged");
    await expect(said(receiver)).toContainText("The what-if’s views at #4 are not those that the sender saw.");
    await pick(receiver, NAME, csv(ROWS.slice(1)));
    await expect(receiver.getByRole("alert")).toContainText("its what-if was made on a file with other events");
    await expect(where(receiver)).not.toContainText("What if");
    await pick(receiver, NAME, PAYMENTS);
    await expectSame(receiver, page);

    await page.goto("about:blank");
    await page.goto(link.slice(0, -40));
    await expect(page.getByRole("alert")).toContainText("the link was cut short");
    await expect(said(page)).toContainText("diverged");
  });

  test("that is too long for a link is offered as a capsule", async ({ page, newProfile }) => {
    await visit(page, "#/?src=file:none");
    await pick(page, "orders.ndjson", fixture("orders.ndjson"));
    await expect(source(page)).toHaveText("orders.ndjson");
    await define(page, `# ${randomBytes(6_000).toString("hex")}\n${totals("totals", "subject")}`);
    await goToView(page, "totals");
    await toggle(page);
    await expect(panel(page)).toContainText("it would be too long. Send a capsule instead.");
    await expect(panel(page)).not.toContainText("Copied");
    await toggle(page);

    const receiver = await newProfile();
    await visit(receiver, "#/?src=file:none");
    await pick(receiver, "sent.everview", await capsuleOf(page));
    await expectSame(receiver, page);
  });
});
