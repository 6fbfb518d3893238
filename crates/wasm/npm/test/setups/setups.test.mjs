// Tests the package in the tools that pages are built with, as they are without configuration.
//
// Runs in a copy of this folder. CONSUMER is a project that has installed the package.

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { extname, join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { gzipSync } from "node:zlib";

import { chromium } from "playwright-core";

import { EVERVIEW, Project } from "../project.mjs";
import { openBrowser, recipeFiles, shows } from "../starter/browser.mjs";
import { tokenOf, tracker } from "../tracker.mjs";

const here = import.meta.dirname;
const types = { ".html": "text/html; charset=utf-8", ".js": "text/javascript", ".mjs": "text/javascript" };
const expected = { now: [{ subject: "o-1", cents: 1000 }], before: [{ subject: "o-0", cents: 900 }], views: 1 };

/** Returns the last of several versions of a tool, or all of them in a full run. */
const sample = (versions) => (process.env.EVERVIEW_FULL ? versions : versions.slice(-1));

let browser;

before(async () => {
  const installed = join(here, "node_modules/everview");
  rmSync(installed, { recursive: true, force: true });
  cpSync(join(process.env.CONSUMER, "node_modules/everview"), installed, { recursive: true });
  browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: ["--no-sandbox", "--disable-gpu", "--disable-quic", "--disable-background-networking"],
  });
});

after(() => browser?.close());

/** Makes an empty project with the files of some folders, and returns its path. */
function project(name, ...folders) {
  const path = join(here, "projects", name);
  rmSync(path, { recursive: true, force: true });
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, "package.json"), '{ "private": true, "type": "module" }');
  folders.forEach((folder) => cpSync(join(here, folder), path, { recursive: true }));
  return path;
}

/** Returns the result of a page, which must be without errors. */
async function resultAt(url) {
  const page = await browser.newPage();
  const failures = [];
  page.on("pageerror", ({ message }) => failures.push(message));
  await page.goto(url, { waitUntil: "load" });
  await page
    .waitForFunction(() => globalThis.result, undefined, { timeout: 20_000 })
    .catch(() => failures.push("no result"));
  assert.deepEqual(failures, []);
  const result = await page.evaluate(() => globalThis.result);
  assert.deepEqual(failures, []);
  await page.close();
  return result;
}

/** Starts a server for the files of a folder. */
async function served(folder, headers = {}) {
  const server = createServer(({ url }, answer) => {
    const file = join(folder, new URL(url, "http://localhost").pathname);
    const isThere = existsSync(file) && extname(file) in types;
    answer.writeHead(isThere ? 200 : 404, { "content-type": types[extname(file)] ?? "text/plain", ...headers });
    answer.end(isThere ? readFileSync(file) : "");
  });
  await new Promise((resolve) => server.listen(0, "localhost", resolve));
  return server;
}

/** Returns the result of a page whose files any server has. */
async function resultOf(folder, path = "/index.html", headers = {}) {
  const server = await served(folder, headers);
  try {
    return await resultAt(`http://localhost:${server.address().port}${path}`);
  } finally {
    server.close();
  }
}

for (const version of sample(["vite5", "vite7", "vite8"])) {
  test(`${version}: development, on the page and in its worker`, async () => {
    const { createServer: serve } = await import(version);
    const server = await serve({
      root: project(version, "app"),
      logLevel: "warn",
      server: { host: "localhost", port: 0 },
    });
    await server.listen();
    try {
      assert.deepEqual(await resultAt(server.resolvedUrls.local[0]), [expected, expected]);
    } finally {
      await server.close();
    }
  });

  test(`${version}: build, on the page and in its worker`, async () => {
    const { build } = await import(version);
    const root = project(`${version}-build`, "app");
    await build({ root, logLevel: "warn", build: { chunkSizeWarningLimit: 4_000 } });
    assert.deepEqual(await resultOf(join(root, "dist")), [expected, expected]);
  });
}

test("webpack 5, on the page and in its worker", async () => {
  const { default: webpack } = await import("webpack");
  const context = project("webpack", "app");
  const stats = await new Promise((resolve, reject) => {
    const output = { path: join(context, "dist") };
    const options = { context, output, entry: "./main.js", mode: "production", performance: false };
    webpack(options, (error, result) => (error ? reject(error) : resolve(result)));
  });
  const { errors, warnings } = stats.toJson({ all: false, errors: true, warnings: true });
  assert.deepEqual([...errors, ...warnings], []);
  writeFileSync(join(context, "dist/index.html"), '<!doctype html><script defer src="main.js"></script>');
  assert.deepEqual(await resultOf(join(context, "dist")), [expected, expected]);
});

