// Clients go on at once when the network is back, and after the device has slept or its clock has jumped. PACKAGE is
// the folder of the npm package.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { type BrowserContext, type CDPSession, expect, type Page } from "@playwright/test";

import { hold, Network } from "../../crates/wasm/npm/test/network.mjs";
import { event, Server } from "../../crates/wasm/npm/test/server.mjs";
import { test as base, goToView, where } from "./dashboard.js";

process.env.EVERVIEW ??= join(import.meta.dirname, "../../target/debug/everview");
const folder = process.env.PACKAGE ?? join(import.meta.dirname, "../../target/npm/everview");

/** In a browser that Playwright launches, all tabs are always visible. So these tests start their own. */
const test = base.extend({
  async context({ launchOptions: { executablePath, args = [] }, playwright }, use) {
    // The module handles signals, which the other specs must not get.
    const { Machine } = await import("../cluster/machine.mjs");
    const profile = mkdtempSync(join(tmpdir(), "everview-"));
    const own = ["--headless", "--password-store=basic", "--remote-debugging-port=0", `--user-data-dir=${profile}`];
    // With slow timers and a low priority, hidden tabs would take minutes to reach their longest patience.
    own.push("--disable-background-timer-throttling", "--disable-renderer-backgrounding");
    // Chromium does not start as root with its sandbox.
    if (process.getuid?.() === 0) own.push("--no-sandbox");
    // The headless shell hides no tabs.
    const whole = executablePath?.replace(/-headless-shell$/, "");
    const chromium = new Machine([whole, ...args, ...own, "about:blank"], /ws:\S+\n/);
    await chromium.start();
    const browser = await playwright.chromium.connectOverCDP(`${chromium.said.match(/ws:\S+/)}`, { noDefaults: true });
    await use(browser.contexts()[0]);
    await chromium.kill("SIGTERM");
    rmSync(profile, { recursive: true, maxRetries: 5 });
  },
});

/** Longer than any time for which a client waits. */
const SLEEP_MS = 65_000;
const DAY_MS = 86_400_000;

/** Returns the number of streams that a client shows, or false if it does not say that it is live. */
type Look = () => Promise<number | false>;

