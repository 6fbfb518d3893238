// A page and its dashboard have one playhead, which the page owns.

import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

import { press, source, timeBar, where } from "./dashboard.js";
import { fill, openDashboard, positionOf, random, type Shop, showRoute, startShop, test } from "./inspected-shop.js";

test.use({ hasTouch: true });

const heldNote = (page: Page) => page.getByText("Changes are refused while the dashboard holds this page in the past.");

/** Sends a command, and returns the code of its error. */
function write(shop: Shop): Promise<string | undefined> {
  return shop.evaluate(({ db }) =>
    db.send("Add", "cart-0", { sku: "tea", count: 1 }).then(
      () => undefined,
      (error: { code: string }) => error.code,
    ),
  );
}

/** Waits until both show a position, or are live. */
async function expectBothAt(dashboard: Page, shop: Shop, position: number | null) {
  await expect.poll(() => positionOf(shop)).toBe(position);
  const shown = position ?? (await shop.evaluate(({ db }) => db.head));
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuenow", `${shown}`);
  await expect(where(dashboard)).toHaveText(position === null ? /^Live/ : new RegExp(`event ${position} of`));
}

async function hold(dashboard: Page, shop: Shop, position: number) {
  const route = `#/streams?at=${position}`;
  // The address bar lags behind the playhead, and a browser reports no visit to the address that it shows.
  await expect(dashboard).not.toHaveURL((url) => url.hash === route);
  await showRoute(dashboard, route);
  await expectBothAt(dashboard, shop, position);
}

test("a held page refuses writes and says why, and the dashboard follows each of its moves", { tag: "@quick" }, async ({
  page,
  origin,
  baseURL,
}) => {
  await page.goto(origin);
  const shop = await startShop(page, baseURL, true);
  await fill(shop, random(3), 6);
  const dashboard = await openDashboard(page);
  await expectBothAt(dashboard, shop, null);

  await hold(dashboard, shop, 2);
  await expect(heldNote(page)).toBeVisible();
  expect(await write(shop)).toBe("held-in-past");
  await page.getByRole("button", { name: "Go to live" }).tap();
  await expectBothAt(dashboard, shop, null);
  await expect(heldNote(page)).toBeHidden();
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuemax", "6");

  // The page's own slider ends a hold.
  await hold(dashboard, shop, 2);
  await shop.evaluate(({ db }) => Promise.all([1, 3, 5].map((position) => db.seek(position))));
  await expectBothAt(dashboard, shop, 5);
  await expect(heldNote(page)).toBeHidden();
  expect(await write(shop)).toBeUndefined();
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuemax", "7");
  await expectBothAt(dashboard, shop, 5);

  await shop.evaluate(({ db }) => db.undo().then(() => db.undo()));
  await expectBothAt(dashboard, shop, null);
  expect(await write(shop)).toBeUndefined();
  await expectBothAt(dashboard, shop, null);
});

test("an undo in another tab ends a hold, and Go to live ends playing", async ({ page, context, origin, baseURL }) => {
  await page.goto(origin);
  const shop = await startShop(page, baseURL, true);
  await fill(shop, random(3), 40);
  const dashboard = await openDashboard(page);
  await expectBothAt(dashboard, shop, null);
  const tab = await context.newPage();
  await tab.goto(origin);
  const other = await startShop(tab, baseURL, true);

  await hold(dashboard, shop, 39);
  await other.evaluate(({ db }) => db.undo());
  await expectBothAt(dashboard, shop, null);
  expect(await write(shop)).toBeUndefined();

  await hold(dashboard, shop, 1);
  await dashboard.getByRole("button", { name: "Play", exact: true }).tap();
  await expect.poll(() => positionOf(shop)).not.toBe(1);
  await page.getByRole("button", { name: "Go to live" }).tap();
  await expect(dashboard.getByRole("button", { name: "Play", exact: true })).toBeVisible();
  await expectBothAt(dashboard, shop, null);
});

test("a page's own past outlasts the dashboard", async ({ page, origin, baseURL }) => {
  await page.goto(origin);
  const shop = await startShop(page, baseURL, true);
  await fill(shop, random(3), 6);
  await shop.evaluate(({ db }) => db.seek(3));
  const opened = page.context().waitForEvent("page");
  await page.getByRole("button", { name: "in the past, at event 3 of 6" }).tap();
  const dashboard = await opened;
  await expectBothAt(dashboard, shop, 3);

  await expect(dashboard).toHaveURL(/at=3/);
  await dashboard.reload();
  await expect(dashboard.getByText("Your page shows this moment too")).toBeVisible();
  expect(await write(shop)).toBeUndefined();

  await dashboard.close();
  const again = page.context().waitForEvent("page");
  await page.getByRole("button", { name: "in the past, at event 3 of 7" }).tap();
  await expectBothAt(await again, shop, 3);
});

