// The status that nodes tell while nodes and stores fail.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { JetStream, Postgres } from "./stores.mjs";
import { Shop, token } from "./users.mjs";

const PASSIVE = ["--mode", "active-passive"];

/** Returns the first answer of a node that meets a condition. */
function once(node, path, holds) {
  return until(`${path} of ${node.name} is as expected`, async () => {
    const answer = await node.ask(path);
    return holds(answer) ? answer : Promise.reject(answer.text);
  });
}

const states = ({ nodes }) => nodes.map(({ state }) => state).join(" ");

for (const [name, store] of Object.entries({ JetStream: new JetStream({ servers: 1 }), PostgreSQL: new Postgres() })) {
  test(`${name}: uptime outlives a failover and a restart of all nodes`, async (context) => {
    const cluster = new Cluster();
    context.after(() => cluster.end());
    await cluster.start(store, { count: 2, options: PASSIVE, rate: 10 });
    const leader = await cluster.leader();
    const standby = cluster.nodes.find((node) => node !== leader);
    await once(standby, "/status", ({ store }) => store.servers[0]?.state === "leads");
    // Only the leader answers writes.
    await once(standby, "/status/history", ({ hour }) => hour.some(({ answer_us, written }) => answer_us && written));

    await leader.kill();

    const isFailover = ({ cause }) => cause === `${leader.name} fell silent, ${standby.name} took over`;
    const outage = (await once(standby, "/status/history", ({ down }) => down.some(isFailover))).down.find(isFailover);
    assert.ok(1_000 < outage.to_ms - outage.from_ms, JSON.stringify(outage));
    await standby.kill("SIGTERM");
    const stopped = Date.now();
    await leader.start();
    const isStop = ({ from_ms, to_ms }) => from_ms <= stopped && stopped < to_ms;
    const { down } = await once(leader, "/status/history", ({ down }) => down.some(isStop));
    const restored = down.find(isFailover);
    // The old leader's own last observation may be a little later than its last heartbeat.
    assert.ok(Math.abs(restored.from_ms - outage.from_ms) < 300 && restored.to_ms === outage.to_ms);
    assert.equal(down.find(isStop).cause, "No node ran");
  });
}

test("no node is blamed for a store that is down, and a node that is cut off does not spoil the uptime", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(new JetStream({ servers: 1 }), { count: 2, options: PASSIVE, hasLinks: true });
  const leader = await cluster.leader();
  const standby = cluster.nodes.find((node) => node !== leader);

  standby.isolate();
  await once(leader, "/status", (status) => states(status) === "running down");
  const isCutOff = ({ cause }) => cause.startsWith("The log did not answer");
  const lasts = (ms) => (period) => isCutOff(period) && ms < period.to_ms - period.from_ms;
  await once(standby, "/status/history", ({ down }) => down.some(lasts(3_000)));
  await cluster.mend();
  await once(standby, "/status/history", ({ down }) => !down.some(lasts(3_000)));

  await cluster.store.machines[0].kill();
  await once(leader, "/status", (status) => {
    assert.equal(states(status).includes("down"), false);
    return 3_000 < status.store.silent_ms && states(status) === "running unknown";
  });
  await cluster.mend();
  await once(leader, "/status/history", ({ down }) => down.some(lasts(3_000)));
});

test("a standby that is shut down is not taken for a crash", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  const [a, b] = (await cluster.start(new JetStream({ servers: 1 }), { count: 2, options: PASSIVE })).nodes;

  await b.kill("SIGTERM");

  await once(a, "/status/history", ({ incidents }) => incidents[0].cause === "B was stopped, A carried on");
});

test("a server of the store that is down is named", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  const [node] = (await cluster.start(new JetStream(), { count: 1 })).nodes;
  const servers = ({ store }) =>
    store.servers.map(({ name, state }) => `${name} ${state.replace("leads", "current")}`).join();
  await once(node, "/status", (status) => servers(status) === "s0 current,s1 current,s2 current");

  await cluster.store.machines[2].kill();

  await once(node, "/status", (status) => servers(status) === "s0 current,s1 current,s2 down");
});

