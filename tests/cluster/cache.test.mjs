// A site and its public view behind the cache of nginx (NGINX), with the lines of docs/build/public-views.md.

import assert from "node:assert/strict";
import { once } from "node:events";
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { freePort, Machine } from "./machine.mjs";
import { Disk } from "./stores.mjs";
import { token, writeAccess } from "./users.mjs";

const MANUAL = readFileSync(new URL("../../docs/build/public-views.md", import.meta.url), "utf8");
const ORIGINS = ["https://one.example", "https://two.example"];
const ADMIN = { authorization: `Bearer ${token("root", { role: "admin" })}` };
const VISITORS = [
  { accept: "*/*" },
  { accept: "*/*", "accept-encoding": "gzip" },
  ...ORIGINS.map((origin) => ({ accept: "*/*", origin })),
  { accept: "text/csv", origin: ORIGINS[0] },
  { accept: "application/x-ndjson" },
  { accept: "text/html" },
];

async function startNode(cluster) {
  const dist = join(cluster.folder, "dist");
  mkdirSync(dist);
  writeFileSync(join(dist, "index.html"), "start");
  const access = writeAccess(cluster.folder);
  appendFileSync(access, "[visitors]\nmax_age = 600\nrate = 10000\n");
  const options = ["--access", access, "--static", dist, ...ORIGINS.flatMap((origin) => ["--allow-origin", origin])];
  const [node] = (await cluster.start(new Disk(), { count: 1, rate: 0, options, headers: ADMIN })).nodes;
  const body = 'views.orders = { key = "subject", on.OrderPlaced = {}, public = true }';
  await node.ask("/definitions", { method: "PUT", body });
  await node.append("o-1", "1", {});
  await node.ask("/views/orders");
  return node;
}

/** Starts nginx before a node, and returns its URL. It also caches each 404 that does not forbid it, as CDNs do. */
async function startCache(context, { folder, nodes: [node] }, settings = "") {
  const port = await freePort();
  const prefix = join(folder, `nginx-${port}`);
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`);
  const location = MANUAL.match(/```nginx\n(.*?)```/s)[1].replace("http://127.0.0.1:4300", node.url);
  mkdirSync(prefix);
  writeFileSync(
    join(prefix, "nginx.conf"),
    `daemon off; master_process off; pid nginx.pid; error_log stderr notice; events {}
    http {
      access_log off; ${paths.join(" ")} ${settings}
      proxy_cache_path cache keys_zone=site:1m; proxy_cache_valid 404 10m; add_header x-cache $upstream_cache_status;
      server { listen 127.0.0.1:${port}; ${location} }
    }`,
  );
  const nginx = new Machine([process.env.NGINX, "-p", `${prefix}/`, "-c", "nginx.conf", "-e", "stderr"], /nginx\/\d/);
  context.after(() => nginx.kill());
  await nginx.start();
  return `http://127.0.0.1:${port}`;
}

/** Returns what a visitor sees of a response, and whether it came from the cache. */
async function visit(url, request) {
  const [response] = await once(get(url, { headers: request }), "response");
  const { statusCode: status, headers } = response;
  const mayRead = !request.origin || ["*", request.origin].includes(headers["access-control-allow-origin"]);
  const seen = { status, mayRead, type: headers["content-type"], body: await buffer(response) };
  return { seen, isHit: headers["x-cache"] === "HIT", vary: response.headersDistinct.vary };
}

test("behind nginx", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  const node = await startNode(cluster);
  const cache = await startCache(context, cluster);
  let limit = 0;
  const uncached = (path) => `${path}?limit=${++limit}`;

  await context.test("each visitor gets what the node would send, whoever came before", async () => {
    for (const path of ["/views/orders", "/everview/views/orders", "/users/a.b"]) {
      for (const second of VISITORS) {
        const { seen } = await visit(node.url + path, second);
        for (const first of VISITORS) {
          const url = cache + uncached(path);
          await visit(url, first);
          assert.deepEqual((await visit(url, second)).seen, seen, JSON.stringify({ path, first, second }));
        }
      }
    }
  });

  await context.test("one copy serves all allowed origins, but no request with a token", async () => {
    for (const format of ["", "&format=csv"]) {
      const url = cache + uncached("/views/orders") + format;
      assert.deepEqual((await visit(url, {})).vary, ["accept, accept-encoding"]);
      for (const origin of ORIGINS) {
        const { isHit, seen } = await visit(url, { origin });
        assert.deepEqual([isHit, seen.mayRead], [true, true]);
      }
      assert.equal((await visit(url, ADMIN)).isHit, false);
    }
    assert.equal((await visit(`${node.url}/views/orders`, { origin: "https://other.example" })).seen.status, 403);
  });

  await context.test("a range of a file stays a range", async () => {
    const { status, body } = (await visit(`${cache}/index.html`, { range: "bytes=0-1" })).seen;
    assert.deepEqual([status, String(body)], [206, "st"]);
  });

  await context.test("a cache that ignores Vary stores no format that Accept has chosen", async () => {
    const url = `${await startCache(context, cluster, "proxy_ignore_headers Vary;")}/views/orders`;
    for (const accept of ["text/csv", "application/x-ndjson", "text/html"]) await visit(url, { accept });

    assert.equal((await visit(url, {})).seen.type, "application/json");
  });
});
