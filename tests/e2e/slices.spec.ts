// The page of a node with users. EVERVIEW is the server's command.

import { join } from "node:path";
import { expect } from "@playwright/test";

import { Disk } from "../cluster/stores.mjs";
import { Shop, token } from "../cluster/users.mjs";
import { go, goToView, logIn, press, test, where } from "./dashboard.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");

test("a user's page follows their slice, and says what they cannot see", async ({ page }) => {
  const shop = new Shop();
  try {
    const [node] = (await shop.open(new Disk())).nodes;
    const item = (id: string, quantity: number) => [id, "ItemAdded", "o-1", { sku: "tea", quantity, price_cents: 1 }];
    const move = (id: string, region: string) => shop.write([id, "Moved", "o-2", { region }]);
    await shop.write(
      ["1", "Joined", "upland", { user: "änn" }],
      ["2", "OrderPlaced", "o-2", { customer: "bo", region: "south" }],
      ["3", "OrderPlaced", "o-1", { customer: "ada", region: "upland" }],
      item("4", 1),
      item("5", 2),
    );
    const [rows, main] = [page.locator(".grid-row"), page.getByRole("main")];
    await logIn(page, node.url, token("änn"));
    await expect(page.locator("#slice-said")).toContainText("Only the streams that änn may read");
    await goToView(page, "orders");
    await expect(rows).toHaveText([/o-1/]);

    await press(page, "ArrowLeft");
    await expect(where(page)).toHaveText(/event 3 of 4/);
    await move("6", "upland");
    await expect(where(page)).toHaveText(/event 4 of 6/);
    await expect(rows).toHaveText([/o-1/, /o-2/]);
    await move("7", "south");
    await expect(where(page)).toHaveText(/event 3 of 4/);
    await rows.getByText("upland").click();
    await expect(page.getByRole("complementary")).toContainText("1 event made it");
    await page.keyboard.press("Escape");
    await expect(page.locator("#connection-said")).toBeEmpty();

    await node.kill();
    await expect(page.locator("#connection-said")).toContainText("does not answer");
    await node.start();
    await expect(page.locator("#connection-said")).toContainText(/Reconnected.*was down for [\d.]+ m?s\.$/);

    await page.goto(`${node.url}/#/commands`);
    await page.getByRole("button", { name: "PlaceOrder", exact: true }).click();
    await page.getByLabel("Stream", { exact: true }).fill("mine");
    await page.getByLabel("customer", { exact: true }).fill("ada");
    await page.getByLabel("region", { exact: true }).fill("upland");
    await page.getByRole("button", { name: "Send PlaceOrder" }).click();
    await expect(main).toContainText(/accepted, #\d+ of the whole log/);
    await expect(where(page)).toHaveText(/5/);

    await go(page, "Server");
    await expect(page.locator("#server-check")).toHaveText(/Slice is complete/);
    await expect(main).toContainText("cannot see the audit");
    await expect(main).not.toContainText(/Digest|followers|runs alone/);
    await page.goto(`${node.url}/#/cluster/conflicts`);
    await expect(main).toContainText("no second region");
    await page.goto(`${node.url}/#/cluster/failovers`);
    await expect(main).toContainText("cannot see the failovers");
    await page.goto(`${node.url}/#/streams?stream=$audit`);
    await expect(main).toContainText("not in this slice");
    expect((await node.ask("/streams/$audit/events")).text).not.toContain("änn");

    await logIn(page, node.url, token("otto", { role: "operator" }));
    await go(page, "Server");
    await expect(page.locator("#server-check")).toHaveText(/Views are right/);
    await expect(page.locator("#slice-said")).toHaveCount(0);
    await goToView(page, "slices.members");
    await expect(rows).toHaveText([/änn.*upland/]);
    await goToView(page, "slices.streams");
    await expect(rows.filter({ hasText: "o-2" })).toContainText("south");
  } finally {
    await shop.end();
  }
});
