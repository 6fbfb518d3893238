// A node that joins a cluster, and copies its log first.

import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, test } from "node:test";

import { Cluster, everview } from "./cluster.mjs";
import { freePort, until } from "./machine.mjs";
import { JetStream } from "./stores.mjs";

/** The entries that a node reads from the store at a time. */
const PAGE = 256;

describe("a new node", { concurrency: true }, () => {
  for (const isGuarded of [false, true]) {
    test(`tells its progress, and then has what the others have${isGuarded ? ", with keys" : ""}`, async (context) => {
      const cluster = new Cluster();
      context.after(() => cluster.end());
      const [keys, access] = ["keys", "access.toml"].map((name) => join(cluster.folder, name));
      const options = isGuarded ? ["--log-keys", keys, "--access", access] : [];
      if (isGuarded) everview("log-key", keys);
      const key = isGuarded && everview("key", "root", "--role", "admin", "--access", access);
      const headers = key ? { authorization: `Bearer ${key}` } : {};
      await cluster.start(new JetStream({ servers: 1 }), { count: 1, options, headers });
      const body = { customer: "ann", region: "north" };
      const place = (node, at) =>
        node.ask(`/commands/PlaceOrder?stream=o-${at}`, { body, headers: { "idempotency-key": `k-${at}` } });
      const [first, answers] = [cluster.nodes[0], []];
      for (let at = 0; at < PAGE + 10; at += 1) {
        answers.push(await place(first, at));
        if (isGuarded && at === 100) assert.equal((await first.ask("/streams/o-50", { method: "DELETE" })).status, 200);
      }

      let isHeld = true;
      const change = (bytes) => (isHeld && /"seq":(\d+)/.exec(bytes)?.[1] > PAGE ? "" : bytes);
      const port = await freePort();
      Object.assign(cluster, { hasLinks: true, change, ports: [port] });
      const adding = cluster.add(...options);
      const ask = (path, request = { headers }) => fetch(`http://127.0.0.1:${port}${path}`, request);
      const told = await until("a page is copied", async () => {
        const problem = await (await ask("/readyz")).json();
        return problem.copied === PAGE && problem;
      });

      assert.equal(told.status, 503);
      assert.match(told.detail, /has copied 256 of 2\d\d entries of the shared log, with 2\d\d events/);
      assert.equal((await ask("/healthz", {})).status, 200);
      assert.equal(/copied/.test(await (await ask("/readyz", {})).text()), !isGuarded);
      const refused = [ask("/views"), ask("/cluster"), ask("/events", { method: "POST", headers, body: "[]" })];
      for (const answer of await Promise.all(refused)) {
        assert.deepEqual([answer.status, answer.headers.get("retry-after")], [503, "1"]);
      }
      const passedOn = { method: "POST", headers: { "everview-forwarded": "1" }, redirect: "manual" };
      assert.equal((await ask("/events", passedOn)).status, 307);
      const source = await ask("/events", { headers: { ...headers, accept: "text/event-stream" } });
      assert.match(await source.text(), /^retry: \d+\nevent: problem\n/);
      assert.equal((await ask("/healthz", { headers: { origin: "https://other.example" } })).status, 403);

      isHeld = false;
      const second = await adding;
      await cluster.agree();
      // The connections are those of the start.
      assert.equal((await ask("/streams/o-1/events", {})).status, isGuarded ? 401 : 200);
      assert.equal((await second.ask("/streams/o-1/events")).text, (await first.ask("/streams/o-1/events")).text);
      for (const at of [0, 77, PAGE + 9]) assert.equal((await place(second, at)).text, answers[at].text);
      assert.equal((await place(second, "new")).outcome, "accepted");
    });
  }
});
