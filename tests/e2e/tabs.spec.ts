// Over HTTP/1.1, a browser has six connections to a node for all its tabs, and for the pages of its back button.

import { join } from "node:path";
import { expect, type Page } from "@playwright/test";

import { event, Server } from "../../crates/wasm/npm/test/server.mjs";
import { go, goToView, test, visit, where } from "./dashboard.js";
import config from "./playwright.config.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");
const { launchOptions } = config.use ?? {};
test.use({
  launchOptions: {
    ...launchOptions,
    // The headless shell has no back/forward cache.
    executablePath: launchOptions?.executablePath?.replace(/-headless-shell$/, ""),
    ignoreDefaultArgs: ["--disable-back-forward-cache"],
  },
});

test("seven tabs follow a node, and one that is left gives its stream back", async ({ context, baseURL }) => {
  test.slow();
  const server = await new Server("--allow-origin", `${baseURL}`).start();
  try {
    await server.post(event("1", "Placed", "o-1", {}));
    const tabs: Page[] = [];
    while (tabs.length < 7) {
      const tab = await context.newPage();
      tabs.push(tab);
      await visit(tab, `#/?src=server:${server.url}`);
      // Only a tab that follows the log compares its views.
      await go(tab, "Server");
      await expect(tab.locator("#server-check")).toHaveText(/Views are right/);
      await goToView(tab, "streams");
    }
    await server.post(event("2", "Placed", "o-2", {}));
    for (const tab of tabs) {
      await expect(tab.locator(".grid-row")).toHaveCount(2);
      await expect(where(tab)).toHaveText(/Live/);
    }

    const [last] = tabs.splice(-1);
    for (const tab of tabs) await tab.close();
    await last.goto(`${server.url}/healthz`);
    await expect.poll(async () => (await fetch(`${server.url}/metrics`)).text()).toMatch(/^everview_followers 0/m);
    await server.post(event("3", "Placed", "o-3", {}));
    await last.evaluate("history.back()");
    // Locators do not work in a page from the cache.
    await expect.poll(() => last.evaluate('document.querySelectorAll(".grid-row").length').catch(String)).toBe(3);
  } finally {
    await server.end();
  }
});
