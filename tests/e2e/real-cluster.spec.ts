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

test("an operator accepts one conflict between real regions, and corrects another", { tag: "@quick" }, async ({
  page,
}) => {
  const { Regions } = await import("../cluster/regions.mjs");
  const { BANK, command } = await import("../cluster/regions/bank.mjs");
  const regions = new Regions();
  try {
    const [one, two] = (await regions.start(0, { app: BANK })).nodes;
    await command(one, "Deposit", "account-1", { cents: 100 });
    await regions.agree();
    await page.goto(`${one.url}/#/cluster/conflicts`);
    await expect(page.getByText("0 open conflicts in region 1")).toBeVisible();
    const facts = page.locator("#region-facts");
    await expect(facts).toContainText("Neither region is behind");
    regions.unplug(true);
    for (const node of [one, two]) await command(node, "Withdraw", "account-1", { cents: 80 });
    await command(one, "Book", "booking-1", { seat: 7 });
    await command(two, "Book", "booking-2", { seat: 7 });
    await expect(facts).toContainText("It has not confirmed 2 events of region 1");
    regions.unplug(false);

    const row = (name: string) => page.locator("#conflicts tbody tr", { hasText: name });
    await expect(row("seats: 7")).toContainText("In holder, booking-2 has overwritten booking-1.");
    await expect(row("account-1")).toContainText(/Withdrawn.*region 1.*Withdrawn.*region 2.*Both events count/);
    await row("account-1").getByRole("button", { name: "Correct…" }).click();
    await page.getByRole("button", { name: "Withdraw", exact: true }).click();
    await page.getByLabel("Data", { exact: true }).fill('{"cents": 60}');
    await page.getByRole("button", { name: "Send and resolve" }).click();
    await expect(page.getByText(/The command was rejected: too little/)).toBeVisible();
    expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
    await page.getByRole("button", { name: "Deposit", exact: true }).click();
    await page.getByLabel("Data", { exact: true }).fill('{"cents": 60}');
    await page.getByRole("button", { name: "Send and resolve" }).click();
    await row("seats: 7").getByRole("button", { name: "Accept" }).click();

    await expect(page.getByText("0 open conflicts in region 1, and 2 resolved")).toBeVisible();
    await page.getByRole("button", { name: "All", exact: true }).click();
    await expect(row("account-1")).toContainText("corrected with Deposit");
    await expect(facts).toContainText(/Neither region is behind.*equal rows after 8 events/);
    expect((await two.ask("/views/accounts")).rows).toEqual([{ subject: "account-1", cents: 0 }]);
    await page.getByRole("link", { name: "Nodes", exact: true }).click();
    await expect(page.locator("#server-check")).toHaveText(/Views are right/);
  } finally {
    await regions.end();
  }
});
