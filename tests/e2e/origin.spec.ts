// Real and simulated are never confused, and a login keeps its link. EVERVIEW is the server's command.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

import { event, Server } from "../../crates/wasm/npm/test/server.mjs";
import { Disk } from "../cluster/stores.mjs";
import { Shop, token } from "../cluster/users.mjs";
import { fixture, go, open, pick, press, source, test, timeBar, visit } from "./dashboard.js";
import { dashboard } from "./host.mjs";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");

const frame = (page: Page) => page.getByRole("region", { name: "Simulation", exact: true });
const violations = async (page: Page) => (await new AxeBuilder({ page }).analyze()).violations;

async function simulate(page: Page): Promise<void> {
  await page.getByTitle("Open a file, an address or the simulation").click();
  await page.getByRole("button", { name: "Simulate" }).click();
  await expect(source(page)).toHaveText("A made-up shop");
}

for (const link of ["file:gone.ndjson", "/gone.ndjson", "http://", "capsule:ZXZj", "script:nonsense"]) {
  const isFile = link.startsWith("file:");
  const tag = isFile ? ["@quick"] : [];
  test(`a link to ${link} says why it does not open, and shows nothing else`, { tag }, async ({ page }) => {
    await page.context().route("**/gone.ndjson", (route) => route.fulfill({ status: 404 }));
    await page.goto(`/#/views/orders?src=${link}`);
    await expect(page.getByRole("heading", { level: 1 })).toHaveText("Nothing is open.");
    await expect(page.getByRole("alert")).toContainText(isFile ? "file needed" : "failed");
    await expect(frame(page)).toHaveCount(0);
    await expect(page.locator("body")).not.toContainText(/Live|made-up/, { useInnerText: true });
    expect(page.url()).toContain(`src=${link}`);
    expect(await violations(page)).toEqual([]);

    await page.getByRole("button", { name: "Open something else" }).click();
    await page.getByRole("button", { name: "Simulate" }).click();
    await expect(frame(page)).toBeVisible();
    await expect(page).toHaveURL(/src=sim:42/);
  });
}

test("a server that does not answer is waited for, with nothing in its place", async ({ page, baseURL }) => {
  const server = await new Server("--allow-origin", `${baseURL}`).start();
  try {
    await server.kill();
    await page.goto(`/#/?src=server:${server.url}`);
    await page.getByRole("button", { name: "Cancel" }).click();
    await expect(source(page)).toHaveText("Nothing open");
    await expect(frame(page)).toHaveCount(0);
    await server.start();
    await page.getByRole("button", { name: "Try again" }).click();
    await expect(source(page)).toHaveText(new URL(server.url).host);
  } finally {
    await server.end();
  }
});

test("a single server leads to a simulated failover in one press, and back", { tag: "@quick" }, async ({
  page,
  baseURL,
}) => {
  const server = await new Server("--allow-origin", `${baseURL}`).start();
  try {
    await visit(page, `#/?src=server:${server.url}`);
    await go(page, "Server");
    await page.getByRole("button", { name: "Watch a failover" }).click();

    const story = page.locator("#incident-story");
    await expect(story).toHaveText(/^[A-C] was killed\. [A-C] led after \d\.\d s\. Nothing was lost\.$/);
    await expect(page.locator("#failovers span.number")).toHaveText([await story.locator("b").last().innerText()]);

    await frame(page).getByRole("link", { name: "Back to" }).click();
    await expect(source(page)).toHaveText(new URL(server.url).host);
    await expect(page.getByRole("button", { name: "Watch a failover" })).toBeVisible();
  } finally {
    await server.end();
  }
});

test("a link to a file leads to its place once the file is opened", async ({ page }) => {
  await visit(page, "#/views/streams?src=file:orders.ndjson&at=3");
  await pick(page, "orders.ndjson", fixture("orders.ndjson"));
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "3");
  await expect(page.locator(".grid-row")).toHaveCount(2);
});

test("a file shows nothing simulated, and keeps its address when a link fails", { tag: "@quick" }, async ({ page }) => {
  await visit(page);
  await expect(frame(page)).toBeVisible();
  await open(page, "orders.ndjson");
  for (const [place, words] of [
    ["cluster/conflicts", "Main board"],
    ["cluster/study", "Main board"],
    ["chaos", "Main board"],
    ["commands", "A file takes no commands"],
    ["views?src=file:gone.ndjson", "Open the file gone.ndjson"],
  ] as const) {
    await page.goto(`/#/${place}`);
    await expect(page.getByRole("main")).toContainText(words);
    await expect(page).toHaveURL(/src=file:orders/);
    await expect(frame(page)).toHaveCount(0);
  }
});

