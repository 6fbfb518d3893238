// A running page is the dashboard's source. The oracle is that page's own live queries.

import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

import { cells, editor, go, press, source, timeBar, where } from "./dashboard.js";
import {
  fill,
  openDashboard,
  positionOf,
  random,
  type Shop,
  showRoute,
  startShop,
  test,
  VIEWS,
} from "./inspected-shop.js";

/** Moves the dashboard to a position or to live, and compares all its views with the page's, which has to follow. */
async function compare(dashboard: Page, shop: Shop, position: number | null) {
  for (const view of VIEWS) {
    await showRoute(dashboard, `#/views/${view}?as=table${position === null ? "" : `&at=${position}`}`);
    await expect(dashboard.getByRole("heading", { level: 1 })).toContainText(new RegExp(view.replace("_", "."), "i"));
    await expect.poll(() => positionOf(shop)).toBe(position);
    await expect(async () => {
      const rows = await shop.evaluate(({ queries }, view) => queries[view].rows as Record<string, unknown>[], view);
      const expected = rows.map((row) =>
        view === "carts"
          ? [row.id, row.items, JSON.stringify({ items: row.items, skus: row.skus })]
          : Object.values(row),
      );
      const found = await dashboard
        .locator(".grid-row")
        .evaluateAll((rows) =>
          rows.map((row) =>
            [...row.querySelectorAll("td")].map(
              (cell) => [...cell.childNodes].find((node) => node instanceof Text)?.data,
            ),
          ),
        );
      expect(found.sort()).toEqual(expected.map((row) => row.map(String)).sort());
    }).toPass({ timeout: 20_000 });
  }
}

test("the rows are the page's at random positions, also after an undo and reloads", { tag: "@quick" }, async ({
  page,
  origin,
  baseURL,
}) => {
  const below = random(7);
  await page.goto(origin);
  let shop = await startShop(page, baseURL, true);
  await fill(shop, below, 30);
  const dashboard = await openDashboard(page);
  await expect(source(dashboard)).toHaveText(`Page: ${new URL(origin).host}`);
  for (const position of [null, 1 + below(29), 1 + below(29)]) await compare(dashboard, shop, position);

  await compare(dashboard, shop, null);
  await shop.evaluate(({ db }) => db.undo().then(() => db.undo()));
  await fill(shop, below, 1);
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuemax", "29");
  await compare(dashboard, shop, null);

  const position = 1 + below(28);
  await compare(dashboard, shop, position);
  await page.reload();
  shop = await startShop(page, baseURL, true);
  await compare(dashboard, shop, position);

  // The dashboard writes the source back into a route without one, but not at once.
  await expect(dashboard).toHaveURL(/src=page:/);
  await dashboard.reload();
  await expect(dashboard.getByText("Your page shows this moment too")).toBeVisible();
  await compare(dashboard, shop, 1 + below(28));
});

test("the time bar rewinds the page, which is live again once the dashboard is closed", async ({
  page,
  origin,
  baseURL,
}) => {
  await page.goto(origin);
  const shop = await startShop(page, baseURL, true);
  await fill(shop, random(3), 20);
  const dashboard = await openDashboard(page);
  const confirmed = dashboard.getByText("Your page shows this moment too");
  await expect(where(dashboard)).toHaveText(/Live/);
  await expect(confirmed).toBeHidden();

  const line = await timeBar(dashboard).boundingBox();
  if (!line) throw new Error("the time bar has a place");
  const { x, y, width, height } = line;
  await dashboard.mouse.move(x + 0.9 * width, y + height / 2);
  await dashboard.mouse.down();
  await dashboard.mouse.move(x + 0.4 * width, y + height / 2, { steps: 10 });
  await dashboard.mouse.up();
  await expect(confirmed).toBeVisible();
  const position = Number(await timeBar(dashboard).getAttribute("aria-valuenow"));
  expect(position).toBeLessThan(20);
  await expect.poll(() => positionOf(shop)).toBe(position);

  await page.getByRole("button", { name: "Go to live" }).click();
  await expect(confirmed).toBeHidden();
  await expect(where(dashboard)).toHaveText(/Live/);
  await press(dashboard, "ArrowLeft");
  await expect.poll(() => positionOf(shop)).toBe(19);

  await dashboard.close();
  await expect.poll(() => positionOf(shop)).toBe(null);
});

test("waiting commands are shown and withdrawn, and a rejection takes its rows back", async ({
  page,
  origin,
  baseURL,
}) => {
  await page.goto(origin);
  const shop = await startShop(page, baseURL, false);
  await fill(shop, random(5), 6);
  const dashboard = await openDashboard(page);
  const connection = dashboard.locator("#page-connection");
  await expect(connection).toHaveText("Connected");

  await shop.evaluate(({ db, backend }) => {
    backend.isOffline = true;
    for (const sku of ["grinder", "honey", "tea"]) db.send("Add", `cart-${sku}`, { sku, count: 2 }).catch(() => {});
  });
  await expect(connection).toHaveText(/^Offline for \d+ s, and 3 commands wait$/);
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuemax", "9");
  await compare(dashboard, shop, null);

  await go(dashboard, "Queries");
  const stock = dashboard.getByRole("region", { name: "Live queries" }).getByRole("row", { name: "stock" });
  const rows = await shop.evaluate(({ queries }) => queries.stock.rows.length);
  await expect(stock.getByRole("cell")).toHaveText(["stock", "all rows", `${rows}`]);
  const commands = dashboard.getByRole("list", { name: "Commands of the page" }).getByRole("listitem");
  const honey = commands.filter({ hasText: "cart-honey" });
  await expect(honey).toContainText(/has waited for \d+ sShown as Added\..*no connection/);
  expect((await new AxeBuilder({ page: dashboard }).analyze()).violations).toEqual([]);
  await honey.getByRole("button", { name: "Withdraw" }).click();
  await expect(connection).toContainText("2 commands wait");

  await shop.evaluate(({ backend }) => Object.assign(backend, { isOffline: false }));
  await expect(connection).toHaveText("Connected");
  await expect(commands).toHaveText([/Add for cart-grinder was rejectedgrinders are sold out/]);
  await commands.getByRole("button", { name: "Dismiss" }).click();
  await expect(commands).toHaveCount(0);
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuemax", "7");
  for (const position of [null, 6, 3]) await compare(dashboard, shop, position);
});

