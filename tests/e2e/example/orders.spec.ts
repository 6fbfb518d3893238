// The order page in two tabs, on its own backend and a real PostgreSQL.

import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, type Page, test } from "@playwright/test";
import { freePort, Machine } from "../../cluster/machine.mjs";
import { Postgres } from "../../cluster/stores.mjs";

const cwd = resolve(import.meta.dirname, "../../../examples/orders");
const postgres = new Postgres("default_transaction_isolation=repeatable read");
let folder: string;
let server: Machine | undefined;
let url: string;

// The tests share one build and one database.
test.describe.configure({ mode: "default" });

const databasePort = () => Number(postgres.ports?.[0]);

function serverAt(port: number, database: number) {
  const env = { ...process.env, PORT: port, DATABASE_URL: postgres.url([database]) };
  return new Machine([process.execPath, "--import=tsx", "server/main.ts"], /The orders are at/, { cwd, env });
}

test.beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "everview-orders-"));
  chmodSync(folder, 0o755);
  await postgres.start(folder);
  execFileSync(process.execPath, ["node_modules/vite/bin/vite.js", "build", "--logLevel=error"], { cwd });
  const port = await freePort();
  server = serverAt(port, databasePort());
  url = `http://127.0.0.1:${port}`;
  await server.start();
});

test.beforeEach(() => {
  postgres.sql(0, "TRUNCATE emt_messages, emt_streams, rejections");
});

test.afterAll(async () => {
  await server?.kill();
  await postgres.end();
  rmSync(folder, { recursive: true, maxRetries: 5 });
});

const click = (tab: Page, name: string) => tab.getByRole("button", { name }).click();
const stored = () =>
  postgres.sql(0, "SELECT string_agg(message_data->>'product', ', ' ORDER BY global_position) FROM emt_messages");

test("two tabs show each line once, through a reload, an outage, a lost response and a lost tail", async ({
  context,
}) => {
  const errors: Error[] = [];
  const pushed: string[] = [];
  context.on("weberror", (error) => errors.push(error.error()));
  context.on("request", (request) => request.method() === "POST" && pushed.push(request.postDataJSON().type));
  const one = await context.newPage();
  const other = await context.newPage();
  const bothShow = async (order: string, status: string | RegExp = "live, 0 pending") => {
    for (const tab of [one, other]) {
      await expect(tab.getByRole("group", { name: "Ann" }).getByRole("paragraph")).toHaveText(order);
      await expect(tab.getByRole("status")).toHaveText(status);
    }
  };
  for (const tab of [one, other]) {
    await tab.goto(url);
    await expect(tab.getByRole("status")).toHaveText("live, 0 pending");
  }

  await test.step("without a fault, the backend gets each command once", async () => {
    await one.getByLabel("Customer").fill("Ann");
    await click(one, "Open an order");
    await click(one, "Confirm");
    await expect(one.getByRole("alert")).toHaveText(["The order is empty."]);
    await click(other, "Add Coffee");
    await bothShow("Coffee: €3.20, open");
    expect(pushed).toEqual(["OpenOrder", "ConfirmOrder", "AddLine"]);
  });

  await test.step("commands outlast an outage of the database and a reload", async () => {
    await postgres.kill();
    await click(one, "Add Tea");
    await bothShow("Coffee, Tea: €6.00, open", /1 pending.*HTTP 500/);
    await Promise.all([one.reload(), other.reload()]);
    await bothShow("Coffee, Tea: €6.00, open", /1 pending.*HTTP 500/);
    await server?.kill();
    await click(other, "Add Cake");
    await bothShow("Coffee, Tea, Cake: €10.50, open", /reconnecting, 2 pending/);
    await postgres.mend();
    await server?.start();
    await bothShow("Coffee, Tea, Cake: €10.50, open");
    expect(stored()).toBe("Coffee, Tea, Cake");
  });

  await test.step("a withdrawal is no failure", async () => {
    await context.route("**/api/commands", (route) => route.fulfill({ status: 503 }));
    await click(one, "Add Coffee");
    await click(one, "Withdraw");
    await bothShow("Coffee, Tea, Cake: €10.50, open");
    await expect(one.getByRole("alert")).toHaveCount(0);
    await context.unrouteAll({ behavior: "wait" });
  });

  await test.step("a command whose responses are lost counts once", async () => {
    // A proxy repeats the request, and passes on neither response.
    await context.route("**/api/commands", async (route) => {
      await Promise.all([route.fetch(), route.fetch()]);
      await route.abort();
    });
    await click(one, "Add Tea");
    await bothShow("Coffee, Tea, Cake, Tea: €13.30, open");
    await context.unrouteAll({ behavior: "wait" });
    expect(stored()).toBe("Coffee, Tea, Cake, Tea");
  });

  await test.step("the views lose an event that the database has lost", async () => {
    postgres.sql(0, "DELETE FROM emt_messages WHERE stream_position = 5");
    await click(other, "Confirm");
    await bothShow("Coffee, Tea, Cake: €10.50, confirmed");
  });

  await one.getByLabel("History").fill("2");
  await expect(one.getByText("Coffee: €3.20, open")).toBeVisible();
  expect(errors).toEqual([]);
});

