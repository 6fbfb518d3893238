// A Leptos page in two tabs, on an ordinary HTTP backend. SITE has the page.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";

import { expect, type Page, test } from "@playwright/test";

const SCRIPT = "/faulty-backend.js";
const MODULE = "/faulty-backend_bg.wasm";
const HTML = `<body><script type="module">import init from "${SCRIPT}"; init({ module_or_path: "${MODULE}" });</script>`;

class BoxOffice {
  log: { id: string; type: string; subject: string; data: unknown; commandKey: string }[] = [];
  /** The seats of all commands that have arrived. */
  pushed: string[] = [];
  isDown = false;
  losesResponses = false;
  /** Commands wait for this before they are decided. */
  gate: Promise<unknown> | undefined;
  readonly server = createServer((request, response) => void this.#serve(request, response));
  #feeds: ServerResponse[] = [];

  book(subject: string, data: unknown, commandKey: string): void {
    this.log.push({ id: crypto.randomUUID(), type: "Booked", subject, data, commandKey });
    for (const feed of this.#feeds) feed.write("data: changed\n\n");
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://localhost");
    const begin = (type: string) => response.writeHead(200, { "content-type": type });
    const file = () => readFileSync(join(process.env.SITE ?? "", pathname));
    if (pathname === SCRIPT) return begin("text/javascript").end(file());
    if (pathname === MODULE) return begin("application/wasm").end(file());
    if (!pathname.startsWith("/api/")) return begin("text/html").end(HTML);
    if (this.isDown) return response.writeHead(502).end("<html>Bad gateway</html>");
    if (pathname === "/api/feed") {
      this.#feeds.push(response);
      return begin("text/event-stream").write("data: open\n\n");
    }
    if (pathname === "/api/events") {
      const all = this.log.map((event, at) => ({ ...event, cursor: at + 1 }));
      const later = all.slice(Number(searchParams.get("after")));
      return response.end(JSON.stringify({ events: later.slice(0, 2), hasMore: later.length > 2 }));
    }
    const seat = searchParams.get("stream") ?? "";
    const key = String(request.headers["idempotency-key"]);
    const data = await json(request);
    this.pushed.push(seat);
    await this.gate;
    const booked = this.log.find(({ subject }) => subject === seat);
    if (booked && booked.commandKey !== key) return response.writeHead(409).end(`${seat} is taken`);
    if (!booked) this.book(seat, data, key);
    return this.losesResponses ? response.destroy() : response.writeHead(204).end();
  }
}

let office: BoxOffice;
let tabs: [Page, Page];

async function expectAll(status: string, rows: string): Promise<void> {
  for (const tab of tabs) {
    await expect(tab.locator("#rows")).toHaveText(rows);
    await expect(tab.locator("#status")).toHaveText(status);
  }
}

const click = (tab: Page, name: string) => tab.getByRole("button", { name }).click();

test.beforeEach(async ({ context }) => {
  office = new BoxOffice();
  await once(office.server.listen(0, "127.0.0.1"), "listening");
  tabs = [await context.newPage(), await context.newPage()];
  for (const tab of tabs) await tab.goto(`http://127.0.0.1:${(office.server.address() as AddressInfo).port}`);
  await expectAll("Live 0", "");
});
test.afterEach(() => office.server.close().closeAllConnections());

test("both tabs show a command at once, and the backend gets it once", async () => {
  const [first, second] = tabs;
  for (const result of ["Ok", "Err(A1 is taken)"]) {
    office.gate = once(office.server, "decide");
    await click(first, "A1");
    await expectAll("Live 1", "A1 1;");
    office.server.emit("decide");
    await expectAll("Live 0", "A1 1;");
    await expect(first.locator("#result")).toContainText(result);
  }
  expect(office.pushed).toEqual(["A1", "A1"]);

  await click(second, "A2");
  await expectAll("Live 0", "A1 1;A2 1;");
  await click(first, "back");
  await expect(first.locator("#rows")).toHaveText("A1 1;");
});

test("the tabs get through a lost response, an outage with a reload, and a lost tail", async () => {
  const [first] = tabs;
  office.losesResponses = true;
  await click(first, "A1");
  await expect.poll(() => office.log.length).toBe(1);
  await expect(first.locator("#status")).toHaveText("Live 0");
  // The other tab may have got the event before the command, and then needs the backend's word that it is a repeat.
  office.losesResponses = false;
  await expectAll("Live 0", "A1 1;");

  office.isDown = true;
  await click(first, "A2");
  await click(first, "A3");
  await expectAll("Reconnecting 2", "A1 1;A2 1;A3 1;");
  await first.reload();
  await expect(first.locator("#problem")).toContainText("found `<html>Bad gateway</html>`");
  office.book("A2", { guest: "bob" }, "of bob");
  office.isDown = false;
  await expectAll("Live 0", "A1 1;A2 1;A3 1;");
  await expect(first.locator("#rejected")).toHaveText("A2 is taken");
  expect(office.log.map(({ subject }) => subject)).toEqual(["A1", "A2", "A3"]);

  office.log.pop();
  office.book("A4", { guest: "bob" }, "of bob again");
  await expectAll("Live 0", "A1 1;A2 1;A4 1;");
});

test("a rejection is listed if its component has gone, or if another has displaced it", async () => {
  const [first] = tabs;
  office.book("A1", { guest: "bob" }, "of bob");
  office.book("A2", { guest: "bob" }, "of bob again");
  await expectAll("Live 0", "A1 1;A2 1;");
  await click(first, "A2");
  await expect(first.locator("#result")).toContainText("A2 is taken");

  office.gate = once(office.server, "decide");
  for (const name of ["dialog", "close", "A2", "A1"]) await click(first, name);
  await expectAll("Live 3", "A1 1;A2 1;");
  office.server.emit("decide");

  await expect(first.locator("#result")).toContainText("A1 is taken");
  await expect(first.locator("#rejected")).toHaveText("A1 is takenA2 is taken");
  await first.reload();
  await expect(first.locator("#rejected")).toHaveText("A1 is takenA2 is taken");
});

test("a command that has ended stays away, although a reload comes before IndexedDB has removed it", async () => {
  const [first, second] = tabs;
  await second.close();
  tabs = [first, first];
  office.book("A1", { guest: "bob" }, "of bob");
  office.gate = once(office.server, "decide");
  await click(first, "A1");
  await expect(first.locator("#kept")).toHaveText("1");
  await first.evaluate("IDBFactory.prototype.open = () => { throw new Error('blocked') }");
  office.server.emit("decide");
  await expect(first.locator("#result")).toContainText("A1 is taken");

  await first.reload();
  // Commands are sent in their order, so the first one would come again before this one.
  await click(first, "A2");

  await expectAll("Live 0", "A1 1;A2 1;");
  expect(office.pushed).toEqual(["A1", "A2"]);
  await expect(first.locator("#rejected")).toHaveText("");
  await expect.poll(() => first.evaluate("Object.keys(localStorage)")).toEqual(["everview-commands-revision"]);
});

test("commands move from localStorage to IndexedDB, and outlive the loss of the first", async () => {
  const [first, second] = tabs;
  await second.close();
  tabs = [first, first];
  office.isDown = true;
  // With the database out of reach, a record stays as earlier releases have stored it.
  await first.evaluate("IDBFactory.prototype.open = () => { throw new Error('blocked') }");
  await click(first, "A1");
  const staged = () => first.evaluate("Object.keys(localStorage).filter((it) => it.endsWith('.command')).length");
  await expect.poll(staged).toBe(1);
  await expect(first.locator("#kept")).toHaveText("0");

  await first.reload();
  await click(first, "A2");
  await expect(first.locator("#kept")).toHaveText("2");
  expect(await staged()).toBe(0);
  await first.evaluate("localStorage.clear()");
  await first.reload();
  office.isDown = false;
  await expectAll("Live 0", "A1 1;A2 1;");
  expect(office.pushed).toEqual(["A1", "A2"]);
});

test("each transaction commits at once, so that it does not wait for a tab that freezes", async () => {
  const [first] = tabs;
  office.isDown = true;
  await first.evaluate(`{
    const { transaction } = IDBDatabase.prototype;
    const { commit } = IDBTransaction.prototype;
    globalThis.committed = new Map();
    IDBDatabase.prototype.transaction = function (...values) {
      const begun = transaction.apply(this, values);
      committed.set(begun, false);
      return begun;
    };
    IDBTransaction.prototype.commit = function () {
      committed.set(this, true);
      commit.call(this);
    };
  }`);

  await click(first, "A1");

  await expect(first.locator("#kept")).toHaveText("1");
  expect(await first.evaluate("[...new Set(committed.values())]")).toEqual([true]);
  office.isDown = false;
  await expectAll("Live 0", "A1 1;");
});
