// Real nodes over real stores. `cargo xtask test --full --only cluster` installs the stores and runs this.

import assert from "node:assert/strict";
import { cpSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { Cluster, everview } from "./cluster.mjs";
import { violations } from "./history.mjs";
import { until } from "./machine.mjs";
import { Regions } from "./regions.mjs";
import { Clients, FAULTS, connect } from "./rounds.mjs";
import { JetStream, Postgres } from "./stores.mjs";

const PASSIVE = ["--mode", "active-passive"];
const stores = { JetStream: () => new JetStream({ servers: 1 }), PostgreSQL: () => new Postgres() };

/** Ends a cluster or its clients with the test. */
function owned(context, part) {
  context.after(() => part.end());
  return part;
}

const started = (context, store, settings) => owned(context, new Cluster()).start(store, settings);
const loaded = (context, cluster) => owned(context, new Clients()).start(cluster);

async function followed(context, ...urls) {
  const live = await connect(urls);
  context.after(() => live.free());
  return live;
}

/** Waits until a node reports an incident with this cause. */
function incident(node, cause) {
  return until(`${cause} is reported`, async () => (await node.ask("/cluster")).incidents.find((one) => cause.test(one.cause)));
}

test("nothing is lost or doubled when leaders are killed, frozen or cut off, the store is full, or clocks jump", async (context) => {
  const cluster = await started(context, new JetStream({ hasLinks: true }), { options: PASSIVE, hasLinks: true, hasClocks: true });
  const clients = await loaded(context, cluster);
  const sample = [["kill", "node"], ["freeze", "node"], ["kill", "log"], ["freeze", "both"]];
  const [killedLeader, ...otherFaults] = process.env.EVERVIEW_FULL ? FAULTS : sample;
  await clients.round(...killedLeader);
  // Later faults push this incident out of the list.
  const { failover } = await incident(cluster.nodes[0], /fell silent, . took over/);
  for (const fault of otherFaults) await clients.round(...fault);

  assert.deepEqual(await clients.violations(), []);
  assert.deepEqual(failover.phases.map(({ name }) => name), ["detect", "fence"]);
});

for (const [name, store] of Object.entries(stores)) {
  test(`${name}: all nodes take writes, also while one is killed, frozen, cut off or full, and with wrong clocks`, async (context) => {
    const cluster = await started(context, store(), { hasLinks: true, hasClocks: true });
    const clients = await loaded(context, cluster);
    for (const fault of ["kill", "freeze", "isolate", "fillDisk", "skew"]) await clients.round(fault, "node");
    await clients.round("fill", "log");
    assert.deepEqual(await clients.violations(), []);

    for (let version = 0; version < 20; version += 1) {
      const race = cluster.nodes.map((node) => node.append("raced", `${node.name}${version}`, {}, { "if-match": `"${version}"` }));
      assert.deepEqual((await Promise.all(race)).map(({ status }) => status).sort(), [201, 412, 412]);
    }
  });

  test(`${name}: a thawed leader is refused by the log, and sends its writers to the new one`, async (context) => {
    const cluster = await started(context, store(), { options: PASSIVE });
    const old = await cluster.leader();
    old.freeze();
    const body = { customer: "ann", region: "north" };
    const late = old.ask("/commands/PlaceOrder?stream=late", { body, redirect: "manual" });
    const next = await cluster.leader();
    await old.mend();

    assert.deepEqual([(await late).status, (await late).leader], [307, next.url]);
    assert.equal((await old.ask("/commands/PlaceOrder?stream=late", { body })).version, 1);
  });

  test(`${name}: events are encrypted, and keys, erasures, definitions and the audit reach every node`, async (context) => {
    const cluster = owned(context, new Cluster());
    const keys = join(cluster.folder, "keys");
    everview("log-key", keys);
    const [a, b, c] = (await cluster.start(store(), { options: ["--log-keys", keys] })).nodes;
    const live = await followed(context, b.url);
    await a.append("MARKER-1", "1", { customer: "MARKER-ann" });
    everview("log-key", keys);
    await b.kill().then(() => b.start());
    await b.append("MARKER-2", "2", { customer: "MARKER-bo" });
    await cluster.agree([live]);
    await c.kill();

    assert.equal((await b.ask("/streams/MARKER-1", { method: "DELETE" })).events, 1);
    await c.start();
    await cluster.add("--log-keys", keys);
    await cluster.agree([live]);
    await c.ask("/definitions", { method: "PUT", body: '[views.people]\nkey = "subject"\non.OrderPlaced.set.name = "data.customer"' });
    for (const node of cluster.nodes) {
      await until("the view is there", async () => (await node.ask("/views/people")).text.includes("MARKER-bo"));
      assert.doesNotMatch((await node.ask("/events")).text, /MARKER-(1|ann)/);
      assert.match((await node.ask("/streams/$audit/events")).text, /SubjectErased/);
      assert.equal((await node.append("MARKER-1", "3", {})).status, 410);
    }
    await assert.rejects(cluster.add(), /it is encrypted/);
    await cluster.end();
    const files = readdirSync(cluster.folder, { recursive: true }).map((file) => join(cluster.folder, file));
    assert.deepEqual(files.filter((file) => statSync(file).isFile() && readFileSync(file).includes("MARKER-")), []);
  });
}

test("no request fails while the lead is handed over, and a reader never gets it", async (context) => {
  const cluster = await started(context, stores.JetStream(), { count: 2, options: PASSIVE });
  const reader = await cluster.add("--mode", "read-only");
  const [statuses, [a, b]] = [[], cluster.nodes];
  let isOver = false;
  const writing = cluster.nodes.map(async (node) => {
    for (let id = 0; !isOver; id += 1) statuses.push((await node.append("s", `${node.name}${id}`, {})).status);
  });
  for (const node of [b, a, b]) {
    statuses.push((await node.ask("/cluster/leader", { method: "POST" })).status);
    const count = statuses.length;
    await until("more is written", () => count + 20 < statuses.length);
  }
  isOver = true;
  await Promise.all(writing);

  assert.deepEqual([...new Set(statuses)].sort(), [201, 204]);
  assert.equal((await reader.ask("/cluster/leader", { method: "POST" })).status, 409);
  await incident(a, /A handed over/);
  await b.kill("SIGTERM");
  await incident(a, /B handed over/);
});

// NEXT may name the command of another version.
test("nodes are upgraded one after the other while commands are answered", async (context) => {
  const cluster = await started(context, stores.JetStream(), { options: PASSIVE });
  const clients = await loaded(context, cluster);
  await clients.during(async () => {
    for (const node of cluster.nodes) {
      await node.kill("SIGTERM");
      await clients.answered();
      node.command[0] = process.env.NEXT ?? process.env.EVERVIEW;
      await cluster.mend();
    }
  });
  await cluster.agree(clients.followers);

  assert.deepEqual(await clients.violations(), []);
});

test("a node that meets a newer format keeps its views, takes no writes and says why", async (context) => {
  const { nodes: [node], store } = await started(context, new Postgres(), { count: 1 });
  await node.append("kept", "1", {});
  store.sql(0, "INSERT INTO everview_log SELECT max(number) + 1, '\\xff0000' FROM everview_log");
  const { status, text } = await node.append("refused", "2", {});

  assert.equal(status, 503);
  assert.match(text, /update Everview/);
  assert.match((await node.ask("/views/orders")).text, /kept/);
});

/** Writes an event, lets `lose` drop it from the store, and expects every node and a follower to give it back. */
async function givesBack(context, cluster, lose) {
  const [a, b] = cluster.nodes;
  const live = await followed(context, a.url);
  await a.append("lost", "2", {});
  await cluster.agree([live]);
  await lose();
  await until("writes are taken again", async () => (await b.append("later", "3", {})).status < 300);
  await cluster.agree([live]);

  assert.deepEqual(["kept", "lost", "later"].map((key) => live.row("orders", [key])?.[0]), ["kept", undefined, "later"]);
  assert.match(a.said, /lost-\d+\.sqlite is a backup/);
  assert.match((await a.ask("/metrics")).text, /^everview_lost_files 1$.*^everview_lost_events_total 1$/ms);
  await until("the loss is reported", async () => (await a.ask("/cluster")).incidents.some(({ course }) => course.lost === 1));
}

test("clients give back what the promotion of an asynchronous replica has lost", async (context) => {
  const store = new Postgres();
  const cluster = await started(context, store);
  await cluster.nodes[0].append("kept", "1", {});
  await store.addReplica();
  store.replication.cut(true);
  assert.match(cluster.nodes[0].said, /No replica is synchronous/);
  await givesBack(context, cluster, async () => {
    await store.machines[0].kill("SIGQUIT");
    store.sql(1, "SELECT pg_promote()");
  });
});

test("clients give back what an older disk of JetStream lacks, and no node gives up its copy for an empty one", async (context) => {
  const cluster = await started(context, stores.JetStream(), { count: 2 });
  const [[server], [node], disk] = [cluster.store.machines, cluster.nodes, join(cluster.folder, "nats-0")];
  const offline = async (change) => server.kill("SIGINT").then(change).then(() => server.start());
  await node.append("kept", "1", {});
  await offline(() => cpSync(disk, `${disk}.old`, { recursive: true }));
  const restore = () => {
    rmSync(disk, { recursive: true });
    cpSync(`${disk}.old`, disk, { recursive: true });
  };
  await givesBack(context, cluster, () => offline(restore));

  await node.kill();
  await offline(() => rmSync(disk, { recursive: true }));
  await assert.rejects(node.start(), /is a copy of another log/);
});

for (const isWriting of [true, false]) {
  test(`a thawed node that ${isWriting ? "writes" : "is idle"} notices a restored store of the old length`, async (context) => {
    const cluster = await started(context, new Postgres(), { count: 2, rate: 0 });
    const [a, b] = cluster.nodes;
    const length = () => Number(cluster.store.sql(0, "SELECT max(number) FROM everview_log"));
    await a.append("s", "kept", {});
    const backup = length();
    for (let id = 0; id < 10; id += 1) await b.append("s", `lost-${id}`, {});
    await cluster.agree();
    b.freeze();
    await until("B is missed", async () => (await a.ask("/cluster")).nodes.some(({ is_down }) => is_down));
    const old = length();
    cluster.store.sql(0, `DELETE FROM everview_log WHERE ${backup} < number`);
    await until("the loss is reported", async () => (await a.ask("/cluster")).incidents.some(({ course }) => course.lost === 10));
    for (let id = 0; length() < old; id += 1) await a.append("s", `later-${id}`, {});
    const late = isWriting && b.append("s", "late", {});
    await b.mend();
    if (isWriting) assert.equal((await late).status, 201);
    // Both logs may have the same length and views, so B can agree before it has noticed.
    await until("B has the later events", async () => /"later-/.test((await b.ask("/events")).text));
    await cluster.agree();

    const { text } = await b.ask("/events");
    assert.deepEqual([/"kept"/, /"lost-/, /"late"/].map((id) => id.test(text)), [true, false, isWriting]);
  });
}

test("no node gives up an encrypted copy for an empty store", async (context) => {
  const cluster = owned(context, new Cluster());
  const keys = join(cluster.folder, "keys");
  everview("log-key", keys);
  const [node] = (await cluster.start(stores.JetStream(), { count: 1, options: ["--log-keys", keys] })).nodes;
  await node.append("kept", "1", {});
  await Promise.all([node.kill(), cluster.store.end()]);
  rmSync(join(cluster.folder, "nats-0"), { recursive: true });
  await cluster.store.mend();

  await assert.rejects(node.start(), /is a copy of another log/);
});

test("regions take writes while they are apart, then agree and name their conflicts", async (context) => {
  const regions = await owned(context, new Regions()).start(2);
  const [one, , two] = regions.nodes;
  const followers = [await followed(context, one.url), await followed(context, two.url)];
  const agreeAt = (count) => until(`all have ${count} events`, async () => (await regions.agree(followers)).position === count);
  await one.append("known", "1", { city: "Bern" });
  await agreeAt(1);
  await regions.apart(async () => {
    await two.append("known", "2", { city: "Chur" });
    await two.append("both", "3", { city: "Bern" });
    await one.append("both", "4", { city: "Basel" });
  });
  await agreeAt(4);

  assert.deepEqual(followers[0].rows("orders").rows, [["both", "Basel", 2], ["known", "Chur", 2]]);
  for (const node of regions.nodes) {
    const told = ({ row, field, rule, versions }) => [row, field, rule, ...versions.map((of) => [of.region, of.value, of.is_overruled])];
    const expected = ["orders: both", "city", "last writer wins", [2, "Bern", true], [1, "Basel", false]];
    assert.deepEqual((await node.ask("/conflicts")).conflicts.map(told), [expected]);
  }
  await one.kill().then(() => one.start());
  const writing = regions.nodes.map(async (node) => {
    for (let id = 0; id < 100; id += 1) await node.append(`s${id % 7}`, `${node.url}/${id}`, { city: node.url });
  });
  await Promise.all(writing);
  await agreeAt(404);
  const [lost] = regions.both;
  await lost.end();
  for (const part of ["A", "B", "nats-0"]) rmSync(join(lost.folder, part), { recursive: true });
  await lost.mend();
  await until("the lost region has every event again", async () => (await regions.agree(followers)).position === 404);
  const [body] = (await two.ask("/events")).text.split("\n");
  assert.equal((await one.ask("/events", { body, headers: { "content-type": "application/json" } })).code, "name-reserved");
});

test("a node whose copy is damaged copies the log anew", async (context) => {
  const cluster = await started(context, stores.JetStream(), { count: 1 });
  const [[node], file] = [cluster.nodes, join(cluster.folder, "A/copy/log/log.sqlite")];
  await node.append("kept", "1", {});
  await node.kill();
  writeFileSync(file, "damaged");
  rmSync(`${file}-wal`);
  await node.start();

  assert.match((await node.ask("/views/orders")).text, /kept/);
});

test("a request that is too large for the store is refused alone", async (context) => {
  const [node] = (await started(context, new JetStream({ servers: 1, settings: "max_payload: 100000" }), { count: 1 })).nodes;
  const sent = [60, 60, 60, 120, 60].map((size, id) => node.append("s", `${id}`, { text: "x".repeat(size * 1_000) }));

  assert.deepEqual((await Promise.all(sent)).map(({ status }) => status), [201, 201, 201, 413, 201]);
  assert.match(node.said, /fewer than 3 replicas/);
});

test("a node shows its certificate to its store and to the other region", async (context) => {
  const cluster = owned(context, new Cluster());
  const [certificate, key] = ["own.crt", "own.key"].map((name) => join(cluster.folder, name));
  everview("certificate", "--out", certificate);
  const settings = `tls { cert_file: "${certificate}", key_file: "${key}", ca_file: "${certificate}", verify: true }`;
  await cluster.start(new JetStream({ servers: 1, settings }), { count: 0, rate: 0 });

  const guarded = ["--log-trust", certificate, "--tls", certificate, key];
  const peer = (await cluster.add(...guarded, "--tls-clients", certificate)).url.replace("http", "https");
  const other = await cluster.add(...guarded, "--region", 1, "--peer", peer, "--peer-trust", certificate);
  await until("the peer has answered", () => other.said.includes("expected a node with another --region"));
  await assert.rejects(cluster.add("--log-trust", certificate), /unavailable/);
});

const replaced = (bytes, word, other) => Buffer.from(bytes.toString("latin1").replaceAll(word, other), "latin1");

/** Keeps a node from announcing its entries, so that the others are behind until their next heartbeat. */
const muted = (bytes) => replaced(bytes, "PUB everview.notices", "PUB everview.unheard");

test("a node that is behind decides again before it rejects a command", async (context) => {
  let isMuted = false;
  const change = (bytes) => (isMuted ? muted(bytes) : bytes);
  const [a, b] = (await started(context, stores.JetStream(), { count: 2, hasLinks: true, change })).nodes;
  const retries = async () => Number((await b.ask("/metrics")).text.match(/^everview_retries_total (\d+)/m)[1]);
  const before = await retries();
  isMuted = true;

  for (let order = 0; order < 20; order += 1) {
    await a.ask(`/commands/PlaceOrder?stream=o-${order}`, { body: { customer: "ann", region: "north" } });
    const { version, text } = await b.ask(`/commands/AddItem?stream=o-${order}`, { body: { sku: "a", quantity: 1, price_cents: 1 } });
    assert.equal(version, 2, text);
  }
  assert.ok(before < (await retries()), "the node was never behind");
});

test("the history checker finds nodes whose appends name no expected sequence", async (context) => {
  let isBroken = false;
  const change = (bytes) => (isBroken ? replaced(muted(bytes), "Nats-Expected", "Nats-Exqected") : bytes);
  const cluster = await started(context, stores.JetStream(), { hasLinks: true, change });
  const clients = await loaded(context, cluster);
  const { answers, followers } = clients;
  const [stream] = await clients.place();
  // A broken node that lacks the order would reject its items.
  await cluster.agree();

  // One at a time, up to the first collision: a further command could leave a gap in the stream, and none is decided then.
  isBroken = true;
  while (new Set(answers.map(({ position }) => position)).size === answers.length) {
    assert.ok(answers.length < 100, "no two commands have got one position");
    await clients.add(followers[answers.length % 2], stream);
  }
  isBroken = false;

  assert.match(`${await clients.violations(await cluster.add())}`, /(lost|moved): k-/);
});

test("the history checker names each kind of violation", () => {
  const log = (...keys) => keys.map((key) => ({ stream: "s", key }));
  const answer = (key, position, sent) => ({ key, position, version: position, sent, answered: sent + 1 });
  const kinds = (...history) => violations(...history).map((sentence) => sentence.split(":")[0]);

  assert.deepEqual(kinds(log("a", "b"), [answer("a", 1, 0), answer("b", 2, 5)], [log("a")]), []);
  assert.deepEqual(kinds(log("a", "b"), [answer("a", 1, 5), answer("b", 2, 0)], [log("b")]), ["reordered", "no prefix"]);
  assert.deepEqual(kinds(log("a", "a"), [answer("a", 1, 0), answer("b", 2, 5)]), ["doubled", "moved", "lost"]);
});
