// Runs the package in Node.js with the gaps that Expo's globals have, as docs/build/hosts.md says.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { hold, Network, until } from "../network.mjs";
import { event, Server } from "../server.mjs";

const load = (file) => import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)));

test("without WebAssembly and the reasons of signals, only Rows works, and outlives a silent node", async (context) => {
  const server = await new Server().start();
  const network = await new Network().open(server.url);
  context.after(() => Promise.all([network.close(), server.end()]));
  // The first `fetch` of Node.js needs WebAssembly.
  await fetch(`${server.url}/definitions`, { method: "PUT", body: 'views.all = { key = "subject", on.Added = {} }' });
  delete globalThis.WebAssembly;
  globalThis.AbortController = class extends AbortController {
    constructor() {
      super();
      Object.defineProperty(this.signal, "reason", { value: undefined });
    }
  };
  const [{ Everview }, { Rows, fetchRows }] = await Promise.all(["everview.js", "rows/index.js"].map(load));
  await assert.rejects(Everview.open({}), { code: "not-loaded" });
  const rows = new Rows(network.url);
  context.after(() => rows.close());
  const all = rows.live({ view: "all" });
  await until(() => all.isCurrent);

  const release = hold(network, /changes/);
  await server.post(event("1", "Added", "a", {}));
  await until(() => rows.connection.status === "reconnecting");
  release();

  await until(() => all.rows.length === 1);
  assert.deepEqual((await fetchRows(server.url, [{ view: "all" }]))[0].rows, [["a"]]);
});
