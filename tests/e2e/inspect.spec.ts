// A running page is the dashboard's source. The oracle is that page's own live queries. PACKAGE is the folder of the
// npm package.

import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

import { test as base, editor, go, press, source, timeBar, where } from "./dashboard.js";
import { host } from "./host.mjs";

const folder = process.env.PACKAGE ?? join(import.meta.dirname, "../../target/npm/everview");

const VIEWS = ["declared", "carts", "stock", "all_carts"] as const;

/** Serves the package, and an empty page at `/`. At `/isolated`, that page cuts the links to its windows. */
async function serve(): Promise<[string, Server]> {
  const files = host(folder);
  const server = createServer((request, response) => {
    if (/\.(js|wasm|bundle)$/.test(request.url ?? "")) return files.emit("request", request, response);
    if (request.url === "/isolated") response.setHeader("Cross-Origin-Opener-Policy", "same-origin");
    response.writeHead(200, { "Content-Type": "text/html" }).end("<!doctype html><title>Shop</title>");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return [`http://127.0.0.1:${(server.address() as AddressInfo).port}`, server];
}

const test = base.extend<{ origin: string; otherOrigin: string }>({
  async origin({ page: _ }, use) {
    const [origin, server] = await serve();
    await use(origin);
    server.close();
  },
  async otherOrigin({ page: _ }, use) {
    const [origin, server] = await serve();
    await use(origin);
    server.close();
  },
});

/**
 * Starts a shop with a declared view, a projection, a function view and SQL over the projection. Its log is local, or
 * that of a backend in the page, which rejects every grinder.
 */
async function startShop(page: Page, dashboard: string | undefined, local: boolean) {
  const start = async ({
    dashboard,
    local,
    names,
  }: {
    dashboard?: string;
    local: boolean;
    names: readonly string[];
  }) => {
    const load = (name: string) => import(`/${name}.js`);
    const [{ Everview }, { defineApp, projection }, { inspect }] = await Promise.all(
      ["everview", "app", "devtools"].map(load),
    );
    type Added = { subject: string; data: { sku: string; count: number } };
    type Cart = { items: number; skus: string[] };
    const app = defineApp({
      views: {
        declared: { key: "subject", on: { Added: { add: { items: "data.count" } } } },
        carts: projection({
          key: (event: Added) => event.subject,
          evolve: (cart: Cart | null, { data }: Added) =>
            data.count ? { items: (cart?.items ?? 0) + data.count, skus: [...(cart?.skus ?? []), data.sku] } : null,
          columns: ["items"],
        }),
        stock: {
          key: ["sku"],
          columns: ["remaining"],
          on: {
            Added({ data }: Added, rows: Map<string[], { remaining: number }>) {
              rows.set([data.sku], { remaining: (rows.get([data.sku])?.remaining ?? 500) - data.count });
            },
          },
        },
        all_carts: { sql: "SELECT * FROM carts" },
      },
      deciders: [
        {
          source: "/shop",
          initial: () => null,
          evolve: () => null,
          decide: { Add: (_: null, data: object) => [{ type: "Added", data }] },
        },
      ],
    });
    const db = await Everview.open({ app, ...(local && { local, keep: "shop" }) });
    const events: object[] = [];
    const backend = {
      name: "shop",
      pollMs: 200,
      isOffline: false,
      async pull(after = 0) {
        if (backend.isOffline) throw new Error("no connection");
        return { events: events.slice(after), hasMore: false };
      },
      async push({ stream, data, key }: { stream: string; data: Added["data"]; key: string }) {
        if (backend.isOffline) throw new Error("no connection");
        if (data.sku === "grinder") return { rejected: "grinders are sold out" };
        events.push({ id: key, cursor: events.length + 1, type: "Added", subject: stream, data, commandKey: key });
      },
    };
    if (!local) await db.follow(backend);
    const queries = Object.fromEntries(names.map((view) => [view, db.live({ view })]));
    for (const query of Object.values(queries)) query.subscribe(() => {});
    inspect(db, { dashboard });
    return { db, backend, queries };
  };
  return page.evaluateHandle(start, { dashboard, local, names: VIEWS });
}

type Shop = Awaited<ReturnType<typeof startShop>>;

/** Returns seeded numbers below a limit. */
function random(seed: number): (limit: number) => number {
  return (limit) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % limit;
  };
}

async function fill(shop: Shop, below: (limit: number) => number, count: number) {
  const commands = Array.from({ length: count }, () => ({
    cart: `cart-${below(5)}`,
    data: { sku: ["tea", "rye", "jam"][below(3)], count: below(6) },
  }));
  await shop.evaluate(async ({ db }, commands) => {
    for (const { cart, data } of commands) await db.send("Add", cart, data);
  }, commands);
}

async function openDashboard(page: Page): Promise<Page> {
  const opened = page.context().waitForEvent("page");
  await page.getByRole("button", { name: "Everview", exact: true }).click();
  return opened;
}

async function showRoute(dashboard: Page, route: string) {
  await dashboard.evaluate((route) => location.assign(route), route);
}

/** Returns the position that the page shows, or null while it is live. */
function positionOf(shop: Shop): Promise<number | null> {
  return shop.evaluate(({ db }) => (db.isLive ? null : db.position));
}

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
  await press(dashboard, "ArrowRight");
  await expect.poll(() => positionOf(shop)).toBe(position + 1);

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
