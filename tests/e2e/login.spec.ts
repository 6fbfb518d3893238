// A login ends in every tab, and no key leaves the page waiting. EVERVIEW is the server's command.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, type Page } from "@playwright/test";

import { everview } from "../cluster/cluster.mjs";
import { Disk } from "../cluster/stores.mjs";
import { Shop, token } from "../cluster/users.mjs";
import { test as base, logIn, where } from "./dashboard.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");

const test = base.extend<{ shop: Shop }>({
  async shop({ page: _ }, use) {
    const shop = new Shop();
    try {
      await use(await shop.open(new Disk()));
    } finally {
      await shop.end();
    }
  },
});

const loginField = (page: Page) => page.getByLabel("API key");

test("a key that no header can carry is refused at once", async ({ page, shop }) => {
  await page.goto(`${shop.nodes[0].url}/#/commands`);
  await loginField(page).fill("ab€");
  await page.keyboard.press("Enter");
  await expect(page.getByRole("alert")).toContainText("another character at place 3");
  await loginField(page).fill(token("ann", { role: "writer" }));
  await page.keyboard.press("Enter");

  await page.getByRole("button", { name: "PlaceOrder", exact: true }).click();
  for (const field of ["Stream", "customer", "region"]) await page.getByLabel(field, { exact: true }).fill("north");
  const results = page.getByRole("region", { name: "Commands sent" });
  for (const [key, result] of [
    ["5€", "invalid: expected an idempotency key of ASCII"],
    ["5-euros", "accepted, #"],
  ] as const) {
    await page.getByLabel("Idempotency key").fill(key);
    await page.getByRole("button", { name: "Send PlaceOrder" }).click();
    await expect(results).toContainText(result);
  }
});

// A user's page polls nothing, so no refused request tells it of a logout.
for (const role of ["operator", "user"]) {
  test(`logging out in one tab logs out every tab of the role ${role}`, async ({ page, context, shop }) => {
    const url = `${shop.nodes[0].url}/#/streams`;
    await shop.write(["1", "Joined", "north", { user: "otto" }]);
    await logIn(page, url, token("otto", { role }));
    const other = await context.newPage();
    await other.goto(url);
    await expect(other.getByRole("main")).toContainText("Joined");

    await page.getByText(`otto, ${role}`).first().click();
    await page.getByRole("button", { name: "Log out" }).click();
    for (const tab of [page, other]) {
      await expect(loginField(tab)).toBeVisible();
      await expect(tab.locator("body")).not.toContainText("Joined");
    }
  });

  test(`a revoked key of the role ${role} makes the page ask for a login`, async ({ page, shop }) => {
    const [node] = shop.nodes;
    const access = join(shop.folder, "access.toml");
    const without = readFileSync(access);
    const key = everview("key", "otto", "--role", role, "--access", access);
    const headers = { authorization: `Bearer ${key}` };
    await expect.poll(async () => (await node.ask("/cluster", { headers })).status).toBe(200);
    await logIn(page, `${node.url}/#/streams`, key);
    await expect(page.getByRole("banner")).toContainText(`otto, ${role}`);

    writeFileSync(access, without);
    await expect(page.getByRole("alert")).toHaveText("This node does not know the key.");
    await loginField(page).fill(token("vera", { role: "viewer" }));
    await page.keyboard.press("Enter");
    await expect(where(page)).toHaveText(/Live/);
    await expect(page).toHaveURL(/#\/streams/);
  });
}
