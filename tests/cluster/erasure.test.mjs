// Erasures in a cluster: all nodes prepare them, and the answer says which ones could not be reached.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Cluster, everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { JetStream, Postgres } from "./stores.mjs";

const VIEWS = `views.notes = { key = "subject", on.Written.set.team = "data.team" }
views.members = { key = ["data.user", "data.team"], on.Joined = {}, on.Left.delete = true }
slices = { streams = "SELECT subject, team FROM notes", members = "SELECT user, team FROM members" }`;
const stores = { JetStream: () => new JetStream({ servers: 1 }) };
if (process.env.EVERVIEW_FULL) stores.PostgreSQL = () => new Postgres();

const headers = { "content-type": "application/json" };
const event = (type, subject) => ({ id: subject, source: "/test", type, subject, data: { user: "bo", team: "t" } });
const erase = (node, ...streams) => node.ask("/erasures", { body: { streams }, headers, signal: null });
const has = async (node, stream) => (await node.ask(`/views/notes?where=subject='${stream}'`)).rows.length === 1;

for (const [name, store] of Object.entries(stores)) {
  test(`erasures on ${name}`, async (context) => {
    const cluster = new Cluster();
    context.after(() => cluster.end());
    const [keys, views] = ["log.keys", "views.toml"].map((file) => join(cluster.folder, file));
    everview("log-key", keys);
    writeFileSync(views, VIEWS);
    await cluster.start(store(), { options: ["--log-keys", keys, "--views", views], rate: 0, hasLinks: true });
    const [a, b, c] = cluster.nodes;
    const post = async (body) => assert.equal((await a.ask("/events", { body, headers })).status, 201);
    // Their secrets are in three blocks of the store.
    for (let first = 0; first < 5_000; first += 500) {
      await post(Array.from({ length: 500 }, (_, at) => event("Written", `n-${first + at}`)));
    }
    await post([event("Joined", "grant"), ...cluster.nodes.map((node) => event("Left", node.name))]);

    await context.test("no node has the data when the answer comes, and none has stopped for it", async () => {
      const streams = ["n-1", "n-2", "n-2500", "n-4999"];
      const { events, unreached } = await erase(b, ...streams);

      assert.deepEqual({ events, unreached }, { events: 4, unreached: [] });
      for (const node of cluster.nodes) {
        for (const stream of streams) assert.equal(await has(node, stream), false);
        const secrets = readFileSync(join(cluster.folder, node.name, "copy/subjects"), "latin1");
        assert.equal(secrets.match(/this subject is erased/g).length, 4);
        assert.doesNotMatch(node.said, /folded again|erased again/);
      }
    });

    await context.test("three nodes at once erase all removals but one", async () => {
      const answers = await Promise.all(cluster.nodes.map((node) => erase(node, node.name)));

      assert.deepEqual(answers.map(({ status }) => status).sort(), [200, 200, 409]);
      for (const node of cluster.nodes) assert.doesNotMatch(node.said, /folded again/);
    });

    await context.test("a node that is cut off is named until it has the erasure", async () => {
      c.isolate();
      assert.deepEqual((await erase(a, "n-3", "n-4000")).unreached, ["C"]);
      assert.deepEqual((await b.ask("/streams/n-3", { method: "DELETE" })).unreached, ["C"]);
      assert.ok(await has(c, "n-3"));

      await cluster.mend();
      await until("all are reached", async () => (await erase(a, "n-3")).unreached.length === 0);
      assert.equal(await has(c, "n-3"), false);
      assert.match(c.said, /folded again/);
    });

    await context.test("a new node gets the same rows from the store", async () => {
      const added = await cluster.add("--log-keys", keys);
      await cluster.agree();
      assert.doesNotMatch(added.said, /erased again/);
    });
  });
}
