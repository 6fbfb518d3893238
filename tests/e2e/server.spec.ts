// The page follows a server that is killed and started again. EVERVIEW is the server's command.

import { expect, type Page } from "@playwright/test";
import { execFileSync } from "node:child_process";
import { join } from "node:path";

import { Network } from "../../crates/wasm/npm/test/network.mjs";
import { Clients, Server, event, p99 } from "../../crates/wasm/npm/test/server.mjs";
import { cells, go, goToView, press, source, test, visit, where } from "./dashboard.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");
/** How often the server is killed in the longest test. */
const kills = Number(process.env.EVERVIEW_KILLS ?? 5);

const mode = (page: Page) => where(page);
const rows = (page: Page) => page.locator(".grid-row");
const placed = (id: string, order: string) => event(id, "OrderPlaced", order, { customer: "ann", region: "north" });

let server: Server;

test.beforeEach(async ({ baseURL }) => {
  server = await new Server("--allow-origin", `${baseURL}`).start();
});

test.afterEach(() => server.end());

test("a view follows a server, and is current soon after the server restarts", { tag: "@quick" }, async ({ page }) => {
  await server.post(placed("1", "o-1"));
  await visit(page, `#/?src=server:${server.url}`);
  await expect(source(page)).toHaveText(new URL(server.url).host);
  await goToView(page, "streams");
  await expect(rows(page)).toHaveCount(1);
  await server.post(placed("2", "o-2"));
  await expect(rows(page)).toHaveCount(2);
  await expect(mode(page)).toHaveText(/Live/);

  await server.kill();
  // The pauses between attempts have grown after this time.
  await expect(mode(page)).toHaveText(/[4-9]\.0 s old/);
  await expect(page.locator("#connection-said")).toContainText("does not answer");
  await expect(rows(page)).toHaveCount(2);
  await server.start();
  await server.post(placed("3", "o-3"));
  await expect(rows(page)).toHaveCount(3, { timeout: 3_000 });
  await expect(mode(page)).toHaveText(/Live/);
  await expect(page.locator("#connection-said")).toContainText("Caught up on 1 event.");
  expect((await cells(page)).map(([stream]) => stream)).toEqual(["o-1", "o-2", "o-3"]);

  await go(page, "Server");
  await expect(page.locator("#server-check")).toHaveText(/Views are right/);
  await page.reload();
  await expect(source(page)).toHaveText(new URL(server.url).host);
  await expect(page.locator("#server-check")).toHaveText(/Views are right/);
});

test("a view has the server's digest soon after each time that the server is killed", async ({ page }) => {
  test.setTimeout(60_000 + kills * 10_000);
  await visit(page, `#/?src=server:${server.url}`);
  await goToView(page, "streams");
  const clients = new Clients(server);
  const times: number[] = [];
  for (let round = 0; round < kills; round += 1) {
    await clients.killWhilePosting(1 + ((round * 17) % 50));
    // The longer the server is gone, the longer the page pauses between attempts.
    const seconds = round % 4;
    if (seconds > 0) await expect(mode(page)).toHaveText(new RegExp(`[${seconds}-9]\\.0 s old`));
    await server.start();
    const started = performance.now();
    await clients.retry();
    const { position, views } = await server.views();
    expect(position).toBe(clients.events);
    const { digest } = views.find(({ name }: { name: string }) => name === "streams");
    const isShown = (digest: string) => document.querySelector("#view-digest")?.getAttribute("title") === digest;
    await page.waitForFunction(isShown, digest, { timeout: 20_000 });
    times.push(performance.now() - started);
  }
  expect(p99(times)).toBeLessThan(3_000);
  await go(page, "Server");
  await expect(page.locator("#server-check")).toHaveText(/Views are right/);
});

