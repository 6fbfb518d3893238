// With `--static`, one process serves a page beside the node.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, utimesSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";

import { Disk } from "./stores.mjs";
import { Shop, token } from "./users.mjs";

const SCRIPT = "console.log(1);\n".repeat(10_000);
const FILES = {
  "index.html": "page 1",
  "about/index.html": "about",
  "assets/app-Bq3_xZ-a.js": SCRIPT,
  "assets/team-portrait.svg": "<svg/>",
  "events/a b ü.png": "image",
  ".env": "hidden",
};
const NAVIGATION = { accept: "text/html,*/*" };

test("a site", async (context) => {
  const shop = new Shop();
  context.after(() => shop.end());
  const dist = join(shop.folder, "dist");
  const write = (name, text) => {
    mkdirSync(dirname(join(dist, name)), { recursive: true });
    writeFileSync(join(dist, name), text);
    utimesSync(join(dist, name), 1, 1);
  };
  for (const [name, text] of Object.entries(FILES)) write(name, text);
  const [{ url }] = (await shop.open(new Disk(), { rate: 0, options: ["--static", dist] })).nodes;
  // Unlike `fetch`, this leaves paths and encodings as they are.
  const ask = async (path, headers) => {
    const [response] = await once(get(url, { path, headers }), "response");
    const bytes = await buffer(response);
    return { ...response.headers, status: response.statusCode, bytes, text: `${bytes}` };
  };

  await context.test("has its files, and its start page for routes", async () => {
    for (const path of ["/", "/articles/7?x=1", "/login", "/everviewer", `/${"x".repeat(256)}`])
      assert.equal((await ask(path)).text, "page 1");
    for (const path of ["/events", "/users/a.b"]) assert.equal((await ask(path, NAVIGATION)).text, "page 1");
    assert.equal((await ask((await ask("/about")).location)).text, "about");
    assert.equal((await ask("/events/a%20b%20%C3%BC.png", { "sec-fetch-dest": "image" })).text, "image");
    for (const path of ["/assets/old.js", "/.env", "/%2eenv", "/../secret", "/about/..%2f..%2fsecret", "//about"]) {
      assert.equal((await ask(path)).status, 404, path);
    }
  });

  await context.test("prefers an exact route, then a file, then the file with .html", async () => {
    const files = ["events/2027.json", "views/a/b.svg", "commands/all.json", "plain"];
    const pages = ["posts", "posts/first", "v1.2", "app", "boards/new"];
    for (const name of [...files, "views/members", "posts/.html"]) write(name, name);
    for (const name of [...pages, "plain", "status", "metrics"]) write(`${name}.html`, `page of ${name}`);

    for (const headers of [{ accept: "*/*" }, NAVIGATION]) {
      for (const name of files) assert.equal((await ask(`/${name}`, headers)).text, name);
      for (const name of pages) assert.equal((await ask(`/${name}?a=1`, headers)).text, `page of ${name}`);
      for (const path of ["/boards/7", "/views/", "/posts/"]) assert.equal((await ask(path, headers)).text, "page 1");
      assert.equal((await ask("/metrics", headers)).status, 401);
    }
    for (const path of ["/status", "/views/members", "/streams/a/events"]) assert.equal((await ask(path)).status, 401);
    assert.equal((await ask("/status", NAVIGATION)).text, "page of status");
    assert.equal((await ask("/events/2028.json")).status, 404);
  });

  await context.test("has the node with its permissions below /everview, and at the root", async () => {
    const as = (role) => ({ authorization: `Bearer ${token("ann", { role })}` });
    for (const path of ["/everview/views/members?limit=1", "/views/members"]) {
      const responses = await Promise.all([{}, as("user"), as("viewer")].map((headers) => ask(path, headers)));
      assert.deepEqual(
        responses.map(({ status }) => status),
        [401, 403, 200],
      );
    }
    assert.equal((await ask("/everview", NAVIGATION)).location, "./everview/");
    assert.match((await ask("/everview/", NAVIGATION)).text, /<form/);
    assert.equal((await ask("/healthz", NAVIGATION)).text, "ok\n");
  });

  await context.test("compresses, and lets browsers keep only what is named by its content", async () => {
    const script = await ask("/assets/app-Bq3_xZ-a.js", { "accept-encoding": "gzip" });
    assert.equal(`${gunzipSync(script.bytes)}`, SCRIPT);
    assert.match(`${script["content-type"]} ${script["cache-control"]}`, /javascript.*immutable/);
    assert.equal((await ask("/assets/app-Bq3_xZ-a.js", { range: "bytes=0-6" })).text, "console");
    assert.equal((await ask("/assets/team-portrait.svg"))["cache-control"], "no-cache");
  });

  await context.test("takes a name for a hash in code, or else by Vite's manifest", async () => {
    const immutableAmong = async (names) => {
      for (const name of names) write(name, name);
      const responses = await Promise.all(names.map((name) => ask(`/${name}`)));
      return names.filter((_, at) => /immutable/.test(responses[at]["cache-control"]));
    };
    const ofOthers = ["app-5f0c1e9a7b3d2c48.js", "app-5f0c1e9a7b3d2c48_bg.wasm", "_next/static/a.png"];
    const ofPeople = [
      "logo-DarkMode.svg",
      "menu-Spring27.pdf",
      "theme-DarkMode.css",
      "user-5f0c1e9a7b3d2c48.png",
      "a.js",
    ];
    const image = "assets/logo-Bq3_xZ-a.svg";
    const script = "assets/copied-Bq3_xZ-a.js";
    const all = [...ofOthers, ...ofPeople.map((name) => `assets/${name}`), image, script];

    assert.deepEqual(await immutableAmong(all), [...ofOthers, script]);
    write(".vite/manifest.json", JSON.stringify({ "index.html": { file: "assets/a.js", assets: [image] } }));
    assert.deepEqual(await immutableAmong(all), [...ofOthers, image]);
    write(".vite/manifest.json", "{");
    assert.deepEqual(await immutableAmong(all), ofOthers);
  });

  for (const size of [100, 9 << 20]) {
    await context.test(`resumes a download of ${size} bytes only within one build`, async () => {
      const outcome = async (headers) => {
        const { status, text } = await ask("/prices.pdf", headers);
        return [status, text.length, text[0]];
      };
      const range = "bytes=4-";
      write("prices.pdf", "a".repeat(size));
      const { etag, "last-modified": time } = await ask("/prices.pdf");
      assert.deepEqual(await outcome({ range, "if-range": etag, "if-match": etag }), [206, size - 4, "a"]);
      for (const range of ["bytes=0-1,5-6", "items=1-2"]) assert.deepEqual(await outcome({ range }), [200, size, "a"]);

      write("prices.pdf", "b".repeat(size));
      for (const begun of [etag, time]) assert.deepEqual(await outcome({ range, "if-range": begun }), [200, size, "b"]);
      assert.deepEqual(await outcome({ range: `bytes=${2 * size}-`, "if-range": etag }), [200, size, "b"]);
      assert.deepEqual(await outcome({ range, "if-match": etag }), [412, 0, undefined]);

      write("prices.pdf", "a".repeat(size));
      for (const known of [etag, "*"]) assert.deepEqual(await outcome({ "if-none-match": known }), [304, 0, undefined]);
    });
  }

  await context.test("does not continue a download in another encoding", async () => {
    const gzip = { "accept-encoding": "gzip" };
    const resume = async (headers) => {
      const { etag } = await ask("/long.js", gzip);
      return (await ask("/long.js", { ...headers, range: "bytes=4-", "if-range": etag })).status;
    };
    write("long.js", SCRIPT);
    assert.equal(await resume(gzip), 200);
    write("long.js.gz", gzipSync(SCRIPT));
    assert.deepEqual([await resume(gzip), await resume({})], [206, 200]);
  });

  await context.test("shows a new build with the same size and time", async () => {
    const first = await ask("/");
    const known = { "if-none-match": first.etag, "if-modified-since": first["last-modified"] };
    assert.equal((await ask("/", known)).status, 304);
    write("index.html", "page 2");
    assert.equal((await ask("/", known)).text, "page 2");
  });

  await context.test("needs a start page, and must not contain the log", () => {
    const words = ["serve", "--listen", "127.0.0.1:0", "--data", "data", "--static"];
    const error = (folder) =>
      `${spawnSync(process.env.EVERVIEW, [...words, folder], { cwd: dist, timeout: 30_000 }).stderr}`;
    assert.match(error("assets"), /expected a folder with index.html/);
    assert.match(error("."), /would publish data/);
  });

  await context.test("must not contain the node's secrets or settings", () => {
    write("secret", "# one line");
    const config = `${dist}.toml`;
    writeFileSync(config, `allow-host = { file = ${JSON.stringify(join(dist, "secret"))} }`);
    for (const [options, variables, refusal = /would publish \S*secret:/] of [
      [["--reaction-secrets", "secret"]],
      [["--log", "nats://127.0.0.1:1/shop", "--log-credentials", "secret"]],
      [["--log", "postgres://127.0.0.1:1/shop?sslcert=../certificate&sslkey=secret"]],
      [["--log", "postgres://127.0.0.1:1/shop"], { PGSERVICEFILE: "secret" }],
      [["--log", "postgres://127.0.0.1:1/shop"], { PGSYSCONFDIR: "." }, /would publish \S*pg_service.conf:/],
      [["--source", "postgres://127.0.0.1:1/shop"], { PGPASSFILE: "secret" }],
      [["--config", "secret"]],
      [["--config", config]],
      [[], { EVERVIEW_ALLOW_HOST_FILE: "secret" }],
    ]) {
      const words = ["serve", "--listen", "127.0.0.1:0", "--static", ".", ...options];
      const env = { ...process.env, ...variables };
      const { stderr } = spawnSync(process.env.EVERVIEW, words, { cwd: dist, env, timeout: 30_000 });
      assert.match(`${stderr}`, refusal, `${options}`);
    }
  });
});
