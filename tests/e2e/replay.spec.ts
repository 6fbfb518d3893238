// The replay screen: the events of a stream, and the rows that each of them changed.

import { gzipSync } from "node:zlib";
import { expect, type Page } from "@playwright/test";
import {
  cells,
  defineShop,
  editor,
  go,
  goToView,
  open,
  openShop,
  pick,
  press,
  source,
  test,
  timeBar,
  visit,
} from "./dashboard.js";

const changes = (page: Page) => page.locator("#changes");
const view = (page: Page, name: string) => changes(page).locator(`[data-view=${name}]`);
const stream = (page: Page, name: string) => page.getByRole("button", { name: new RegExp(`^${name} `) });

test.beforeEach(async ({ page }) => visit(page));

test("Play goes through the events of one stream, beside the rows that they change", { tag: "@quick" }, async ({
  page,
}) => {
  await openShop(page);
  await go(page, "Events");
  await stream(page, "order-2").click();
  await expect
    .poll(async () => (await cells(page)).map(([position, , gap]) => `${position} ${gap}`))
    .toEqual(["#3 ", "#4 +5.0 s", "#7 +38 m 55 s", "#10 +25 m 0 s"]);

  const shown = changes(page).evaluate(
    (pane) =>
      new Promise<[string, number][]>((resolve) => {
        const seen: [string, number][] = [];
        new MutationObserver(() => {
          seen.push([`${pane.getAttribute("data-position")}`, performance.now()]);
          if (seen.length === 4) resolve(seen);
        }).observe(pane, { attributeFilter: ["data-position"] });
      }),
  );
  await page.getByRole("button", { name: "Play", exact: true }).click();
  const seen = await shown;
  expect(seen.map(([position]) => position)).toEqual(["3", "4", "7", "10"]);
  expect((seen[3]?.[1] ?? 0) - (seen[0]?.[1] ?? 0)).toBeGreaterThan(2_000);
  await expect(page.getByRole("button", { name: "Play", exact: true })).toBeVisible();
  await expect(view(page, "revenue_by_region")).toContainText(/from orders.*removed south/);

  await timeBar(page).click({ position: { x: ((await timeBar(page).boundingBox())?.width ?? 0) / 3, y: 10 } });
  await expect(page.locator(".moment-flag")).toHaveText("2 of 4");
  await expect(changes(page).locator("h2")).toHaveText("ItemAdded changed 3 rows");
  await expect(view(page, "orders").locator(".replay-changed")).toHaveText(["0 → 1", "0.00 → 12.00"]);
  await expect(view(page, "orders").locator("pre")).toContainText('on.ItemAdded.add = { items = "data.quantity"');
  await expect(changes(page)).toContainText("Unchanged: revenue_by_region, top_customers");

  // Where the filter cannot be seen, it is not in force.
  await goToView(page, "orders");
  await press(page, "ArrowRight");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "5");
});

test("an event that changed nothing says why", async ({ page }) => {
  await open(page, "orders.ndjson");
  await go(page, "Definitions");
  await editor(page).fill(`[views.large]
key = "subject"
on.OrderPlaced.set = { share = "10 / (position - 3)" }
on.ItemAdded = { when = "data.quantity > 5", set = { sku = "data.sku" } }
`);
  await page.keyboard.press("Control+Enter");
  await expect(page.locator(".definitions-result")).toContainText("applied to every event");
  await go(page, "Events");
  for (const [at, words] of [
    ["#2", /A condition was false\..*data\.quantity > 5/],
    ["#3", /It is quarantined\..*zero/],
    ["#5", /No view reads events of the type OrderPaid\./],
  ] as const) {
    await page.getByRole("gridcell", { name: at, exact: true }).click();
    await expect(changes(page)).toContainText(words);
    await expect(changes(page).locator("h2")).toContainText("changed nothing");
  }
  await changes(page).getByRole("button", { name: "Replay without it" }).click();
  await expect(page.locator("#outcome")).toHaveText("Every view ends with the same rows.");
});

test("a live view opens where rows are changing", async ({ page }) => {
  await page.goto("about:blank");
  await visit(page, "#/views?src=sim:7&at=900");
  await page.getByRole("button", { name: "Go to live" }).click();
  await goToView(page, "orders");
  await expect(page.locator(".grid-changed").first()).toBeVisible();
  await expect(page.locator(".grid-row").first()).not.toHaveAttribute("aria-rowindex", "2");
});

test("in a million events, a stream is listed and a step is shown at once", { tag: "@alone" }, async ({ page }) => {
  test.setTimeout(240_000);
  const steps = [
    ["OrderPlaced", (order: number) => ({ customer: `c${order % 5_000}`, region: `r${order % 4}` })],
    ["ItemAdded", (order: number) => ({ sku: "tea", quantity: 1 + (order % 3), price_cents: 450 })],
    ["ItemAdded", (order: number) => ({ sku: "cup", quantity: 1, price_cents: order % 4_999 })],
    ["OrderPaid", () => ({})],
    ["OrderShipped", () => ({})],
  ] as const;
  // The events of an order are 10,000 apart.
  const lines = Array.from({ length: 1_000_000 }, (_, id) => {
    const order = Math.floor(id / 50_000) * 10_000 + (id % 10_000);
    const [type, data] = steps[Math.floor(id / 10_000) % 5] ?? steps[0];
    const time = new Date(1_760_000_000_000 + id * 50);
    return JSON.stringify({ id: `${id}`, source: "/m", type, subject: `order-${order}`, time, data: data(order) });
  });
  await pick(page, "million.ndjson.gz", gzipSync(lines.join("\n"), { level: 1 }));
  await expect(source(page)).toHaveText("million.ndjson.gz", { timeout: 120_000 });
  await expect(page).toHaveURL(/src=file:million/);
  await defineShop(page, 120_000);
  await go(page, "Events");
  await expect(changes(page)).toHaveAttribute("data-position", "1000000", { timeout: 60_000 });

  /** Returns the milliseconds from a key or a link until the changes of another event are drawn. */
  const time = (action: { key?: string; hash?: string }) =>
    changes(page).evaluate(
      (pane, { key, hash }) =>
        new Promise<number>((resolve) => {
          const start = performance.now();
          const drawn = () => requestAnimationFrame(() => resolve(performance.now() - start));
          new MutationObserver(drawn).observe(pane, { attributeFilter: ["data-position"] });
          if (key) window.dispatchEvent(new KeyboardEvent("keydown", { key, cancelable: true }));
          if (hash) location.assign(hash);
        }),
      action,
    );
  const [choices, moves]: [number[], number[]] = [[], []];
  for (const order of [123_456, 7, 188_001, 54_321, 99_999]) {
    choices.push(await time({ hash: `#/streams?stream=order-${order}` }));
    await expect(page.locator(".moment-flag")).toHaveText("5 of 5");
    for (const key of [",", ",", ",", ",", ".", "."]) moves.push(await time({ key }));
    await press(page, "f");
  }
  const median = (times: number[]) => Math.round(times.sort((one, other) => one - other)[times.length >> 1] ?? 0);
  console.log(
    `a stream: ${median(choices)} ms; a step: ${median(moves)} ms, at most ${Math.round(Math.max(...moves))} ms`,
  );
  expect(median(moves)).toBeLessThan(100);
});
