// The page loads, and always shows something.

import { expect } from "@playwright/test";
import { test, visit } from "./dashboard.js";

test("it opens with live views", async ({ page }) => {
  await page.goto("/");

  await expect(page.getByRole("heading", { level: 1, name: /^Go back to any moment/ })).toBeVisible();
  await expect(page.getByRole("region", { name: "Views" })).toContainText("north");
});

test.describe("before its program runs", () => {
  test.use({ javaScriptEnabled: false });

  test("the page shows its name while it loads", async ({ page }) => {
    await page.goto("/");

    await expect(page.getByRole("heading", { level: 1, name: /^Go back to any moment/ })).toBeVisible();
    await expect(page.getByText("Loading…")).toBeVisible();
  });
});

test("a link is followed even if the page is about to write its address", async ({ page }) => {
  await page.addInitScript(() => {
    const later = window.setTimeout.bind(window);
    const held: (() => void)[] = [];
    // The page writes its address after this delay. The test ends the delay right after it follows
    // a link.
    const lag = 250;
    window.setTimeout = ((act: () => void, ms: number) =>
      ms === lag ? held.push(act) : later(act, ms)) as typeof window.setTimeout;
    (window as unknown as { endLag: () => number }).endLag = () => {
      const acts = held.splice(0);
      acts.forEach((act) => act());
      return acts.length;
    };
  });
  await visit(page);
  await page.getByRole("navigation").getByRole("link", { name: "Views", exact: true }).click();
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Views");
  const written = await page.evaluate(() => {
    location.hash = "#/streams";
    return (window as unknown as { endLag: () => number }).endLag();
  });
  expect(written).toBe(1);
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Events");
  await expect(page).toHaveURL(/#\/streams$/);
});
