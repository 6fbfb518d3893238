// Uses the application of `npx everview init --local`, in a project that has no server's program.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "../network.mjs";
import { EVERVIEW, PLATFORM, Project } from "../project.mjs";
import { click, openBrowser, shows } from "./browser.mjs";

const hasTitle = (page, title) => until(async () => (await page.getByLabel("Title").inputValue()) === title);

test("the local template", async (context) => {
  const project = new Project(context);
  rmSync(join(project.folder, PLATFORM), { recursive: true });
  assert.doesNotMatch(project.run([EVERVIEW, "init", "--local", "--no-install"]), /steps are left/);

  await context.test("passes its test and builds without a warning", () => {
    const printed = [...project.script("test"), ...project.script("build")].map((words) => project.run(words));
    assert.match(printed[0], /2 passed/);
    assert.doesNotMatch(printed.join(), /warn|error|\(!\)|deprecat|everview:/i);
  });

  const { visit, warnings } = await openBrowser(context);
  const dev = project.start([...project.script("dev")[0], "--host", "127.0.0.1", "--port", "0"]);
  const page = await visit(await dev.says(/Local: +(\S+)\n/));
  const tab = await page.context().newPage();
  await tab.goto(page.url());

  await context.test("shares its tasks and its undo among tabs", async () => {
    await shows(tab, "button:disabled", ["Undo", "Redo"]);
    await page.getByLabel("New task").fill("Buy tea");
    await click(page, "Add");
    await shows(tab, "button:disabled, [role=status]", ["Redo", "0 of 1 done"]);
    await click(tab, "Undo");
    await shows(page, "button:disabled, [role=status]", ["Undo", "0 of 0 done"]);
    await page.reload();
    await click(page, "Redo");
    await hasTitle(tab, "Buy tea");
  });

  await context.test("keeps the caret in a title", async () => {
    const title = page.getByLabel("Title");
    await title.focus();
    await title.evaluate((input) => input.setSelectionRange(4, 4));

    await page.keyboard.type("more ");
    await hasTitle(tab, "Buy more tea");
    await page.keyboard.type("green ");
    await hasTitle(tab, "Buy more green tea");

    assert.equal(await title.evaluate((input) => input.selectionStart), "Buy more green ".length);
    await tab.getByLabel("Title").fill("Buy coffee");
    await hasTitle(page, "Buy coffee");
  });

  await context.test("moves its tasks to another device in a file", async () => {
    const [download] = await Promise.all([page.waitForEvent("download"), click(page, "Export")]);
    const other = await visit(page.url());
    await other.locator("[type=file]").setInputFiles(await download.path());
    await hasTitle(other, "Buy coffee");
  });

  await context.test("warns while the browser may evict its tasks", async () => {
    for (const isGranted of [false, true]) {
      await tab.addInitScript((isGranted) => {
        navigator.storage.persist = async () => isGranted;
      }, isGranted);
      await tab.reload();
      await hasTitle(tab, "Buy coffee");
      await until(async () => (await tab.getByRole("note").count()) === (isGranted ? 0 : 1));
    }
  });
  assert.deepEqual(warnings, []);
});
