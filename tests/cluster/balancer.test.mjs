// The requests that fail behind the balancers of `deploy`, while nodes come and go and the database fails over.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { test } from "node:test";

import { failoverDelay, RecordingClient, VIEWS, Zones } from "./balancer.mjs";
import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Postgres } from "./stores.mjs";

const MODES = ["active-passive", "active-active"];

/** Without `--full`, only the marked ones of all combinations run. */
const sampled = (isMarked) => ({ skip: !isMarked && !process.env.EVERVIEW_FULL && "only with --full" });

async function opened(context, settings) {
  const zones = new Zones();
  context.after(() => zones.end());
  await zones.open(settings);
  const client = new RecordingClient(zones.front);
  context.after(() => client.stop());
  await client.untilWriting();
  return { zones, client };
}

for (const balancer of ["HAProxy", "nginx"]) {
  for (const mode of MODES) {
    const isMarked = (balancer === "HAProxy") === (mode === "active-passive");

    test(
      `${balancer}, ${mode}: a restart, a rollout and a scale-in fail no request`,
      sampled(isMarked),
      async (context) => {
        const options = ["--mode", mode, "--drain", "6", "--ephemeral"];
        const { zones, client } = await opened(context, { balancer, hasRetries: false, options });
        const [a, b, c] = zones.nodes;

        for (const [node, name] of [[a], [b, "D"]]) {
          await node.kill("SIGTERM");
          if (name) zones.renew(node, name);
          await node.start();
          await zones.untilServing(zones.nodes);
        }
        await c.kill("SIGTERM");
        await until("C has left", async () => (await a.ask("/status")).nodes.length === 2);
        await client.untilWriting();
        await client.stop();

        context.diagnostic(`writes paused for at most ${client.longestGap().ms} ms`);
        assert.deepEqual(client.failed, []);
        await client.assertWrittenOnce(a);
        assert.match((await b.ask("/metrics")).text, /^everview_nodes 2$.*^everview_nodes_down 0$/ms);
        const { incidents } = await b.ask("/status/history");
        assert.deepEqual(
          incidents.filter(({ cause }) => /stopped|lost/.test(cause)),
          [],
        );
      },
    );

    for (const lost of ["primary", "zone"]) {
      const title = `${balancer}, ${mode}: the loss of the ${lost} fails no read, and no write within its 10 s`;
      test(title, sampled(balancer === "HAProxy" && isMarked === (lost === "zone")), async (context) => {
        const { zones, client } = await opened(context, { balancer, options: ["--mode", mode] });
        const [a, b] = zones.nodes;

        await Promise.all([zones.store.kill(), lost === "zone" && a.kill()]);
        await failoverDelay(8);
        zones.promote();
        await client.untilWriting();
        await client.stop();

        const gap = client.longestGap();
        context.diagnostic(`writes paused for ${gap.ms} ms, and ${client.failed.length} failed`);
        assert.deepEqual(
          client.failed.filter(({ kind, sent, answered }) => kind === "read" || answered - sent < 10_000),
          [],
        );
        await client.assertWrittenOnce(b);
        const zone = lost === "zone" ? "; zone a was lost" : "";
        const { outage, promotions } = await until("the incident is told", async () => {
          const { incidents } = await b.ask("/status/history");
          const cause = new RegExp(`^The log did not answer${zone}; \\S+ was promoted$`);
          return incidents.find((incident) => cause.test(incident.cause)) ?? Promise.reject(JSON.stringify(incidents));
        });
        const both = JSON.stringify({ outage, gap });
        assert.ok(outage.min_ms <= gap.ms && gap.ms - 1_500 < outage.to_ms - outage.from_ms, both);
        // The replica was synchronous, so no report is needed.
        assert.deepEqual([promotions[0].timeline, promotions[0].unreported], [2, []]);
      });
    }
  }

  test(`${balancer}: a node that is cut off alone gets no requests`, async (context) => {
    const { zones, client } = await opened(context, { balancer });
    const [a, b, c] = zones.nodes;
    const start = Date.now();

    c.isolate();
    await zones.untilServing([a, b]);

    context.diagnostic(`the balancer avoided it after ${Date.now() - start} ms`);
    await until("it says so itself", async () => (await c.ask("/trafficz")).status === 503);
    await c.mend();
    await zones.untilServing(zones.nodes);
    await client.stop();
    await client.assertWrittenOnce(c);
  });
}

