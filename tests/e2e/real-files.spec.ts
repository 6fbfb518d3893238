// Opens real event logs. They are not in the repository. If one is missing, its test is skipped.

import { expect } from "@playwright/test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { go, pick, source, test, visit } from "./dashboard.js";

const folder = process.env.EVERVIEW_FILES ?? join(import.meta.dirname, "../../../shared/data");

for (const name of ["receipt.cloudevents.ndjson.gz", "orders.cloudevents.ndjson.gz"]) {
  test(`${name} has the types and streams that a plain count finds`, async ({ page }) => {
    const file = join(folder, name);
    test.skip(!existsSync(file), `${file} is absent`);
    const bytes = readFileSync(file);
    const lines = gunzipSync(bytes).toString().trim().split("\n");
    const events = lines.map((line) => JSON.parse(line) as { type: string; subject: string });
    const types = new Map<string, number>();
    for (const { type } of events) types.set(type, (types.get(type) ?? 0) + 1);
    const streams = new Set(events.map((event) => event.subject)).size;

    await visit(page);
    await pick(page, name, bytes);
    await expect(source(page)).toHaveText(name);
    await go(page, "Events");
    const grouped = (count: number) => count.toLocaleString("en-US");
    await expect(page.locator(".page-summary")).toContainText(
      `${grouped(events.length)} events in ${grouped(streams)} streams`,
    );
    await page.locator(".types summary").click();
    for (const [type, count] of types) {
      const box = page.locator(".type-box", { has: page.getByText(type, { exact: true }) });
      await expect(box.locator(".type-count")).toHaveText(grouped(count));
    }
  });
}

test("taxi rides open with their published totals, over time and by payment", async ({ page }) => {
  const file = join(folder, "taxis.csv.gz");
  test.skip(!existsSync(file), `${file} is absent`);
  await visit(page);
  await pick(page, "taxis.csv.gz", readFileSync(file));
  await page.getByRole("button", { name: "Read the file like this" }).click();
  await expect(page.locator(".board")).toContainText(/119,124\.97.*Total by day.*Total by payment/s);
  await expect(page.getByRole("main")).not.toContainText("refused");
});