test("a dashboard that goes elsewhere frees the page, whose button brings it back", async ({
  page,
  context,
  origin,
  otherOrigin,
  baseURL,
}) => {
  // It opens the simulation twice, and the dashboard once more.
  test.slow();
  await page.goto(origin);
  let shop = await startShop(page, baseURL, true);
  await fill(shop, random(3), 6);
  const dashboard = await openDashboard(page);
  await expectBothAt(dashboard, shop, null);
  const simulate = async () => {
    await showRoute(dashboard, "#/streams?src=sim:7");
    await expect(source(dashboard)).toContainText("seed 7");
  };
  const simulateAndReload = async () => {
    await simulate();
    await page.reload();
    shop = await startShop(page, baseURL, true);
  };
  const goAway = () => dashboard.evaluate((url) => location.assign(url), otherOrigin);

  for (const leave of [simulate, simulateAndReload, goAway]) {
    await hold(dashboard, shop, 2);
    await leave();
    await expect.poll(() => positionOf(shop)).toBe(null);
    expect(await write(shop)).toBeUndefined();

    await page.getByRole("button", { name: "Everview", exact: true }).tap();
    await expect(source(dashboard)).toHaveText(`Page: ${new URL(origin).host}`);
    await expectBothAt(dashboard, shop, null);
    expect(context.pages()).toHaveLength(2);
  }
});

test("predicted events are marked, lead to their command, and keep their time", async ({ page, origin, baseURL }) => {
  await page.goto(origin);
  let shop = await startShop(page, baseURL, false);
  await fill(shop, random(5), 3);
  await shop.evaluate(({ db }) => {
    sessionStorage.isStalled = true;
    // The reload ends these waits.
    for (const sku of ["honey", "rye"]) db.send("Add", `cart-${sku}`, { sku, count: 2 }).catch(String);
  });
  const dashboard = await openDashboard(page);
  const count = dashboard.locator(".replay-head .page-summary");
  const predicted = dashboard.locator(".grid-row").filter({ hasText: "predicted" });
  await expect(count).toHaveText(/^5 events in \d streams · 2 predicted$/);
  await expect(where(dashboard)).toContainText("5 events, 2 predicted");
  await expect(predicted).toHaveText([/cart-honey/, /cart-rye/]);

  await predicted.first().tap();
  await expectBothAt(dashboard, shop, 4);
  const changes = dashboard.getByRole("region", { name: "Changes" });
  await expect(changes.getByRole("list", { name: "Its command" })).toContainText("Add for cart-honey has waited");
  expect((await new AxeBuilder({ page: dashboard }).analyze()).violations).toEqual([]);

  const times = () =>
    shop.evaluate(async ({ db }) => {
      const events: { time: unknown }[] = await db.events("cart-honey");
      return events.map(({ time }) => time);
    });
  const before = await times();
  expect(before).toEqual([expect.anything()]);
  await page.reload();
  shop = await startShop(page, baseURL, false);
  await expectBothAt(dashboard, shop, 4);
  expect(await times()).toEqual(before);

  await changes.getByRole("link", { name: "cart-honey" }).first().tap();
  await expect(count).toHaveText("1 event · 1 predicted");

  await page.evaluate(() => {
    sessionStorage.removeItem("isStalled");
    // This ends the backoff.
    dispatchEvent(new Event("online"));
  });
  await expect(count).toHaveText("1 event");
  await expect(predicted).toHaveCount(0);
  await expect(changes).not.toContainText("predicts");
  await expect(dashboard.locator("#page-connection")).toHaveText("Connected");
  // The time bar counts only the events of the filter now.
  await expect(where(dashboard)).toContainText("event 4 of 5");
  expect(await positionOf(shop)).toBe(4);
});

test("a what-if claims nothing about the reducers that it has left out", async ({ page, origin, baseURL }) => {
  await page.goto(origin);
  const shop = await startShop(page, baseURL, true);
  // Only the reducer of carts reads this type.
  const wished = { type: "Wished", subject: "cart-0", data: { sku: "jam", count: 1 } };
  await fill(shop, random(9), 2);
  await shop.evaluate(({ db }, wished) => db.add([wished, wished]), wished);
  const dashboard = await openDashboard(page);
  await expectBothAt(dashboard, shop, null);
  await hold(dashboard, shop, 3);
  const changes = dashboard.getByRole("region", { name: "Changes" });
  await expect(changes).toContainText("Wished changed 2 rows");

  await changes.getByRole("button", { name: "Replay without it" }).tap();
  const whatIf = dashboard.getByRole("group", { name: "Another future" });
  await expect(whatIf).toContainText("Left out, since they need the page’s code: carts, stock, all_carts.");
  await expect(whatIf).toContainText("The replayed views do not differ. Those that were left out may.");
  await press(dashboard, "End");
  await expect(changes).toContainText("Wished changed no replayed view");
  await expect(dashboard.locator("body")).not.toContainText(/No view reads|same rows/);
  await expect.poll(() => positionOf(shop)).toBe(null);

  await whatIf.getByRole("button", { name: "Discard" }).tap();
  await expectBothAt(dashboard, shop, 3);
});
