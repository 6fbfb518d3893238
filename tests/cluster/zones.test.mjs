// The nodes' reports on the servers of PostgreSQL and on zones must match the faults that each test causes.

import assert from "node:assert/strict";
import { test } from "node:test";

import pg from "pg";

import { failoverDelay, RecordingClient, Zones } from "./balancer.mjs";
import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Postgres } from "./stores.mjs";

/** The time within which a change of the store has to be reported. */
const REPORT_MS = 10_000;

async function opened(context, settings) {
  const zones = new Zones();
  context.after(() => zones.end());
  return zones.open(settings);
}

/** Waits until the status, the metrics and the caveats of a node all have these facts. */
function reports(node, { servers, timeline, hasSecondCopy }) {
  const check = async () => {
    const [{ store }, { caveats }, metrics] = await Promise.all(
      ["/status", "/cluster", "/metrics"].map((it) => node.ask(it)),
    );
    assert.deepEqual(Object.fromEntries(store.servers.map(({ name, state }) => [name, state])), servers);
    assert.deepEqual([store.timeline, store.has_second_copy], [timeline, hasSecondCopy]);
    const has = (name, value) => assert.ok(metrics.text.includes(`\neverview_store_${name} ${+value}\n`), name);
    has("timeline", timeline);
    has("second_copy", hasSecondCopy);
    for (const [name, state] of Object.entries(servers)) {
      has(`server_up{server="${name}"}`, state !== "down");
      has(`primary{server="${name}"}`, state === "leads");
      assert.equal(caveats.includes(`The log's server ${name} is down`), state === "down");
    }
    return caveats.some((caveat) => /^No .*synchronous/.test(caveat)) !== hasSecondCopy;
  };
  return until(`${node.name} reports ${JSON.stringify(servers)}`, check, REPORT_MS);
}

/** Returns the first incident of a node whose cause matches. */
function incidentOf(node, cause, holds = () => true) {
  return until(`${node.name} tells ${cause}`, async () => {
    const { incidents } = await node.ask("/status/history");
    return incidents.find((it) => cause.test(it.cause) && holds(it)) ?? Promise.reject(JSON.stringify(incidents));
  });
}

test("the servers of the store stay listed through a dead replica and a promotion", async (context) => {
  const zones = await opened(context);
  const [{ store }, [node]] = [zones, zones.nodes];
  const [first, second] = [0, 1].map((index) => `127.0.0.1:${zones.link(node, index).port}`);
  const servers = (one, other) => ({ [first]: one, [second]: other });
  await reports(node, { servers: servers("leads", "current"), timeline: 1, hasSecondCopy: true });

  store.sql(0, "ALTER SYSTEM RESET synchronous_standby_names");
  store.sql(0, "SELECT pg_reload_conf()");
  await store.machines[1].kill("SIGQUIT");
  await reports(node, { servers: servers("leads", "down"), timeline: 1, hasSecondCopy: false });
  await store.machines[1].start();
  await reports(node, { servers: servers("leads", "current"), timeline: 1, hasSecondCopy: false });
  await store.machines[0].kill("SIGINT");
  zones.promote();

  await reports(node, { servers: servers("down", "leads"), timeline: 2, hasSecondCopy: false });
  await incidentOf(node, /was promoted$/, ({ promotions }) => promotions[0].unreported.length === 0);
});

test("with one host in the address, a replica that has gone stays listed, and a tool for change capture is none", async (context) => {
  const [cluster, store] = [new Cluster(), new Postgres()];
  context.after(() => cluster.end());
  await cluster.start(store, { count: 0, rate: 0 });
  await store.addReplica();
  store.ports.pop();
  const tool = new pg.Client({ connectionString: store.url(store.ports), replication: "database" });
  await tool.on("error", () => {}).connect();
  // With its first command for replication, a connection is listed among the replicas.
  await tool.query("IDENTIFY_SYSTEM");
  assert.equal(store.sql(0, "SELECT count(*) FROM pg_stat_replication"), "2");
  const node = await cluster.add();
  const servers = (replica) => ({ [`127.0.0.1:${store.ports[0]}`]: "leads", replica });
  await reports(node, { servers: servers("current"), timeline: 1, hasSecondCopy: false });

  await store.machines[1].kill("SIGQUIT");

  await reports(node, { servers: servers("down"), timeline: 1, hasSecondCopy: false });
});

test("a zone is lost with its last node, and not by a stop", async (context) => {
  const zones = await opened(context);
  const [a, b, c] = zones.nodes;
  const d = await zones.add("--zone", "b");
  await zones.mend();

  await b.kill();
  await incidentOf(a, /^B fell silent, A, C and D carried on$/);
  // Nodes that were last heard within a second of each other are one incident, and B is missed after just that time.
  await until("D has outlived B", async () => {
    const { nodes } = await a.ask("/cluster");
    const silentMs = ({ name }) => nodes.find(({ node }) => node === name).silent_ms;
    return silentMs(b) - silentMs(d) > 2_000;
  });
  await d.kill();
  assert.deepEqual((await incidentOf(a, /^D fell silent.*; zone b was lost$/)).lost_zones, ["b"]);
  await c.kill("SIGTERM");
  await incidentOf(a, /^C was stopped, A carried on$/);

  assert.equal((await a.ask("/status")).nodes.map(({ zone }) => zone).join(""), "abcb");
  await until("one zone runs", async () => /^everview_zones 1$/m.test((await a.ask("/metrics")).text));
});

test("a zone that is cut off with an asynchronous primary is the lost one, with its writes", async (context) => {
  const zones = await opened(context, { isSynchronous: false });
  const [a, b, c] = zones.nodes;
  const [inside, outside] = [new RecordingClient(a), new RecordingClient(b)];
  context.after(() => Promise.all([inside.stop(), outside.stop()]));
  await Promise.all([inside.untilWriting(), outside.untilWriting()]);
  const across = [zones.link(a, 1), zones.link(b, 0), zones.link(c, 0), zones.store.replication];

  for (const link of across) link.unplug(true);
  await failoverDelay(5);
  zones.promote();
  await outside.untilWriting();
  await Promise.all([inside.stop(), outside.stop()]);

  const cause = /^The log did not answer; zone a was lost; \S+ was promoted$/;
  await incidentOf(b, cause, ({ promotions }) => `${promotions[0].unreported}` === "A");
  assert.deepEqual((await b.ask("/status")).unreported, ["A"]);
  assert.match((await b.ask("/metrics")).text, /^everview_nodes_unreported 1$/m);

  for (const link of across) link.unplug(false);

  const kept = (await b.ask("/events")).text;
  const lost = [...inside.acknowledged, ...outside.acknowledged].filter(({ id }) => !kept.includes(`"${id}"`)).length;
  const gap = outside.longestGap();
  for (const node of zones.nodes) {
    const { outage, lost_events } = await incidentOf(node, cause, (it) => it.promotions[0].unreported.length === 0);
    // The writes that were under way may have been committed there too, before they were repeated.
    assert.ok(10 < lost && lost <= lost_events && lost_events <= lost + 5, `${lost_events} of ${lost}`);
    const both = JSON.stringify({ outage, gap });
    assert.ok(outage.min_ms <= gap.ms && gap.ms - 1_500 < outage.to_ms - outage.from_ms, both);
    await until(`${node.name} blames no other zone`, async () => {
      const { incidents } = await node.ask("/status/history");
      return (
        incidents.every((it) => !/A carried on|zones? [bc]/.test(it.cause)) || Promise.reject(JSON.stringify(incidents))
      );
    });
  }
});
