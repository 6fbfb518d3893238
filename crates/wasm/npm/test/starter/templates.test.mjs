// Uses the applications of `npx everview init` in a browser, from development to the process of production.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";

import { buildSync } from "esbuild";

import { EVERVIEW, Project } from "../project.mjs";
import { click, openBrowser, saveDraft, shows } from "./browser.mjs";

const WARNING = /warn|error|\(!\)|deprecat/i;

/** CI has the time for one module type. This one is what `npm init -y` writes. */
const MODULE_TYPES = process.env.EVERVIEW_FULL ? ["commonjs", "module"] : ["commonjs"];

async function signIn(page, credential) {
  await page.getByLabel(/key/i).fill(credential);
  await click(page, "Sign in");
}

/** Runs `npm run dev` while a page is used, and checks that nothing warns. */
async function develop(context, project, use) {
  const { visit, warnings } = await openBrowser(context);
  const dev = project.start([...project.script("dev")[0], "--host", "127.0.0.1", "--port", "0"]);
  const dashboard = await dev.says(/dashboard are at (\S+)\n/);
  const notices = async () => (await (await fetch(`${dashboard}/views`)).json()).notices ?? [];
  assert.deepEqual(await notices(), []);

  const page = await visit(await dev.says(/Local: +(\S+)\n/));
  await use(page);
  // The client warns a second after its last events. Timers fire in order, so this one comes after that.
  await page.evaluate(() => new Promise((resolve) => setTimeout(resolve, 1_100)));

  assert.deepEqual([...warnings, ...(await notices())], []);
  assert.doesNotMatch(dev.printed, WARNING);
  assert.doesNotMatch(dev.printed, /everview: (?!The node runs|The node and its|Trial users)/);
  await dev.end("SIGTERM");
}

test("the plain template shows no warning in development", async (context) => {
  const project = new Project(context);
  assert.match(project.run([EVERVIEW, "init", "--no-install"]), /init --react/);

  await develop(context, project, async (page) => {
    await page.getByLabel("New task").fill("Try it");
    await click(page, "Add");
    await shows(page, "li span", ["Try it (guest)"]);
  });
});

for (const type of MODULE_TYPES) {
  test(`the React template in a project of the type ${type}`, async (context) => {
    const project = new Project(context);
    project.write("package.json", JSON.stringify({ ...JSON.parse(project.read("package.json")), type }));
    project.run([EVERVIEW, "init", "--react", "--no-install"]);

    await context.test("passes its test and builds without a warning", () => {
      const types = project.read("everview-types.ts");
      const printed = [...project.script("test"), ...project.script("build")].map((words) => project.run(words));
      assert.equal(project.read("everview-types.ts"), types);
      assert.match(printed[0], /2 passed/);
      assert.doesNotMatch(printed.join(), WARNING);
      assert.doesNotMatch(printed.join(), /everview[:\]]/);
    });

    await context.test("lets a trial user publish in development", (context) =>
      develop(context, project, async (page) => {
        await page.getByRole("link", { name: "Write the first post" }).click();
        await signIn(page, "Zoë");
        await click(page, "Save draft");
        await shows(page, "[role=alert]", ["Give your post a title.", "Write a few words."]);
        await saveDraft(page, "Hello");
        await click(page, "Publish");
        await shows(page, "h1, [role=status], footer span", ["Posts by Zoë", "Connected · all saved", "Public"]);
      }),
    );

    await context.test("is a whole site in one process", async (context) => {
      const keyOf = (name) => project.run([EVERVIEW, "key", name, "--role", "user"]).split("\n")[0];
      const keys = { author: keyOf("author"), other: keyOf("other") };
      const node = project.start([...project.script("start")[0], "--listen", "127.0.0.1:0"]);
      const site = await node.says(/everview: (http:\/\/[\d.:]+)/);
      const { visit, warnings } = await openBrowser(context);
      const visitor = await visit(site);
      const page = await visit(`${site}/write`);

      await signIn(page, keys.author);
      await saveDraft(page, "Public");
      await click(page, "Publish");
      await saveDraft(page, "Private");
      await shows(page, "[role=status], h2", ["Connected · all saved", "Private", "Public"]);
      await shows(visitor, "h2", ["Public"]);

      const loaded = await visitor.evaluate(() => performance.getEntriesByType("resource").map(({ name }) => name));
      const assets = loaded.flatMap((url) => url.match(/assets\/.*/) ?? []);
      const bytes = assets.reduce((sum, file) => sum + gzipSync(project.read(`dist/${file}`)).length, 0);
      const stdin = { contents: 'import "react-dom/client";', resolveDir: project.folder };
      const [react] = buildSync({ stdin, bundle: true, minify: true, write: false }).outputFiles;
      const ownBytes = bytes - gzipSync(react.contents).length;
      context.diagnostic(`a visitor loads ${ownBytes} bytes beside React`);
      assert.ok(0 < ownBytes && ownBytes < 30_000);

      const tab = await page.context().newPage();
      await tab.goto(page.url());
      await shows(tab, "[role=status], h2", ["Connected · all saved", "Private", "Public"]);
      await click(page, "Sign out");
      await shows(tab, "h1", ["Sign in"]);
      const stored = () => indexedDB.databases().then((all) => [...all, ...Object.keys(localStorage)]);
      assert.deepEqual(await page.evaluate(stored), []);
      await signIn(page, keys.other);
      await shows(page, "h1, [role=status], h2", ["Posts by other", "Connected · all saved"]);
      assert.deepEqual(warnings, []);
      assert.doesNotMatch(node.printed, WARNING);

      await click(page, "Sign out");
      await signIn(page, "author");
      await shows(page, "[role=alert]", ["This key is not valid."]);

      project.write("app.js", project.read("app.js").replace("public: true", "public: false"));
      await visitor.getByText("This page cannot be shown").waitFor();
    });
  });
}
