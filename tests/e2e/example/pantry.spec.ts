// The example of the guides that need no server. SITE has its page and its module.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { dirname, join } from "node:path";

import { expect, type Page, test } from "@playwright/test";

const ORIGIN = "http://127.0.0.1:8091";
const html = readFileSync(join(import.meta.dirname, "../../../examples/pantry/page/index.html"), "utf8");
const loader = `<script type="module">
  import init from "./pantry-page.js"; init({ module_or_path: "pantry-page_bg.wasm" });
</script>`;

const PACKAGE = process.env.PACKAGE ?? "";

/** Starts `examples/pantry/server` in a folder. It is built with the tests, beside the command. */
async function startBackend(folder: string) {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const address = `127.0.0.1:${(probe.address() as AddressInfo).port}`;
  await once(probe.close(), "close");
  mkdirSync(folder, { recursive: true });
  const url = `http://${address}`;
  const start = async () => {
    const child = spawn(join(dirname(process.env.EVERVIEW ?? ""), "pantry-server"), [address], { cwd: folder });
    await expect(() => fetch(`${url}/api/events`)).toPass();
    return child;
  };
  let child = await start();
  const stop = () => Promise.all([once(child, "exit"), child.kill("SIGKILL")]);
  const restart = async () => {
    await stop();
    child = await start();
  };
  return { url, stop, restart };
}

test.beforeEach(({ context }) =>
  context.route(`${ORIGIN}/**`, (route) => {
    const { pathname } = new URL(route.request().url());
    if (pathname.includes(".")) return route.fulfill({ path: join(process.env.SITE ?? "", pathname) });
    return route.fulfill({ contentType: "text/html", body: pathname === "/" ? html + loader : "" });
  }),
);

async function fillTakeAndRewind(page: Page): Promise<void> {
  const rows = page.locator("li span");
  const add = page.getByRole("button", { name: "Add a jar" });
  await add.click();
  await expect(rows).toHaveText(["jam: 1"]);
  const jam = await page.getByRole("listitem").elementHandle();
  await page.getByLabel("Food").fill("honey");
  await add.click();
  await expect(rows).toHaveText(["honey: 1", "jam: 1"]);

  const take = page.getByRole("button", { name: "Take" }).last();
  await take.click();
  await expect(rows).toHaveText(["honey: 1", "jam: 0"]);
  await expect(take, "a row keeps its elements while it changes").toBeFocused();
  await take.click();
  await expect(page.getByRole("alert")).toHaveText("the shelf has 0 jars");

  await page.getByRole("slider").fill("1");
  await expect(rows).toHaveText(["jam: 1"]);
  await add.click();
  await expect(page.getByRole("slider")).toHaveAttribute("max", "4");
  await expect(rows).toHaveText(["jam: 1"]);
  await page.getByRole("slider").fill("4");
  await add.click();
  await expect(rows).toHaveText(["honey: 3", "jam: 0"]);
  expect(await jam?.evaluate((it) => it.isConnected)).toBe(true);
}

test("the page dispatches, reads and rewinds in memory", async ({ page }) => {
  await page.goto(ORIGIN);
  await fillTakeAndRewind(page);
});

test("a stored log outlasts a reload, and all tabs share its steps", async ({ page, context }) => {
  await page.goto(`${ORIGIN}/?stored`);
  await expect(page.getByRole("button", { name: "Undo" })).toBeDisabled();
  await fillTakeAndRewind(page);
  const tab = await context.newPage();
  await tab.goto(`${ORIGIN}/?stored`);
  await tab.getByRole("button", { name: "Undo" }).click();
  await expect(page.locator("li span")).toHaveText(["honey: 2", "jam: 0"]);
  await page.reload();
  await page.getByRole("button", { name: "Redo" }).click();
  await expect(tab.locator("li span")).toHaveText(["honey: 3", "jam: 0"]);

  const takeAll = (one: Page) =>
    one
      .getByRole("button", { name: "Take" })
      .first()
      .evaluate((button: HTMLElement) => {
        for (let click = 0; click < 3; click += 1) button.click();
      });
  await Promise.all([page, tab].map(takeAll));
  for (const one of [page, tab]) await expect(one.locator("li span")).toHaveText(["honey: 0", "jam: 0"]);
  await expect(page.getByRole("slider")).toHaveAttribute("max", "8");
});