test("the page of a server follows it, and can show its past", async ({ page }) => {
  await server.post(placed("1", "o-1"), placed("2", "o-2"), placed("3", "o-3"));
  await page.goto(`${server.url}/#/views/streams?at=2`);
  await expect(rows(page)).toHaveCount(2);
  await expect(mode(page)).toHaveText(/event 2 of 3/);
  await server.post(placed("4", "o-4"));
  await expect(mode(page)).toHaveText(/event 2 of 4/);
  await expect(rows(page)).toHaveCount(2);
  await press(page, "End");
  await press(page, "End");
  await expect(rows(page)).toHaveCount(4);
  await expect(mode(page)).toHaveText(/Live/);
});

test("a page takes over the views that its server defines meanwhile", async ({ page }) => {
  await server.post(placed("1", "o-1"));
  await visit(page, `#/?src=server:${server.url}`);
  await goToView(page, "streams");
  await expect(rows(page)).toHaveCount(1);
  const body = '[views.regions]\nkey = "data.region"\n[views.regions.on.OrderPlaced]\nadd = { orders = "1" }\n';
  expect((await fetch(`${server.url}/definitions`, { method: "PUT", body })).status).toBe(202);
  await goToView(page, "regions");
  await expect(rows(page)).toHaveText(/north/);
  await go(page, "Server");
  await expect(page.locator("#server-check")).toHaveText(/Views are right/);
});

