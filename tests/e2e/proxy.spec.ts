// A node as browsers reach it: behind nginx (NGINX is its program), on a slow line, with TLS, and by `EventSource`.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, type Page } from "@playwright/test";

import { go, test, where } from "./dashboard.js";

/** The mobile lines of Chromium's tools: the delay of an answer in milliseconds, and bytes a second. */
const SLOW_4G = { latency: 560, downloadThroughput: 180_000, uploadThroughput: 84_000 };
const SLOW_3G = { latency: 2_000, downloadThroughput: 50_000, uploadThroughput: 50_000 };

const VIEWS = '[views.orders]\nkey = "subject"\non.OrderPlaced.add = { n = "1" }\non.Removed.delete = true\n';

test.use({
  ignoreHTTPSErrors: true,
  // Unlike `localhost`, this name is not secure for the browser, which then says less about a request.
  launchOptions: async ({ launchOptions }, use) => {
    const args = [...(launchOptions.args ?? []), "--host-resolver-rules=MAP shop.test 127.0.0.1"];
    await use({ ...launchOptions, args });
  },
});

const everview = process.env.EVERVIEW ?? join(import.meta.dirname, "../../target/debug/everview");
let folder: string;
let ends: (() => Promise<unknown>)[];

test.beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "everview-"));
  writeFileSync(join(folder, "views.toml"), VIEWS);
  ends = [];
});

test.afterEach(async () => {
  await Promise.all(ends.map((end) => end()));
  rmSync(folder, { recursive: true });
});

const run = (...words: string[]) => execFileSync(everview, words, { cwd: folder, encoding: "utf8", stdio: "pipe" });

/** Starts a program at a free port, and returns the port. */
async function start(command: (port: number) => string[], ready: RegExp): Promise<number> {
  // The module handles signals, which the other specs must not get.
  const { Machine, freePort } = await import("../cluster/machine.mjs");
  const port = await freePort();
  const machine = new Machine(command(port), ready, { cwd: folder });
  ends.push(() => machine.kill());
  await machine.start();
  return port;
}

function serve(...options: string[]): Promise<number> {
  const command = (port: number) => [everview, "serve", "--data", `${port}`, "--listen", `127.0.0.1:${port}`];
  return start((port) => [...command(port), ...options], /everview: https?:/);
}

/** Starts nginx with nothing but the manual's lines, from each path to the port of a node. */
function nginx(nodes: Record<string, number>): Promise<number> {
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`);
  const manual = readFileSync(join(import.meta.dirname, "../../docs/operate/server.md"), "utf8");
  const lines = String(manual.match(/```nginx\n(.*?)```/s)?.[1]);
  const places = Object.entries(nodes).map(([path, to]) => lines.replace("/everview/", path).replace("4300", `${to}`));
  return start((port) => {
    const server = `server { listen 127.0.0.1:${port}; ${places.join(" ")} }`;
    const general = "daemon off; master_process off; pid nginx.pid; error_log stderr notice; events {}";
    writeFileSync(join(folder, "nginx.conf"), `${general} http { access_log off; ${paths.join(" ")} ${server} }`);
    return [process.env.NGINX ?? "/usr/sbin/nginx", "-p", `${folder}/`, "-c", "nginx.conf", "-e", "stderr"];
  }, /nginx\/\d/);
}

async function throttle(page: Page, line: typeof SLOW_4G): Promise<void> {
  const tools = await page.context().newCDPSession(page);
  await tools.send("Network.enable");
  await tools.send("Network.emulateNetworkConditions", { offline: false, ...line });
}

/** Lets a page append an event. Returns the status, or 0 if the browser does not show the answer. */
function append(page: Page, address: string, type: string, subject: string): Promise<number> {
  const body = JSON.stringify({ id: `${type} ${subject}`, source: "/shop", type, subject });
  const init = { method: "POST", headers: { "content-type": "application/json" }, body };
  return page.evaluate(async ([to, init]) => (await fetch(to, init).catch(() => undefined))?.status ?? 0, [
    address,
    init,
  ] as const);
}

/** Lets a page follow a view as the manual shows. Returns a function that gives the keys of its rows. */
async function followRows(page: Page, address: string): Promise<() => Promise<string[]>> {
  const rows = await page.evaluateHandle((address) => {
    const rows = new Set<string>();
    new EventSource(address).addEventListener("changes", ({ data }) => {
      const { reset, changes } = JSON.parse(data);
      if (reset) rows.clear();
      for (const { key, after } of changes) rows[after ? "add" : "delete"](key[0]);
    });
    return rows;
  }, address);
  return () => rows.evaluate((rows) => [...rows]);
}

async function placeOrder(page: Page): Promise<void> {
  await go(page, "Send a command");
  await page.getByRole("button", { name: "PlaceOrder", exact: true }).click();
  for (const label of ["Stream", "customer", "region"]) await page.getByLabel(label, { exact: true }).fill("mine");
  await page.getByRole("button", { name: "Send PlaceOrder" }).click();
  await expect(page.getByRole("region", { name: "Commands sent" })).toContainText(/accepted, #/);
}

for (const [host, line] of [
  ["localhost", SLOW_3G],
  ["shop.test", SLOW_4G],
] as const) {
  test(`the dashboard works under a path of nginx at ${host}, with a delay of ${line.latency} ms`, async ({ page }) => {
    test.setTimeout(300_000);
    const key = run("key", "ann", "--role", "writer").trim();
    const node = await serve("--example", "0.01", "--access", "access.toml", "--allow-host", "shop.test");
    const address = `http://${host}:${await nginx({ "/everview/": node })}/everview`;
    const outside: string[] = [];
    page.on("request", (request) => request.url().startsWith(address) || outside.push(request.url()));

    await page.goto(address);
    await page.getByLabel("API key").fill(key);
    await page.getByRole("button", { name: "Log in" }).click();
    await expect(where(page)).toHaveText(/Live/);
    // The browser has the files now. Those of a quick build would take minutes on such a line.
    await throttle(page, line);
    await page.reload();

    await expect(where(page)).toHaveText(/Live/, { timeout: 150_000 });
    await placeOrder(page);
    await go(page, "Server");
    await expect(page.locator("#server-check")).toHaveText(/Views are right/);
    expect(outside.filter((url) => url.startsWith("http") && !url.endsWith("favicon.ico"))).toEqual([]);
    expect((await page.context().cookies()).map(({ path }) => path)).toEqual(["/everview"]);
  });
}

