// The lines and metrics of a cluster in trouble, its check, and a start while the store is away.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, chownSync, copyFileSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";

import { Cluster, everview } from "./cluster.mjs";
import { freePort, Machine, until } from "./machine.mjs";
import { JetStream, Postgres } from "./stores.mjs";

const views = (name) => `[views.${name}]\nkey = "subject"\n[views.${name}.on.OrderPlaced]\nadd = { n = "1" }\n`;
const says = (node, line) => until(`${node.name} says ${line}`, () => line.test(node.said));
const metric = async (node, name) => Number((await node.ask("/metrics")).text.match(`\neverview_${name} (.*)`)[1]);

function newCluster(context) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  return cluster;
}

describe("an operator", { concurrency: true }, () => {
  test("is told of a failover, of a node that is down, and of its return", async (context) => {
    const options = ["--mode", "active-passive"];
    const cluster = await newCluster(context).start(new JetStream({ servers: 1 }), { count: 2, options });
    const leader = await cluster.leader();
    const standby = cluster.nodes.find((node) => node !== leader);

    await leader.kill();
    await says(standby, new RegExp(`leader has changed from="${leader.name}" to="${standby.name}"`));
    await says(standby, new RegExp(`WARN another node is down node="${leader.name}"`));
    await says(standby, /WARN a failover is complete .*ms=\d+/);
    assert.deepEqual([await metric(standby, "nodes"), await metric(standby, "nodes_down")], [2, 1]);

    await leader.start();
    await says(standby, /another node is back/);
    await until("no node is down", async () => (await metric(standby, "nodes_down")) === 0);
  });

  for (const [name, store] of [
    ["JetStream", new JetStream({ servers: 1 })],
    ["PostgreSQL", new Postgres()],
  ]) {
    test(`gets reads from a node that starts while ${name} is away, and few lines`, async (context) => {
      const cluster = newCluster(context);
      const [file, access] = ["views.toml", "access.toml"].map((name) => join(cluster.folder, name));
      writeFileSync(file, views("before"));
      const headers = { authorization: `Bearer ${everview("key", "root", "--role", "admin", "--access", access)}` };
      await cluster.start(store, { count: 1, rate: 0, headers, options: ["--views", file, "--access", access] });
      const [node] = cluster.nodes;
      const check = (...more) => spawnSync(node.command[0], [...node.command.slice(1), "--check", ...more]);
      assert.equal((await node.append("kept", "1", {})).status, 201);
      assert.match(`${check().stdout}`, /^ok +(NATS|PostgreSQL).* answers\nnote /m);

      await node.kill();
      await store.machines[0].kill("SIGINT");
      assert.equal(check().status, 1);
      writeFileSync(file, views("after"));
      await node.start();

      assert.match(node.said, /serves reads from its copy/);
      assert.match((await node.ask("/views/after")).text, /kept/);
      assert.match((await node.ask("/streams/kept/events")).text, /OrderPlaced/);
      assert.equal((await node.ask("/definitions")).status, 200);
      assert.equal((await node.ask("/readyz")).status, 503);
      assert.equal(await metric(node, "store_up"), 0);
      await says(node, /ERROR the node is not ready/);
      assert.ok(node.said.split("\n").length < 15, node.said);

      await store.mend();
      await says(node, /the shared log works again/);
      await until("it writes", async () => (await node.append("later", "2", {})).status < 300);
      assert.match((await node.ask("/cluster")).store, /NATS|PostgreSQL/);
      const other = await cluster.add("--access", access);
      await until("it has shared its file", async () => /later/.test((await other.ask("/views/after")).text));
    });
  }

  test("gets reads from an encrypted copy without its store, but no erased subject", async (context) => {
    const [cluster, store] = [newCluster(context), new JetStream({ servers: 1 })];
    const keys = join(cluster.folder, "keys");
    everview("log-key", keys);
    const [node] = (await cluster.start(store, { count: 1, options: ["--log-keys", keys] })).nodes;
    for (const name of ["kept", "gone"]) await node.append(name, name, { customer: name });
    const secrets = join(cluster.folder, "A/copy/subjects");
    copyFileSync(secrets, join(cluster.folder, "older"));
    assert.equal((await node.ask("/streams/gone", { method: "DELETE" })).status, 200);
    const before = (await node.ask("/events")).text;
    await node.kill();
    copyFileSync(join(cluster.folder, "older"), secrets);
    await store.end();

    const starting = node.start();
    await says(node, /Trying for/);
    node.signal("SIGHUP");
    await starting;
    assert.ok((await node.ask("/events")).text.startsWith(before) && /kept/.test(before) && !/gone/.test(before));
    assert.match((await node.ask("/views/orders")).text, /kept/);
    await store.mend();
    await until("it writes", async () => (await node.append("later", "2", {})).status < 300);
    assert.equal((await node.append("gone", "3", {})).status, 410);
  });

  test("stops a node without waiting for its store", { skip: !process.env.EVERVIEW_FULL }, async (context) => {
    const [cluster, store] = [newCluster(context), new JetStream({ servers: 1 })];
    const keys = join(cluster.folder, "keys");
    everview("log-key", keys);
    const [node] = (await cluster.start(store, { count: 1, rate: 0, options: ["--log-keys", keys] })).nodes;
    await node.kill();
    await store.end();
    await node.start();

    const begun = performance.now();
    await node.kill("SIGTERM");
    assert.ok(performance.now() - begun < 15_000);
    assert.match(node.said, /the audit may be lost.*the node has stopped/s);
  });

  test("keeps the keys of a single node in a read-only folder", async (context) => {
    const { folder } = newCluster(context);
    const [secret, own, program] = ["secret", "own", "everview"].map((name) => join(folder, name));
    const keys = join(secret, "keys");
    for (const name of [secret, own]) mkdirSync(name);
    everview("log-key", keys);
    chmodSync(keys, 0o444);
    chmodSync(secret, 0o555);
    context.after(() => chmodSync(secret, 0o755));
    // Nothing is read-only for root, and another user may not reach the program where it is.
    const user = process.getuid() === 0 ? { uid: 65534, gid: 65534 } : {};
    if (user.uid) chownSync(own, user.uid, user.gid);
    chmodSync(folder, 0o711);
    copyFileSync(process.env.EVERVIEW, program);
    const listen = `127.0.0.1:${await freePort()}`;
    const command = [program, "serve", "--listen", listen, "--data", join(own, "data"), "--log-keys", keys];
    const node = new Machine(command, /everview: http:/, user);
    context.after(() => node.kill());

    await assert.rejects(node.start(), /keys\.subjects: .*Permission denied.*--log-subjects/);
    command.push("--log-subjects", join(own, "subjects"));
    await node.start();
    const body = JSON.stringify({ specversion: "1.0", id: "1", source: "/s", type: "T", subject: "a" });
    const headers = { "content-type": "application/json" };
    assert.equal((await fetch(`http://${listen}/events`, { method: "POST", headers, body })).status, 201);
    assert.equal((await fetch(`http://${listen}/streams/a`, { method: "DELETE" })).status, 200);
    assert.ok(existsSync(join(own, "subjects")));
  });
});
