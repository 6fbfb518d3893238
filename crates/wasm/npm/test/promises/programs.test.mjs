// Tests the promise of programs by use: those in the docs of each release, and ordinary forms of TypeScript, still compile
// with the oldest and the newest compiler, and do what they did. CONSUMER is a project that has installed the package.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { before, test } from "node:test";

const RELEASES = join(import.meta.dirname, "../../../../../tests/fixtures/released");
const COMMAND = join(process.env.CONSUMER, "node_modules/everview/bin.js");
const folder = join(process.env.CONSUMER, "promises");
const own = (path) => join(import.meta.dirname, "node_modules", path);
const ofPackage = (path) => join(import.meta.dirname, "../../node_modules", path);
const full = { skip: !process.env.EVERVIEW_FULL && "only with --full" };

/** Returns the programs of a release. The README of the fixtures describes their file. */
function programsOf(release) {
  const sections = readFileSync(join(RELEASES, release, "programs.md"), "utf8").split(/^## /m);
  return sections.slice(1).map((section) => {
    const block = (label) => section.match(new RegExp(`^\`\`\`${label}\n(.*?)^\`\`\``, "ms"))?.[1];
    const context = block("\\w+ context");
    const code = (context ?? "PROGRAM").replace("PROGRAM", () => block("[jt]sx?"));
    return { release, file: section.split("\n")[0], code, isWhole: !context, output: block("text") };
  });
}

const releases = readdirSync(RELEASES).filter((name) => existsSync(join(RELEASES, name, "programs.md")));
const programs = releases.flatMap(programsOf);

/** Runs a script with the program `everview` on the PATH, and returns its output. */
function run(words, cwd = folder) {
  const env = { ...process.env, PATH: dirname(process.env.EVERVIEW) + delimiter + process.env.PATH };
  const options = { cwd, env, encoding: "utf8", timeout: 300_000 };
  const { status, stdout, stderr } = spawnSync(process.execPath, words, options);
  assert.equal(status, 0, stdout + stderr);
  return stdout;
}

before(() => {
  for (const { file, code } of programs) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), code, { flag: "wx" });
  }
  for (const file of ["forms.ts", "generic.ts", "waiting.ts"])
    copyFileSync(join(import.meta.dirname, file), join(folder, file));
  const modules = join(process.env.CONSUMER, "node_modules");
  symlinkSync(own("@types"), join(modules, "@types"), "junction");
  for (const name of ["vite", "vitest", "vue"]) symlinkSync(ofPackage(name), join(modules, name), "junction");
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

const isOfStarter = (file) => file.startsWith("starter/");
const allFiles = programs.map(({ file }) => file);
const nodeFiles = allFiles.filter((file) => !isOfStarter(file));

test("the programs that extend the React starter compile with its settings for bundlers", () => {
  const settings = { strict: true, module: "preserve", types: ["node", "vite/client"] };
  compile(ofPackage("typescript/bin/tsc"), allFiles.filter(isOfStarter), settings);
});

// The second is the one that the template installs.
for (const compiler of [own("typescript-oldest"), ofPackage("typescript"), own("typescript-newest")]) {
  const { version } = JSON.parse(readFileSync(join(compiler, "package.json")));

  test(`the programs and forms compile with TypeScript ${version}`, () => {
    const typed = nodeFiles.filter((file) => !file.endsWith(".js"));
    compile(join(compiler, "bin/tsc"), ["forms.ts", "generic.ts", "waiting.ts", ...typed], { strict: true });
  });

  // The oldest compiler is several times as slow.
  const tier = compiler === own("typescript-oldest") ? full : {};

  test(`the programs compile with TypeScript ${version} without \`strict\`, also those in JavaScript`, tier, () => {
    compile(join(compiler, "bin/tsc"), nodeFiles, { strict: false, checkJs: true });
  });
}

for (const { release, file, output } of programs.filter(({ output }) => output)) {
  test(`${file} of ${release} prints what its docs say`, () => {
    const parts = output.split("…").map((part) => part.replace(/[^\w\s]/g, "\\$&"));
    assert.match(run([file]), new RegExp(`^${parts.join(".*")}$`, "s"));
  });
}

const isApplication = ({ code, isWhole }) => isWhole && /^export default (defineApp|\{\n {2}views)/m.test(code);

for (const { release, file, code } of programs.filter(isApplication)) {
  test(`the application ${file} of ${release} is built`, full, () => {
    run([COMMAND, "build", file, "--out", "built.js"]);
    // For webhooks, a node would need secrets and the permission to call their hosts.
    if (code.includes("reactions:")) return;
    run([COMMAND, "serve", "--app", "built.js", "--data", "data", "--listen", "127.0.0.1:0", "--check"]);
  });
}

test("the test in the docs of c269da46 passes", full, () => {
  assert.match(run([ofPackage("vitest/vitest.mjs"), "run"], join(folder, "example")), /1 passed/);
});