test("the simulation has its frame at every width, and a way back that outlives a reload", async ({ page }) => {
  const server = await new Server().start();
  try {
    await server.post(event("1", "OrderPlaced", "o-1", {}), event("2", "OrderPlaced", "o-2", {}));
    await page.goto(`${server.url}/#/chaos?at=1`);
    await expect(page.getByRole("region", { name: "The present" })).toContainText("This page shows the present.");
    await simulate(page);
    await expect(page).toHaveURL(/src=sim:42/);
    await page.reload();
    await expect(source(page)).toHaveText("A made-up shop");
    for (const width of [1440, 800, 390, 320]) {
      await page.setViewportSize({ width, height: 700 });
      await expect(frame(page).getByRole("link")).toBeInViewport({ ratio: 1 });
      expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(width);
    }
    expect(await violations(page)).toEqual([]);
    await frame(page)
      .getByRole("link", { name: `Back to ${new URL(server.url).host}` })
      .click();
    await expect(timeBar(page)).toHaveAttribute("aria-valuemax", "2");
    await expect(timeBar(page)).toHaveAttribute("aria-valuenow", "1");
    await expect(frame(page)).toHaveCount(0);

    await page.setViewportSize({ width: 1440, height: 700 });
    await press(page, "f");
    await expect(page.getByRole("region", { name: "The present" })).toHaveCount(0);
    await simulate(page);
    await page.goto(`${server.url}/#/views`);
    await expect(source(page)).toHaveText(new URL(server.url).host);
  } finally {
    await server.end();
  }
});

test("a login leads to its link, names the user, and ends with logging out", { tag: "@quick" }, async ({ page }) => {
  const shop = new Shop();
  const logIn = async (key: string) => {
    await page.getByLabel("API key").fill(key);
    await page.keyboard.press("Enter");
  };
  try {
    const [node] = (await shop.open(new Disk())).nodes;
    await page.goto(`${node.url}/#/commands`);
    await logIn("wrong");
    await expect(page.getByRole("alert")).not.toBeEmpty();
    await logIn(token("vera", { role: "viewer" }));
    await expect(page.getByRole("main")).toContainText("vera is a viewer, and may not send commands");
    await expect(page.getByRole("main").locator("form")).toHaveCount(0);

    await page.getByText("vera, viewer").first().click();
    expect(await violations(page)).toEqual([]);
    await page.getByRole("button", { name: "Log out" }).click();
    await expect(page.getByLabel("API key")).toBeVisible();
    expect(await page.context().cookies()).toEqual([]);
    await logIn(token("otto", { role: "operator" }));
    await expect(page.getByRole("banner")).toContainText("otto, operator");
    await expect(page.getByLabel("Stream", { exact: true })).toBeVisible();
  } finally {
    await shop.end();
  }
});

test("a command does not leave with the cookie of somebody who has logged in elsewhere", async ({ page }) => {
  const shop = new Shop();
  try {
    const [node] = (await shop.open(new Disk())).nodes;
    const logIn = (user: string) =>
      page.context().addCookies([{ name: "everview", value: token(user, { role: "writer" }), url: node.url }]);
    await logIn("ann");
    await page.goto(`${node.url}/#/commands`);
    await page.getByRole("button", { name: "PlaceOrder", exact: true }).click();
    for (const field of ["Stream", "customer", "region"]) await page.getByLabel(field, { exact: true }).fill("north");
    const send = page.getByRole("button", { name: "Send PlaceOrder" });
    const results = page.getByRole("region", { name: "Commands sent" });
    await send.click();
    await expect(results).toContainText("accepted, #");
    await page.context().route("**/commands/**", (route) => route.fulfill({ status: 404 }));
    await page.getByLabel("Stream", { exact: true }).fill("south");
    await Promise.all([page.context().waitForEvent("response", (answer) => answer.status() === 404), send.click()]);

    await logIn("bob");

    await expect(page.getByRole("main")).toContainText("the user who sent the command");
  } finally {
    await shop.end();
  }
});

test("the page names no tool of its developers, and no page that it lacks", { tag: "@quick" }, () => {
  const programs = readdirSync(dashboard, { recursive: true, encoding: "utf8" }).filter((name) =>
    name.endsWith(".wasm"),
  );
  expect(programs).toHaveLength(2);
  for (const name of programs) {
    expect(readFileSync(join(dashboard, name), "latin1").match(/cargo xtask|Chaos page/g)).toBeNull();
  }
});