/** A page without a worker of its own. */
const single = 'import { exercise } from "./exercise.js"; globalThis.result = exercise();';

test("esbuild", async () => {
  const { build } = await import("esbuild");
  const folder = project("esbuild", "app");
  writeFileSync(join(folder, "single.js"), single);
  await build({
    entryPoints: [join(folder, "single.js")],
    bundle: true,
    outfile: join(folder, "dist/main.js"),
    logLevel: "warning",
  });
  writeFileSync(join(folder, "dist/index.html"), '<!doctype html><script src="main.js"></script>');
  assert.deepEqual(await resultOf(join(folder, "dist")), expected);
});

test("bundlers leave out the second part of the module unless `init` is used", async () => {
  const { part } = await import(join(here, "node_modules/everview/seldom.js"));
  for (const name of ["Everview", "init"]) {
    const root = project(`only-${name}`, "app");
    writeFileSync(join(root, "main.js"), `import { ${name} } from "everview"; globalThis.used = ${name};`);
    const [esbuild, vite] = [await import("esbuild"), await import("vite8")];
    const { outputFiles } = await esbuild.build({ entryPoints: [join(root, "main.js")], bundle: true, write: false });
    const { output } = await vite.build({ root, logLevel: "error", build: { write: false } });
    const built = output.map(({ code, source }) => code ?? Buffer.from(source)).join();
    const found = [outputFiles[0].text, built].map((code) => code.includes(part.lanes[0].text));
    assert.deepEqual(found, [name === "init", name === "init"], name);
  }
});

const visited = { first: { subject: "o-1" }, isSame: true, now: 2, past: 1 };
const page = (type) => `<!doctype html><script type="${type}" src="main.js"></script>`;

/** Bundlers that split scripts. Each builds `main.js` or the page of a folder into `dist`. */
const splitting = {
  ...Object.fromEntries(sample(["vite5", "vite7", "vite8"]).map((version) => [version, async (root) => {
    await (await import(version)).build({ root, logLevel: "warn" });
  }])),
  async esbuild(root) {
    const options = { bundle: true, minify: true, splitting: true, format: "esm", outdir: join(root, "dist") };
    await (await import("esbuild")).build({ ...options, entryPoints: [join(root, "main.js")] });
    writeFileSync(join(root, "dist/index.html"), page("module"));
  },
  async webpack(context) {
    const { default: webpack } = await import("webpack");
    const options = { context, output: { path: join(context, "dist") }, entry: "./main.js", mode: "production", performance: false };
    await new Promise((resolve, reject) => webpack(options, (error) => (error ? reject(error) : resolve())));
    writeFileSync(join(context, "dist/index.html"), page("text/javascript"));
  },
  async rollup(root) {
    const [{ rollup }, { default: resolve }] = [await import("rollup"), await import("@rollup/plugin-node-resolve")];
    const bundle = await rollup({ input: join(root, "main.js"), plugins: [resolve({ browser: true, exportConditions: ["everview-split"] })] });
    await bundle.write({ dir: join(root, "dist"), format: "es" });
    writeFileSync(join(root, "dist/index.html"), page("module"));
  },
};

for (const [name, build] of Object.entries(splitting)) {
  test(`${name} puts the engine behind the first rows`, async () => {
    const root = project(`first-${name}`, "first");
    await build(root);
    const dist = join(root, "dist");
    assert.deepEqual(await resultOf(dist), visited);

    // Without the engine's files, the page still shows its first rows.
    const files = readdirSync(dist, { recursive: true }).filter((file) => file.endsWith(".js"));
    // The limit is for minified scripts, and Rollup alone keeps even the comments.
    const { transformSync } = await import("esbuild");
    const isLarge = (file) => gzipSync(transformSync(readFileSync(join(dist, file)), { minify: true }).code).length > 20_000;
    files.filter(isLarge).forEach((file) => rmSync(join(dist, file)));
    assert.deepEqual(await resultOf(dist), { rows: [visited.first], code: "not-loaded", status: "closed" });
  });
}

