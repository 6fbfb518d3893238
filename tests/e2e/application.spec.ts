// The questions of whoever supports an application, each answered in at most three choices.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

import { everview } from "../cluster/cluster.mjs";
import { Disk } from "../cluster/stores.mjs";
import { Shop, token, VIEWS } from "../cluster/users.mjs";
import { go, logIn, test } from "./dashboard.js";

let shop: Shop;

/** Opens a shop in which änn is in the group upland, and its dashboard as an operator. */
async function open(page: Page, ...options: string[]) {
  shop = new Shop();
  const [node] = (await shop.open(new Disk(), { options })).nodes;
  await shop.write(
    ["1", "Joined", "upland", { user: "änn" }],
    ["2", "OrderPlaced", "o-1", { customer: "ada", region: "upland" }],
    ["3", "OrderPlaced", "o-2", { customer: "bo", region: "coast" }],
  );
  await logIn(page, node.url, token("otto", { role: "operator" }));
  return node;
}

async function expectAccessible(page: Page): Promise<void> {
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
  await page.setViewportSize({ width: 390, height: 800 });
  await expect.poll(() => page.getByRole("main").evaluate((main) => main.scrollWidth - main.clientWidth)).toBe(0);
}

test.afterEach(() => shop.end());

test("why was this command rejected", { tag: "@quick" }, async ({ page }) => {
  const node = await open(page);
  const headers = { authorization: `Bearer ${token("änn")}` };
  const { reason } = await node.ask("/commands/PayOrder?stream=o-1", { body: { method: "card" }, headers });
  await node.ask("/commands/AddItem?stream=o-1", { body: { sku: "tea", quantity: 1, price_cents: 1 }, headers });

  await go(page, "Application");
  await page.getByLabel("User, stream or command").fill("ÄNN");

  const rows = page.locator(".application-commands tbody tr");
  await expect(rows).toContainText(["ännAddItemo-1accepted", `ännPayOrdero-1rejected by the rules${reason}`]);
  await rows
    .getByRole("button", { name: /^event/ })
    .first()
    .click();
  await expect(page.getByRole("complementary")).toContainText("caused byänn");
  await page.keyboard.press("Escape");
  await expectAccessible(page);
});

test("why can this user not see that order", async ({ page }) => {
  const node = await open(page);

  await go(page, "Application");
  await page.getByLabel("User", { exact: true }).fill("änn");
  await page.getByLabel("Stream, if any").pressSequentially("o-2\n");

  const found = page.locator("#view-as");
  await expect(found).toContainText("änn does not see o-2.o-2 is in the group coast, and änn is not");
  await found.getByText("orders: 1 row").click();
  await expect(found.getByRole("group", { name: "orders" }).locator("tbody tr")).toHaveText([/^o-1upland/]);
  expect((await node.ask("/streams/$audit/events")).text).toContain('{"by":"otto","user":"änn"}');
  await expectAccessible(page);
});

test("which webhook fails", async ({ page }) => {
  let status = 500;
  const receiver = createServer((_, response) => response.writeHead(status).end()).unref();
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  const host = `127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  await open(page, "--allow-webhook", host, "--reaction-attempts", "1");
  await shop.define(`${VIEWS}[reactions.welcome]\nview = "members"\nold = true\npost = "http://${host}/hello"`, "who");

  await page.getByRole("link", { name: "Reaction welcome is failing" }).click();

  const reactions = page.locator("#reactions");
  await expect(reactions).toContainText(`Webhook welcome is failingcalls http://${host}/hello`);
  await expect(reactions.locator("tbody td")).toHaveText([/"user":"änn"/, "failed", "1", "Try now", /500/]);
  await expectAccessible(page);
  status = 200;
  await reactions.getByRole("button", { name: "Try now" }).click();
  await expect(reactions).toContainText("welcome works");

  await reactions.getByRole("button", { name: "Pause welcome" }).click();
  await expect(reactions).toContainText("welcome is paused");
  const users = `[views.users]\nsql = "SELECT user, 1 AS one FROM members GROUP BY 1"`;
  await shop.define(`${VIEWS}${users}\n[reactions.welcome]\nview = "users"\npost = "http://${host}/hello"`, "who");
  await reactions.getByRole("button", { name: "Do the work for 1 row" }).click();
  await expect(reactions).toContainText("1 waiting");
  await reactions.getByRole("button", { name: "Resume welcome" }).click();
  await expect(reactions).toContainText(/welcome works.*0 waiting/);
  receiver.close();
});

test("which jobs wait after a restore", async ({ page }) => {
  const node = await open(page);
  const views = `[views.unpaid]\nkey = "subject"\non.OrderPlaced.set.due = "'2999-01-01T00:00:00Z'"`;
  const reaction = (name: string) =>
    `[reactions.${name}]\nview = "unpaid"\nat = "due"\ncommand = "CancelOrder"\nold = true`;
  await shop.define([VIEWS, views, reaction("expire"), reaction("remind")].join("\n"), "who");
  await shop.write(["4", "OrderPlaced", "o-3", { customer: "cy", region: "coast" }]);
  const counts = async (field: string) =>
    (await node.ask("/reactions")).reactions.map((it: Record<string, number>) => it[field]);
  await expect.poll(async () => Math.min(...(await counts("waiting")))).toBeGreaterThanOrEqual(3);
  const [backup, data] = [join(shop.folder, "backup"), join(shop.folder, node.name)];
  await node.kill("SIGTERM");
  everview("backup", backup, "--data", data);
  everview("restore", backup, "--data", data, "--replace");
  await node.start();
  const [held] = await counts("failed");
  await logIn(page, node.url, token("otto", { role: "operator" }));

  await go(page, "Application");

  const reactions = page.locator("#reactions");
  await expect(reactions).toContainText("Reaction expire needs a decision");
  await expect(reactions).toContainText(`${held} jobs from a restored backup`);
  await expect(reactions.getByRole("button", { name: /^Retry/ })).toHaveCount(0);
  const press = (name: string, answer: "accept" | "dismiss") => {
    page.once("dialog", (dialog) => dialog[answer]());
    return reactions.getByRole("button", { name, exact: true }).first().click();
  };
  await press(`Discard ${held} jobs`, "dismiss");
  await press("Discard", "accept");
  await press(`Run ${held - 1} jobs`, "accept");
  await expect(reactions).toContainText("Reaction expire works");
  await expectAccessible(page);
  await press(`Discard ${held} jobs`, "accept");
  await expect(reactions).toContainText("Reaction remind works");
  expect(await counts("discarded")).toEqual([1, held]);
});
