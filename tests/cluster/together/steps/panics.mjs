// A rule and a projector in Rust that panic.

import assert from "node:assert/strict";

import { eventually, PATIENCE } from "../patience.mjs";
import { EVERYBODY } from "../world.mjs";

/** Returns an account that the follower has, so that it predicts commands, and a function that sends one. */
async function openSplitAccount(world) {
  const [{ program }] = world.rustFollowers;
  const account = await world.openAccount(EVERYBODY);
  await eventually("the account has entered", async () => (await program.ask("/state")).text.includes(account));
  const split = async (...shares) => {
    const request = { headers: { "content-type": "application/json" }, signal: AbortSignal.timeout(PATIENCE) };
    return (await program.ask(`/split/${account}`, { ...request, body: { shares } })).text;
  };
  return { account, split };
}

async function assertPoints({ bank }, account, points) {
  for (const node of bank.nodes) {
    await eventually(`${node.name} has ${points} points`, async () => {
      const { rows } = await bank.demand("/views/bonuses", { node });
      assert.equal(rows.find(({ subject }) => subject === account).points, points);
    });
  }
}

/** The panic costs one command, on each node and in the follower's prediction. */
export const panickingRule = {
  needs: ({ hasRust }) => hasRust,
  async run(world) {
    const { account, split } = await openSplitAccount(world);
    for (const node of world.bank.nodes) {
      const { code } = await world.bank.ask(`/commands/Split?stream=${account}`, { node, body: { shares: [] } });
      assert.equal(code, "command-undecided");
    }
    assert.equal(await split(), "command-undecided");
    assert.equal(await split(4), "accepted");
    await assertPoints(world, account, 25);
  },
};

/** A command is refused. An appended event stays quarantined through all later steps, and a deposit waits behind it. */
export const panickingProjector = {
  needs: ({ hasRust }) => hasRust,
  async run(world, dice) {
    const { account, split } = await openSplitAccount(world);
    assert.equal(await split(2), "accepted");
    assert.equal(await split(0), "command-breaks-view");
    await world.append(["Divided", account, { by: 0 }], ["Deposited", account, { cents: 7 }]);
    await assertPoints(world, await world.openAccount(EVERYBODY), 100);
    await assertPoints(world, account, 50);

    const node = dice.pick(world.bank.nodes);
    await node.kill(dice.pick(["SIGTERM", "SIGKILL"]));
    await node.start();
  },
};
