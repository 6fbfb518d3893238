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

/** A release reads a new column, and no node passes one of its values off as NULL. The next one takes it back. */
export const newColumn = {
  async run({ bank }) {
    const definitionsOf = async (node) => (await bank.demand("/definitions?original=true", { node })).text.trim();
    const release = (body) => bank.demand("/definitions", { method: "PUT", body });
    const original = await definitionsOf(bank.nodes[0]);
    const next = JSON.parse(original);
    next.tables.loans.columns.push("rate");
    next.views.free_loans = { sql: "SELECT id FROM loans WHERE rate IS NULL" };
    await bank.sql("ALTER TABLE loans ADD rate int DEFAULT 3");

    await release(next);
    for (const node of bank.nodes) {
      const free = () => bank.demand("/views/free_loans", { node });
      const { rows, stale } = await eventually("the view is built", free);
      // Only the node that reads the database can copy before a release. The others mark the rows meanwhile.
      assert.ok(rows.length === 0 || (bank.nodes.length > 1 && stale > 0), JSON.stringify({ rows, stale }));
      await eventually("the column is copied", async () => (await free()).rows.length === 0);
      await eventually("the release is in use", async () => (await definitionsOf(node)) !== original);
    }

    await release(original);
    for (const node of bank.nodes) await eventually("it is back", async () => (await definitionsOf(node)) === original);
    await bank.sql("ALTER TABLE loans DROP rate");
  },
};
