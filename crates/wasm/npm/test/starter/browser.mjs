// Chromium for the tests of the templates, and the files of docs/build/page-recipes.md.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

import { chromium } from "playwright-core";

import { until } from "../network.mjs";

/** Returns a function that opens a URL on a new device, and the warnings and errors of all its pages. */
export async function openBrowser(context) {
  const args = ["--no-sandbox", "--disable-gpu", "--disable-background-networking"];
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args });
  context.after(() => browser.close());
  const warnings = [];
  async function visit(url) {
    const device = await browser.newContext();
    device.setDefaultTimeout(60_000);
    device.on(
      "console",
      (message) => /warning|error/.test(message.type()) && warnings.push(`${message.text()} ${message.location().url}`),
    );
    device.on("weberror", (failure) => warnings.push(failure.error().message));
    const page = await device.newPage();
    await page.goto(url);
    return page;
  }
  return { visit, warnings };
}

/** Waits until the elements of a selector have these texts. */
export async function shows(page, selector, expected) {
  const texts = () => page.locator(selector).allTextContents();
  await until(async () => `${await texts()}` === `${expected}`).catch(async () =>
    assert.deepEqual(await texts(), expected),
  );
}

export const click = (page, name) => page.getByRole("button", { name }).first().click();

export async function saveDraft(page, title) {
  await page.getByLabel("Title").fill(title);
  await page.getByLabel("Text").fill("Some words.");
  await click(page, "Save draft");
}

/** Returns the name and the text of each file of the recipes. */
export function recipeFiles() {
  const page = readFileSync(new URL("../../../../../docs/build/page-recipes.md", import.meta.url), "utf8");
  return Array.from(page.matchAll(/```tsx?\n\/\/ (\S+)\n(.*?)```/gs), ([, name, text]) => [name, text]);
}
