// Two regions keep what earlier releases have stored. RELEASED_EVERVIEW is the command of the last release.

import assert from "node:assert/strict";
import { test } from "node:test";

import { listen } from "../../crates/wasm/npm/test/network.mjs";
import { until } from "./machine.mjs";
import { BANK, command, converged, post, rowsOf, started } from "./regions/bank.mjs";
import { Regions } from "./regions.mjs";

const { RELEASED_EVERVIEW } = process.env;

const balancesOf = (nodes) => Promise.all(nodes.map(async (node) => (await rowsOf(node, "accounts"))[0].cents));

async function upgrade(regions) {
  for (const node of regions.nodes) {
    await node.kill("SIGTERM");
    node.command[0] = process.env.EVERVIEW;
    await node.start();
  }
}

test("both commands count if an earlier release has given them the same id", async (context) => {
  const regions = await started(context, 0, { isApart: true });
  const [one, two] = regions.nodes;
  await post(one, "Deposited", "account-1", "stream/account-1/1", { cents: 10 }, "2026-01-01T10:00:00Z");
  await post(two, "Deposited", "account-1", "stream/account-1/1", { cents: 20 }, "2026-01-01T10:00:01Z");

  regions.unplug(false);

  await converged(regions);
  assert.deepEqual(await balancesOf(regions.nodes), [30, 30]);
  await regions.rebuild(1).then(() => converged(regions));
  assert.deepEqual([await balancesOf(regions.nodes), (await two.ask("/conflicts")).total], [[30, 30], 1]);
});

test("an event that is posted to both regions counts once, also if its id is like a command's", async (context) => {
  const regions = await started(context, 0, { isApart: true });
  for (const [index, node] of regions.nodes.entries()) {
    await post(node, "Deposited", "account-1", "stream/account-1/1", { cents: 1 });
    await post(node, "Deposited", "account-1", "stream/account-1/2", { cents: 10 }, "2026-01-01T10:00:00Z");
    await post(node, "Deposited", "account-1", "stream/7", { cents: 100 }, `2026-01-01T10:00:0${index}Z`);
  }

  regions.unplug(false);

  await converged(regions);
  assert.deepEqual(await balancesOf(regions.nodes), [111, 111]);
});

const skip = !RELEASED_EVERVIEW && "RELEASED_EVERVIEW is not set";

test("a rebuilt region keeps an event that the last release has counted twice", { skip }, async (context) => {
  const regions = new Regions();
  context.after(() => regions.end());
  for (const cluster of regions.both) cluster.program = RELEASED_EVERVIEW;
  await regions.start(0, { app: BANK, isApart: true });
  for (const node of regions.nodes) await post(node, "Deposited", "account-1", "stream/account-1/1", { cents: 10 });
  regions.unplug(false);
  await converged(regions);
  await upgrade(regions);

  await regions.rebuild(1);

  await converged(regions);
  assert.deepEqual(await balancesOf(regions.nodes), [20, 20]);
});

test("an upgrade keeps the commands of both regions, their conflict and open jobs' ids", { skip }, async (context) => {
  const ids = new Set();
  let isUp = false;
  const [receiver, close] = await listen((asked, answer) => {
    ids.add(asked.headers["webhook-id"]);
    answer.writeHead(isUp ? 200 : 500).end();
  });
  context.after(close);
  const app = BANK.replace("deciders:", `reactions: { mail: { view: "seats", post: "${receiver}" } }, deciders:`);
  const regions = new Regions();
  context.after(() => regions.end());
  for (const cluster of regions.both) cluster.program = RELEASED_EVERVIEW;
  const options = ["--allow-webhook", receiver.slice(7), "--reactions-in", 1];
  const [one, two] = (await regions.start(0, { app, options, isApart: true })).nodes;
  await command(one, "Deposit", "account-1", { cents: 10 });
  await command(two, "Deposit", "account-1", { cents: 20 });
  await command(two, "Book", "booking-1", { seat: 1 });
  regions.unplug(false);
  await until("the webhook has failed", () => ids.size > 0);
  await converged(regions);
  assert.deepEqual(await balancesOf(regions.nodes), [30, 30]);

  await upgrade(regions);
  isUp = true;

  await until("the job is done", async () => (await one.ask("/reactions")).reactions[0].done === 1);
  await converged(regions);
  await regions.rebuild(1).then(() => converged(regions));
  assert.deepEqual([await balancesOf(regions.nodes), ids.size, (await two.ask("/conflicts")).total], [[30, 30], 1, 1]);
});
