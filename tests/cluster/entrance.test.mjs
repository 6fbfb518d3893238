// Clients that know only one address of a cluster: those that drop their key on a redirect, and `EventSource`.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { test } from "node:test";

import { Cluster, everview } from "./cluster.mjs";
import { freePort, until } from "./machine.mjs";
import { JetStream } from "./stores.mjs";

const PASSIVE = ["--mode", "active-passive"];
const ORDER = JSON.stringify({ customer: "ann", region: "north" });

async function started(context, settings) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  return cluster.start(new JetStream({ servers: 1 }), settings);
}

/** Makes an access file. Returns the options of a node with it, and the header of a writer. */
function guarded({ folder }) {
  const file = join(folder, "access.toml");
  const key = everview("key", "ann", "--role", "writer", "--access", file);
  return [["--access", file], { authorization: `Bearer ${key}` }];
}

test("a standby and a reader pass on writes with a key, also while the leader is lost", async (context) => {
  const cluster = await started(context, { count: 0 });
  const [access, headers] = guarded(cluster);
  const leader = await cluster.add(...PASSIVE, ...access);
  const place = (node, stream, more) =>
    node.ask(`/commands/PlaceOrder?stream=${stream}`, { body: ORDER, headers: { ...headers, ...more } });
  assert.equal((await place(leader, "first")).status, 200);
  const standby = await cluster.add(...PASSIVE, ...access);
  const reader = await cluster.add("--mode", "read-only", ...access);

  for (const node of [standby, reader]) {
    const stream = `o-${node.name}`;
    assert.equal((await place(node, stream)).outcome, "accepted");
    assert.match((await node.ask("/views/orders", { headers })).text, new RegExp(stream));
    assert.equal((await node.append(stream, stream, {}, { ...headers, "if-match": '"7"' })).status, 412);
    const binary = { "ce-specversion": "1.0", "ce-id": stream, "ce-source": "/test", "ce-type": "Noted" };
    const noted = await node.ask(`/streams/${stream}/events`, { body: "text", headers: { ...headers, ...binary } });
    assert.deepEqual([noted.status, noted.version], [201, 2]);
  }
  assert.equal((await place(standby, "other", { authorization: "Bearer everview_no" })).status, 401);

  leader.freeze();
  const [keyed, unkeyed] = await Promise.all([
    place(reader, "keyed", { "idempotency-key": "k-1" }),
    place(standby, "unkeyed"),
  ]);
  assert.equal(keyed.outcome, "accepted");
  // It is not sent a second time, since the frozen leader may have done it.
  assert.ok(unkeyed.code === "leader-silent" || unkeyed.outcome === "accepted", unkeyed.text);

  await leader.mend();
  const knows = async () => (await place(leader, "thawed", { "idempotency-key": "k-2" })).outcome === "accepted";
  await until("the old leader passes writes on", knows);
  await standby.kill();
  assert.equal((await place(leader, "killed", { "idempotency-key": "k-3" })).outcome, "accepted");
});

test("a write is passed on with TLS only to a node that is trusted", async (context) => {
  const cluster = await started(context, { count: 0 });
  const [access, headers] = guarded(cluster);
  const file = (name) => join(cluster.folder, name);
  for (const name of ["shared", "own"]) everview("certificate", "--out", file(`${name}.crt`));
  const add = async (name, ...more) => {
    const node = await cluster.add(...PASSIVE, ...access, "--tls", file(`${name}.crt`), file(`${name}.key`), ...more);
    return Object.assign(node, { ca: readFileSync(file(`${name}.crt`)) });
  };
  const place = ({ url, name, ca }) =>
    new Promise((resolve, reject) => {
      const address = `${url.replace("http", "https")}/commands/PlaceOrder?stream=${name}`;
      const sent = request(address, { method: "POST", headers, ca }, (answer) => resolve(answer.resume().statusCode));
      sent.on("error", reject).end(ORDER);
    });
  assert.equal(await place(await add("shared")), 200);

  assert.equal(await place(await add("shared")), 200);
  assert.equal(await place(await add("own", "--node-trust", file("shared.crt"))), 200);
  const distrustful = await add("own");
  assert.equal(await place(distrustful), 307);
  await until("it says why", () => /redirected.*certificate.*--node-trust/.test(distrustful.said));
});

test("a write is redirected if the leader cannot be reached, and its pages are let in", async (context) => {
  const cluster = await started(context, { count: 0 });
  const origin = `http://127.0.0.1:${await freePort()}`;
  const leader = await cluster.add(...PASSIVE, "--advertise", `${origin}/everview/`);
  assert.equal((await leader.append("s", "1", {})).status, 201);
  const standby = await cluster.add(...PASSIVE);
  await cluster.mend();

  const init = { method: "POST", body: ORDER, headers: { origin }, redirect: "manual" };
  const { status, headers } = await fetch(`${standby.url}/commands/PlaceOrder?stream=o-1`, init);

  assert.deepEqual([status, headers.get("location")], [307, `${origin}/everview/commands/PlaceOrder?stream=o-1`]);
  assert.equal((await standby.ask("/views", { headers: { origin: origin.slice(0, -1) } })).status, 403);
});

test("while the store is away, an EventSource is told so with 200, and other clients with 503", async (context) => {
  const cluster = await started(context, { count: 0, rate: 0 });
  const views = join(cluster.folder, "views.toml");
  writeFileSync(views, '[views.orders]\nkey = "subject"\non.OrderPlaced.add = { n = "1" }\n');
  const node = await cluster.add("--views", views);
  await node.append("o-1", "1", {});
  const cursor = (await fetch(`${node.url}/events`)).headers.get("everview-cursor");
  const follow = (path, more) => fetch(node.url + path, { headers: { accept: "text/event-stream", ...more } });
  const open = await follow("/views/orders/changes");

  await cluster.store.machines[0].kill();

  assert.match(await open.text(), /"reset":true.*\n\nevent: problem\ndata: .*log-unavailable/);
  assert.match(await (await follow("/views/orders/changes")).text(), /o-1.*\n\nevent: problem/);
  for (const [path, id] of [
    ["/events?after=1"],
    [`/events?after=${cursor}`, cursor],
    ["/streams/o-1/events", cursor],
    ["/views/orders/changes", "1"],
  ]) {
    const answer = await follow(path, id && { "last-event-id": id });
    assert.deepEqual([answer.status, answer.headers.get("content-type")], [200, "text/event-stream"]);
    assert.ok(answer.headers.has("everview-cursor"));
    assert.match(await answer.text(), /^retry: \d+\nevent: problem\ndata: .*log-unavailable.*\n\n$/);
  }
  for (const path of [`/events?after=${cursor}`, "/readyz"]) {
    const { status, headers } = await follow(path);
    assert.deepEqual([status, headers.get("retry-after")], [503, "1"]);
  }
});
