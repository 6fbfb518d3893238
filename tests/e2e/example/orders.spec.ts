// The order page in two tabs, on its own backend and a real PostgreSQL.

import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, type Page, test } from "@playwright/test";
import { freePort, Machine } from "../../cluster/machine.mjs";
import { Postgres } from "../../cluster/stores.mjs";

const cwd = resolve(import.meta.dirname, "../../../examples/orders");
const postgres = new Postgres();
let folder: string;
let server: Machine | undefined;
let url: string;

test.beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "everview-orders-"));
  chmodSync(folder, 0o755);
  await postgres.start(folder);
  execFileSync(process.execPath, ["node_modules/vite/bin/vite.js", "build", "--logLevel=error"], { cwd });
  const port = await freePort();
  const env = { ...process.env, PORT: port, DATABASE_URL: postgres.url(postgres.ports?.slice(0, 1)) };
  server = new Machine([process.execPath, "--import=tsx", "server/main.ts"], /The orders are at/, { cwd, env });
  url = `http://127.0.0.1:${port}`;
  await server.start();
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