test("a what-if names the views that it leaves out, and a draft is offered for copying", async ({
  page,
  origin,
  baseURL,
}) => {
  await page.goto(origin);
  await fill(await startShop(page, baseURL, true), random(9), 5);
  const dashboard = await openDashboard(page);
  await expect(where(dashboard)).toHaveText(/Live/);

  await showRoute(dashboard, "#/streams?at=2");
  const changes = dashboard.getByRole("region", { name: "Changes" });
  await expect(changes).toHaveAttribute("data-position", "2");
  await expect(changes).toContainText("stock a function of the");
  await changes.getByRole("button", { name: "Replay without it" }).click();
  const whatIf = dashboard.getByRole("group", { name: "Another future" });
  await expect(whatIf).toContainText("Left out, since they need the page’s code: carts, stock, all_carts.");
  await whatIf.getByRole("button", { name: "Discard" }).click();

  await showRoute(dashboard, "#/definitions");
  await editor(dashboard).fill('[views.low]\nsql = "SELECT sku FROM stock WHERE remaining < 499"\n');
  await expect(dashboard.getByRole("group", { name: "The changed parts" })).toContainText("low: {");
  await expect(dashboard.getByRole("button", { name: /^Publish/ })).toHaveCount(0);
});

test("another origin receives nothing", async ({ page, origin, otherOrigin, baseURL }) => {
  await page.goto(origin);
  await fill(await startShop(page, baseURL, true), random(1), 3);
  const offers = await page.evaluateHandle(() => {
    const origins: string[] = [];
    addEventListener("message", (event) => origins.push(event.origin));
    return origins;
  });
  const opened = page.context().waitForEvent("page");
  await page.evaluate((url) => void open(url), otherOrigin);
  const other = await opened;
  const received = await other.evaluateHandle(() => {
    const messages: unknown[] = [];
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = window.onmessage = (event: MessageEvent) => messages.push(event.data);
    opener.postMessage(JSON.stringify({ everviewDevtools: 1, link: "other" }), "*", [port2]);
    return { messages, port1 };
  });
  await expect.poll(() => offers.jsonValue()).toEqual([otherOrigin]);

  // The page has had that offer before any of these, so a response to it would have come by now.
  const dashboard = await openDashboard(page);
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuemax", "3");
  expect(await received.evaluate(({ messages }) => messages)).toEqual([]);
});

test("the dashboard says when the page is silent, gone, or cut off by its opener policy", async ({
  page,
  origin,
  baseURL,
}) => {
  await page.goto(origin);
  await fill(await startShop(page, baseURL, true), random(1), 3);
  const dashboard = await openDashboard(page);
  const said = dashboard.locator("#page-said");
  await expect(where(dashboard)).toHaveText(/Live/);
  await expect(said).toBeEmpty();

  await page.reload();
  await expect(said).toContainText("does not respond");
  await expect(where(dashboard)).toHaveText(/Not linked/);
  await startShop(page, baseURL, true);
  await expect(said).toBeEmpty();

  await page.goto(`${origin}/isolated`);
  await expect(said).toContainText("was closed");
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuemax", "3");

  await startShop(page, baseURL, true);
  const isolated = await openDashboard(page);
  await expect(isolated.locator("#page-said")).toContainText("“Cross-Origin-Opener-Policy: same-origin”");
});

test("the rows of an API have a past too", { tag: "@quick" }, async ({ page, origin, baseURL }) => {
  await page.goto(origin);
  await page.evaluate(async (dashboard) => {
    const load = (name: string) => import(`/${name}.js`);
    const [{ Everview }, { table }, { inspect }] = await Promise.all(["everview", "app", "devtools"].map(load));
    const total = { sql: "SELECT SUM(cents) AS cents FROM spendings" };
    const db = await Everview.open({ views: { spendings: table({ key: "id", columns: ["cents"] }), total } });
    const rows = [1, 2].map((id) => ({ id, cents: 100 * id, note: "tea" }));
    await db.follow({ name: "api", tables: { spendings: () => rows }, push: () => void rows.pop() });
    await db.send("Delete", "2");
    inspect(db, { dashboard });
  }, baseURL);
  const dashboard = await openDashboard(page);
  await expect(where(dashboard)).toHaveText(/Live/);
  await showRoute(dashboard, "#/views/spendings?as=table");
  await expect.poll(async () => (await cells(dashboard)).map((row) => row.slice(0, 2))).toEqual([["1", "1.00"]]);
  await showRoute(dashboard, "#/views/total?as=table&at=3");
  // The cell also says how much the last event has changed it.
  await expect.poll(() => cells(dashboard)).toEqual([[expect.stringMatching(/3\.00$/)]]);
  // Before event 3, only a part of the first list is there.
  await showRoute(dashboard, "#/views/spendings?as=table&at=2");
  await expect(dashboard).toHaveURL(/at=3/);
  await expect(timeBar(dashboard)).toHaveAttribute("aria-valuemin", "3");
  await expect.poll(async () => (await cells(dashboard)).map(([id]) => id)).toEqual(["1", "2"]);
});
