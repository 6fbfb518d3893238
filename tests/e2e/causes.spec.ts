// The pages name the cause of an outage, and do not contradict themselves.

import { expect } from "@playwright/test";

import { go, test, visit } from "./dashboard.js";

test("a simulation without a leader does not claim to write, and the shop starts anew", { tag: "@quick" }, async ({
  page,
}) => {
  await visit(page, "#/chaos");
  await page.getByLabel("Script of the scenario").fill("seed 1\nat 1 s isolate A\nat 1 s isolate B\nuntil 600 s\n");
  await page.getByRole("button", { name: "Play from the start" }).click();
  await expect(page.locator("#steps tbody tr")).toHaveCount(2);
  await go(page, "Cluster");
  await expect(page.locator(".answer")).toContainText("writing waits", { timeout: 30_000 });
  await expect(page.getByRole("heading", { name: /^Can it still write/ })).toHaveText(
    /Not until a leader is chosen\.$/,
  );

  await go(page, "Faults");
  const back = page.getByRole("button", { name: /^Back to the shop/ });
  const faults = page.locator("#fault-lane .lane-mark");
  await back.click();
  await expect(faults).toHaveCount(0, { timeout: 30_000 });
  await page.getByRole("button", { name: "Kill the leader for 10 s" }).click();
  await expect(faults).toHaveCount(1);
  await back.click();
  await expect(faults).toHaveCount(0, { timeout: 30_000 });
  await go(page, "Cluster");
  await expect(page.locator(".answer")).toContainText("Everything works.");
  await expect(page.getByRole("heading", { name: "Can it still write? Yes." })).toBeVisible();
});

test("a replica that is lost or stays behind, and an old primary, are named", async ({ page }) => {
  test.setTimeout(240_000);
  // This module handles signals, which the other specs must not get.
  const { Zones } = await import("../cluster/balancer.mjs");
  const zones = new Zones();
  const health = page.locator("#health");
  const facts = page.locator("#health-facts");
  const tab = (name: string) => page.getByRole("group", { name: "Parts of the cluster" }).getByRole("link", { name });
  const slowly = { timeout: 60_000 };
  try {
    const { store, nodes } = await zones.open();
    await page.goto(`${nodes[0].url}/#/cluster/nodes`);
    await expect(health).toHaveText("3 of 3 nodes run. Writes are accepted.", slowly);

    await store.machines[1].kill("SIGQUIT");
    await expect(health).toHaveText("3 of 3 nodes run. The log takes no writes.", slowly);
    await expect(facts).toContainText("1 of the log's 2 servers is down", slowly);
    await tab("Failovers").click();
    const incident = page.getByRole("button", { name: /its replica/ }).first();
    await incident.click(slowly);
    await store.machines[1].start();
    await expect(page.locator("#incident-story")).toHaveText(
      /^The log took no writes; its replica \S+ did not answer\. Writes were down for [\d.]+ s to [\d.]+ s\.$/,
      slowly,
    );
    await tab("Nodes").click();
    await expect(health).toHaveText("3 of 3 nodes run. Writes are accepted.", slowly);

    store.sql(0, "ALTER SYSTEM RESET synchronous_standby_names");
    store.sql(0, "SELECT pg_reload_conf()");
    store.replication.unplug(true);
    await expect(facts).toContainText("1 of the log's 2 servers is behind", slowly);

    zones.promote();
    await expect(facts).toContainText(/The old primary \S+ still takes writes/, slowly);
  } finally {
    await zones.end();
  }
});