function post(site: string, command: object) {
  const headers = { "content-type": "application/json" };
  const body = JSON.stringify({ type: "OpenOrder", key: crypto.randomUUID(), ...command });
  return fetch(`${site}/api/commands`, { method: "POST", headers, body }).then(({ status }) => status);
}

async function openOrder(tab: Page, customer: string) {
  // Neither typing nor Playwright's protocol gets every text into a field.
  await tab.getByLabel("Customer").evaluate((input: HTMLInputElement, json) => {
    input.value = JSON.parse(json);
  }, JSON.stringify(customer));
  await click(tab, "Open an order");
  // React resets the form a moment later, which would erase the next customer.
  await expect(tab.getByLabel("Customer")).toHaveValue("");
}

test("any customer is stored as it was typed, or rejected without blocking the next", async ({ page }) => {
  await page.goto(url);
  for (const [customer, reason] of [
    ["A\0nn", /cannot be stored/],
    ["Ann".repeat(40_000), /cannot take/],
  ] as const) {
    await openOrder(page, customer);
    await expect(page.getByRole("alert")).toHaveText(reason);
  }
  const data = { customer: "Ann" };
  for (const command of [
    { stream: "order-1", data: { customer: "Ann \ud83d" } },
    { stream: "order-\0", data },
    { stream: "order-1", data, key: "\ud83d" },
    { stream: Array.from({ length: 200 }, () => crypto.randomUUID()).join(), data },
  ])
    expect(await post(url, command)).toBe(422);

  const customers = ["12345678901234567890", "O'Neil \\u0000 %s 😀"];
  for (const customer of customers) await openOrder(page, customer);
  await expect(page.getByRole("status")).toHaveText("live, 0 pending");
  await expect(page.locator("legend")).toHaveText(customers);
  const { events } = await (await fetch(`${url}/api/events`)).json();
  expect(events).toMatchObject(customers.map((customer) => ({ data: { customer } })));
});

test("a first visit outlasts a long outage, and a pooler gives each key one event", async ({ page }) => {
  const pulls: number[] = [];
  await page.route("**/api/**", (route) => {
    if (route.request().method() === "GET") pulls.push(Date.now());
    return route.fulfill({ status: 503 });
  });
  await page.goto(url);
  await expect(page.getByRole("status")).toHaveText(/HTTP 503/);
  await openOrder(page, "Bob");

  await test.step("meanwhile, commands are repeated through PgBouncer", async () => {
    const [port, poolPort] = [await freePort(), await freePort()];
    const settings = join(folder, "pgbouncer.ini");
    const lines = [
      `[databases]\npostgres = host=127.0.0.1 port=${databasePort()} user=everview`,
      `[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${poolPort}\nunix_socket_dir =\nauth_type = any`,
      "pool_mode = transaction\nserver_round_robin = 1\ndefault_pool_size = 3",
    ];
    writeFileSync(settings, `${lines.join("\n")}\n`);
    const pool = new Machine([process.env.PGBOUNCER, settings], /process up/, postgres.options);
    const pooled = serverAt(port, poolPort);
    try {
      await pool.start();
      await pooled.start();
      const site = `http://127.0.0.1:${port}`;
      await post(site, { stream: "order-1", data: { customer: "Ann" } });
      for (const product of ["Coffee", "Tea", "Cake"]) {
        const command = { type: "AddLine", stream: "order-1", data: { product }, key: product };
        expect(await Promise.all(Array.from({ length: 6 }, () => post(site, command)))).toEqual(Array(6).fill(204));
      }
      expect(stored()).toBe("Coffee, Tea, Cake");
      expect(postgres.sql(0, "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'")).toBe("0");
    } finally {
      await Promise.all([pooled.kill(), pool.kill()]);
    }
  });

  // A single `follow` has given up by then.
  await expect.poll(() => Math.max(...pulls) - pulls[0], { timeout: 60_000 }).toBeGreaterThan(17_500);
  await expect(page.getByRole("alert")).toHaveCount(0);
  await page.unrouteAll({ behavior: "wait" });
  await expect(page.getByRole("status")).toHaveText("live, 0 pending");
  await expect(page.locator("legend")).toHaveText(["Ann", "Bob"]);
});

test("the manual shows the example's `push` and its transaction", () => {
  const read = (file: string) => readFileSync(join(cwd, file), "utf8");
  const guide = read("../../docs/build/backend.md");
  expect(guide).toContain(read("page/backend.ts").match(/async push.*?\n {2}},/s)?.[0]);
  expect(guide).toContain(read("server/store.ts").match(/BEGIN[^"]*/)?.[0]);
});
