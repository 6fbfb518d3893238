// Follows docs/tutorial.md as it is written. Only the ports are others.
//
// | block | after a sentence with | is |
// |---|---|---|
// | any | "Write `FILE`:" | written to that file |
// | any | "from `FILE`:" | looked for in that file |
// | `sh` | "the node's terminal", "the page's terminal", … | started there, after Ctrl+C |
// | other `sh`, `diff` | | typed into the first terminal |
// | `text` | | looked for in what was printed since the last one; … stands for any part of a line |
// | `console` | | not run: it installs Everview, which the caller has built |

import { copyFileSync, mkdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, type Page } from "@playwright/test";
import { DOCS, sources, type Terminal, test, write } from "./machine.js";

test("the tutorial leads from an empty folder to the tracker", async ({ context, machine }) => {
  test.setTimeout(600_000);
  const example = machine.checkOut();
  const tarball = String(process.env.TARBALL);
  mkdirSync(join(machine.folder, "everview/target/npm"), { recursive: true });
  copyFileSync(tarball, join(machine.folder, "everview/target/npm", basename(tarball)));
  const shell = machine.open("bash -e -o pipefail", machine.folder);
  const running = new Map<string, Terminal>();
  const read = new Map<Terminal, number>();
  let folder = machine.folder;

  async function follow(sentence: string, language: string, code: string) {
    const written = sentence.match(/[Ww]rite `(\S+)`:$/)?.[1];
    const quoted = sentence.match(/from `(\S+)`:$/)?.[1];
    const owner = sentence.match(/the (\w+)'s terminal\b[^.]*:$/)?.[1];
    if (written) write(join(folder, written), code);
    else if (quoted) {
      const unindented = (text: string) => text.replace(/^ +/gm, "");
      expect(unindented(readFileSync(join(folder, quoted), "utf8"))).toContain(unindented(code));
    } else if (language === "text") {
      const pattern = new RegExp(code.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&").replaceAll("…", ".*"));
      const printed = () => machine.terminals.map((one) => one.output.slice(read.get(one))).join("\n");
      await expect.poll(() => printed().replace(/\n+/g, "\n")).toMatch(pattern);
      for (const one of machine.terminals) read.set(one, one.output.length);
    } else if (owner) {
      await running.get(owner)?.interrupt();
      const port = { node: " --listen 127.0.0.1:4300", page: " --port 5173" }[owner] ?? "";
      running.set(owner, machine.open(code.trimEnd() + machine.local(port), folder));
      await running.get(owner)?.type("", /http:\/\/(localhost|127\.0\.0\.1):\d+/);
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
      const node = running.get("node") as Terminal;
      await node.interrupt();
      await one.getByLabel("New issue").fill("Work offline");
      await one.keyboard.press("Enter");
      await expect(one.getByRole("status")).toHaveText("reconnecting, 1 to send");
      await one.reload();
      await expect(column(one, "todo")).toHaveText("todo (1)Work offline");
      running.set("node", machine.open(node.child.spawnargs[2], folder));
      await expect(one.getByRole("status")).toHaveText("live, 0 to send");
      await one.getByRole("slider").fill("1");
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
      const page = await visit("http://127.0.0.1:4310");
      await page.getByRole("button", { name: "lead@acme.example" }).click();
      await expect(page.getByRole("heading", { name: "Online shop" })).toBeVisible();
      await expect(page.getByRole("status")).toHaveText("Saved");
    },
  ];

  const steps = machine
    .local(readFileSync(join(DOCS, "tutorial.md"), "utf8"))
    .split(/^## (?=\d\. )/m)
    .slice(1);
  expect(steps).toHaveLength(promises.length);
  for (const [number, step] of steps.entries()) {
    await test.step(step.split("\n")[0], async () => {
      if (/^Stop all three\b/m.test(step)) await Promise.all([...running.values()].map((one) => one.interrupt()));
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
      .filter(([name]) => !["everview", "esbuild"].includes(name))
      .map(([name, version]) => `${name} ${version.match(/\d+/)}`)
      .sort();
  expect(majors(manifest(folder))).toEqual(majors(manifest(example)));
  expect(manifest(folder).scripts.start).toBe(manifest(example).scripts.start);
});
