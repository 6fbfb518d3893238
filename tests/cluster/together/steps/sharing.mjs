// Accounts that other groups or all users read, and those of a single user.

import assert from "node:assert/strict";

import { eventually } from "../patience.mjs";
import { EVERYBODY, NOBODY } from "../world.mjs";

/** Some accounts of the traffic stay shared, so later steps move, close and erase streams that have readers. */
export const sharedAccounts = {
  async run(world, dice) {
    const { accounts, devices, groups } = world;
    const [listed, shared, secret] = await Promise.all([0, 1, 2].map(() => world.openAccount(NOBODY)));
    await world.append(
      ["Listed", listed, {}],
      ["Shared", shared, { team: EVERYBODY }],
      ...["*", ""].map((team) => ["Shared", secret, { team }]),
      ["Listed", dice.pick(accounts), {}],
      ...groups.map((team) => ["Shared", dice.pick(accounts), { team }]),
    );
    for (const { user, client } of devices) {
      await eventually(`${user.name} reads both accounts`, async () => {
        const rows = await client.rows("accounts");
        return [listed, shared].every((account) => rows.some(({ subject }) => subject === account));
      });
    }
    const commands = [listed, shared].map((account) => dice.pick(devices).send("Withdraw", account, { cents: 1 }));
    await eventually("readers are refused", () => {
      for (const { outcome } of commands) assert.equal(outcome, "not-allowed");
    });
    const goOnline = dice.pick(devices).goOffline();
    await world.append(["Unlisted", listed, {}], ["Unshared", shared, { team: EVERYBODY }]);
    await world.append(...[listed, shared].map((account) => ["Deposited", account, { cents: 1 }]));
    goOnline();
  },
};

/** A user shares an account with a group of theirs, and publishes it by the command that may. */
export const publishedAccount = {
  async run(world, dice) {
    const device = dice.pick(world.devices);
    const account = await world.openAccount(EVERYBODY);
    const commands = [
      device.send("Share", account, { team: EVERYBODY }),
      device.send("List", account, {}),
      device.send("Publish", account, {}),
    ];
    await eventually("all three are answered", () => commands.every(({ outcome }) => outcome !== "unanswered"));
    assert.deepEqual(
      commands.map(({ outcome }) => outcome),
      ["accepted", "not-allowed", "accepted"],
    );
  },
};

/** A purse stays with the user who opened it, whichever group its row names. */
export const ownedAccount = {
  async run(world, dice) {
    const [owner, other] = dice.shuffled(world.devices);
    const purse = world.newName("purse");
    const endsAs = (command, outcome) =>
      eventually(`${command.type} is ${outcome}`, () => assert.equal(command.outcome, outcome));
    await endsAs(owner.send("Open", purse, { team: EVERYBODY }), "accepted");
    await endsAs(other.send("Withdraw", purse, { cents: 1 }), "not-allowed");
    await world.append(["Moved", purse, { team: NOBODY }]);
    await endsAs(owner.send("Deposit", purse, { cents: 1 }), "accepted");
  },
};