test("nginx redirects the bare path without its own scheme and port, which a balancer hides", async () => {
  const port = await nginx({ "/everview/": await serve() });

  const { headers } = await fetch(`http://127.0.0.1:${port}/everview`, { redirect: "manual" });

  expect(headers.get("location")).toBe("/everview/");
});

test.describe(() => {
  test.use({ serviceWorkers: "allow" });

  test("two dashboards under one origin both open without a network", async ({ page, context }) => {
    const origin = `http://localhost:${await nginx({ "/a/": await serve(), "/b/": await serve() })}`;
    for (const path of ["/a/", "/b/"]) {
      await page.goto(origin + path);
      await page.evaluate(() => navigator.serviceWorker.ready);
    }
    // This is no page, and must not be kept as one.
    await page.goto(`${origin}/a/views`);

    await Promise.all(ends.map((end) => end()));
    await context.setOffline(true);

    for (const path of ["/a/", "/b/"]) {
      await page.goto(origin + path);
      await expect(page.getByTitle("Open a file, an address or the simulation")).toBeVisible();
    }
  });
});

test.describe(() => {
  test.use({ expectedErrors: /^Failed to load resource|blocked by CORS/ });

  test("rows pass nginx at once, and pages at other ports neither read nor write", async ({ page, baseURL }) => {
    const port = await nginx({ "/": await serve("--views", "views.toml", "--allow-host", "shop.test") });
    for (const [index, host] of ["localhost", "shop.test"].entries()) {
      const own = `http://${host}:${port}`;
      await page.goto(`http://${host}:${new URL(`${baseURL}`).port}/offline.js`);
      expect(await append(page, `${own}/events`, "OrderPlaced", "foreign")).toBe(0);
      await expect(page.evaluate((address) => fetch(address), `${own}/views`)).rejects.toThrow();
      const blind = page.waitForResponse(`${own}/cluster/leader`);
      await page.evaluate((to) => fetch(to, { method: "POST", mode: "no-cors" }), `${own}/cluster/leader`);
      expect((await blind).status()).toBe(403);

      await page.goto(`${own}/healthz`);
      const rows = await followRows(page, "/views/orders/changes");
      expect(await append(page, "/events", "OrderPlaced", host)).toBe(201);
      await expect.poll(rows).toEqual(["localhost", "shop.test"].slice(0, index + 1));
    }
  });
});

test("with TLS, a page follows more than six addresses", async ({ page }) => {
  run("certificate");
  const port = await serve("--views", "views.toml", "--tls", "everview.crt", "everview.key");
  await page.goto(`https://localhost:${port}/healthz`);
  const all = await Promise.all(Array.from({ length: 20 }, () => followRows(page, "/views/orders/changes")));

  expect(await append(page, "/events", "OrderPlaced", "o-1")).toBe(201);

  for (const rows of all) await expect.poll(rows).toEqual(["o-1"]);
});

test("an EventSource outlives an outage of the store", async ({ page }) => {
  const [{ Cluster }, { JetStream }] = [await import("../cluster/cluster.mjs"), await import("../cluster/stores.mjs")];
  const [cluster, store] = [new Cluster(), new JetStream({ servers: 1 })];
  ends.push(() => cluster.end());
  await cluster.start(store, { count: 0, rate: 0 });
  const node = await cluster.add("--views", join(folder, "views.toml"));
  await page.goto(`${node.url}/healthz`);
  await append(page, "/events", "OrderPlaced", "o-1");
  const cursor = (await fetch(`${node.url}/events`)).headers.get("everview-cursor");
  const rows = await followRows(page, "/views/orders/changes");
  const heard = await page.evaluateHandle((address) => {
    const [names, source] = [[] as string[], new EventSource(address)];
    for (const name of ["continue", "problem"]) source.addEventListener(name, () => names.push(name));
    source.onmessage = ({ data }) => names.push(JSON.parse(data).id);
    return names;
  }, `/events?after=${cursor}`);
  const names = () => heard.jsonValue();
  await expect.poll(names).toEqual(["continue"]);
  await expect.poll(rows).toEqual(["o-1"]);

  await (await store.leader()).kill();
  await expect.poll(names).toContain("problem");
  await store.mend();
  await expect.poll(() => append(page, "/events", "Removed", "o-1"), { timeout: 60_000 }).toBeLessThan(300);
  await append(page, "/events", "OrderPlaced", "o-2");

  await expect.poll(rows).toEqual(["o-2"]);
  await expect.poll(names).toEqual(expect.arrayContaining(["Removed o-1", "OrderPlaced o-2"]));
});