async function load(page: Page, origin: string) {
  await page.route("**/package/**", (route) =>
    route.fulfill({
      path: join(
        folder,
        route
          .request()
          .url()
          .replace(/.*\/package\//, ""),
      ),
    }),
  );
  await page.goto(`${origin}/offline.js`);
  return page.evaluateHandle((address) => import(address), "/package/everview.js");
}

const CLIENTS: Record<string, (page: Page, origin: string, url: string) => Promise<Look>> = {
  async connect(page, origin, url) {
    const live = await (await load(page, origin)).evaluateHandle(async ({ init, connect }, url) => {
      await init();
      return connect(url);
    }, url);
    return () => live.evaluate((live) => live.state.status === "live" && live.rows("streams").rows.length);
  },
  async Everview(page, origin, url) {
    const shop = await (await load(page, origin)).evaluateHandle(({ Everview }) => Everview.open());
    await shop.evaluate((shop, url) => shop.follow(url), url);
    expect(page.workers()).toHaveLength(1);
    return () =>
      shop.evaluate(
        async (shop) => shop.connection.status === "live" && (await shop.query({ view: "streams" })).length,
      );
  },
  async dashboard(page, origin, url) {
    await page.goto(`${origin}/#/?src=server:${url}`);
    await expect(where(page)).toHaveText(/Live/, { timeout: 60_000 });
    await goToView(page, "streams");
    return async () => /Live/.test(await where(page).innerText()) && page.locator(".grid-row").count();
  },
};

let server: Server;
let streams: number;
let clients: { name: string; page: Page; network: Network; look: Look }[];

async function addStream(): Promise<void> {
  streams += 1;
  await server.post(event(`${streams}`, "OrderPlaced", `o-${streams}`, {}));
}

async function expectCurrent(timeout = 20_000): Promise<void> {
  const looks = async () =>
    Object.fromEntries(await Promise.all(clients.map(async ({ name, look }) => [name, await look()])));
  await expect.poll(looks, { timeout }).toEqual({ connect: streams, Everview: streams, dashboard: streams });
}

/** Lets the connections that are open fall silent for good, as they do when a device changes its network. */
async function loseConnections(): Promise<void> {
  const lose = async ({ network }: (typeof clients)[number]) => {
    // The next heartbeat is the first that does not pass.
    await new Promise((isHeld) => Object.assign(network, { hold: () => new Promise(() => isHeld(true)) }));
    network.hold = () => undefined;
  };
  await Promise.all(clients.map(lose));
}

test.beforeEach(async ({ baseURL, context }) => {
  test.setTimeout(240_000);
  [server, streams, clients] = [await new Server("--allow-origin", `${baseURL}`).start(), 0, []];
  await addStream();
  for (const [name, open] of Object.entries(CLIENTS)) {
    const [page, network] = [await context.newPage(), await new Network().open(server.url)];
    clients.push({ name, page, network, look: await open(page, `${baseURL}`, network.url) });
  }
  await expectCurrent();
});

test.afterEach(async () => {
  for (const { network } of clients) Reflect.get(network, "close")();
  await server.end();
});

/** The private part of a page that leads to Playwright's session, in the version that `package.json` pins. */
interface Internals {
  _connection: { toImpl(page: Page): { delegate: { _mainFrameSession: { _client: CDPSession } } } };
}

/** Lets a tab be hidden. Playwright keeps it in focus, and no other session can end that. */
async function endFocusEmulation(page: Page): Promise<void> {
  const { _client } = (page as Page & Internals)._connection.toImpl(page).delegate._mainFrameSession;
  await _client.send("Emulation.setFocusEmulationEnabled", { enabled: false });
}

/** Each prepares the pages, and returns a function that wakes them. */
const WAKINGS: Record<string, (context: BrowserContext) => Promise<() => Promise<void>>> = {
  // Requests that fail while it is offline are tried again soon in any case, so that lasts only for a moment.
  "the device is online again": async (context) => async () => {
    await context.setOffline(true);
    await context.setOffline(false);
  },
  async "their tabs become visible"(context) {
    for (const { page } of clients) await endFocusEmulation(page);
    await context.newPage();
    for (const { page } of clients) await expect.poll(() => page.evaluate(() => document.hidden)).toBe(true);
    return async () => {
      for (const { page } of clients) await page.bringToFront();
    };
  },
};

for (const [name, prepare] of Object.entries(WAKINGS)) {
  test(`clients try again at once when ${name}`, async ({ context }) => {
    const wake = await prepare(context);
    const counts = clients.map(({ network }) => {
      const count = { requests: 0 };
      hold(network, /./);
      network.answers = () => ++count.requests > 0;
      return count;
    });
    // Patience has doubled with each silence, so a client would wait 20 s for the third request.
    const fewest = () => Math.min(...counts.map(({ requests }) => requests));
    await expect.poll(fewest, { timeout: 120_000, intervals: [100] }).toBeGreaterThanOrEqual(3);
    await addStream();
    // A request that has only just left is not given up.
    await pause(4_000);
    for (const { network } of clients) Object.assign(network, { hold: () => undefined, answers: () => false });

    await wake();

    await expectCurrent(8_000);
  });
}

test("the package is not live on a device that is offline, even if its stream is still open", async ({ context }) => {
  await context.setOffline(true);

  for (const { look } of clients.filter(({ name }) => name !== "dashboard")) await expect.poll(look).toBe(false);
  await addStream();
  await context.setOffline(false);
  await expectCurrent();
});

test("clients go on after the device has slept", async ({ context }) => {
  const tools = await context.browser()?.newBrowserCDPSession();
  const { processInfo = [] } = (await tools?.send("SystemInfo.getProcessInfo")) ?? {};
  const renderers = processInfo.filter(({ type }) => type === "renderer");
  expect(renderers).not.toEqual([]);

  try {
    for (const { id } of renderers) process.kill(id, "SIGSTOP");
    await loseConnections();
    await addStream();
    await pause(SLEEP_MS);
  } finally {
    for (const { id } of renderers) process.kill(id, "SIGCONT");
  }

  await expectCurrent();
  await addStream();
  await expectCurrent();
});

test("clients go on after the clock has jumped", async () => {
  const shift = (jump: number) => {
    const { now } = Date;
    Date.now = () => now() + jump;
  };
  for (const jump of [-DAY_MS, 2 * DAY_MS]) {
    for (const { page } of clients) {
      await page.evaluate(shift, jump);
      for (const worker of page.workers()) await worker.evaluate(shift, jump);
    }
    await loseConnections();
    await addStream();

    await expectCurrent();
  }
});
