// Some operations succeed, and some fields are sent, only during a failure of a cluster or a region.

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { VIEWS, Zones } from "../balancer.mjs";
import { Cluster } from "../cluster.mjs";
import { until } from "../machine.mjs";
import { Regions } from "../regions.mjs";
import { Postgres } from "../stores.mjs";

const untilStatusHas = (node, field) =>
  until(`the status has ${field}`, async () => (await node.ask("/status"))[field]);

/** Two regions have conflicts, and then get different definitions. */
async function regionsDisagree(context) {
  const regions = new Regions();
  context.after(() => regions.end());
  const { nodes } = await regions.start(0, { isApart: true });
  const [node, other] = nodes;
  await node.append("order-1", "1", { city: "Bern" });
  await other.append("order-1", "2", { city: "Graz" });
  await node.append("order-2", "3", { city: "Bern" });
  await other.append("order-2", "4", { city: "Graz" });
  regions.unplug(false);
  const { id } = await until("the conflicts are found", async () => (await node.ask("/conflicts")).conflicts[1]);
  const { text } = await other.ask("/definitions");
  await other.ask("/definitions", { method: "PUT", body: text.replace('"1"', '"2"') });
  await untilStatusHas(node, "region_difference");
  const examples = {
    // Any other body needs a command.
    "POST /conflicts/resolve": { conflict: [id], body: [{}] },
    "POST /conflicts/accept": { stream: ["order-2"] },
  };
  return { node, examples };
}

/** A node starts with a file that a request has replaced. */
async function releaseIsRolledBack(context) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  await cluster.start(new Postgres(), { count: 0, rate: 0 });
  const file = join(cluster.folder, "good.toml");
  writeFileSync(file, VIEWS);
  const first = await cluster.add("--ephemeral", "--views", file);
  await until("the file is in force", async () => (await first.ask("/definitions/versions")).in_use === 1);
  await first.ask("/definitions", { method: "PUT", body: VIEWS.replace("data.n", "data.n * 100") });
  const node = await cluster.add("--ephemeral", "--views", file);
  await untilStatusHas(node, "definitions_notice");
  return { node };
}

/** A node is cut off together with an asynchronous primary, whose replica is promoted. */
async function zoneIsLost(context) {
  const zones = new Zones();
  context.after(() => zones.end());
  const [a, b, c] = (await zones.open({ isSynchronous: false })).nodes;
  for (const link of [zones.link(a, 1), zones.link(b, 0), zones.link(c, 0), zones.store.replication]) link.unplug(true);
  zones.promote();
  await untilStatusHas(b, "unreported");
  return { node: b };
}

/** Each function causes a failure, and returns a node that reports it with the examples that fit. */
export const FAILURES = [regionsDisagree, releaseIsRolledBack, zoneIsLost];

/** The operations that report or resolve these failures. */
export const FAILURE_OPERATIONS = [
  "GET /status",
  "GET /cluster",
  "GET /conflicts",
  "POST /conflicts/resolve",
  "POST /conflicts/accept",
];
