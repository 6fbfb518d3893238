// The view in Rust on the nodes, and the followers in Rust.

import assert from "node:assert/strict";

import { sortedBySubject } from "../model.mjs";
import { eventually } from "../patience.mjs";

const known = (rows) => sortedBySubject(rows.filter(({ subject }) => !subject.startsWith("$erased")));

function assertBonuses({ rows, stale = 0 }, model) {
  const expected = model.bonuses();
  assert.deepEqual(known(rows), expected.rows);
  assert.equal(stale, expected.stale);
}

export async function theRustViewEqualsTheModel({ bank, setup }, { model }) {
  if (!setup.hasRust) return;
  for (const node of bank.nodes) assertBonuses(await bank.demand("/views/bonuses", { node }), model);
}

export async function eachRustFollowerEqualsTheModel({ bank, rustFollowers, ledger: { version } }, { model }) {
  for (const { user, program } of rustFollowers) {
    const hasWholeLog = user.role === "viewer";
    const expected = hasWholeLog ? model : model.slice(user, version);
    await eventually(`the Rust follower of ${user.name} equals the model`, async () => {
      const state = await program.ask("/state");
      assert.ok(state.isLive, state.connection ?? state.text);
      assert.deepEqual(known(state.accounts), expected.accounts({ version }));
      assertBonuses(state.bonuses, expected);
      if (hasWholeLog) assert.equal(state.digest, (await bank.demand("/views")).digest);
      else assert.equal(state.position, expected.events.length);
    });
  }
}
