// Visits every page with each kind of source. An error of the page or its worker fails a test.

import { expect, type Page } from "@playwright/test";

import { event, Server } from "../../crates/wasm/npm/test/server.mjs";
import { openShop, source, test, visit } from "./dashboard.js";

// The cluster's parts and a server's board share a heading. Other pages lie between them, so that each step changes it.
const places = [
  ["settings", ""],
  ["views", "cluster", "streams"],
  ["cluster/nodes", "views"],
  ["cluster/beliefs", "definitions"],
  ["cluster/failovers", "build"],
  ["cluster/conflicts", "commands"],
  ["cluster/study", "views", "chaos", "streams", "application", "views"],
  ["cluster/sla", "settings"],
  ["cluster/balancer"],
].flat();

/** Goes to every page without a reload, and then to a view with rows. */
async function tour(page: Page, view: string): Promise<void> {
  const name = await source(page).innerText();
  const go = (place: string) =>
    page.evaluate((place) => {
      const from = new URLSearchParams(location.hash.split("?")[1]).get("src");
      location.hash = `#/${place}${from ? `?src=${encodeURIComponent(from)}` : ""}`;
    }, place);
  for (const place of [...places, `views/${view}`]) {
    await test.step(`#/${place}`, async () => {
      const heading = page.locator("main h1");
      const before = await heading.innerText();
      await go(place);
      await expect(heading).not.toHaveText(before);
      await expect(heading).toBeVisible();
      await expect(source(page)).toHaveText(name);
    });
  }
  await expect(page.locator(".grid-row").first()).toBeVisible();
}

test("every page shows a simulation", { tag: "@quick" }, async ({ page }) => {
  await visit(page);
  await tour(page, "orders");
});

test("every page shows a file", { tag: "@quick" }, async ({ page }) => {
  await visit(page);
  await openShop(page);
  await tour(page, "orders");
});

test("every page shows a server", { tag: "@quick" }, async ({ page }) => {
  const server = await new Server().start();
  try {
    await server.post(event("1", "OrderPlaced", "o-1", { region: "north" }));
    await page.goto(server.url);
    await expect(source(page)).toHaveText(new URL(server.url).host);
    await tour(page, "streams");
  } finally {
    await server.end();
  }
});