for (const options of [{}, { browser: true }, { exportConditions: ["worker"] }, { exportConditions: ["node"] }]) {
  test(`Rollup writes one file without an option, if it resolves with ${JSON.stringify(options)}`, async () => {
    const { rollup } = await import("rollup");
    const { default: resolve } = await import("@rollup/plugin-node-resolve");
    const root = project("first-whole", "first");
    writeFileSync(join(root, "connect.js"), 'import { connect, init } from "everview"; globalThis.result = init().then(() => typeof connect);');
    for (const [input, result] of [["main.js", visited], ["connect.js", "function"]]) {
      const bundle = await rollup({ input: join(root, input), plugins: [resolve(options)] });
      for (const [format, type] of [["es", "module"], ["iife", "text/javascript"]]) {
        await bundle.write({ file: join(root, "dist/main.js"), format });
        writeFileSync(join(root, "dist/index.html"), page(type));
        assert.deepEqual(await resultOf(join(root, "dist")), result);
      }
    }
  });
}

test("a program with only `Everview` fits into a worker of Vite", async () => {
  for (const version of sample(["vite8", "vite7", "vite5"])) {
    const root = project(`first-worker-${version}`, "first");
    writeFileSync(join(root, "worker.js"), `${readFileSync(join(root, "main.js"))}globalThis.result.then(postMessage);`);
    const worker = 'new Worker(new URL("./worker.js", import.meta.url), { type: "module" })';
    writeFileSync(join(root, "main.js"), `${worker}.onmessage = ({ data }) => (globalThis.result = data);`);
    await (await import(version)).build({ root, logLevel: "warn" });
    assert.deepEqual(await resultOf(join(root, "dist")), visited);
  }
});

test("React and Vue hydrate the rows that a server has rendered, and go on from them", async (context) => {
  const folder = project("rendering", "rendering");
  const site = await served(folder);
  context.after(() => site.close());
  const origin = `http://localhost:${site.address().port}`;
  const [{ url, save }, token] = [await tracker(context, "--allow-origin", origin), tokenOf("ann")];
  const names = ["everview", "everview/rows", "react-dom/server", "vue/server-renderer", join(folder, "pages.js")];
  const [{ Everview }, { Rows, fetchRows, serializeRows }, react, vue, pages] = await Promise.all(names.map((name) => import(name)));
  const rows = [
    ...(await fetchRows(url, [pages.ISSUES], { token: tokenOf("staff", "viewer") })),
    ...(await fetchRows(url, [pages.TOTALS], { token })),
  ];
  const sources = [await Everview.open({ rows }), new Rows("/everview", { rows })];
  const rendered = [react.renderToString(pages.inReact(...sources)), await vue.renderToString(pages.inVue(...sources))];
  assert.deepEqual(rendered, Array(2).fill("<p>[x,b,a]? loading [2]? 3 connecting 0</p>"));
  const body = `<div id="react">${rendered[0]}</div><div id="vue">${rendered[1]}</div>`;
  const scripts = `<script id="rows" type="application/json">${serializeRows(rows)}</script><script src="bundle.js"></script>`;
  writeFileSync(join(folder, "index.html"), `<!doctype html><body data-url="${url}" data-token="${token}">${body}${scripts}`);
  const options = { bundle: true, outfile: join(folder, "bundle.js"), define: { "process.env.NODE_ENV": '"development"' } };
  await (await import("esbuild")).build({ ...options, entryPoints: [join(folder, "main.js")] });
  await save("c", 4);

  for (const when of ["", "#late"]) {
    const line = "[c,b,a] [] [3] 3 live 0";
    assert.deepEqual(await resultAt(`${origin}/index.html${when}`), [line, line, ["[x,b,a]?", "[c,b,a]", "live"]]);
  }
});

