// Faults of nodes, stores and the receiver.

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
    await eventually("the other node misses it", async () =>
      (await node.ask("/cluster")).nodes.some(({ is_down }) => is_down),
    );
    await bank.leader();
    await frozen.mend();
  },
};

export const crashedStore = {
  needs: inCluster,
  async run({ bank, setup }, dice) {
    await pause(dice.below(300));
    // After SIGKILL, the other processes of PostgreSQL would go on.
    await bank.store.machines[0].kill(setup.store === "PostgreSQL" ? "SIGQUIT" : "SIGKILL");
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
