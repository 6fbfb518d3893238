// An incident must name what a test broke, and last as long as a client that writes steadily to all nodes had to wait.

import assert from "node:assert/strict";
import { test } from "node:test";

import pg from "pg";

import { failoverDelay, RecordingClient, Zones } from "./balancer.mjs";
import { until } from "./machine.mjs";

/** The time for which a fault of the store lasts at least. */
const FAULT_SECONDS = 6;

/** How much later than the nodes a client may see the end of an outage, since its writes have queued up. */
const CLIENT_DELAY_MS = 1_500;

const killReplica = ({ store }) => store.machines[1].kill("SIGQUIT");
const startReplica = ({ store }) => store.machines[1].start();
const promote = (zones) => zones.promote();

/**
 * `cause` breaks something and `mend` repairs it. `story` is the expected cause. With `blocks`, the store answers
 * meanwhile, so every node must say that writes wait, and know which of the others run.
 */
const FAULTS = {
  "a lost node": {
    cause: async (zones) => (await zones.leader()).kill(),
    story: /^. fell silent, (. took over|. and . carried on); zone . was lost$/,
    isOutage: (mode) => mode === "active-passive",
  },
  "a lost replica": {
    cause: killReplica,
    mend: startReplica,
    story: /^The log took no writes; its replica 127\S+ did not answer$/,
    blocks: true,
    isSampled: true,
  },
  "a replica that is cut off from its primary": {
    cause: ({ store }) => store.replication.cut(true),
    mend: ({ store }) => store.replication.cut(false),
    story: /^The log took no writes; its replica 127\S+ did not answer$/,
    blocks: true,
  },
  "a replica that answers nobody": {
    cause(zones) {
      zones.store.replication.cut(true);
      for (const node of zones.nodes) zones.link(node, 1).cut(true);
    },
    mend(zones) {
      zones.store.replication.cut(false);
      for (const node of zones.nodes) zones.link(node, 1).cut(false);
    },
    story: /^The log took no writes; its replica 127\S+ did not answer$/,
    blocks: true,
  },
  "a locked table": {
    async cause({ store }) {
      const session = new pg.Client(store.url([store.ports[0]]));
      await session.on("error", () => {}).connect();
      await session.query("BEGIN; LOCK everview_log IN EXCLUSIVE MODE");
      return session;
    },
    mend: (_, session) => session.end(),
    story: /^The log took no writes$/,
    blocks: true,
  },
  "a lost primary": {
    cause: ({ store }) => store.kill(),
    mend: promote,
    story: /^The log did not answer; \S+ was promoted$/,
  },
  "the lost zone of the primary": {
    cause: ({ store, nodes }) => Promise.all([store.kill(), nodes[0].kill()]),
    mend: promote,
    story: /^The log did not answer; zone a was lost; \S+ was promoted$/,
  },
  "the lost zone of the replica": {
    cause: (zones) => Promise.all([killReplica(zones), zones.nodes[1].kill()]),
    mend: startReplica,
    story: /^The log took no writes; zone b was lost; its replica 127\S+ did not answer$/,
    blocks: true,
  },
};

async function opened(context, mode) {
  const zones = new Zones();
  context.after(() => zones.end());
  return zones.open({ options: ["--mode", mode] });
}

/** Returns a client that sends each request to the next node. */
function clientOfAll(nodes) {
  let sent = 0;
  return new RecordingClient({ ask: (path, options) => nodes[sent++ % nodes.length].ask(path, options) });
}

/** Waits until a node tells a story of the time after `sinceMs`, and returns it with the outages beside it. */
function told(node, story, sinceMs, holds = () => true) {
  return until(`${node.name} tells ${story}`, async () => {
    const { incidents } = await node.ask("/status/history");
    const incident = incidents.find((it) => story.test(it.cause) && sinceMs < (it.outage?.to_ms ?? Infinity));
    return incident && holds(incident) ? { incident, incidents } : Promise.reject(JSON.stringify(incidents));
  });
}

