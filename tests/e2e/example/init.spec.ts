// Follows the quick start of the npm package, on a machine without Rust.

import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "@playwright/test";
import { test } from "./machine.js";

test("three commands lead from an empty folder to a live row in two browsers within a minute", async ({
  browser,
  machine,
}) => {
  machine.addTarballs();
  const folder = join(machine.folder, "tasks");
  mkdirSync(folder);
  const terminal = machine.open("bash -e", folder);
  await terminal.type("command -v cargo || command -v everview || echo neither\n", /^neither/);
  await terminal.type("export npm_config_cache=$PWD/../empty-cache; echo set\n", /set/);
  const one = await (await browser.newContext()).newPage();
  const other = await (await browser.newContext()).newPage();

  const start = performance.now();
  const commands = ["npm install ../everview/target/npm/everview-*.tgz", "npx everview init", "npm run dev"];
  const printed = await terminal.type(`${commands.join(" && ")}\n`, /Local: +http.*\n/);
  const url = String(printed.match(/Local: +(\S+)/)?.[1]);
  await Promise.all([one.goto(url), other.goto(`${url}?user=tester`)]);
  await expect(other.getByRole("status")).toHaveText("tester: live");
  await one.getByLabel("New task").fill("Try it");
  await one.getByRole("button", { name: "Add" }).click();
  for (const page of [one, other]) await expect(page.getByRole("listitem")).toContainText("Try it (guest)");
  const seconds = (performance.now() - start) / 1_000;
  console.log(`The row is in both browsers after ${seconds.toFixed(1)} s`);
  expect(seconds).toBeLessThan(60);

  await test.step("page and terminal show a rejection", async () => {
    await other.getByRole("button", { name: "Finish" }).click();
    await expect(one.locator("s")).toBeVisible();
    await one.getByRole("button", { name: "Finish" }).click();
    await expect(one.getByRole("alert")).toHaveText("the task is not open");
    await terminal.type("", /Finish on \S+ by guest rejected: app\.ts:\d+: the task is not open/);
  });

  await test.step("the printed URL opens the dashboard", async () => {
    await one.goto(String(printed.match(/dashboard are at (\S+)/)?.[1]));
    await expect(one.getByText("Try it").first()).toBeVisible();
  });

  await test.step("the package has a reference of each entry point", () => {
    const read = (file: string) => readFileSync(join(folder, "node_modules/everview", file), "utf8");
    const entries = Object.keys(JSON.parse(read("package.json")).exports).filter((path) => /^\.\/\w+$/.test(path));
    for (const name of entries.map((path) => path.slice(2))) {
      // Only the settings of Jest name that one, so it has no declarations.
      if (name !== "jest") expect(read(`reference/${name}.md`)).toContain(`# ${name}\n`);
      expect(read("docs/reference/javascript.md")).toContain(`\`everview/${name}\``);
    }
    expect(read("reference/everview.md")).toMatch(/# Everview\n.*# send\(\)\n.*Sends a command/s);
  });

  await test.step("no package of Everview comes from a registry, and the lock file installs again", async () => {
    await terminal.interrupt();
    const { packages } = JSON.parse(readFileSync(join(folder, "package-lock.json"), "utf8"));
    const own = Object.keys(packages).filter((path) => path.includes("everview"));
    expect(own.map((path) => packages[path].resolved.split(":")[0])).toEqual(["file", "file"]);
    expect(own.filter((path) => packages[path].hasInstallScript)).toEqual([]);
    // A dependency on a platform package would ask a registry for it.
    const { dependencies, optionalDependencies, peerDependencies } = packages[own[0]];
    const required = Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies });
    expect(required.filter((name) => name.includes("everview"))).toEqual([]);
    await machine.open("npm ci && npm test && npx everview key tester --role user", folder).type("", /everview_/);
  });
});
