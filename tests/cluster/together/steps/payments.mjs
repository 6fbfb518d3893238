// Charges whose responses get lost.

import assert from "node:assert/strict";

import { chargesAreBookedOrAnOperatorIsTold } from "../invariants/reactions.mjs";
import { killWorker, releaseNext } from "../operator.mjs";
import { eventually } from "../patience.mjs";
import { loseCharge, repeatCharges } from "../payments.mjs";

export const lostCharge = {
  async run(world) {
    await loseCharge(world, "Invoiced");
    await releaseNext(world);
    await killWorker(world);
    await repeatCharges(world);
  },
};

export const forgottenKey = {
  isQuiet: true,
  async run(world) {
    const { bank, receiver } = world;
    const invoice = await loseCharge(world, "FeeRaised");
    receiver.payments.losing.clear();

    const { id } = await eventually("an operator is told", async () => {
      const { work } = (await bank.demand("/reactions")).reactions.find(({ name }) => name === "collect");
      assert.match(work[0].reason, /may have forgotten/);
      return work[0];
    });
    await chargesAreBookedOrAnOperatorIsTold(world);
    await bank.post(`/reactions/discard?work=${id}`, {});
    await world.append(["Paid", invoice, { cents: receiver.payments.charges.find(({ key }) => key === id).cents }]);
  },
};
