// Tests `--version`, and the version in built modules.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

const ROOT = join(import.meta.dirname, "../../../..");
const [, VERSION] = readFileSync(join(ROOT, "Cargo.toml"), "utf8").match(/^version = "(.*)"/m);
const OF_PROGRAM = execFileSync(process.env.EVERVIEW, ["--version"], { encoding: "utf8" });

// This copy of the package finds no package of a platform.
const folder = mkdtempSync(join(tmpdir(), "everview-version-"));
after(() => rmSync(folder, { recursive: true }));
const copy = join(folder, "package");
cpSync(join(process.env.CONSUMER, "node_modules/everview"), copy, { recursive: true, dereference: true });
symlinkSync(join(import.meta.dirname, "../node_modules"), join(folder, "node_modules"));
symlinkSync(process.env.EVERVIEW, join(folder, "everview"));
const MANIFEST = JSON.parse(readFileSync(join(copy, "package.json")));

function npx(words, { gitHead, PATH = "" } = {}) {
  writeFileSync(join(copy, "package.json"), JSON.stringify({ ...MANIFEST, gitHead }));
  const options = { cwd: folder, env: { PATH }, encoding: "utf8", stdio: "pipe" };
  return execFileSync(process.execPath, [join(copy, "bin.js"), ...words], options);
}

test("the program and the package name a commit if they were built in a checkout", () => {
  const isCommit = (name) =>
    spawnSync("git", ["--git-dir=.git", "cat-file", "commit", name], { cwd: ROOT }).status === 0;
  const [, version, commit] = OF_PROGRAM.match(/^everview (\S+)(?: \((\w{8})\))?\n$/);

  assert.equal(version, VERSION);
  for (const name of [commit, MANIFEST.gitHead]) assert.equal(isCommit(name ?? ""), isCommit("HEAD"), name);
});

test("the package names its own version without a program, and beside another one", () => {
  const gitHead = "0123456789abcdef";
  const own = `everview ${VERSION} (01234567)\n`;

  assert.equal(npx(["-V"]), `everview ${VERSION}\n`);
  assert.equal(npx(["--version"], { gitHead }), own);
  assert.equal(npx(["--version"], { gitHead, PATH: folder }), `${OF_PROGRAM}npm package: ${own}`);
  assert.equal(npx(["--version"], { gitHead: OF_PROGRAM.match(/\((.*)\)/)?.[1], PATH: folder }), OF_PROGRAM);
});

test("a built module begins with the version", () => {
  writeFileSync(join(folder, "app.ts"), "export default { views: {} };");

  npx(["build", "app.ts"], { gitHead: "0123456789abcdef" });

  assert.equal(readFileSync(join(folder, "app.js"), "utf8").split("\n")[0], `// Built with Everview ${VERSION}`);
});
