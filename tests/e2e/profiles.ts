// Browser profiles beside the one that every test has.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { BrowserContext, Locator, Page } from "@playwright/test";
import { test as base } from "./dashboard.js";

interface Profiles {
  /** Opens a page in a new profile, which shares no storage with any other. */
  newProfile: () => Promise<Page>;
  /** Opens a page in the test's profile on disk. Each further call quits that browser, and starts it again. */
  restart: () => Promise<Page>;
}

/** A test that can use more profiles, in any browser. Errors that their pages report fail it too. */
export const test = base.extend<Profiles>({
  newProfile: async ({ browser, watchErrors }, use) => {
    const contexts: BrowserContext[] = [];
    await use(async () => {
      const context = await browser.newContext();
      contexts.push(context);
      watchErrors(context);
      return context.newPage();
    });
    for (const context of contexts) await context.close();
  },
  restart: async ({ playwright, browserName, watchErrors }, use) => {
    const folder = await mkdtemp(join(tmpdir(), "everview-profile-"));
    let context: BrowserContext | undefined;
    await use(async () => {
      await context?.close();
      context = await playwright[browserName].launchPersistentContext(folder);
      watchErrors(context);
      return context.pages()[0] ?? context.newPage();
    });
    await context?.close();
    await rm(folder, { recursive: true, force: true });
  },
});

/** Clicks a button that saves a file, and returns its bytes. Firefox does not report such downloads. */
export async function savedBy(button: Locator): Promise<Buffer> {
  const saving = await button.page().evaluateHandle(() => {
    const create = URL.createObjectURL;
    const blob = new Promise<Blob>((resolve) => {
      URL.createObjectURL = (object) => {
        if (object instanceof Blob) resolve(object);
        return create(object);
      };
    });
    return { blob };
  });
  await button.click();
  const bytes = await saving.evaluate(async ({ blob }) => [...new Uint8Array(await (await blob).arrayBuffer())]);
  return Buffer.from(bytes);
}
