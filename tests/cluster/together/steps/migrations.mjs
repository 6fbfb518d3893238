// Migrations of the database that the bank reads as its source.

import assert from "node:assert/strict";

import { eventually } from "../patience.mjs";
import { SHARED } from "../world.mjs";

/** A renamed table is stale by itself, while the other table and the users' commands go on. */
export const renamedTable = {
  async run({ bank, devices }, dice) {
    await bank.sql("ALTER TABLE loans RENAME TO credits; INSERT INTO credits (risk) VALUES ('high'), ('low')");
    const moved = await bank.sql("UPDATE branches SET cents = cents + id RETURNING abs(cents) AS cents");
    for (const node of bank.nodes) {
      await eventually(`only the loans are stale on ${node.name}`, async () => {
        assert.ok((await bank.demand("/views/risky_loans", { node })).stale > 0);
        const { rows, stale } = await bank.demand("/views/branches", { node });
        assert.equal(stale, undefined);
        assert.ok(moved[0].cents <= Math.abs(rows[0].cents));
      });
    }
    const deposit = dice.pick(devices).send("Deposit", SHARED, { cents: 1 });
    await eventually("a deposit is accepted", () => assert.equal(deposit.outcome, "accepted"));
    await bank.sql("ALTER TABLE credits RENAME TO loans");
  },
};
