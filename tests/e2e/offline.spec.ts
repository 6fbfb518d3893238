import { expect, type Page } from "@playwright/test";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { goToView, openShop, source, test, visit } from "./dashboard.js";
import { dashboard, host } from "./host.mjs";

test.use({ serviceWorkers: "allow" });

test("without a network, the dashboard opens with the kept session", async ({ page, context }) => {
  await visit(page);
  await openShop(page);
  await expect(page.getByText("Saved in this browser")).toBeVisible();
  await goToView(page, "orders");
  await expect(page).toHaveURL(/src=file:/);
  const digest = await page.locator("#view-digest").textContent();
  await page.evaluate(() => navigator.serviceWorker.ready);

  await context.setOffline(true);
  await page.reload();
  await expect(source(page)).toHaveText("orders.ndjson");
  await expect(page.locator("#view-digest")).toHaveText(digest ?? "");
  await expect(page.locator(".page")).toHaveCSS("display", "flex");
  await page.getByRole("link", { name: "Change this view" }).click();
  await expect(page.getByLabel("Definition of the view")).toContainText("[views.orders]");
});

/** Makes a new build from a built dashboard. Its page and its worker report the number of the build. */
function rebuild(folder: string, build: string): void {
  const index = join(folder, "index.html");
  const page = readFileSync(index, "utf8").replace(/<meta name="build".*?>/, "");
  const [, worker = ""] = page.match(/"(worker-\w+)\//) ?? [];
  for (const file of readdirSync(join(folder, worker))) {
    renameSync(join(folder, worker, file), join(folder, file));
  }
  rmSync(join(folder, worker), { recursive: true });
  const [named = ""] = page.match(/editor-\w+\.js/) ?? [];
  renameSync(join(folder, named), join(folder, "everview-editor.js"));
  const loader = join(folder, "everview-worker_loader.js");
  const script = readFileSync(loader, "utf8").replace(/^self\.build = .*\n/, "");
  writeFileSync(loader, `self.build = "${build}";\n${script}`);
  writeFileSync(index, page.replace(`${worker}/`, "").replace(`./${named}`, "everview-editor.js").replace("<title>", `<meta name="build" content="${build}">$&`));
  const namer = join(import.meta.dirname, "../../web/name-worker.mjs");
  execFileSync(process.execPath, [namer], { env: { TRUNK_STAGING_DIR: folder } });
}

/** Returns the builds of the page and of its worker. */
async function builds(page: Page): Promise<unknown[]> {
  // The first page is shown before the worker has started.
  await expect.poll(() => page.workers().length, { timeout: 30_000 }).toBe(1);
  const ofPage = await page.locator("meta[name=build]").getAttribute("content");
  return [ofPage, ...(await Promise.all(page.workers().map((worker) => worker.evaluate("self.build"))))];
}

test("page and worker are always of the same build", async ({ page, context }) => {
  const folder = mkdtempSync(join(tmpdir(), "everview-"));
  cpSync(dashboard, folder, { recursive: true });
  // The headers allow browsers to use their stored files for an hour.
  const server = host(folder, { "Cache-Control": "max-age=3600" }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;

  for (const build of ["1", "2"]) {
    rebuild(folder, build);
    await page.goto("about:blank");
    await page.goto(address);
    expect(await builds(page)).toEqual([build, build]);
    await page.evaluate(() => navigator.serviceWorker.ready);
  }
  const kept = () => page.evaluate(async () => (await caches.match("/"))?.text());
  await expect.poll(kept).toContain('name="build" content="2"');
  await context.setOffline(true);
  await page.goto("about:blank");
  await page.goto(address);
  expect(await builds(page)).toEqual(["2", "2"]);

  server.close();
  rmSync(folder, { recursive: true });
});
