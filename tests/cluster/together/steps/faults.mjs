// Faults of nodes, stores and the receiver.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

import { eventually } from "../patience.mjs";
import { EVERYBODY, SHARED } from "../world.mjs";

const inCluster = ({ isCluster }) => isCluster;

export const killedLeader = {
  async run({ bank }, dice) {
    await pause(dice.below(300));
    const node = await bank.leader();
    await node.kill();
    await node.start();
  },
};

export const rollingRestart = {
  async run({ bank }) {
    for (const node of bank.nodes) {
      await node.kill("SIGTERM");
      await node.start();
      await bank.demand("/readyz", { node });
    }
  },
};

export const frozenLeader = {
  needs: inCluster,
  async run({ bank }, dice) {
    await pause(dice.below(300));
    const frozen = await bank.leader();
    const node = bank.nodes.find((other) => other !== frozen);
    frozen.freeze();
    const frozenAt = Date.now();
    await eventually("the other node misses it", async () =>
      (await node.ask("/cluster")).nodes.some(({ is_down }) => is_down),
    );
    await bank.leader();
    const absenceAt = async (asked) => {
      const absences = (await bank.demand("/status/history", { node: asked })).incidents.flatMap((it) => it.absences);
      return absences.find((it) => it.node === frozen.name && frozenAt < (it.back_ms ?? Infinity)) ?? false;
    };
    await eventually("the other node reports an incident", () => absenceAt(node));
    await frozen.mend();
    await eventually("both nodes tell the same absence", async () => {
      const [own, seen] = await Promise.all([frozen, node].map(absenceAt));
      assert.ok(own.back_ms);
      assert.deepEqual(own, seen);
    });
  },
};

export const crashedStore = {
  needs: inCluster,
  async run({ bank }, dice) {
    await pause(dice.below(300));
    await bank.store.kill();
    await bank.store.mend();
  },
};

export const replacedNode = {
  needs: inCluster,
  async run({ bank }, dice) {
    const node = dice.pick(bank.nodes);
    await node.kill();
    rmSync(bank.dataOf(node), { recursive: true });
    await node.start();
  },
};

export const failingDisk = {
  async run(world, dice) {
    const node = dice.pick(world.bank.nodes);
    node.fillDisk();
    dice.pick(world.devices).send("Deposit", SHARED, { cents: 1 });
    await eventually("the node is not ready", async () => (await node.ask("/readyz")).status === 503);
    // It still serves reads, so it turns requests away only if another node can do more.
    const traffic = world.bank.nodes.length > 1 ? 503 : 200;
    await eventually("a balancer is told", async () => (await node.ask("/trafficz")).status === traffic);
    await node.mend();
  },
};

/** The node is killed while a post waits for its next attempt. */
export const failingReceiver = {
  async run(world, dice) {
    const { bank, devices, receiver } = world;
    const account = await world.openAccount(EVERYBODY);
    receiver.isDown = true;
    const { mark } = dice.pick(devices).send("Withdraw", account, { cents: 1 });
    await eventually("a post has failed", () => receiver.posts.some(({ row }) => row.mark === mark));
    receiver.isDown = false;
    const { worker } = await bank.demand("/reactions");
    const node = bank.nodes.find(({ name }) => name === worker) ?? bank.nodes[0];
    await node.kill();
    await node.start();
  },
};
