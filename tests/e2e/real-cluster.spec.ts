// The page on real nodes over JetStream, as `cargo xtask cluster` starts them.

import { AxeBuilder } from "@axe-core/playwright";
import { expect } from "@playwright/test";

import { test, where } from "./dashboard.js";

test("the page outlives the node that served it, and tells the failover", { tag: "@quick" }, async ({ page }) => {
  // The module handles signals, which the other specs must not get.
  const { Lab } = await import("../cluster/lab.mjs");
  const lab = new Lab();
  try {
    const leader = await (await lab.open()).leader();
    await page.goto(`${leader.url}/#/chaos`);
    await expect(page.locator("#health")).toHaveText("3 of 3 nodes run. Writes are accepted.");
    await expect(page.locator("#nodes")).toContainText(`${leader.name} leads`);
    await page.getByRole("button", { name: "Kill the leader for 10 s" }).click();

    await expect(page.locator("#incident-story")).toHaveText(/^. fell silent, . took over\. Writes were down for .* s\.$/);
    await expect(page.locator("#connection-said")).toContainText(/Reconnected/);
    await expect(page.locator("#incident-nodes")).toContainText(`${leader.name} crashed or was killed.`);
    await expect(where(page)).toHaveText(/Live/);
    await expect(page.locator("#nodes")).toContainText(`${leader.name} stands by`);
    expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
  } finally {
    await lab.end();
  }
});

test("a conflict between real regions shows both versions and the rule", async ({ page }) => {
  const { Regions } = await import("../cluster/regions.mjs");
  const regions = new Regions();
  try {
    const [one, two] = (await regions.start(1)).nodes;
    await page.goto(`${one.url}/#/cluster/conflicts`);
    await expect(page.getByText("among the latest events of region 1")).toBeVisible();
    await regions.apart(async () => {
      await two.append("o-1", "1", { city: "Bern" });
      await one.append("o-1", "2", { city: "Basel" });
    });

    await expect(page.locator("#conflicts")).toContainText(/Region 2 wrote Bern; region 1 wrote Basel later and won\.\s*last writer wins/);
    await page.getByRole("link", { name: "Nodes", exact: true }).click();
    await expect(page.locator("#server-check")).toHaveText(/Views are right/);
  } finally {
    await regions.end();
  }
});
