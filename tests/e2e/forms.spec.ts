// A form sends what it shows, once: on the page for commands, and for the conflicts between real regions.

import { expect, type Locator, type Page } from "@playwright/test";

import { test } from "./dashboard.js";

test.use({ hasTouch: true });

/** Starts two regions with the bank's rules. Their modules handle signals, which the other specs must not get. */
async function startRegions() {
  const { Regions } = await import("../cluster/regions.mjs");
  const { BANK, command, converged, eventsOf } = await import("../cluster/regions/bank.mjs");
  const regions = await new Regions().start(0, { app: BANK });
  const [one, two] = regions.nodes;
  return {
    regions,
    one,
    two,
    /** Has each region make a deposit to each stream while they are apart. The data is JSON text. */
    async conflict(streams: string[], data = ['{"cents":1}', '{"cents":2}']) {
      regions.unplug(true);
      for (const stream of streams) {
        await command(one, "Deposit", stream, data[0]);
        await command(two, "Deposit", stream, data[1]);
      }
      regions.unplug(false);
      await converged(regions);
    },
    /** Returns the events of the first region from an index on, each as its type, stream and cents. */
    async written(from = 0): Promise<string[]> {
      const events: { type: string; subject: string; data: { cents?: number } }[] = await eventsOf(one);
      const own = events.slice(from).filter(({ type }) => !type.startsWith("everview."));
      return own.map(({ type, subject, data }) => `${type} ${subject} ${data.cents}`);
    },
  };
}

let bank: Awaited<ReturnType<typeof startRegions>>;

test.beforeEach(async () => {
  bank = await startRegions();
});

test.afterEach(() => bank.regions.end());

const button = (within: Page | Locator, name: string) => within.getByRole("button", { name, exact: true });
const field = (page: Page, name: string) => page.getByLabel(name, { exact: true });
const row = (page: Page, stream: string) => page.locator("#conflicts tbody tr", { hasText: stream });

async function centre(target: Locator): Promise<[number, number]> {
  await target.click({ trial: true });
  const { x = 0, y = 0, width = 0, height = 0 } = (await target.boundingBox()) ?? {};
  return [x + width / 2, y + height / 2];
}

test("a command is sent once for each press, and each sending in an outage is decided", { tag: "@quick" }, async ({
  page,
}) => {
  await page.goto(`${bank.one.url}/#/commands`);
  const send = page.getByRole("button", { name: /^Send Deposit/ });
  const sent = page.getByRole("region", { name: "Commands sent" }).locator("tbody tr");
  const deposit = (cents: number) => field(page, "Data").fill(`{"cents":${cents}}`);
  await button(page, "Deposit").click();
  await field(page, "Stream").fill("a");

  await deposit(1);
  await send.dblclick();
  await deposit(2);
  const place = await centre(send);
  await Promise.all([page.touchscreen.tap(...place), page.touchscreen.tap(...place)]);
  await deposit(3);
  await send.evaluate((it: HTMLElement) => [it.click(), it.click()]);
  await deposit(4);
  await field(page, "Stream").focus();
  await page.keyboard.down("Enter");
  await expect(sent.filter({ hasText: "accepted" })).toHaveCount(4);
  await expect(send).toBeEnabled();
  await page.keyboard.down("Enter");
  await page.keyboard.up("Enter");
  await send.click();
  await expect(sent.filter({ hasText: "accepted" })).toHaveCount(5);

  await bank.one.kill();
  for (const cents of [5, 6]) {
    await deposit(cents);
    await send.click();
  }
  await button(page, "Send Deposit again").click();
  await bank.one.start();

  await expect(sent).toHaveText(Array(7).fill(/accepted/), { timeout: 30_000 });
  expect(await bank.written()).toEqual([1, 2, 3, 4, 4, 5, 6].map((cents) => `Deposited a ${cents}`));
});

test("a correction is what its form shows, and of two operators only the first is heard", async ({ page, context }) => {
  test.slow();
  await bank.conflict(["dee", "fay"]);
  const other = await context.newPage();
  await page.goto(`${bank.one.url}/#/cluster/conflicts`);
  await other.goto(`${bank.two.url}/#/cluster/conflicts`);
  await button(row(page, "fay"), "Correct…").click();
  await button(page, "Close").click();
  await field(page, "Data").fill('{"why":"typed"}');
  for (const [tab, data] of [
    [page, '{"cents":50}'],
    [other, '{"cents": 50}'],
  ] as const) {
    await button(row(tab, "dee"), "Correct…").click();
    await expect(field(tab, "Stream")).toHaveValue("dee");
    await expect(button(tab, "Close")).toHaveAttribute("aria-pressed", "false");
    await button(tab, "Withdraw").click();
    await field(tab, "Data").fill(data);
  }

  await button(other, "Send and resolve").click();
  await expect(other.getByText("The command was rejected: too little.")).toBeVisible();
  await bank.one.ask("/commands/Deposit?stream=dee", { body: { cents: 200 } });
  await button(other, "Send and resolve").dblclick();
  await expect(button(other, "Send and resolve")).toBeHidden();
  await button(page, "Send and resolve").click();

  await expect(page.getByText("the conflict is already resolved: corrected with Withdraw")).toBeVisible();
  expect(await bank.written(4)).toEqual(["Deposited dee 200", "Withdrawn dee 50"]);
  await button(row(page, "fay"), "Correct…").click();
  await expect(field(page, "Data")).toHaveValue('{"why":"typed"}');
});

test("a conflict shows exact numbers, its row and its events, and Accept takes only what it names", {
  tag: "@quick",
}, async ({ page }) => {
  await bank.conflict(["busy", "busy", "first", "second", "third"]);
  const data = ["3", "2"].map((digit) => `{"note":"same","serial":900719925474099${digit}}`);
  bank.regions.unplug(true);
  for (const [index, node] of [bank.one, bank.two].entries()) {
    const body = `{"specversion":"1.0","id":"${index}","source":"/till","type":"Noted","subject":"exact","data":${data[index]}}`;
    await node.ask("/events", { body, headers: { "content-type": "application/cloudevents+json" } });
  }
  bank.regions.unplug(false);
  await page.goto(`${bank.two.url}/#/cluster/conflicts`);
  const open = async () => (await bank.one.ask("/conflicts")).open;

  await expect(row(page, "exact").locator("td[data-label] code")).toHaveText([
    "serial: 9007199254740993",
    "serial: 9007199254740992",
  ]);
  await expect(row(page, "first")).toContainText(/accounts: first is now.*cents: 3/);
  await expect(page.getByText("7 open conflicts")).toBeVisible();

  await button(page, "Accept all 3 of busy").dblclick();
  await expect(row(page, "busy")).toHaveCount(0);
  // The second click of a slow double click comes when the next conflict is under the pointer.
  const place = await centre(button(row(page, "third"), "Accept"));
  await page.mouse.click(...place);
  await expect(row(page, "third")).toHaveCount(0);
  await expect(button(row(page, "second"), "Accept")).toBeEnabled();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await expect(button(row(page, "second"), "Accept")).toBeEnabled();
  expect(await open()).toBe(3);

  await row(page, "exact").getByRole("link").first().click();
  await expect(page.locator(".drawer")).toContainText("9007199254740993");
});
