import { expect, type Page } from "@playwright/test";
import { go, goToView, part, press, test, timeBar, visit, where } from "./dashboard.js";

test.beforeEach(async ({ page }) => visit(page));

/** Returns the name, role and epoch of each node in the table. */
async function nodes(page: Page): Promise<{ name: string; role: string; epoch: number }[]> {
  const rows = await page.locator("#nodes tbody tr").all();
  return Promise.all(
    rows.map(async (row) => {
      const texts = await row.locator("th, td").allTextContents();
      return { name: texts[0] ?? "", role: texts[2] ?? "", epoch: Number(texts[3]) };
    }),
  );
}

test("a killed leader is followed by another one at a higher epoch, and the digests are equal", async ({
  page,
}) => {
  await go(page, "Cluster");
  await expect(page.locator("#digest-check")).toContainText("All views are correct");
  await part(page, "As a table");
  const before = (await nodes(page)).find((node) => node.role.includes("leads"));
  if (!before) throw new Error("a leader");
  await part(page, "Nodes");
  await page.getByRole("button", { name: `Kill ${before.name}` }).click();
  await part(page, "Failovers");
  const story = page.locator("#incident-story");
  await expect(story).toHaveText(new RegExp(`^${before.name} was killed\\. [A-C] led after \\d\\.\\d s\\. Nothing was lost\\.$`), { timeout: 20_000 });
  await expect(page.locator(".incident-signs")).toContainText(/0 writes lost.*All views are correct/);
  await part(page, "As a table");
  const now = await nodes(page);
  const leader = now.find((node) => node.role.includes("leads"));
  expect(leader?.name).not.toBe(before.name);
  expect(leader?.epoch).toBeGreaterThan(before.epoch);
  expect(now.find((node) => node.name === before.name)?.role).toContain("is off");
  expect(now).toHaveLength(3);
  const there = await timeBar(page).getAttribute("aria-valuenow");
  await expect(timeBar(page)).not.toHaveAttribute("aria-valuenow", there ?? "");
  await part(page, "Nodes");
  await expect(page.locator("#digest-check")).toContainText("All views are correct");

  await page.getByRole("button", { name: `Bring back ${before.name}` }).click();
  await expect(page.locator("#machines tr", { hasText: `${before.name} ` }).first()).toContainText("follows");
  await expect(page.locator("#digest-check")).toContainText("All views are correct");
});

test("without a majority nobody leads, until a node is back", async ({ page }) => {
  await go(page, "Cluster");
  await page.getByRole("button", { name: "Kill A" }).click();
  await page.getByRole("button", { name: "Kill B" }).click();
  await expect(page.locator(".answer")).toHaveText("Nobody leads. 1 of 3 run, 2 are needed. Reading goes on.", { timeout: 20_000 });
  await expect(where(page)).toContainText(/\d s old/);
  await page.getByRole("button", { name: "Bring back A" }).click();
  await expect(page.locator(".answer")).toContainText(/B is off\. [AC] leads/, { timeout: 20_000 });
  await expect(where(page)).toHaveText(/Live/);
  await expect(page.locator("#digest-check")).toContainText("All views are correct");
});

test("a machine that is left alone is not said to be chosen", async ({ page }) => {
  await page.getByRole("button", { name: /^Switch off [A-C]$/ }).click();
  const story = page.locator("#incident-story");
  await expect(story).toContainText("led after");
  await go(page, "Faults");
  await page.getByLabel("Fault", { exact: true }).selectOption("freeze");
  await page.getByLabel("For how many seconds").fill("60");
  await page.getByRole("button", { name: "Inject", exact: true }).click();
  await part(page, "Failovers");
  await expect(story).toHaveText(/^[A-C] was frozen\. No leader can be chosen: 1 of 3 run, 2 are needed\.$/);
  await expect(page.locator("#failovers b").first()).toHaveText(/→ \?$/);
});

test("old links to the beliefs and the balancer lead to the nodes", async ({ page }) => {
  for (const place of ["beliefs", "balancer"]) {
    await part(page, "Uptime");
    await visit(page, `#/cluster/${place}`);
    await expect(page.locator(".section[aria-current]")).toHaveText("Nodes");
    await expect(page.locator("#machines tr")).toHaveCount(3);
  }
});

