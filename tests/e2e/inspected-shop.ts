// A page for the dashboard to inspect. PACKAGE is the folder of the npm package.

import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { Page } from "@playwright/test";

import { test as base } from "./dashboard.js";
import { host } from "./host.mjs";

const folder = process.env.PACKAGE ?? join(import.meta.dirname, "../../target/npm/everview");

export const VIEWS = ["declared", "carts", "stock", "all_carts"] as const;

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

export const test = base.extend<{ origin: string; otherOrigin: string }>({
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
 * that of a backend in the page, which rejects every grinder. It takes no commands while `sessionStorage.isStalled` is set.
 */
export async function startShop(page: Page, dashboard: string | undefined, local: boolean) {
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
    const db = await Everview.open({ app, keep: "shop", ...(local && { local }) });
    const events: object[] = JSON.parse(sessionStorage.events ?? "[]");
    const backend = {
      name: "shop",
      pollMs: 200,
      isOffline: false,
      async pull(after = 0) {
        if (backend.isOffline) throw new Error("no connection");
        return { events: events.slice(after), hasMore: false };
      },
      async push({ stream, data, key }: { stream: string; data: Added["data"]; key: string }) {
        if (backend.isOffline || sessionStorage.isStalled) throw new Error("no connection");
        if (data.sku === "grinder") return { rejected: "grinders are sold out" };
        events.push({ id: key, cursor: events.length + 1, type: "Added", subject: stream, data, commandKey: key });
        sessionStorage.events = JSON.stringify(events);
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

export type Shop = Awaited<ReturnType<typeof startShop>>;

/** Returns seeded numbers below a limit. */
export function random(seed: number): (limit: number) => number {
  return (limit) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % limit;
  };
}

export async function fill(shop: Shop, below: (limit: number) => number, count: number) {
  const commands = Array.from({ length: count }, () => ({
    cart: `cart-${below(5)}`,
    data: { sku: ["tea", "rye", "jam"][below(3)], count: below(6) },
  }));
  await shop.evaluate(async ({ db }, commands) => {
    for (const { cart, data } of commands) await db.send("Add", cart, data);
  }, commands);
}

export async function openDashboard(page: Page): Promise<Page> {
  const opened = page.context().waitForEvent("page");
  await page.getByRole("button", { name: "Everview", exact: true }).click();
  return opened;
}

export async function showRoute(dashboard: Page, route: string) {
  await dashboard.evaluate((route) => location.assign(route), route);
}

/** Returns the position that the page shows, or null while it is live. */
export function positionOf(shop: Shop): Promise<number | null> {
  return shop.evaluate(({ db }) => (db.isLive ? null : db.position));
}