test("PostgreSQL: more followers than fit a notice are counted, and only operators see their names", async (context) => {
  const [shop, ended] = [new Shop(), new AbortController()];
  context.after(() => shop.end());
  context.after(() => ended.abort());
  const [a, b] = (await shop.open(new Postgres(), { isEncrypted: true, options: PASSIVE })).nodes;
  const as = (name, claims) => ({ authorization: `Bearer ${token(name, claims)}` });
  const names = Array.from({ length: 80 }, (_, index) => `${"ü".repeat(50)}-${index}`);
  const follow = (node, name) =>
    fetch(`${node.url}/slice`, {
      headers: { ...as(name, { teams: ["north"] }), accept: "text/event-stream" },
      signal: ended.signal,
    });
  const open = await Promise.all(names.map((name) => follow(b, name)));

  // The list may come after the number.
  const { followers } = await once(a, "/status/followers", (it) => it.total === 80 && 10 < it.followers.length);

  assert.deepEqual(
    followers.filter(({ name, node, groups }) => !names.includes(name) || node !== "B" || groups[0] !== "north"),
    [],
  );
  const viewed = await a.ask("/status/followers", { headers: as("vic", { role: "viewer" }) });
  assert.deepEqual([viewed.total, /ü|north/.test(viewed.text)], [80, false]);
  assert.equal((await a.ask("/status/followers", { headers: as("ann") })).status, 403);
  await b.kill();
  await once(a, "/status", ({ nodes }) => nodes[0].role === "leader" && nodes[1].state === "down");
  open.push(...(await Promise.all(names.slice(0, 70).map((name) => follow(a, name)))));
  await once(a, "/status", ({ nodes }) => nodes[1].followers === 80 && String(nodes[1].moved) === "A,70");
});

test("a restarted node knows the dead members and the outage, until an operator removes a member", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(new JetStream({ servers: 1 }), { count: 3, options: PASSIVE });
  const leader = await cluster.leader();
  const [last, other] = cluster.nodes.filter((node) => node !== leader);
  await leader.kill();
  await once(last, "/cluster", ({ incidents }) => incidents.some(({ failover }) => failover.from === leader.name));
  // Within that time, the node has saved the outage in its data folder.
  await once(last, "/status/history", ({ up }) => 1_500 < up.at(-1).to_ms - up.at(-1).from_ms);
  await Promise.all([last.kill(), other.kill()]);

  await last.start();

  assert.equal((await last.ask("/status")).nodes.length, 3);
  await once(last, "/status", (status) => states(status) === "running down down");
  await once(last, "/status/history", ({ down }) => down.some(({ cause }) => cause.startsWith(`${leader.name} fell`)));
  const page = { headers: { origin: leader.url } };
  assert.equal((await last.ask("/status", page)).status, 200);
  const remove = ({ name }) => last.ask(`/cluster/remove?node=${name}`, { method: "POST" });
  assert.equal((await remove(last)).code, "member-runs");
  assert.equal((await remove(leader)).nodes.length, 2);
  assert.equal((await last.ask("/status", page)).status, 403);
  await last.kill();
  await last.start();
  await once(last, "/status", (status) => states(status) === "running down");
  await leader.start();
  await once(last, "/status", ({ nodes }) => nodes.length === 3);
});

for (const [name, store, options] of [
  ["JetStream, active-active", new JetStream({ servers: 1 }), []],
  ["PostgreSQL, active-passive", new Postgres(), PASSIVE],
]) {
  test(`${name}: nodes stay members if all die right after their start`, async (context) => {
    const cluster = new Cluster();
    context.after(() => cluster.end());
    await cluster.start(store, { count: 0, rate: 0 });
    const first = await cluster.add(...options);
    const second = await cluster.add(...options);
    await Promise.all([first.kill(), second.kill()]);

    const last = await cluster.add(...options);

    assert.deepEqual((await last.ask("/status")).nodes.map(({ node }) => node).sort(), ["A", "B", "C"]);
    for (const { url } of [first, second]) {
      assert.equal((await last.ask("/status", { headers: { origin: url } })).status, 200);
    }
  });
}

test("PostgreSQL: a node says so if its name is too long for a heartbeat", async (context) => {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(new Postgres(), { count: 1, rate: 0 });
  const [node] = cluster.nodes;
  await node.kill();
  node.command[node.command.indexOf("--name") + 1] = "é".repeat(5_000);

  await node.start();

  await until("the node warns", () => node.said.includes("shorten --name"));
});
