// The page of a cluster in three zones, behind the HAProxy of `deploy`.

import { AxeBuilder } from "@axe-core/playwright";
import { expect } from "@playwright/test";

import { test } from "./dashboard.js";

test("the page follows one node, and shows the loss of a zone with its primary", { tag: "@quick" }, async ({
  page,
}) => {
  test.setTimeout(180_000);
  // This module handles signals, which the other specs must not get.
  const { Zones, failoverDelay } = await import("../cluster/balancer.mjs");
  const zones = new Zones();
  try {
    await zones.open({ isSynchronous: false });
    await page.goto(`${zones.front.url}/#/cluster/nodes`);
    await expect(page.getByRole("region", { name: "Zone b" })).toContainText("B takes writes");
    await expect(page.locator("#shared-log")).toContainText("2 of 2 servers run, timeline 1");
    const followed = page.locator("#nodes li", { hasText: "This page is connected to it" }).locator("h2");
    // A new term of the log makes the page connect again, maybe to another node.
    await expect(async () => {
      const name = await followed.innerText();
      await expect(page.getByRole("region", { name: "Node", exact: true })).toContainText(`Connected to ${name[0]}`);
      for (const _ of zones.nodes) {
        await page.waitForResponse(/\/status$/);
        expect(await followed.innerText()).toBe(name);
      }
    }).toPass({ timeout: 30_000 });

    await Promise.all([zones.store.kill(), zones.nodes[0].kill()]);
    await failoverDelay(2);
    zones.promote();

    const facts = page.locator("#health-facts");
    await expect(facts).toContainText("Zone a is lost", { timeout: 30_000 });
    await expect(facts).toContainText("1 of the log's 2 servers is down");
    await expect(facts).toContainText("Writes may have been lost: A has not reported since the promotion");
    await expect(facts).not.toContainText("No write was lost");
    await expect(page.locator("#shared-log")).toContainText("1 of 2 servers run, timeline 2");
    expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
    await zones.nodes[2].kill();
    await expect(facts).toContainText("All running nodes are in zone b");
    await page.setViewportSize({ width: 390, height: 800 });
    await expect.poll(() => page.getByRole("main").evaluate((main) => main.scrollWidth - main.clientWidth)).toBe(0);

    await page.goto(`${zones.front.url}/#/cluster/failovers`);
    await page.getByRole("button", { name: /zone a was lost/ }).click();
    await expect(page.locator("#incident-story")).toContainText("Losses are unknown: A has not reported");

    await page.goto(`${zones.front.url}/#/cluster/nodes`);
    await expect(facts).toContainText("All running nodes are in zone b");
    // HAProxy answers 503 once it has no node left.
    const refused = page.waitForResponse((it) => it.url().endsWith("/status") && it.status() === 503);
    await zones.nodes[1].kill();
    await (await refused).finished();
    await page.waitForResponse(/\/status$/);
    await expect(page.locator("#health")).toContainText("This page cannot reach 127.0.0.1");
  } finally {
    await zones.end();
  }
});
