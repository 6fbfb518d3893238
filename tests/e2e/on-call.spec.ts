// The page for whoever is on call, with real nodes.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";

import { go, logIn, test } from "./dashboard.js";

const PASSIVE = ["--mode", "active-passive"];

/** Imports the modules late: they handle signals, which the other specs must not get. */
async function modules() {
  return {
    ...(await import("../cluster/cluster.mjs")),
    ...(await import("../cluster/stores.mjs")),
    ...(await import("../cluster/users.mjs")),
  };
}

async function expectAccessible(page: Page): Promise<void> {
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
  const size = page.viewportSize();
  await page.setViewportSize({ width: 390, height: 800 });
  await expect.poll(() => page.getByRole("main").evaluate((main) => main.scrollWidth - main.clientWidth)).toBe(0);
  if (size) await page.setViewportSize(size);
}

test("one choice leads from a killed node to who is affected", async ({ page }) => {
  const { Shop, JetStream, token } = await modules();
  const [shop, ended] = [new Shop(), new AbortController()];
  try {
    const [a, b] = (await shop.open(new JetStream({ servers: 1 }), { options: PASSIVE })).nodes;
    const follow = (url: string, name: string) =>
      fetch(`${url}/slice`, {
        headers: { authorization: `Bearer ${token(name)}`, accept: "text/event-stream" },
        signal: ended.signal,
      });
    const open = [await follow(b.url, "depot"), await follow(b.url, "till")];
    // Their number comes with a heartbeat, and their names up to a second later.
    await expect.poll(async () => (await a.ask("/status/followers")).followers.length).toBe(2);
    await page.addInitScript(() =>
      addEventListener("click", () => Reflect.set(window, "clicks", (Reflect.get(window, "clicks") ?? 0) + 1), true),
    );
    await logIn(page, a.url, token("otto", { role: "operator" }));

    await b.kill();
    await expect(page.locator("#health")).toHaveText(
      /^1 of 2 nodes runs\. Writes are accepted\. B has been down for \d+ s\./,
    );
    await expect(page).toHaveTitle(/^B has been down for \d+ s · Everview$/);
    open.push(await follow(a.url, "depot"));
    await page
      .locator("#health")
      .getByRole("link", { name: /^down for/ })
      .click();

    await expect(page.locator("#affected")).toHaveText(
      "B is down. 1 of its 2 followers moved to A; 1 has not come back.",
    );
    await expect(page.locator("#followers tbody tr")).toHaveText([
      /till.*was B.*not back/,
      /depot.*B → A/,
      /otto \(you\)/,
    ]);
    expect(await page.evaluate(() => Reflect.get(window, "clicks"))).toBe(1);
    await expectAccessible(page);
  } finally {
    ended.abort();
    await shop.end();
  }
});

test("an operator hands over after a question, and a viewer is offered neither that nor names", async ({ page }) => {
  const { Shop, JetStream, token } = await modules();
  const shop = new Shop();
  try {
    await shop.open(new JetStream({ servers: 1 }), { options: PASSIVE });
    const leader = await shop.leader();
    const heir = leader.name === "A" ? "B" : "A";
    await logIn(page, leader.url, token("vic", { role: "viewer" }));
    await go(page, "Cluster");
    await expect(page.locator("#nodes")).toContainText(`${heir} stands by`);
    await expect(page.locator("#nodes")).toContainText(`Version${(await leader.ask("/cluster")).nodes[0].version}`);
    await expect(page.locator("#followers tbody")).toContainText("hidden");
    await expect(page.getByRole("button", { name: /^Hand over/ })).toHaveCount(0);

    await logIn(page, leader.url, token("otto", { role: "operator" }));
    await go(page, "Cluster");
    const button = page.getByRole("button", { name: `Hand over to ${heir}` });
    await button.focus();
    // The map is drawn again with each status, and has to keep the focus.
    for (const _ of [1, 2]) await page.waitForResponse(/\/status$/);
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Cancel" }).click();
    expect((await shop.leader()).name).toBe(leader.name);
    await button.click();
    await page.getByRole("button", { name: `Make ${heir} the leader` }).click();

    await expect(page.locator("#nodes")).toContainText(`${heir} leads`);
    await expect(page.getByRole("dialog")).toHaveCount(0);
    await expectAccessible(page);
  } finally {
    await shop.end();
  }
});

test("a store that is down is not blamed on a node, and counts against the uptime", async ({ page }) => {
  const { Cluster, JetStream } = await modules();
  const cluster = new Cluster();
  try {
    const [a] = (await cluster.start(new JetStream({ servers: 1 }), { count: 2, options: PASSIVE })).nodes;
    await page.goto(`${a.url}/#/cluster/nodes`);
    await expect(page.locator("#health")).toHaveText("2 of 2 nodes run. Writes are accepted.");

    await cluster.store.machines[0].kill();

    await expect(page.locator("#health")).toHaveText(
      /^The shared log has not answered (.) for \d+ s\. Writes wait there, and \1 still answers reads\./,
    );
    await expect(page.locator("#connection-said")).toBeEmpty();
    await expect(page.locator("#nodes")).not.toContainText("is down");
    await expectAccessible(page);
    await cluster.mend();
    await page.reload();
    await page.getByRole("group", { name: "Parts of the cluster" }).getByRole("link", { name: "Uptime" }).click();
    await expect(page.locator("#outages")).toContainText("The log did not answer");
    await expect(page.locator("#uptime")).toContainText(/too early to judge.*the rest unknown/);
    await expectAccessible(page);
  } finally {
    await cluster.end();
  }
});

test("a single node shows nothing simulated, retries a reaction, and is missed when it is gone", async ({ page }) => {
  const { Cluster, Disk } = await modules();
  let status = 500;
  const [cluster, receiver] = [new Cluster(), createServer((_, response) => response.writeHead(status).end())];
  try {
    await once(receiver.listen(0, "127.0.0.1"), "listening");
    const host = `127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    const [node] = (
      await cluster.start(new Disk(), {
        count: 1,
        rate: 0,
        options: ["--allow-webhook", host, "--reaction-attempts", "1"],
      })
    ).nodes;
    const body = `[views.orders]\nkey = "subject"\non.OrderPlaced = {}\n[reactions.notify]\nview = "orders"\npost = "http://${host}/"`;
    await node.ask("/definitions", { method: "PUT", body });
    await expect.poll(async () => (await node.ask("/status")).reactions.length).toBe(1);
    await node.append("o-1", "1", {});

    for (const place of ["cluster/study", "cluster/conflicts", "chaos", "cluster/beliefs"]) {
      await page.goto(`${node.url}/#/${place}`);
      await expect(page.getByRole("main")).toContainText(/no second region|causes no faults|The server runs/);
      await expect(page.getByRole("main")).not.toContainText(/scenario|takes writes/i);
    }
    await expect(page.getByRole("link", { name: /^(Faults|Conflicts)$/ })).toHaveCount(0);
    await expect(page).toHaveTitle("Reaction notify is failing · Everview");
    await expectAccessible(page);
    await page.goto(`${node.url}/#/cluster/reactions`);
    status = 200;
    await page.getByRole("button", { name: "Retry notify" }).click();
    await expect(page).toHaveTitle("The server runs · Everview");

    await go(page, "Server");
    await node.kill();
    await expect(page.locator("#health")).toHaveText(
      /^This page cannot reach 127\.0\.0\.1:\d+\. Health has been unknown for/,
    );
    await expect(page.getByRole("main")).toContainText("Last updated");
  } finally {
    receiver.close();
    await cluster.end();
  }
});