test("React in strict mode, Vue and Svelte show the rows of live queries, and keep them while a query changes", async () => {
  const { build } = await import("esbuild");
  const folder = project("frameworks", "frameworks");
  const options = { bundle: true, jsx: "automatic", outfile: join(folder, "dist/main.js"), logLevel: "warning" };
  await build({
    ...options,
    entryPoints: [join(folder, "main.jsx")],
    define: { "process.env.NODE_ENV": '"development"' },
  });
  const places = ["react", "vue", "svelte"].map((id) => `<div id="${id}"></div>`).join("");
  writeFileSync(join(folder, "dist/index.html"), `<!doctype html>${places}<script src="main.js"></script>`);
  const changing = ["0 loading", "1", "1 loading", "3", "0 loading", "2"];
  assert.deepEqual(await resultOf(join(folder, "dist")), {
    changing: { react: changing, vue: changing, svelte: changing },
    live: ["c 3,b 2 at 3 of 3, live", "a 1,b 2,c 3 at 3", "a 1,b 2,c 3"],
    before: ["b 2,a 1 at 2 of 3", "b 2 at 2", "a 1,b 2"],
  });
});

test("Rollup", async () => {
  const [{ rollup }, { default: resolve }] = await Promise.all([
    import("rollup"),
    import("@rollup/plugin-node-resolve"),
  ]);
  const folder = project("rollup", "app");
  writeFileSync(join(folder, "single.js"), single);
  const bundle = await rollup({ input: join(folder, "single.js"), plugins: [resolve()] });
  await bundle.write({ dir: join(folder, "dist"), format: "iife" });
  writeFileSync(join(folder, "dist/index.html"), '<!doctype html><script src="single.js"></script>');
  assert.deepEqual(await resultOf(join(folder, "dist")), expected);
});

/** Makes a site that has the files of the package as they are. */
function site(name) {
  const folder = project(name, "app");
  cpSync(join(here, "node_modules/everview"), join(folder, "everview"), { recursive: true });
  return folder;
}

test("the engine leaves the page free, also with a policy that refuses a worker from a blob", async () => {
  const folder = site("worker");
  const found = { byDefault: true, withoutWorker: false, withOwnWorker: true };
  assert.deepEqual(await resultOf(folder, "/worker.html"), found);
  const policy = { "content-security-policy": "script-src 'self' 'unsafe-inline' 'wasm-unsafe-eval'" };
  assert.deepEqual(await resultOf(folder, "/worker.html", policy), { ...found, byDefault: false });
});

test("a static page, without a bundler", async () => {
  const folder = site("static");
  const map = '<script type="importmap">{ "imports": { "everview": "./everview/everview.js" } }</script>';
  writeFileSync(join(folder, "single.html"), `<!doctype html>${map}<script type="module">${single}</script>`);
  assert.deepEqual(await resultOf(folder, "/single.html"), expected);
});

test("Node.js", () => {
  const folder = project("node", "app");
  const script = 'import { exercise } from "./exercise.js"; console.log(JSON.stringify(await exercise()));';
  const printed = execFileSync(process.execPath, ["--input-type=module", "--eval", script], {
    cwd: folder,
    encoding: "utf8",
  });
  assert.deepEqual(JSON.parse(printed), expected);
});

test("vitest", () => {
  const cwd = project("vitest", "app", "vitest");
  execFileSync(process.execPath, [join(here, "node_modules/vitest/vitest.mjs"), "run"], { cwd, stdio: "pipe" });
});

