// Plays the example application as `npm run preview` starts it, with its service worker.

import { readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { AxeBuilder } from "@axe-core/playwright";
import { type Browser, expect, type Page } from "@playwright/test";
import { type Machine, TRACKER, test } from "./machine.js";

async function start(machine: Machine) {
  const folder = machine.checkOut();
  symlinkSync(join(TRACKER, "node_modules"), join(folder, "node_modules"));
  machine.addProgram();
  const terminal = machine.open("npm run preview", folder);
  await terminal.type("", /Local: +http/);
  return terminal;
}

async function logIn(browser: Browser, port: number, user: string) {
  const page = await (await browser.newContext()).newPage();
  await page.goto(`http://127.0.0.1:${port}`);
  await page.getByRole("button", { name: user }).click();
  await expect(status(page)).toHaveText("Saved");
  return page;
}

const status = (page: Page) => page.getByRole("status");
const projects = (page: Page) => page.getByRole("navigation").getByRole("listitem");
const column = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const card = (page: Page, title: string) => page.getByRole("link", { name: title });
const counts = (page: Page) => page.locator(".board h2 span");

async function add(page: Page, field: string, text: string) {
  await page.getByPlaceholder(field).fill(text);
  await page.keyboard.press("Enter");
}

test("three users of two companies work through going offline, a removal and a killed node", async ({
  browser,
  machine,
}) => {
  const terminal = await start(machine);
  const port = Number(machine.local("4310"));
  const { Link } = await import("../../cluster/machine.mjs");
  const link = await new Link().open(port);
  const [lead, developer, outsider] = await Promise.all([
    logIn(browser, port, "lead@acme.example"),
    logIn(browser, link.port, "developer@acme.example"),
    logIn(browser, port, "lead@globex.example"),
  ]);
  const setOffline = (isOffline: boolean) => {
    // The browser's own switch lets a request through now and then when the page reloads.
    link.unplug(isOffline);
    return developer.context().setOffline(isOffline);
  };

  await test.step("each sees only their own projects", async () => {
    await expect(projects(lead)).toHaveText(["Online shop", "Warehouse app", "Yearly budget"]);
    await expect(projects(developer)).toHaveText(["Online shop", "Warehouse app"]);
    await expect(projects(outsider)).toHaveText(["Fleet portal"]);
    await expect(counts(lead)).toHaveText(["4", "2", "3"]);
    await outsider.goto(machine.local("http://127.0.0.1:4310/#project-1/issue-1"));
    await expect(outsider.getByRole("heading")).toHaveText("You are not a member of this project");
    await card(outsider, "Fleet portal").click();
  });

  await test.step("a reminder is set with the keyboard, and rings later", async () => {
    await card(lead, "Send invoices").press("Enter");
    await expect(lead.getByRole("heading", { name: "Send invoices" })).toBeFocused();
    for (const key of ["Tab", "Tab", "Tab", "Tab", "Enter", "Escape"]) await lead.keyboard.press(key);
    await expect(card(lead, "Send invoices")).toBeFocused();
    await expect(card(developer, "Send invoices").locator(".chip")).toHaveText(/\d:\d\d/);
  });

  await test.step("offline changes show at once, outlive a reload, and arrive later", async () => {
    await developer.waitForFunction("navigator.serviceWorker.ready.then(() => true)");
    await expect.poll(() => developer.evaluate("caches.match('/').then(Boolean)")).toBe(true);
    await setOffline(true);
    await add(developer, "New issue", "Written on a train");
    await card(developer, "Let customers save").dragTo(column(developer, "Doing"));
    await expect(status(developer)).toHaveText("Offline, 2 changes to send");
    await developer.reload();
    await expect(status(developer)).toHaveText("Offline, 2 changes to send");
    await expect(card(developer, "Written on a train")).toContainText("Not sent yet");
    await expect(counts(developer)).toHaveText(["4", "3", "3"]);
    await expect(counts(lead)).toHaveText(["4", "2", "3"]);
    await setOffline(false);
    await expect(status(developer)).toHaveText("Saved");
    await expect(card(lead, "Written on a train")).toBeVisible();
    await expect(counts(lead)).toHaveText(["4", "3", "3"]);
  });

  await test.step("a killed node loses no change, webhook or reminder", async () => {
    await machine.switchNode("stop");
    await card(lead, "Written on a train").click();
    await lead.getByLabel("Assignee").selectOption("Tester");
    await add(outsider, "New issue", "Count the vans");
    for (const page of [lead, outsider]) await expect(status(page)).toHaveText("Offline, 1 change to send");
    await machine.switchNode("start");
    for (const page of [lead, developer, outsider]) await expect(status(page)).toHaveText("Saved");
    await expect(card(developer, "Written on a train")).toContainText("Tester");
    await expect(counts(outsider)).toHaveText(["2", "1", "1"]);

    const receiver = await lead.context().newPage();
    await receiver.goto(machine.local("http://127.0.0.1:4312"));
    await expect(receiver.getByRole("listitem").filter({ hasText: "Written on a train" })).toHaveText(/to tester@acme/);
    await receiver.close();
    await expect(card(developer, "Send invoices")).toContainText("Due now");
  });

  await test.step("the slider takes the issue and the board back", async () => {
    await card(lead, "A voucher").click();
    await expect(lead.locator(".history li span")).toHaveText([
      "Lead created it",
      "Lead assigned it to Developer",
      ...["Doing", "Done", "Doing"].map((to) => `Developer moved it to ${to}`),
    ]);
    await lead.getByRole("slider").press("ArrowLeft");
    await expect(column(lead, "Done")).toContainText("A voucher");
    await expect(lead.getByRole("radio", { name: "Done" })).toBeDisabled();
    await lead.getByRole("slider").press("Home");
    await expect(counts(lead)).toHaveText(["5", "0", "0"]);
    await lead.keyboard.press("Escape");
    await expect(counts(lead)).toHaveText(["4", "3", "3"]);
  });

  await test.step("a removed member loses the project, and the change that waited", async () => {
    await setOffline(true);
    await add(developer, "New issue", "Too late");
    await lead.getByRole("button", { name: "3 members" }).click();
    await lead.getByRole("button", { name: "Remove developer@acme.example" }).click();
    await expect(lead.getByRole("button", { name: "2 members" })).toBeVisible();
    await expect(status(lead)).toHaveText("Saved");
    await setOffline(false);
    await expect(developer.getByRole("alert")).toContainText("a group that this user lacks");
    await expect(projects(developer)).toHaveText(["Warehouse app"]);
    await expect(status(developer)).toHaveText("Saved");

    await add(lead, "Email of a new member", "nobody");
    await expect(lead.getByRole("alert")).toHaveText("Not done: that is no email address");
    await add(lead, "Email of a new member", "lead@globex.example");
    await expect(lead.getByRole("alert")).toContainText("lead@globex.example is not in your company");
    await add(lead, "Email of a new member", "developer@acme.example");
    await card(developer, "Online shop").click();
    await expect(counts(developer)).toHaveText(["4", "3", "3"]);
    await expect(projects(outsider)).toHaveText(["Fleet portal"]);
  });

  link.close();
  await terminal.interrupt();
  for (const port of [4300, 4310, 4312]) {
    await expect(fetch(machine.local(`http://127.0.0.1:${port}`))).rejects.toThrow();
  }
});

test("no choice of streams or data opens another's project", async ({ machine }) => {
  // It goes on without an input, as in the background.
  (await start(machine)).child.stdin.end();
  const ask = async (user: string, path: string, body?: object) => {
    const token = await (await fetch(machine.local(`http://127.0.0.1:4300/trial/token?user=${user}`))).text();
    const options = { headers: { authorization: `Bearer ${token}` }, body: JSON.stringify(body) };
    return fetch(machine.local("http://127.0.0.1:4300") + path, { ...options, method: body ? "POST" : "GET" });
  };
  const send = async (user: string, type: string, stream: string, data: object) =>
    (await ask(user, `/commands/${type}?${new URLSearchParams({ stream })}`, data)).status;

  // Neither is a member of "Warehouse app", which is project-2 and has issue-10.
  for (const [user, own, ownIssue] of [
    ["tester@acme.example", "project-1", "issue-1"],
    ["lead@globex.example", "project-4", "issue-13"],
  ]) {
    const commands = Object.entries({
      CreateProject: { name: "Mine" },
      AddMember: { user },
      RemoveMember: { user: "developer@acme.example" },
      Create: { project: own, title: "Mine" },
      Move: { to: "done" },
      Assign: { to: user },
      Remind: { seconds: 0 },
    });
    for (const [type, data] of commands) {
      for (const stream of ["project-2", "issue-10"]) expect(await send(user, type, stream, data), type).toBe(403);
      if (!type.startsWith("Create")) expect(await send(user, type, "new", data), type).toBe(422);
    }
    // The server refuses these by itself.
    for (const project of ["project-2", "new"])
      expect(await send(user, "Create", "new", { project, title: "Mine" }), project).toBe(403);
    for (const stream of ["project-2", "issue-10", "new", ownIssue])
      expect(await send(user, "Ring", stream, { reaction: "remind" }), stream).toBe(403);
    for (const [type, stream, data] of [
      ["Create", own, { project: own, title: "Mine" }],
      ["Create", ownIssue, { project: own, title: "Mine" }],
      ["CreateProject", ownIssue, { name: "Mine" }],
      ["AddMember", ownIssue, { user }],
      ["AddMember", own, { user: "lead@acme.example@globex.example" }],
      ["AddMember", own, { user: own === "project-1" ? "lead@globex.example" : "lead@acme.example" }],
      ["RemoveMember", own, { user }],
      ["Move", own, { to: "done" }],
      ["Move", ownIssue, { to: "elsewhere" }],
      ["Assign", ownIssue, { to: "nobody@acme.example" }],
      ["Remind", ownIssue, { seconds: 1e300 }],
    ] as const) {
      expect(await send(user, type, stream, data), `${type} ${stream} ${JSON.stringify(data)}`).toBe(422);
    }
    // Fields that no schema has reach no event.
    expect(await send(user, "Move", ownIssue, { to: "done", project: "project-2" })).toBeLessThan(300);
    expect(await (await ask(user, `/streams/${ownIssue}/events`)).text()).not.toContain("project-2");
    for (const path of ["/streams/project-2/events", "/streams/issue-10/events", "/events", "/views/issues"]) {
      expect((await ask(user, path)).status, path).toBe(403);
    }
  }
  // A stream with the name of a user takes nothing from that user.
  expect(await send("lead@globex.example", "CreateProject", "lead@acme.example", { name: "Mine" })).toBeLessThan(300);
  expect((await ask("lead@acme.example", "/streams/issue-10/events")).status).toBe(200);
  expect((await ask("lead@acme.example", "/streams/lead@acme.example/events")).status).toBe(403);

  const headers = {
    "webhook-id": "1",
    "webhook-timestamp": `${Math.floor(Date.now() / 1000)}`,
    "webhook-signature": "v1,AAAA",
  };
  const unsigned = await fetch(machine.local("http://127.0.0.1:4312/assigned"), {
    method: "POST",
    headers,
    body: "{}",
  });
  expect([unsigned.status, await unsigned.text()]).toEqual([400, expect.stringContaining("signature")]);
});

test("every screen passes axe, light and wide or dark and narrow", { tag: "@full" }, async ({ page, machine }) => {
  await start(machine);
  for (const [colorScheme, width] of [
    ["light", 1280],
    ["dark", 390],
  ] as const) {
    const check = async () => {
      expect((await new AxeBuilder({ page }).analyze()).violations).toEqual([]);
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(width);
    };
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    await page.goto(machine.local("http://127.0.0.1:4312"));
    await expect(page.getByRole("listitem").first()).toBeVisible();
    await check();
    await page.goto(machine.local("http://127.0.0.1:4310"));
    await expect(page.getByRole("heading", { name: "Choose a sample account" })).toBeVisible();
    await check();
    await page.getByRole("button", { name: "lead@acme.example" }).click();
    await page.getByRole("button", { name: "3 members" }).click();
    await check();
    await page.keyboard.press("Escape");
    await card(page, "A voucher").click();
    await page.getByRole("button", { name: "moved it to Done" }).click();
    await check();
    await page.getByRole("button", { name: "Log out" }).click();
    await expect(page.getByRole("heading", { name: "Choose a sample account" })).toBeVisible();
  }
});

test("the shared module has at most 120 lines", () => {
  expect(readFileSync(join(TRACKER, "tracker.ts"), "utf8").trimEnd().split("\n").length).toBeLessThanOrEqual(120);
});
