// Tests that the same commands give the same events wherever an application runs.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { chromium } from "playwright-core";

import { EVENTS, outcomes, predicted } from "./consumer/same/cases.js";
import { listen } from "./network.mjs";
import { Server } from "./server.mjs";

const consumer = process.env.CONSUMER;
const folder = mkdtempSync(join(consumer, "same-"));
for (const file of ["rules.ts", "cases.js"]) {
  copyFileSync(join(import.meta.dirname, "consumer/same", file), join(folder, file));
}
execFileSync(process.execPath, [join(consumer, "node_modules/.bin/everview"), "build", "rules.ts"], { cwd: folder });
const { Everview } = await import(pathToFileURL(join(consumer, "node_modules/everview/everview.js")));
const { default: app } = await import(pathToFileURL(join(folder, "rules.js")));
const inNode = await predicted(await Everview.open({ app }));

test("the cases are decided in Node.js", () => {
  const failures = Object.entries(inNode).filter(([, outcome]) => outcome?.type === undefined);

  assert.deepEqual(Object.fromEntries(failures.map(([name, { code, field }]) => [name, field ?? code])), {
    "no row": "command-rejected",
    "zod other": "other",
    "zod site": "site",
    "zod mail": "mail",
    "valibot site": "site",
    "valibot mail": "mail",
  });
  assert.deepEqual([inNode.old.data.events[0].type, inNode.old.data.events[0].data.owner], ["Opened", "zoë"]);
  assert.deepEqual(inNode.copied.data[1], ["cents", "bigint", "9007199254740993"]);
  assert.deepEqual([inNode.zod.data.n, inNode.zod.data.host], [7, "xn--bcher-kva.example"]);
});

test("Chromium comes to the same on a page and in a worker, in another time zone and language", async (context) => {
  const [site, close] = await listen(({ url }, answer) => {
    const file = join(consumer, url);
    if (!url.endsWith(".js")) return answer.writeHead(200, { "content-type": "text/html" }).end("<!doctype html>");
    if (!existsSync(file)) return answer.writeHead(404).end();
    answer.writeHead(200, { "content-type": "text/javascript" }).end(readFileSync(file));
  });
  context.after(close);
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: ["--no-sandbox", "--disable-gpu", "--disable-quic", "--disable-background-networking"],
  });
  context.after(() => browser.close());
  const start = (name, file) =>
    `import { ${name} } from "/node_modules/everview/${file}"; import app from "./rules.js";`;
  writeFileSync(join(folder, "worker.js"), `${start("serve", "serve.js")} serve(app);`);
  writeFileSync(
    join(folder, "page.js"),
    `${start("Everview", "everview.js")}
     import { predicted } from "./cases.js";
     const run = async (worker) => predicted(await Everview.open({ app, worker }));
     export default [await run(false), await run(new Worker("worker.js", { type: "module" }))];`,
  );
  const page = await browser.newPage({ timezoneId: "Asia/Kathmandu", locale: "tr-TR" });
  await page.goto(`${site}/${basename(folder)}/`);

  assert.deepEqual(await page.evaluate("import('./page.js').then((module) => module.default)"), [inNode, inNode]);
});

test("the server comes to the same", async (context) => {
  const server = await new Server("--app", join(folder, "rules.js")).start();
  context.after(() => server.end());
  const headers = { "content-type": "application/cloudevents-batch+json" };
  const answer = await fetch(`${server.url}/events`, { method: "POST", headers, body: `[${EVENTS}]` });
  assert.equal(answer.status < 300, true, await answer.text());
  // Without the application, the package checks and predicts nothing.
  const db = await Everview.open();
  context.after(() => db.close());
  await db.follow(server.url);

  assert.deepEqual(await outcomes(db), inNode);
});

test("the server describes the schemas of zod and valibot", async (context) => {
  const server = await new Server("--app", join(folder, "rules.js")).start();
  context.after(() => server.end());
  const { commands } = await (await fetch(`${server.url}/commands`)).json();

  for (const name of ["Zod", "Valibot"]) {
    const { properties, required } = commands.find(({ type }) => type === name).schema;
    assert.deepEqual([properties.site.format, properties.mail.format, required], ["uri", "email", ["site", "mail"]]);
  }
});
