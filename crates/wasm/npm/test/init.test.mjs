// Tests `npx everview init`, its template, and how the package finds the program.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { EVERVIEW, PLATFORM, Project, VITE } from "./project.mjs";

const INIT = [EVERVIEW, "init", "--no-install"];

test("the template has no type errors, passes its test, and warns of trial users in a build", (context) => {
  const project = new Project(context);
  project.run(INIT);

  project.run(["node_modules/typescript/bin/tsc"]);
  assert.match(project.run(["node_modules/vitest/vitest.mjs", "run"]), /2 passed/);
  assert.match(project.run([VITE, "build"]), /uses everview\/trial, which throws in production/);
  // The usual patterns of service workers cache scripts, but no `.wasm` file.
  const modules = readdirSync(join(project.folder, "dist/assets")).filter((name) => /wasm|seldom/.test(name));
  assert.match(modules.join(), /^wasm-[\w-]+\.js$/);
  assert.ok(!readdirSync(project.folder).includes(".everview"));
});

test("the templates name the versions that they are tested with", () => {
  const read = (folder) => JSON.parse(readFileSync(join(import.meta.dirname, folder, "package.json")));
  const tested = read("..").devDependencies;

  for (const { dependencies, devDependencies } of ["../template", "../template/react"].map(read)) {
    assert.deepEqual({ ...tested, ...dependencies, ...devDependencies }, tested);
  }
});

test("init keeps the files, scripts and versions that are there", (context) => {
  const project = new Project(context);
  const dependencies = { everview: "file:mine.tgz", valibot: "1", vite: "7" };
  project.write("package.json", `\uFEFF${JSON.stringify({ name: "mine", scripts: { dev: "mine" }, dependencies })}`);
  project.write("app.ts", "mine");

  assert.match(project.run(INIT), /kept your "dev".*kept your app\.ts.*wrote index\.html/s);
  const after = JSON.parse(project.read("package.json"));
  assert.deepEqual([project.read("app.ts"), after.name, after.scripts.dev], ["mine", "mine", "mine"]);
  assert.deepEqual([after.dependencies, after.devDependencies.vite], [dependencies, undefined]);
});

test("init says what the files of an existing project lack, and writes no second config", (context) => {
  const project = new Project(context);
  project.write("vite.config.ts", "export default {};");

  const printed = project.run(INIT);
  assert.match(printed, /steps are left.*\n- vite\.config\.ts: add `everview\(\)`.*\n$/);
  assert.ok(!readdirSync(project.folder).includes("vite.config.mts"));
});

test("two projects keep their commands apart in a browser", (context) => {
  const [one, other] = [new Project(context), new Project(context)].map((project) => {
    assert.match(project.run(INIT), /run dev` starts/);
    return project.read("src/main.ts").match(/keep: (.*)/)[1];
  });

  assert.notEqual(one, other);
});

test("init asks for the tarballs, and not a registry for Everview", (context) => {
  const project = new Project(context);
  project.write("package.json", "{}");

  assert.match(project.run(INIT, 1), /install Everview's tarballs/);
  assert.deepEqual(readdirSync(project.folder).sort(), ["node_modules", "package.json"]);
});

test("init says which tarball to add if the program is missing", (context) => {
  const project = new Project(context);
  rmSync(join(project.folder, PLATFORM), { recursive: true });
  project.env.npm_config_user_agent = "pnpm/10.0.0";

  assert.match(project.run(INIT), /steps are left.*\n- .* is not installed.* `pnpm add \S+\.tgz`/);
});

test("commands go to the platform package, unless it has another version", (context) => {
  const project = new Project(context);
  assert.match(project.run([EVERVIEW, "key", "lead", "--role", "user"]), /^everview_/);
  assert.match(project.run([EVERVIEW, "help", "dev"]), /^usage: npx everview/);

  project.write(`${PLATFORM}/package.json`, '{ "version": "0.0.1" }');
  assert.match(project.run([EVERVIEW, "help"], 1), /expected version .* found 0\.0\.1\. Install the tarball/);
});