async function probe(node, path) {
  const socket = connect(new URL(node.url).port, "127.0.0.1");
  socket.write(`GET ${path} HTTP/1.0\r\n\r\n`);
  return Number(String(await once(socket, "data")).split(" ")[1]);
}

const probes = (node) => Promise.all(["/healthz", "/readyz", "/trafficz"].map((path) => probe(node, path)));

async function emptyCluster(context) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  return cluster.start(new Postgres(), { count: 0, rate: 0 });
}

test("the probes need no host, and tell a store that is down from a drain", async (context) => {
  const cluster = await emptyCluster(context);
  const node = await cluster.add("--drain", "6");
  const says = (...statuses) =>
    until(`the probes say ${statuses}`, async () => `${await probes(node)}` === `${statuses}`);
  await says(200, 200, 200);
  assert.equal(await probe(node, "/views"), 421);
  await cluster.store.kill();
  await says(200, 503, 200);
  await cluster.mend();
  assert.equal((await node.append("s", "1", {})).status, 201);
  const following = await fetch(`${node.url}/events`, { headers: { accept: "text/event-stream" } });

  const stopped = node.kill("SIGTERM");

  await says(200, 503, 503);
  await following.text();
  const served = await fetch(`${node.url}/views`);
  assert.deepEqual([served.status, served.headers.get("connection")], [200, "close"]);
  assert.equal((await node.append("s", "2", {})).status, 201);
  await stopped;
});

test("a standby forwards a write that names another host, and redirects one that names its own", async (context) => {
  const cluster = await emptyCluster(context);
  await cluster.add("--mode", "active-passive");
  await cluster.leader();
  const standby = await cluster.add("--mode", "active-passive");
  const body = JSON.stringify({ specversion: "1.0", id: "1", source: "/test", type: "Counted", subject: "s" });
  const request = { method: "POST", body, headers: { "content-type": "application/json" }, redirect: "manual" };

  assert.equal((await fetch(`${standby.url}/events`, request)).status, 307);
  assert.equal((await fetch(`${standby.url.replace("127.0.0.1", "localhost")}/events`, request)).status, 201);
});

const FAULTY = VIEWS.replace("data.n", "data.n * 100");
const moduleOf = (n) =>
  `export default { views: { counts: { key: "subject", on: { Counted: { add: { n: "${n}" } } } } } };`;

for (const [option, route, good, bad] of [
  ["--views", "/definitions", VIEWS, FAULTY],
  ["--app", "/app", moduleOf("data.n"), moduleOf("data.n * 100")],
]) {
  test(`a rollback of ${option} on empty disks replaces another file, but no release by a request`, async (context) => {
    const cluster = await emptyCluster(context);
    const release = (name, text) => {
      writeFileSync(join(cluster.folder, name), text);
      return cluster.add("--ephemeral", "--mode", "active-passive", option, join(cluster.folder, name));
    };
    const inUse = async (node) => (await node.ask("/definitions/versions")).in_use;
    const isFaulty = async (node) => (await node.ask("/definitions")).text.includes("* 100");
    const first = await release("good", good);
    await until("the first release is shared", async () => (await inUse(first)) === 1);
    const faulty = await release("bad", bad);
    await until("the second is in force", () => isFaulty(first));
    const back = await release("good", good);
    assert.ok(await isFaulty(back));

    await faulty.kill();

    await until("the first is in force again", async () => !(await isFaulty(first)) && !(await isFaulty(back)));
    await until("it has a version", async () => (await back.ask("/definitions/versions")).versions[0].by);
    const [{ version, reason }] = (await back.ask("/definitions/versions")).versions;
    assert.deepEqual([version, reason], [3, "Read from good, which all running nodes have"]);

    // A release by a request stays. The notice shows that the nodes have decided so.
    const noticeOf = async (node) => (await node.ask("/views")).notices.find((it) => it.startsWith("no running node"));
    assert.equal((await first.ask(route, { method: "PUT", body: bad })).status, 202);
    const notice = await until("the node that started without its file says so", () => noticeOf(back));
    assert.deepEqual([await noticeOf(first), await isFaulty(first), await inUse(first)], [undefined, true, 4]);
    assert.equal((await back.ask("/status")).definitions_notice, notice);
    const [, url] = notice.match(/`curl -T good (\S+)`/);
    assert.equal((await fetch(url, { method: "PUT", body: good })).ok, true);
    await until("the notice ends", async () => !(await noticeOf(back)));
  });
}
