// Events that the views cannot fold, until the next release repairs them.

import assert from "node:assert/strict";

import { releaseNext } from "../operator.mjs";
import { eventually } from "../patience.mjs";
import { EVERYBODY } from "../world.mjs";

const isTold = ({ user, client }, words) =>
  eventually(`${user.name} is told ${words}`, () => assert.match(client.state.problem ?? "", words));

const endsAs = (command, outcome) =>
  eventually(`${command.type} is ${outcome}`, () => assert.equal(command.outcome, outcome));

/** Waits until all nodes and the pages count so many stale rows of `names`, and none of `accounts`. Only a query of those throws. */
const namesAreStale = ({ bank, devices }, stale) =>
  eventually(`${stale} names are stale`, async () => {
    for (const [view, expected] of Object.entries({ names: stale, accounts: undefined })) {
      for (const node of bank.nodes) assert.equal((await bank.demand(`/views/${view}`, { node })).stale, expected);
      for (const { client } of devices.filter(({ client }) => client.db)) {
        assert.equal((await client.db.page({ view })).stale, expected);
        const code = await client.db.query({ view }).then(
          () => undefined,
          (error) => error.code,
        );
        assert.equal(code, expected && "row-stale");
      }
    }
  });

/** A claim waits behind a quarantined event. So do its reward, and a user who wants the same name. */
export const frozenName = {
  async run(world, dice) {
    const { bank, ledger } = world;
    const account = await world.openAccount(EVERYBODY);
    // Only an append can freeze a name. A command without one would leave the view without a key.
    const nameless = world.devices[0].send("Claim", account, {});
    nameless.mayEndAs = ["command-breaks-view"];
    await endsAs(nameless, "command-breaks-view");
    await namesAreStale(world, undefined);

    const name = world.newName("name");
    await world.append([`Misdated${ledger.version}`, account, { name, day: "" }]);
    // The reward is due at the time of its claim.
    await bank.post("/events", { ...world.event("Claimed", account, { name }), time: new Date().toISOString() });

    await namesAreStale(world, 1);

    const [device, other] = dice.shuffled(world.devices);
    const claim = device.send("Claim", account, { name });
    await endsAs(other.send("Claim", account, { name: world.newName("name") }), "accepted");
    await isTold(device, /a command waits: .*stale/);
    await eventually("the reward is held", async () => {
      const { reactions } = await bank.demand("/reactions");
      assert.equal(reactions.find((reaction) => reaction.name === "reward").held, 1);
    });

    await releaseNext(world);
    await endsAs(claim, "rejected");
  },
};

/** A removal names no user, which closes the group to all its members. */
export const malformedRemoval = {
  async run(world, dice) {
    const device = dice.pick(world.devices);
    const group = world.newName("group");
    await world.append(["Joined", group, { user: device.user.name }]);
    const account = await world.openAccount(group);
    const hasAccount = async () => (await device.client.rows("accounts")).some(({ subject }) => subject === account);
    await eventually("the account has entered", hasAccount);

    await world.append([`Expelled${world.ledger.version}`, group, {}]);
    await eventually("the account has left", async () => !(await hasAccount()));
    await isTold(device, /data is closed/);
    const deposit = device.send("Deposit", account, { cents: 1 });
    await isTold(device, /a command waits: .*is closed/);

    await releaseNext(world);
    await endsAs(deposit, "accepted");
  },
};
