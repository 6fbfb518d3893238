// Tests that the programs in the user docs of the release still compile with the oldest and the newest compiler, and do
// what they did. CONSUMER is a project that has installed the package.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { before, test } from "node:test";

const PROGRAMS = join(import.meta.dirname, "../../../../../tests/fixtures/released/26a20ce8/programs.md");
const COMMAND = join(process.env.CONSUMER, "node_modules/everview/bin.js");
const folder = join(process.env.CONSUMER, "promises");
const own = (path) => join(import.meta.dirname, "node_modules", path);
const ofPackage = (path) => join(import.meta.dirname, "../../node_modules", path);
const full = { skip: !process.env.EVERVIEW_FULL && "only with --full" };

/** Returns the program of a section, which the README of the fixtures describes. */
function programOf(section) {
  const block = (label) => section.match(new RegExp(`^\`\`\`${label}\n(.*?)^\`\`\``, "ms"))?.[1];
  const context = block("\\w+ context");
  const code = (context ?? "PROGRAM").replace("PROGRAM", () => block("[jt]sx?"));
  return { file: section.split("\n")[0], code, isWhole: !context, output: block("text") };
}

const programs = readFileSync(PROGRAMS, "utf8").split(/^## /m).slice(1).map(programOf);

/** Runs a script with the program `everview` on the PATH, and returns its output. */
function run(words) {
  const env = { ...process.env, PATH: dirname(process.env.EVERVIEW) + delimiter + process.env.PATH };
  const options = { cwd: folder, env, encoding: "utf8", timeout: 300_000 };
  const { status, stdout, stderr } = spawnSync(process.execPath, words, options);
  assert.equal(status, 0, stdout + stderr);
  return stdout;
}

before(() => {
  for (const { file, code } of programs) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), code, { flag: "wx" });
  }
  copyFileSync(join(import.meta.dirname, "waiting.ts"), join(folder, "waiting.ts"));
  const modules = join(process.env.CONSUMER, "node_modules");
  symlinkSync(own("@types"), join(modules, "@types"), "junction");
  for (const name of ["@reduxjs", "vite", "vitest", "vue"])
    symlinkSync(ofPackage(name), join(modules, name), "junction");
  run([COMMAND, "types", "tracker.ts"]);
});

function compile(compiler, files, settings) {
  const compilerOptions = {
    target: "es2022",
    module: "nodenext",
    lib: ["esnext", "dom"],
    types: ["node"],
    jsx: "react-jsx",
    allowImportingTsExtensions: true,
    skipLibCheck: true,
    noEmit: true,
    ...settings,
  };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
  run([compiler]);
}

const isOfStarter = (file) => file.startsWith("page-recipes/");
const allFiles = programs.map(({ file }) => file);
const nodeFiles = allFiles.filter((file) => !isOfStarter(file));

test("the programs that extend the React starter compile with its settings for bundlers", () => {
  const settings = { strict: true, module: "preserve", types: ["node", "vite/client"] };
  compile(ofPackage("typescript/bin/tsc"), allFiles.filter(isOfStarter), settings);
});

// The second is the one that the template installs. `@types/node` stays at a version that the oldest can use.
for (const compiler of [own("typescript-oldest"), ofPackage("typescript"), own("typescript-newest")]) {
  const { version } = JSON.parse(readFileSync(join(compiler, "package.json")));

  test(`the programs compile with TypeScript ${version}`, () => {
    const typed = nodeFiles.filter((file) => !file.endsWith(".js"));
    compile(join(compiler, "bin/tsc"), ["waiting.ts", ...typed], { strict: true });
  });

  // The oldest compiler is several times as slow.
  const tier = compiler === own("typescript-oldest") ? full : {};

  test(`the programs compile with TypeScript ${version} without \`strict\`, also those in JavaScript`, tier, () => {
    compile(join(compiler, "bin/tsc"), nodeFiles, { strict: false, checkJs: true });
  });
}

for (const { file, output } of programs.filter(({ output }) => output)) {
  test(`${file} prints what its docs say`, () => {
    assert.equal(run([file]), output);
  });
}

const isApplication = ({ code, isWhole }) => isWhole && /^export default (defineApp|\{\n {2}views)/m.test(code);

for (const { file, code } of programs.filter(isApplication)) {
  test(`the application ${file} is built`, full, () => {
    run([COMMAND, "build", file, "--out", "built.js"]);
    // For webhooks, a node would need secrets and the permission to call their hosts.
    if (code.includes(" post: ")) return;
    run([COMMAND, "serve", "--app", "built.js", "--data", "data", "--listen", "127.0.0.1:0", "--check"]);
  });
}

test("the test in the docs passes", full, () => {
  assert.match(run([ofPackage("vitest/vitest.mjs"), "run"]), /1 passed/);
});