for (const bundler of sample(["webpack", "turbopack"])) {
  test(`Next.js with ${bundler}, on the client and in a route handler`, async () => {
    const cwd = project(`next-${bundler}`, "next");
    cpSync(join(here, "app/exercise.js"), join(cwd, "exercise.js"));
    const next = [join(here, "node_modules/next/dist/bin/next")];
    const env = { ...process.env, NEXT_TELEMETRY_DISABLED: "1", NODE_ENV: "production" };
    execFileSync(process.execPath, [...next, "build", `--${bundler}`], { cwd, env, stdio: "pipe" });
    const server = spawn(process.execPath, [...next, "start", "--port", "0", "--hostname", "localhost"], { cwd, env });
    try {
      const url = await addressIn(server.stdout);
      assert.deepEqual(await (await fetch(`${url}/api`)).json(), expected);
      assert.deepEqual(await resultAt(url), expected);
    } finally {
      server.kill();
    }
  });

  test(`Next.js with ${bundler} leaves the engine out of the scripts of a page`, () => {
    const cwd = project(`next-first-${bundler}`, "next");
    rmSync(join(cwd, "app/api"), { recursive: true });
    writeFileSync(join(cwd, "exercise.js"), 'import { Everview } from "everview"; export const exercise = () => Everview.open();');
    const env = { ...process.env, NEXT_TELEMETRY_DISABLED: "1", NODE_ENV: "production" };
    execFileSync(process.execPath, [join(here, "node_modules/next/dist/bin/next"), "build", `--${bundler}`], { cwd, env, stdio: "pipe" });
    const scripts = readFileSync(join(cwd, ".next/server/app/index.html"), "utf8").match(/static\/[^"]+?\.js/g);
    const code = scripts.map((file) => readFileSync(join(cwd, ".next", file), "utf8")).join();
    assert.deepEqual(["this Everview was closed", "add-refused"].map((text) => code.includes(text)), [true, false]);
    assert.ok(!/lanes"?:\[\{/.test(code));
  });
}

test("Next.js renders the manual's recipe on the server, and keeps its rows live", async (context) => {
  const starter = new Project(context);
  starter.run([EVERVIEW, "init", "--react", "--no-install"]);
  const node = await starter.start([EVERVIEW, "dev", "--port", "0"]).says(/dashboard are at (\S+)\n/);
  const cwd = project("next-recipe", "next");
  for (const name of ["app/api", "app/page.js"]) rmSync(join(cwd, name), { recursive: true });
  for (const name of ["app.ts", "everview-types.ts"]) writeFileSync(join(cwd, name), starter.read(name));
  for (const [name, text] of recipeFiles()) if (name.startsWith("app/")) writeFileSync(join(cwd, name), text);
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(join(here, "node_modules/typescript5"), join(cwd, "node_modules/typescript"), "junction");
  symlinkSync(join(here, "../../node_modules/valibot"), join(cwd, "node_modules/valibot"), "junction");
  const next = join(here, "node_modules/next/dist/bin/next");
  const env = { ...process.env, NEXT_TELEMETRY_DISABLED: "1", NODE_ENV: "production", NEXT_PUBLIC_EVERVIEW: node };
  execFileSync(process.execPath, [next, "build"], { cwd, env, stdio: "pipe", encoding: "utf8" });
  const server = spawn(process.execPath, [next, "start", "--port", "0", "--hostname", "localhost"], { cwd, env });
  context.after(() => server.kill());
  const url = await addressIn(server.stdout);
  async function publish(title) {
    for (const [type, data] of [["Draft", { title, body: "a" }], ["Publish", {}]]) {
      await fetch(`${node}/commands/${type}?stream=post-${title}`, { method: "POST", body: JSON.stringify(data) });
    }
  }

  await publish("first");
  assert.match(await (await fetch(url)).text(), /<article>first<\/article>/);
  const { visit, warnings } = await openBrowser(context);
  const visitor = await visit(url);
  await publish("second");
  await shows(visitor, "article", ["second", "first"]);
  assert.deepEqual(warnings, []);
});

const resolutions = [
  ["typescript5", "esnext", "node10"],
  ["typescript5", "node16", "node16"],
  ["typescript7", "nodenext", "nodenext"],
  ["typescript7", "esnext", "bundler"],
];

/** Returns what a compiler finds wrong in a program, with its strictest settings. */
function problemsIn(name, version, file, settings) {
  const cwd = project(name, "types");
  const strict = {
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipLibCheck: false,
  };
  const compilerOptions = { target: "es2022", types: [], noEmit: true, ...strict, ...settings };
  writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions, files: [file] }));
  return spawnSync(process.execPath, [join(here, "node_modules", version, "bin/tsc")], { cwd, encoding: "utf8" })
    .stdout;
}

for (const [version, module, moduleResolution] of sample(resolutions)) {
  test(`${version}, strict, with the module resolution ${moduleResolution}`, () => {
    assert.equal(problemsIn(`${version}-${moduleResolution}`, version, "app.ts", { module, moduleResolution }), "");
  });
}

test("TypeScript without the types of browsers", () => {
  // The types of Node.js themselves do not allow exact optional properties.
  const settings = { module: "nodenext", lib: ["es2022"], types: ["node"], exactOptionalPropertyTypes: false };
  assert.equal(problemsIn("typescript-node", "typescript7", "node.ts", settings), "");
});

/** Returns the address that a server prints. */
async function addressIn(output) {
  for await (const line of createInterface({ input: output })) {
    const [address] = line.match(/http:\/\/localhost:\d+/) ?? [];
    if (address) return address;
  }
  throw new Error("the server did not start");
}
