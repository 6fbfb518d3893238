// Serves the dashboard's files, which the package has in compressed form.

import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { gunzipSync } from "node:zlib";

const FOLDER = new URL("../dashboard/", import.meta.url);

/** The name of a file of the dashboard. No part of it can lead out of the folder. */
const FILE_NAME = /^(?:[\w-]+\/)*[\w-]+\.(html|css|js|wasm)$/;

const TYPES: Record<string, string> = {
  html: "text/html; charset=utf-8",
  css: "text/css; charset=utf-8",
  js: "text/javascript; charset=utf-8",
  wasm: "application/wasm",
};

/** The policy with which a node serves the dashboard. No text of an event can become a script. */
const POLICY =
  "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'; style-src 'self'; style-src-attr 'unsafe-inline'; img-src 'self' data: blob:; connect-src *; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const MISSING =
  "this package of Everview was built without the dashboard. A release has one with it, and " +
  "`cargo xtask npm --pack` makes that in a checkout, without `--no-server`. " +
  "Or pass the URL of any Everview server: inspect(db, { dashboard: url })";

const hasDashboard = () => existsSync(new URL("index.html.gz", FOLDER));

/** Responds with the file at a path below the dashboard's URL. It never throws. */
export async function sendDashboardFile(path: string, request: IncomingMessage, response: ServerResponse) {
  const name = path || "index.html";
  const ending = FILE_NAME.exec(name)?.[1];
  const file = ending && (await readFile(new URL(`${name}.gz`, FOLDER)).catch(() => undefined));
  if (!file) {
    response.writeHead(404, { "content-type": "text/plain; charset=utf-8" });
    return void response.end(hasDashboard() ? "the dashboard has no such file" : MISSING);
  }
  const isCompressed = /\bgzip\b/.test(String(request.headers["accept-encoding"]));
  response.writeHead(200, {
    "content-type": TYPES[ending],
    "content-security-policy": POLICY,
    "cache-control": "no-cache",
    vary: "accept-encoding",
    ...(isCompressed && { "content-encoding": "gzip" }),
  });
  response.end(isCompressed ? file : gunzipSync(file));
}

/** Serves the dashboard on loopback until the process ends, and returns its URL. */
export async function serveDashboard(port: number): Promise<string> {
  if (!hasDashboard()) throw new Error(MISSING);
  const server = createServer((request, response) => {
    void sendDashboardFile(String(request.url).split("?")[0].slice(1), request, response);
  });
  await once(server.listen(port, "127.0.0.1"), "listening").catch((error) => {
    throw new Error(`cannot listen on port ${port}: ${error.message}. Choose another one with --port`);
  });
  return `http://localhost:${(server.address() as AddressInfo).port}`;
}
