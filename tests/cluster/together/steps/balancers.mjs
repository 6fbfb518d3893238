// The bank behind `deploy/haproxy.cfg`.

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

import { Balancer } from "../../balancer.mjs";
import { PageClient } from "../clients.mjs";
import { Device } from "../device.mjs";
import { eachClientEqualsItsSlice } from "../invariants/clients.mjs";
import { Model } from "../model.mjs";
import { eventually, PATIENCE } from "../patience.mjs";
import { EVERYBODY, SHARED } from "../world.mjs";

/** The option that the balancer's file asks for. */
const DRAIN = ["--drain", "6"];

/** The nodes and the balancer give up after a second at the earliest. A busy machine can cause that without a drain. */
const STALL_MS = 1_000;

async function restart(bank, node) {
  await node.kill("SIGTERM");
  await node.start();
  await bank.demand("/readyz", { node });
}

/** Reads and writes through the balancer until a promise has settled. Returns the requests that have failed at once. */
async function requestDuring(work, { world, balancer, page }) {
  let isOver = false;
  Promise.allSettled([work]).then(() => {
    isOver = true;
  });
  const failed = [];
  const ask = async (path, request) => {
    const sent = performance.now();
    const { status, text } = await balancer
      .ask(path, { ...request, redirect: "manual", signal: AbortSignal.timeout(PATIENCE) })
      .catch((error) => ({ text: String(error.cause ?? error) }));
    if (status < 300) return;
    if (performance.now() - sent < STALL_MS) failed.push({ path, status, text });
    // The ledger expects the event in any case.
    await world.bank.demand(path, request);
  };
  for (let turn = 0; !isOver; turn += 1) {
    await ask("/views/accounts?limit=1");
    const body = [world.event("Deposited", SHARED, { cents: 1 })];
    await ask("/events", { body, headers: { "content-type": "application/json" } });
    if (turn % 5 === 0) page.send("Deposit", SHARED, { cents: 1 });
    await pause(150);
  }
  return failed;
}

/** The leader drains and comes back. The balancer repeats nothing, so only the drain keeps requests from failing. */
export const drainBehindBalancer = {
  needs: ({ isCluster }) => isCluster,
  async run(world, dice) {
    const { bank, ledger } = world;
    const [drained, other] = dice.shuffled(bank.nodes);
    const user = { name: world.newName("user") };
    await world.append(["Joined", EVERYBODY, { user: user.name }]);
    drained.command.push(...DRAIN);
    await restart(bank, drained);
    drained.command.length -= DRAIN.length;
    if (world.setup.mode === "active-passive") await restart(bank, other);
    const balancer = await new Balancer().open(bank.newPath("balancer"), bank.nodes, { hasRetries: false });
    await balancer.untilServing(bank.nodes);
    const page = new Device(ledger, { user, Client: PageClient });
    await page.start([balancer]);

    const work = restart(bank, drained).then(() => balancer.untilServing(bank.nodes));
    const [, failed] = await Promise.all([work, requestDuring(work, { world, balancer, page })]);

    if (!/Layer[47] timeout/.test(balancer.said)) assert.deepEqual(failed, [], balancer.said);
    await page.settle();
    await eventually("the page behind the balancer has caught up", async () => {
      await eachClientEqualsItsSlice(
        { devices: [page], ledger },
        { model: new Model(await bank.log()), patience: 1_000 },
      );
    });
    page.close();
    await balancer.end();
  },
};
