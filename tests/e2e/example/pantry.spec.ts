// The example of the guides that need no server. SITE has its page and its module.

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, type Page, test } from "@playwright/test";

const ORIGIN = "http://127.0.0.1:8091";
const html = readFileSync(join(import.meta.dirname, "../../../examples/pantry/page/index.html"), "utf8");
const loader = `<script type="module">
  import init from "./pantry-page.js"; init({ module_or_path: "pantry-page_bg.wasm" });
</script>`;

test.beforeEach(({ page }) =>
  page.route(`${ORIGIN}/**`, (route) => {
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

test("the same components work with a backend", async ({ page }) => {
  const log: { subject: string; data: { jars: number }; [field: string]: unknown }[] = [];
  await page.route("**/api/**", (route) => {
    const request = route.request();
    const query = new URL(request.url()).searchParams;
    const events = log.slice(Number(query.get("after")));
    if (request.method() === "GET") return route.fulfill({ json: { events, hasMore: false } });
    const [subject, data, cursor] = [query.get("food") ?? "", request.postDataJSON(), log.length + 1];
    const jars = log.reduce((sum, event) => sum + (event.subject === subject ? event.data.jars : 0), 0);
    if (jars + data.jars < 0) return route.fulfill({ status: 409, body: `the shelf has ${jars} jars` });
    const commandKey = request.headers()["idempotency-key"];
    log.push({ id: `${cursor}`, type: "Changed", subject, data, cursor, commandKey });
    return route.fulfill({ status: 204 });
  });
  await page.goto(`${ORIGIN}/?backend`);
  await fillTakeAndRewind(page);

  await expect.poll(() => log.length).toBe(5);
  await page.reload();
  await expect(page.locator("li span")).toHaveText(["honey: 3", "jam: 0"]);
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
