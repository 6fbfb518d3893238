// Runs the files of docs/build/page-recipes.md in the React template. Those for Next.js are in `setups`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { AwsClient } from "aws4fetch";
import { transformSync } from "esbuild";

import { until } from "../network.mjs";
import { EVERVIEW, Project } from "../project.mjs";
import { openBrowser, recipeFiles, saveDraft, shows } from "./browser.mjs";
import { CREDENTIALS, openBucket } from "./object-store.mjs";

const SITE = `import { Accounts } from "./accounts.tsx";
import { Feed } from "./feed.tsx";
import * as files from "./files.ts";
Object.assign(globalThis, { files });
const logins = Array.from(new URLSearchParams(location.search), ([user, token]) => ({ user, token }));
export const Site = () => (logins.length > 0 ? <Accounts logins={logins} /> : <Feed />);`;

test("the recipes for pages", async (context) => {
  const project = new Project(context);
  project.run([EVERVIEW, "init", "--react", "--no-install"]);
  for (const [name, text] of recipeFiles()) if (!name.startsWith("app/")) project.write(name, text);
  project.write("src/site.tsx", SITE);
  for (const words of project.script("build")) project.run(words);
  const keyOf = (name) => project.run([EVERVIEW, "key", name, "--role", "user"]).split("\n")[0];
  const keys = { home: keyOf("home"), work: keyOf("work") };
  const node = project.start([...project.script("start")[0], "--listen", "127.0.0.1:0"]);
  const site = await node.says(/everview: (http:\/\/[\d.:]+)/);
  const { visit } = await openBrowser(context);
  const ask = (user, path, options) =>
    fetch(`${site}/everview${path}`, { ...options, headers: { authorization: `Bearer ${keys[user]}` } });
  const send = async (user, type, stream, data = {}) =>
    assert.ok(
      (await ask(user, `/commands/${type}?stream=${stream}`, { method: "POST", body: JSON.stringify(data) })).ok,
    );
  await send("home", "Draft", "post-home", { title: "At home", body: "a" });
  await send("work", "Draft", "post-work", { title: "At work", body: "a" });

  await context.test("switching users keeps their rows and unsent commands apart", async () => {
    const page = await visit(`${site}/?${new URLSearchParams(keys)}`);
    await shows(page, "article", ["At home"]);
    await page.route(/\/commands\//, (route) => route.abort());
    await saveDraft(page, "Unsent");
    await until(async () => (await page.getByLabel("Title").inputValue()) === "");

    await page.getByLabel("Account").selectOption("work");
    await shows(page, "article", ["At work"]);
    await page.unrouteAll();
    const sent = page.waitForResponse(/\/commands\/Draft/);
    await page.getByLabel("Account").selectOption("home");

    assert.equal((await sent).headers()["everview-user"], "home");
    await shows(page, "article", ["At home", "Unsent"]);
  });

  await context.test("endless scrolling shows each row once, also if one is added meanwhile", async () => {
    const titles = [];
    async function publish() {
      // Rows of one millisecond are in the order of their keys.
      const title = `post-${99 - titles.length}`;
      await send("home", "Draft", title, { title, body: "a" });
      await send("home", "Publish", title);
      titles.unshift(title);
    }
    while (titles.length < 45) await publish();
    const page = await visit(site);

    for (const count of [20, 40]) {
      await shows(page, "article", titles.slice(0, count));
      await publish();
      await page.locator("p").scrollIntoViewIfNeeded();
    }
    await shows(page, "article, p", [...titles, "The latest 47 posts"]);
  });

  await context.test("only the readers of a stream get its attachments", async (context) => {
    const { code } = transformSync(project.read("file-route.ts"), { loader: "ts" });
    const { fileRoute } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
    const handle = fileRoute(`${site}/everview`, await openBucket(context), new AwsClient(CREDENTIALS));
    const page = await visit(site);
    await page.route(`${site}/files/**`, async (route, request) => {
      const response = await handle(
        new Request(request.url(), { method: request.method(), headers: request.headers() }),
      );
      await route.fulfill({ status: response.status, body: await response.text() });
    });
    const upload = (...given) => page.evaluate(([to, key]) => files.upload(to, new Blob(["a photo"]), key), given);
    const download = (...given) => page.evaluate(async (given) => (await files.download(...given)).text(), given);

    const id = await upload("post-home", keys.home);

    assert.equal(await download("post-home", id, keys.home), "a photo");
    await assert.rejects(download("post-home", id, keys.work), /status 403/);
    await assert.rejects(download("post-work", id, keys.work), /status 404/);
    await assert.rejects(download("post-home", id, ""), /status 401/);
    for (const stream of ["post-home", "post-none"]) await assert.rejects(upload(stream, keys.work), /status 403/);
  });
});