test("the npm package opens the log that the page has stored", async ({ page }) => {
  await page.goto(`${ORIGIN}/?stored`);
  await page.getByRole("button", { name: "Add a jar" }).click();
  await expect(page.locator("li span")).toHaveText(["jam: 1"]);
  await page.route(`${ORIGIN}/npm/**`, (route) =>
    route.fulfill({ path: join(PACKAGE, new URL(route.request().url()).pathname.slice("/npm".length)) }),
  );
  const events = await page.evaluate(async (url) => {
    const db = await (await import(url)).Everview.open({ local: true, keep: "pantry", worker: false });
    await db.add({ type: "Changed", subject: "jam", data: { jars: 4 } });
    return db.head;
  }, "/npm/everview.js");
  expect(events).toBe(2);
  await expect(page.locator("li span")).toHaveText(["jam: 5"]);
});

test("the page and the npm package follow the backend in Rust, and the page opens offline", async ({ page }, info) => {
  const api = await startBackend(info.outputPath());
  let isOffline = false;
  await page.route("**/api/**", async (route) => {
    const { pathname, search } = new URL(route.request().url());
    if (isOffline) return route.abort();
    return route.fulfill({ response: await route.fetch({ url: api.url + pathname + search }) });
  });
  const { Everview } = await import(join(PACKAGE, "everview.js"));
  const db = await Everview.open({
    views: { stock: { key: "subject", on: { Changed: { add: { jars: "data.jars" } } } } },
  });
  try {
    await page.goto(`${ORIGIN}/?backend`);
    await fillTakeAndRewind(page);
    const headers = { "content-type": "application/json" };
    await db.follow({
      name: "pantry",
      pollMs: 100,
      pull: (after = "0") => fetch(`${api.url}/api/events?${after}`),
      push: async (command: object) =>
        (await fetch(`${api.url}/api/commands`, { method: "POST", headers, body: JSON.stringify(command) })).json(),
    });
    await expect.poll(() => db.head).toBe(5);
    await expect(db.send("Change", "jam", { jars: -1 })).rejects.toThrow("the shelf has 0 jars");
    await db.send("Change", "jam", { jars: 2 });

    await page.reload();
    await expect(page.locator("li span")).toHaveText(["honey: 3", "jam: 2"]);
    isOffline = true;
    await page.getByRole("button", { name: "Add a jar" }).click();
    await expect(async () => {
      await page.reload();
      await expect(page.locator("li span")).toHaveText(["honey: 3", "jam: 3"], { timeout: 2_000 });
    }).toPass();
    await api.restart();
    isOffline = false;
    await expect
      .poll(() => db.query({ view: "stock", where: "subject = 'jam'" }), { timeout: 30_000 })
      .toEqual([{ subject: "jam", jars: 3 }]);
  } finally {
    db.close();
    await page.unrouteAll({ behavior: "ignoreErrors" });
    await api.stop();
  }
});

test("the page follows a backend in JavaScript", async ({ page }) => {
  const { decide } = await import(join(PACKAGE, "everview.js"));
  const shelf = {
    source: "/pantry",
    initial: () => 0,
    evolve: (jars: number, { data }: { data: { jars: number } }) => jars + data.jars,
    decide: {
      Change: (jars: number, data: { jars: number }) =>
        jars + data.jars < 0 ? { rejected: `the shelf has ${jars} jars` } : [{ type: "Changed", data }],
    },
  };
  const log: { subject: string; commandKey: string }[] = [];
  await page.route("**/api/**", async (route) => {
    const request = route.request();
    const events = log.slice(Number.parseInt(new URL(request.url()).search.slice(1), 10));
    if (request.method() === "GET") return route.fulfill({ json: { events, hasMore: false } });
    const command = request.postDataJSON();
    if (log.some(({ commandKey }) => commandKey === command.key)) return route.fulfill({ json: {} });
    const read = (stream: string) => log.filter(({ subject }) => subject === stream);
    const { events: added = [], ...outcome } = await decide({ deciders: [shelf] }, command, { events: read });
    for (const event of added) log.push({ ...event, cursor: log.length + 1 });
    return route.fulfill({ json: outcome });
  });
  await page.goto(`${ORIGIN}/?backend`);
  await fillTakeAndRewind(page);
  await expect.poll(() => log.length).toBe(5);
});

test("the guide's script runs with the exported domain", async ({ page }) => {
  const guide = readFileSync(join(import.meta.dirname, "../../../docs/rust/javascript.md"), "utf8");
  const script = guide.split("```js\n")[1].split("```")[0];
  const lines: string[] = [];
  page.on("console", (message) => lines.push(message.text()));
  await page.goto(`${ORIGIN}/empty`);
  // wasm-bindgen's command names the module in its script, whereas its library does not.
  const runnable = script.replace("./pkg/", "/").replace("init()", 'init({ module_or_path: "/pantry_js_bg.wasm" })');
  await page.addScriptTag({ type: "module", content: runnable });

  const printed = [...script.matchAll(/console\.log.*; \/\/ (.*)/g)].map((match) => match[1]);
  expect(printed).toHaveLength(3);
  await expect.poll(() => lines).toEqual(printed);
});
