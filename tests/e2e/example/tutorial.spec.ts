// Follows docs/start/tutorial.md as it is written. Only the ports are others.
//
// | block | after a sentence with | is |
// |---|---|---|
// | any | "Write `FILE`:" | written to that file |
// | `sh` | "the node's terminal", "the receiver's terminal", … | started there, after Ctrl+C |
// | other `sh`, `diff` | | typed into the first terminal |
// | `text` | | looked for in what was printed during its step; … stands for any part of a line |
// | `console` | | not run: it installs Everview, which the caller has built |

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, type Page } from "@playwright/test";
import { DOCS, sources, type Terminal, test, write } from "./machine.js";

test("the tutorial leads from an empty folder to the tracker", async ({ context, machine }) => {
  test.setTimeout(600_000);
  const example = machine.checkOut();
  machine.addTarballs();
  const shell = machine.open("bash -e -o pipefail", machine.folder);
  const running = new Map<string, Terminal>();
  const read = new Map<Terminal, number>();
  let folder = machine.folder;

  async function follow(sentence: string, language: string, code: string) {
    const written = sentence.match(/[Ww]rite `(\S+)`:$/)?.[1];
    const owner = sentence.match(/the (\w+)'s terminal\b[^.]*:$/)?.[1];
    if (written) write(join(folder, written), code);
    else if (language === "text") {
      const pattern = new RegExp(code.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&").replaceAll("…", ".*"));
      const printed = () => machine.terminals.map((one) => one.output.slice(read.get(one))).join("\n");
      await expect.poll(() => printed().replace(/\n+/g, "\n")).toMatch(pattern);
    } else if (owner) {
      await running.get(owner)?.interrupt();
      const isVite = code.startsWith("npm run dev");
      const port = isVite ? " -- --port 5173" : " --port 4300";
      running.set(owner, machine.open(code.trimEnd() + (owner === "node" ? machine.local(port) : ""), folder));
      await running.get(owner)?.type("", isVite ? /Local: +http/ : /http:\/\/127\.0\.0\.1:\d+/);
    } else {
      expect(["sh", "diff"]).toContain(language);
      const output = await shell.type(`{\n${code}} </dev/null\necho "done in $PWD"\n`, /done in .*\n/, 300_000);
      folder = output.match(/done in (.*)\n/)?.[1] ?? folder;
      // `patch` also takes hunks that fit only roughly.
      expect(output).not.toMatch(/fuzz|offset/);
    }
  }

  async function visit(address: string) {
    const page = await context.newPage();
    await page.goto(machine.local(address));
    return page;
  }
  const column = (page: Page, status: string) => page.locator("section", { hasText: new RegExp(`^${status}`) });

  /** For each step, what its text promises beyond the printed lines. */
  const promises = [
    async () => {},
    async () => {
      const [one, other] = [await visit("http://localhost:5173"), await visit("http://localhost:5173")];
      await one.getByRole("button", { name: "Dark mode" }).click();
      await expect(column(other, "done")).toHaveText("done (1)Dark mode");
      await other.close();
      await machine.switchNode("stop");
      await one.getByLabel("New issue").fill("Work offline");
      await one.keyboard.press("Enter");
      await expect(one.getByRole("status")).toHaveText("reconnecting, 1 to send");
      // A command is listed before it is kept. The package counts the kept ones there.
      await one.waitForFunction("Object.values(localStorage).includes('1')");
      await one.reload();
      await expect(column(one, "todo")).toHaveText("todo (1)Work offline");
      await machine.switchNode("start");
      await expect(one.getByRole("status")).toHaveText("live, 0 to send");
      await one.getByRole("slider").fill("3");
      await expect(column(one, "todo")).toHaveText("todo (1)Dark mode");
    },
    async () => {
      const member = await visit("http://localhost:5173/?developer@acme.example");
      await expect(member.locator("section button")).toHaveText(["Work offline", "Dark mode"]);
      const outsider = await visit("http://localhost:5173/?lead@globex.example");
      await expect(outsider.getByRole("status")).toHaveText("live, 0 to send");
      await expect(outsider.locator("h2")).toHaveText(["todo (0)", "doing (0)", "done (0)"]);
    },
    async () => {
      await expect(column(await visit("http://localhost:5173"), "done")).toContainText("Dark mode is due");
    },
    async () => {
      const page = await visit("http://localhost:5173");
      await column(page, "doing").getByRole("button", { name: "Dark mode" }).click();
      await expect(page.getByRole("status")).toHaveText("live, 0 to send");
      await expect(column(page, "done")).toContainText("Dark mode");
      await expect(page.getByRole("link")).toHaveCount(0);
    },
    async () => {
      const page = await visit("http://127.0.0.1:4310");
      await page.getByRole("button", { name: "lead@acme.example" }).click();
      await expect(page.getByRole("heading", { name: "Online shop" })).toBeVisible();
      await expect(page.getByRole("status")).toHaveText("Saved");
    },
  ];

  const steps = machine
    .local(readFileSync(join(DOCS, "start/tutorial.md"), "utf8"))
    .split(/^## (?=\d\. )/m)
    .slice(1);
  expect(steps).toHaveLength(promises.length);
  for (const [number, step] of steps.entries()) {
    await test.step(step.split("\n")[0], async () => {
      for (const one of machine.terminals) read.set(one, one.output.length);
      if (/^Stop both\b/m.test(step)) await Promise.all([...running.values()].map((one) => one.interrupt()));
      const blocks = [...step.matchAll(/((?:^(?!```).+\n)*)\n```(\w+)\n([\s\S]*?)^```$/gm)];
      expect(blocks).toHaveLength(step.split("```").length >> 1);
      for (const [, paragraph, language, code] of blocks) {
        await follow(paragraph.trim().replaceAll("\n", " "), language, code);
      }
      await promises[number]();
      for (const page of context.pages()) await page.close();
    });
  }

  const code = (of: string) => sources(of).filter(([path]) => !/^(\.|package|README)/.test(path));
  expect(Object.fromEntries(code(folder))).toEqual(Object.fromEntries(code(example)));
  const manifest = (of: string) => JSON.parse(readFileSync(join(of, "package.json"), "utf8"));
  const majors = ({ dependencies, devDependencies }: Record<string, Record<string, string>>) =>
    Object.entries({ ...dependencies, ...devDependencies })
      .filter(([name]) => !/^(everview|esbuild)/.test(name))
      .map(([name, version]) => `${name} ${version.match(/\d+/)}`)
      .sort();
  expect(majors(manifest(folder))).toEqual(majors(manifest(example)));
  expect(manifest(folder).scripts).toEqual(manifest(example).scripts);
});
