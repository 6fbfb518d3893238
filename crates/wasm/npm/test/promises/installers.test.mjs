// Each package manager installs the two tarballs in TARBALLS, and then runs the package and its program.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";

import { startRegistry } from "./registry.mjs";

const PLATFORM = `everview-${process.platform}-${process.arch}`;
const PATH_WITHOUT_PROGRAM = process.env.PATH.split(delimiter)
  .filter((folder) => !existsSync(join(folder, "everview")))
  .join(delimiter);
const script = (path) => [process.execPath, join(import.meta.dirname, "node_modules", path)];
const bun = `@oven/bun-linux-${process.arch === "x64" ? "x64" : "aarch64"}/bin/bun`;

/** Those with `isQuick` are tried without `--full` too. `advice` is how the package tells their users to add a tarball. */
const INSTALLERS = {
  npm: { command: ["npm"], advice: "npm install" },
  pnpm: { command: script("pnpm/bin/pnpm.mjs"), advice: "pnpm add", isQuick: true },
  "Yarn 1": { command: script("yarn/bin/yarn.js"), advice: "yarn add", isQuick: true },
  "Yarn 4": { command: script("@yarnpkg/cli-dist/bin/yarn.js"), advice: "yarn add" },
  Bun: { command: [join(import.meta.dirname, "../hosts/node_modules", bun)], advice: "bun add" },
};

const FILES = {
  "package.json": JSON.stringify({
    name: "shop",
    private: true,
    license: "MIT",
    type: "module",
    scripts: { engine: "node engine.js", node: "node node.js", key: "everview key lead --role user" },
  }),
  "app.js": `
    import { defineApp } from "everview/app";
    export default defineApp({ views: { orders: { key: "subject", on: { Placed: { add: { cents: "data.cents" } } } } } });`,
  "engine.js": `
    import { Everview } from "everview";
    import app from "./app.js";
    const db = await Everview.open({ app });
    await db.add({ type: "Placed", subject: "o-1", data: { cents: 900 } });
    console.log(JSON.stringify(await db.query({ view: "orders" })));
    db.close();`,
  // This builds the application with esbuild, and starts the program as a node.
  "node.js": `
    import { TestApp } from "everview/testing";
    const app = await TestApp.open("app.js");
    await app.given({ type: "Placed", stream: "o-1", data: { cents: 900 } });
    console.log(JSON.stringify(await app.as("lead").rows("orders")));
    await app.close();`,
};
const ROWS = /\[\{"subject":"o-1","cents":900\}\]/;

// Outside the repository, whose own package.json would be taken for that of a workspace.
const root = mkdtempSync(join(tmpdir(), "everview-installers-"));
let registry;

before(async () => {
  registry = await startRegistry(root);
});

after(() => {
  registry.close();
  rmSync(root, { recursive: true });
});

function tarball(pattern) {
  return join(
    process.env.TARBALLS,
    readdirSync(process.env.TARBALLS).find((name) => pattern.test(name)),
  );
}

/** Makes a project, and returns a function that runs the package manager in it. */
function projectWith([program, ...first]) {
  const home = mkdtempSync(join(root, "home-"));
  const cwd = join(home, "shop");
  mkdirSync(cwd);
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
  // With a home of its own, a package manager has neither the settings nor the cache of this machine.
  const env = {
    HOME: home,
    PATH: PATH_WITHOUT_PROGRAM,
    EVERVIEW: process.env.EVERVIEW,
    npm_config_registry: registry.url,
    npm_config_audit: "false",
    npm_config_ignore_scripts: "true",
    npm_config_update_notifier: "false",
    pnpm_config_registry: registry.url,
    pnpm_config_update_notifier: "false",
    YARN_NPM_REGISTRY_SERVER: registry.url,
    YARN_UNSAFE_HTTP_WHITELIST: "127.0.0.1",
    YARN_ENABLE_TELEMETRY: "0",
  };
  // For root, Yarn 1 has its cache outside the home, and would install an earlier tarball of the same name.
  const settings = [
    `registry "${registry.url}"`,
    `cache-folder "${join(home, "cache")}"`,
    "disable-self-update-check true",
  ];
  writeFileSync(join(home, ".yarnrc"), `${settings.join("\n")}\n`);
  return async (...words) => (await promisify(execFile)(program, [...first, ...words], { cwd, env })).stdout;
}

for (const [name, { command, advice, isQuick }] of Object.entries(INSTALLERS)) {
  const skip = !isQuick && !process.env.EVERVIEW_FULL && "only with --full";

  test(`${name} installs and runs the package, and then the program that it asks for`, { skip }, async () => {
    const run = projectWith(command);

    await run("add", tarball(/^everview-\d/));
    assert.match(await run("run", "engine"), ROWS);
    const asked = new RegExp(`${PLATFORM} is not installed.* \`${advice} \\S+/${PLATFORM}-[\\d.]+\\.tgz\``);
    await assert.rejects(run("run", "node"), asked);

    await run("add", tarball(/^everview-[a-z]/));
    assert.match(await run("run", "node"), ROWS);
    assert.match(await run("run", "key"), /everview_/);
    // Anybody may take the name of a platform package on a registry.
    assert.deepEqual(
      registry.unknown.filter((name) => name.startsWith("everview")),
      [],
    );
  });
}