/** Asks the running nodes until a promise settles, and returns each time that one took another for down. */
async function accusations(running, lasting) {
  const found = [];
  let isOver = false;
  const ended = lasting.finally(() => {
    isOver = true;
  });
  const sample = async () => {
    for (const { nodes } of await Promise.all(running.map((node) => node.ask("/status")))) {
      const accused = nodes.filter(({ node, state }) => state === "down" && running.some(({ name }) => name === node));
      found.push(...accused.map(({ node, silent_ms }) => `${nodes[0].node} misses ${node} for ${silent_ms} ms`));
    }
    return isOver;
  };
  await Promise.all([until("the fault has lasted", sample, 120_000), ended]);
  return found;
}

function untilWritesWait(node, running) {
  return until(`${node.name} says that ${running.length} nodes run, and none can write`, async () => {
    const { nodes, text } = await node.ask("/status");
    const heard = nodes.filter(({ state }) => state === "running");
    const isTrue = heard.length === running.length && heard.every((it) => it.role === "standby" || it.write_trouble);
    return isTrue || Promise.reject(text);
  });
}

for (const [name, { cause, mend, story, blocks, isSampled, isOutage = () => true }] of Object.entries(FAULTS)) {
  for (const mode of ["active-active", "active-passive"]) {
    const skip = !isSampled && !process.env.EVERVIEW_FULL && "only with --full";

    test(`${mode}: ${name} is named, and lasts as long as a client measured`, { skip }, async (context) => {
      const zones = await opened(context, mode);
      const client = clientOfAll(zones.nodes);
      context.after(() => client.stop());
      await client.untilWriting();

      const broken = await cause(zones);
      const brokenMs = Date.now();
      const running = zones.nodes.filter(({ pid }) => pid);
      const lasting = [failoverDelay(FAULT_SECONDS)];
      if (blocks) {
        await Promise.all(running.map((node) => untilWritesWait(node, running)));
        lasting.push(told(running[0], story, brokenMs));
        assert.deepEqual(await accusations(running, Promise.all(lasting)), []);
      }
      await Promise.all(lasting);
      const mendingMs = Date.now();
      await mend?.(zones, broken);
      await client.untilWriting();
      await client.stop();

      const gap = client.longestGap({ from: brokenMs, to: mendingMs });
      for (const node of running) {
        const { incident, incidents } = await told(node, story, brokenMs, ({ outage }) => !outage?.is_ongoing);
        const { outage, absences } = incident;
        const both = JSON.stringify({ gap, incidents });
        const maxMs = outage ? outage.to_ms - outage.from_ms : 0;
        context.diagnostic(`${node.name} tells ${outage?.min_ms ?? 0} to ${maxMs} ms, the client waited ${gap.ms} ms`);
        assert.equal(Boolean(outage), isOutage(mode), both);
        assert.ok((outage?.min_ms ?? 0) <= gap.ms && gap.ms - CLIENT_DELAY_MS < maxMs, both);
        if (!blocks) continue;
        const lost = zones.nodes.filter((it) => !running.includes(it)).map((it) => it.name);
        // A busy machine may really keep a node from running.
        const absent = absences.filter(({ reason }) => reason !== "frozen").map((it) => it.node);
        assert.deepEqual(absent, lost, JSON.stringify({ absences, gap }));
        assert.equal(incidents.filter(({ at_ms }) => outage.from_ms <= at_ms && at_ms < mendingMs).length, 1, both);
      }
    });
  }
}

test("a lost replica is an outage even if nobody writes", {
  skip: !process.env.EVERVIEW_FULL && "only with --full",
}, async (context) => {
  const zones = await opened(context, "active-active");
  const [node] = zones.nodes;
  const { story } = FAULTS["a lost replica"];

  await killReplica(zones);
  const brokenMs = Date.now();

  await untilWritesWait(node, zones.nodes);
  await told(node, story, brokenMs, ({ outage }) => outage.is_ongoing);
  await startReplica(zones);
  await told(node, story, brokenMs, ({ outage }) => !outage.is_ongoing);
});
