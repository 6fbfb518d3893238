// Posted batches and transfers, of which nobody may see a part.

import assert from "node:assert/strict";

import { eventually } from "../patience.mjs";
import { EVERYBODY, NOBODY } from "../world.mjs";

/** The office moves money between two accounts, and the legs reach each device in different packets. */
export const batchesOnThinLines = {
  isQuiet: true,
  async run(world, dice) {
    const accounts = [await world.openAccount(EVERYBODY), await world.openAccount(EVERYBODY)];
    const devices = [...world.devices, world.auditor];
    const networks = devices.flatMap((device) => device.networks);
    const balances = async ({ client }) => {
      const rows = await client.rows("accounts");
      return accounts.map((account) => rows.find(({ subject }) => subject === account)?.cents);
    };
    /** Returns all sums that the devices show until they have these balances. */
    const sumsUntil = async (expected) => {
      const sums = new Set();
      await eventually(`all devices have the balances ${expected}`, async () => {
        const shown = await Promise.all(devices.map(balances));
        for (const [debited, credited] of shown) sums.add(debited + credited);
        for (const found of shown) assert.deepEqual(found, expected);
      });
      return [...sums];
    };
    await sumsUntil([100, 100]);

    for (const network of networks) network.rate = 14_000;
    for (const moved of [10, 20, 30]) {
      // Compression does not shorten it.
      const memo = dice.base64(4_000);
      await world.append(["Deposited", accounts[0], { cents: -10 }], ["Deposited", accounts[1], { cents: 10, memo }]);
      assert.deepEqual(await sumsUntil([100 - moved, 100 + moved]), [200]);
    }
    // The auditor gets the legs of a command in different packets too.
    const transfer = `${world.newName("transfer")}-${dice.base64(4_000)}`;
    const sent = world.plainPage.send("Transfer", accounts[0], {
      to: await world.openAccount(NOBODY),
      cents: 5,
      transfer,
    });
    await sumsUntil([65, 130]);
    await eventually("the transfer is accepted", () => assert.equal(sent.outcome, "accepted"));
    for (const network of networks) network.rate = Infinity;
  },
};