test("a server's own commands are offered, with their fields", async ({ page, baseURL }) => {
  await visit(page, `#/commands?src=server:${server.url}`);
  await expect(page.getByText("This server takes no commands")).toBeVisible();
  const shop = new Server("--allow-origin", `${baseURL}`, "--example", "0.01");
  try {
    await shop.start();
    await visit(page, `#/commands?src=server:${shop.url}`);
    await page.getByRole("button", { name: "AddItem", exact: true }).click();
    await page.getByRole("button", { name: "Send AddItem" }).click();
    await expect(page.getByRole("alert").filter({ hasText: "quantity must be a whole number" })).toBeVisible();
    await page.getByRole("button", { name: "PlaceOrder", exact: true }).click();
    await page.getByLabel("Stream", { exact: true }).fill("mine");
    await page.getByLabel("customer", { exact: true }).fill("ada");
    await page.getByLabel("region", { exact: true }).fill("north");
    await page.getByRole("button", { name: "Send PlaceOrder" }).click();
    const results = page.getByRole("region", { name: "Commands sent" }).locator("tbody tr");
    await expect(results.first()).toContainText(/accepted, #/);
    await goToView(page, "orders");
    await expect(rows(page).filter({ hasText: "mine" })).toContainText("ada");
  } finally {
    await shop.end();
  }
});

test("the form of a command comes from its schema, and shows a refusal at the field", async ({ page, baseURL }) => {
  const properties = {
    customer: { type: "string", default: "ada", description: "The name on the parcel." },
    // The node expects a text.
    region: { type: "number" },
    gift: { type: "boolean" },
    speed: { type: "string", enum: ["slow", "fast"] },
    note: { type: "string" },
    lines: { type: "array", default: [] },
  };
  const commands = [{ type: "PlaceOrder", schema: { properties, required: ["region", "gift", "speed"] } }];
  const shop = await new Server("--allow-origin", `${baseURL}`, "--example", "0.01").start();
  const network = await new Network().open(shop.url);
  network.answers = (line, answer) =>
    line === "GET /commands" && answer.writeHead(200, { "access-control-allow-origin": "*" }).end(JSON.stringify({ commands }));
  try {
    await visit(page, `#/commands?src=server:${network.url}`);
    const field = (name: string) => page.getByLabel(name, { exact: true });
    const send = page.getByRole("button", { name: "Send PlaceOrder" });
    await field("region").fill("1.5");
    await field("gift").check();
    await send.click();
    await expect(field("speed")).toHaveAccessibleDescription("Choose the speed.");
    await field("speed").selectOption("fast");
    await field("lines").fill('[{ "n": 1 }]');
    const posted = page.context().waitForEvent("request", (request) => request.method() === "POST");
    await send.click();

    expect((await posted).postDataJSON()).toEqual({ customer: "ada", region: 1.5, gift: true, speed: "fast", lines: [{ n: 1 }] });
    await expect(field("region")).toHaveAccessibleDescription(/^expected .* found 1\.5/);
    await expect(page.locator("[aria-invalid=true]")).toHaveCount(1);
  } finally {
    network.close();
    await shop.end();
  }
});

test("an erased subject leaves the page, and the audit says so", async ({ page }) => {
  const everview = (...words: string[]) => execFileSync(`${process.env.EVERVIEW}`, words, { stdio: "pipe" });
  const keys = test.info().outputPath("log.keys");
  everview("log-key", keys);
  await server.end();
  server = await new Server("--log-keys", keys).start();
  await server.post(placed("1", "zelda"), placed("2", "o-2"));
  await page.goto(`${server.url}/#/views/streams`);
  await expect(rows(page)).toHaveText([/o-2/, /zelda/]);

  everview("erase", "zelda", "--node", server.url);

  await expect(rows(page)).toHaveText([/\$erased-1/, /o-2/]);
  await go(page, "Events");
  await expect(page.getByRole("main")).toContainText("$erased-1");
  expect(await page.content()).not.toMatch(/[>"]zelda[<"]/);
  await go(page, "Server");
  await expect(page.locator("#server-check")).toHaveText(/Views are right/);
  await page.getByRole("link", { name: "Show the audit" }).click();
  await expect(page.getByRole("main")).toContainText("everview.SubjectErased");
});

test("health is a mark in the header, and a headline only when something is wrong", async ({ page }) => {
  await server.post(placed("1", "o-1"));
  await visit(page, `#/?src=server:${server.url}`);
  await expect(page.getByRole("link", { name: "Healthy" })).toHaveAttribute("title", "The server runs. Writes are accepted.");
  await expect(page.locator("#health")).toHaveCount(0);

  await server.kill();
  await expect(page.locator("#health")).toContainText("This page cannot reach");
  await expect(page.getByRole("link", { name: "Outage" })).toBeVisible();
});

test("every page works under the server's content security policy", async ({ page }) => {
  await server.post(placed("1", "<img src=x onerror=alert(1)>"));
  const response = await page.goto(server.url);
  expect(response?.headers()["content-security-policy"]).toContain("default-src 'none'");
  const cluster = ["", "/nodes", "/beliefs", "/failovers", "/conflicts", "/study", "/sla", "/balancer"];
  const places = ["", "streams", "views", "definitions", "build", "commands", "chaos", "settings", ...cluster.map((part) => `cluster${part}`)];
  const simulation = `script:${encodeURIComponent("seed 7\nat 1 s kill A\nuntil 60 s\n")}`;
  for (const [from, view] of [[`server:${server.url}`, "streams"], [simulation, "orders"]]) {
    for (const place of [...places, `views/${view}`]) {
      // A violation is an error in the console, which fails every test.
      await page.goto("about:blank");
      await page.goto(`${server.url}/#/${place}?src=${from}`);
      await expect(source(page)).not.toHaveText("…");
      await expect(page.locator("main h1")).toBeVisible();
    }
  }
});

test("the page's module is the same in each encoding that a client accepts", async ({ page }) => {
  const [request] = await Promise.all([page.waitForRequest(/\.wasm$/), page.goto(server.url)]);
  const plain = await fetch(request.url(), { headers: { "accept-encoding": "identity" } });
  const bytes = Buffer.from(await plain.arrayBuffer());
  expect(plain.headers.get("content-encoding")).toBeNull();
  // A quick build has no Brotli.
  const smallest = process.env.EVERVIEW_FULL ? "br" : "gzip";

  for (const [accepted, encoding] of Object.entries({ "gzip, br": smallest, "br;q=0, gzip": "gzip", gzip: "gzip" })) {
    const response = await fetch(request.url(), { headers: { "accept-encoding": accepted } });
    expect(response.headers.get("content-encoding")).toBe(encoding);
    expect(bytes.equals(Buffer.from(await response.arrayBuffer()))).toBe(true);
  }
});
