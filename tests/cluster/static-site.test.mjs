// With `--static`, one process serves a page beside the node.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, utimesSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";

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
    for (const path of ["/", "/articles/7?x=1", "/login", "/everviewer"])
      assert.equal((await ask(path)).text, "page 1");
    for (const path of ["/events", "/users/a.b"]) assert.equal((await ask(path, NAVIGATION)).text, "page 1");
    assert.equal((await ask((await ask("/about")).location)).text, "about");
    assert.equal((await ask("/events/a%20b%20%C3%BC.png", { "sec-fetch-dest": "image" })).text, "image");
    for (const path of ["/assets/old.js", "/.env", "/%2eenv", "/../secret", "/about/..%2f..%2fsecret", "//about"]) {
      assert.equal((await ask(path)).status, 404, path);
    }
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