test("commands are decided, and one that is refused leaves the form as it was", { tag: "@quick" }, async ({ page }) => {
  await go(page, "Send a command");
  await page.getByLabel("Order", { exact: true }).fill("mine");
  await page.getByRole("button", { name: "Send PlaceOrder" }).click();
  const results = page.getByRole("region", { name: "Commands sent" }).locator("tbody tr");
  await expect(results.first()).toContainText(/accepted, #/);
  await page.getByRole("button", { name: "PayOrder", exact: true }).click();
  await page.getByLabel("Paid by").fill("transfer");
  await page.getByRole("button", { name: "Send PayOrder" }).click();
  await expect(results.first()).toContainText("rejected: an order without items cannot be paid");
  await expect(page.getByLabel("Paid by")).toHaveValue("transfer");
  await page.getByRole("button", { name: "AddItem", exact: true }).click();
  await page.getByLabel("Quantity").fill("some");
  await page.getByRole("button", { name: "Send AddItem" }).click();
  await expect(page.getByRole("alert").filter({ hasText: "whole number" })).toBeVisible();
  await page.getByLabel("Quantity").fill("3");
  await page.getByRole("button", { name: "Send AddItem" }).click();
  await expect(results.first()).toContainText(/accepted, #/);
  await goToView(page, "orders");
  await page.getByLabel("Text in a row").fill("mine");
  await expect(page.locator(".grid-row")).toHaveText([/^mineadanorth.*13.50$/]);
});

test("a command with a key that was used is done once", async ({ page }) => {
  await go(page, "Send a command");
  const results = page.getByRole("region", { name: "Commands sent" }).locator("tbody tr");
  for (const expected of [/accepted, #/, /already done, #/]) {
    await page.getByLabel("Idempotency key").fill("the-same-key");
    await page.getByRole("button", { name: "Send PlaceOrder" }).click();
    await expect(results.first()).toContainText(expected);
  }
});

test("a worker that stops is reported, with a button to reload", async ({ page }) => {
  await page.route("**/everview-worker.js", (route) => route.abort());
  await page.reload();
  await expect(page.getByRole("alert").filter({ hasText: "The engine has stopped" })).toBeVisible();
  await expect(page.getByRole("button", { name: "Reload at this place" })).toBeVisible();
});

test("two regions that are cut off both write, agree afterwards, and an overruled value can be restored", async ({ page }) => {
  await go(page, "Cluster");
  await part(page, "Conflicts");
  await expect(page.locator(".zone")).toHaveCount(3);
  await page.getByRole("button", { name: "Cut A off from the others for 10 s" }).click();
  await expect(page.locator("#regions-agree")).toContainText("not arrived everywhere");
  const write = async (region: string, value: string): Promise<void> => {
    await page.getByLabel("In", { exact: true }).selectOption(region);
    await page.getByLabel("Row", { exact: true }).fill("mine");
    await page.getByLabel("Value, a word or a number").fill(value);
    await page.getByRole("button", { name: "Write" }).click();
  };
  await write("A", "red");
  await write("B", "blue");
  const conflict = page.locator("#conflicts tbody tr", { has: page.locator("th", { hasText: "mine, note" }) });
  await expect(conflict).toContainText("last writer wins", { timeout: 30_000 });
  await expect(conflict.locator("s")).toHaveText("red");
  await expect(conflict).toContainText("the last of 2 in the agreed order is");
  const note = page.locator("#region-rows tr", { has: page.locator("th", { hasText: "mine" }) }).locator("td").first();
  await expect(note).toHaveText("blue");
  await conflict.getByRole("button", { name: "Restore red of region 1 as a new event" }).press("Enter");
  await expect(note).toHaveText("red");
  await expect(conflict).toContainText("Overwritten since by");

  await page.getByLabel("Field", { exact: true }).selectOption("price");
  await write("A", "dear");
  await expect(page.getByRole("alert").filter({ hasText: "found `dear`" })).toBeVisible();
});

test("a study shows its progress, and which designs reach the objective", async ({ page }) => {
  await visit(page, "#/cluster/study");
  await page.getByRole("button", { name: "Run 100 years of each design" }).click();
  await expect(page.locator("#study-progress")).toContainText("of 400 years");
  await expect(page.locator("#study-progress")).toBeHidden({ timeout: 80_000 });
  await expect(page.locator("#verdict")).toContainText("Multi-region is enough for 99.99 %");
  const table = page.locator("#study");
  await expect(table.locator("thead th")).toHaveText(["design", "active-passive", "active-passive, asynchronous", "active-active", "multi-region"]);
  const verdicts = table.locator("tbody tr").first();
  await expect(verdicts).toContainText("keeps 99.99 %");
  await expect(verdicts.locator("td").last()).toContainText("yes");
  await expect(verdicts.locator("td").first()).toContainText("in most years");
  await expect(table.locator("tr", { hasText: "conflicts, median" })).toBeVisible();
});

test("a cancelled study keeps its results", async ({ page }) => {
  await visit(page, "#/cluster/study");
  await page.getByRole("button", { name: "Run 100 years of each design" }).click();
  await expect(page.locator("#study")).toBeVisible({ timeout: 60_000 });
  // The study may end before the button is pressed.
  const cancel = page.getByRole("button", { name: "Cancel" });
  await cancel.click({ timeout: 5_000 }).catch(() => undefined);
  await expect(page.locator("#study-progress")).toBeHidden();
  await expect(page.locator("#study tbody tr").first()).toContainText("keeps 99.99 %");
});

test("servers share the work, and one that is killed gets no more", async ({ page }) => {
  await go(page, "Faults");
  const script = "# Servers\nseed 7\nservers 1.1 1.2 1.3\norders 40 times as fast\nuntil 60 s\n";
  await page.getByLabel("Script of the scenario").fill(script);
  await page.getByRole("button", { name: "Play from the start" }).click();
  await go(page, "Cluster");
  await expect(page.getByRole("button", { name: "Kill S1" })).toBeVisible();
  await expect(page.getByRole("button", { name: "Kill A" })).toBeVisible();
  const server = page.getByRole("region", { name: "server S3" });
  await expect(server).toContainText("serves");
  await page.getByRole("button", { name: "Kill S3" }).click();
  await expect(server).toContainText(/down.*health checks fail/);
});

test("the past of the cluster is as it was, down to moments at which nobody led", async ({ page }) => {
  await go(page, "Cluster");
  const answer = page.locator(".answer");
  const [, before = ""] = (await answer.textContent())?.match(/([A-C]) leads/) ?? [];
  await page.getByRole("button", { name: `Kill ${before}` }).click();
  await expect(answer).toContainText(new RegExp(`^${before} is off\\. [A-C] leads`), { timeout: 30_000 });
  const bands = page.locator("#leader-lane .lane-term");
  await expect.poll(() => bands.count()).toBeGreaterThanOrEqual(3);
  await expect(page.locator("#leader-lane .lane-nobody").last()).toHaveAttribute("title", /^nobody led/);
  await expect(page.locator(".past")).toHaveCount(0);

  await part(page, "Failovers");
  await expect(page.locator("#incident-story")).toContainText("led after", { timeout: 20_000 });
  const length = await page.locator("#failovers span.number").innerText();
  await part(page, "Uptime");
  await expect(page.locator("#sla .big").nth(1)).toHaveText(length);
  await part(page, "Failovers");
  await page.locator(".led-nobody").first().click();
  await expect(page.locator("#past-words")).toContainText("The past: the cluster as it was when this page had #");
  await expect(page.locator(".lane-area .moment")).toHaveText("You are here");
  await part(page, "Nodes");
  await expect(answer).toContainText("Nobody leads");
  await expect(page.getByText("A real cluster needs no majority of its own nodes")).toBeVisible();
  await expect(page.locator(".map-off")).toHaveCount(1);
  await expect(page.getByRole("button", { name: `Bring back ${before}` })).toBeDisabled();

  await press(page, "Home");
  for (let step = 0; step < 30; step += 1) await page.keyboard.press(".");
  await expect(page.locator("#past-words")).toContainText(/had #3\d,/);
  await expect(answer).toContainText(`${before} leads`);
  await expect(page.locator(".map-off")).toHaveCount(0);
  await expect(timeBar(page)).toHaveAttribute("aria-valuetext", new RegExp(`leader ${before}$`));

  // Playing stops at the event before the leader was lost, if that is turned on. Markers lead there
  // too.
  await page.getByTitle("Marked moments").click();
  await page.getByLabel("faults and lost leaders").check();
  await page.getByTitle("Marked moments").click();
  await page.getByLabel("Speed").selectOption("count:10000");
  await page.getByRole("button", { name: "Play", exact: true }).click();
  await expect(page.locator("#time-said")).toHaveText(/^Stopped at #[\d,]+: ⚡ /);
  const place = await timeBar(page).getAttribute("aria-valuenow");
  await press(page, "Home");
  await page.keyboard.press("]");
  await expect(timeBar(page)).toHaveAttribute("aria-valuenow", place ?? "");
  await page.getByRole("button", { name: "To the latest", exact: true }).click();
  await expect(page.locator(".past")).toHaveCount(0);
  await expect(page.locator(".map-off")).toHaveCount(1);
});

test("a failover is still there after a reload, and for whoever gets the link", async ({ page }) => {
  await page.getByRole("button", { name: /^Switch off [A-C]$/ }).click();
  const story = page.locator("#incident-story");
  await expect(story).toContainText("Nothing was lost.", { timeout: 20_000 });
  const told = await story.textContent();
  await expect(page).toHaveURL(/src=sim:42%3B\d+:kill/);
  await page.reload();
  await expect(story).toHaveText(told ?? "", { timeout: 30_000 });
});
