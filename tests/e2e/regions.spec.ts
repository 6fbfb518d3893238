import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";
import { go, part, press, source, test, timeBar, visit, where } from "./dashboard.js";

async function expectAccessible(page: Page): Promise<void> {
  expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
}

test("regions that are cut off both write, have conflicts, and agree afterwards", async ({ page }) => {
  await visit(page, "#/chaos");
  await page.getByLabel("Scenario", { exact: true }).selectOption({ label: "Two regions write the same account" });
  await page.getByRole("button", { name: "Play from the start" }).click();
  await expect(source(page)).toHaveText("Two regions write the same account");
  await expect(page.getByRole("region", { name: "Effect" })).toContainText("3 regions, all accept");
  await page.getByRole("button", { name: "Cut A off from the others for 10 s" }).click();
  await expect(page.locator("#steps tbody tr", { hasText: "partition A for 10 s" })).toContainText("until");

  await part(page, "Nodes");
  const links = page.locator("#links tbody tr");
  await expect(links.first().locator("td").nth(1)).toContainText("cut");
  await expect(links.nth(1).locator("td").nth(2)).toContainText("open");
  await expect(page.locator(".cluster-summary")).toContainText("some changes have not arrived everywhere yet", { timeout: 30_000 });
  await expect(page.locator("#digest-check")).toContainText("All views are correct");
  await expectAccessible(page);

  // The scenario cuts the regions off again, until both have written. The test then ends the fault.
  await go(page, "Faults");
  await expect(page.locator("#steps tbody tr", { hasText: "edit B account-7 price 12" })).not.toContainText(" in ", { timeout: 30_000 });
  await page.getByRole("button", { name: "Mend everything" }).click();
  await expect(page.getByRole("region", { name: "Effect" })).toContainText("all running regions have the same changes");
  await expect(page.getByRole("region", { name: "Effect" })).toContainText("every promise is kept");
  await expectAccessible(page);

  await part(page, "Conflicts");
  const conflict = (field: string) =>
    page.locator("#conflicts tbody tr", { has: page.locator("th", { hasText: `account-7, ${field}` }) });
  await expect(conflict("note")).toContainText("last writer wins");
  await expect(conflict("note")).toContainText("the last of 2 in the agreed order is");
  await expect(conflict("note").locator("s")).toHaveText("north");
  await expect(conflict("note").locator("strong")).toHaveText("south");
  await expect(conflict("price")).toContainText("a person has to decide between 2");
  const account = page.locator("#region-rows tr", { has: page.locator("th", { hasText: "account-7" }) }).locator("td");
  await expect(account.nth(1)).toHaveText("25");
  await conflict("note").getByRole("button", { name: "Restore north of region 1 as a new event" }).click();
  await expect(account.first()).toHaveText("north");
  await expectAccessible(page);

  await part(page, "Nodes");
  await expect(page.locator("#links")).not.toContainText("cut");
  await expect(page.locator("#digest-check")).toContainText("All views are correct");
  const digests = page.locator(".zone [title^='Digest']");
  await expect.poll(() => digests.evaluateAll((all) => new Set(all.map((it) => it.getAttribute("title"))).size)).toBe(1);
  await go(page, "Overview");
  await expect(page.locator(".overview")).toContainText("3 regions, all accept");
  await expect(page.locator(".overview")).toContainText("Views are right");

  // In the past, the regions are shown as they were while they were cut off.
  await go(page, "Cluster");
  await press(page, "Home");
  await expect(page.locator('#fault-lane .lane-mark[title^="partition A for 12 s"]')).toHaveCount(1);
  await expect(page.locator('#fault-lane .lane-mark[title^="edit"]')).toHaveCount(0);
  for (let step = 0; step < 6; step += 1) await page.keyboard.press(".");
  await expect(page.locator("#past-words")).toContainText("was the last event made, here or there");
  await expect(page.locator("#links")).toContainText("cut");
  await expect(page.getByRole("button", { name: "Kill A" })).toBeDisabled();
  await part(page, "Conflicts");
  await expect(page.getByRole("status").filter({ hasText: "You are looking at the past" })).toBeVisible();
  await expect(timeBar(page)).toHaveAttribute("aria-valuetext", /^Event 6 of/);

  await expect(page.locator(".track-mark").first()).toHaveText("≠");
  await page.locator(".markers summary").click();
  await page.getByLabel("conflicts between regions").check();
  await press(page, "Home");
  await press(page, " ");
  await expect(page.locator("#time-said")).toHaveText(/^Stopped at #\d+: ≠ regions wrote without knowing of each other\.$/);
  await expectAccessible(page);
});

test("after a region is lost, the page reads another one", async ({ page }) => {
  const script = "# Lost\nseed 7\nplaces 1.1 2.2 3.3\nedits every 500 ms in 4 rows until 600 s\nuntil 600 s\n";
  await visit(page, `#/cluster?src=script:${encodeURIComponent(script)}`);
  await expect(page.locator(".zone", { hasText: "this page reads its log" })).toContainText("A");
  await page.getByRole("button", { name: "Kill A" }).click();
  await expect(page.locator(".cluster-summary")).toHaveText(/3 regions, 2 of them accept/);
  await expect(page.locator(".zone-down")).toHaveCount(1);
  await expect(page.locator(".zone", { hasText: "this page reads its log" })).toContainText("B");
  await expect(where(page)).toContainText("Live");
  await page.getByRole("button", { name: "Bring back A" }).click();
  await expect(page.locator(".cluster-summary")).toHaveText(/3 regions, all accept/);
  await expect(page.locator("#digest-check")).toContainText("All views are correct");

  await part(page, "As a table");
  await expect(page.locator("#regions tbody tr")).toHaveCount(3);
  await part(page, "Failovers");
  await expect(page.getByRole("main")).toContainText("There are no failovers here");
  await part(page, "Conflicts");
  await expect(page.locator("#edit-region option")).toHaveText(["A", "B", "C"]);
  await go(page, "Send a command");
  await expect(page.getByRole("main")).toContainText("These regions take no commands");
});
