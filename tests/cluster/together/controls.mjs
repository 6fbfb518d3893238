// Shows that a run tests what it claims to.

import assert from "node:assert/strict";

import { eachClientEqualsItsSlice, theTellerEqualsTheModel } from "./invariants/clients.mjs";
import { nothingIsSentWithoutARight } from "./invariants/deliveries.mjs";
import { Ledger } from "./ledger.mjs";
import { eventually } from "./patience.mjs";
import { EVERYBODY } from "./world.mjs";

/** Takes the world after its first check, and what that has observed. */
export async function checkControls(world, seen) {
  const { bank, devices, keepingPage, wiretaps } = world;
  for (const { hasSeenGzip } of wiretaps.values()) assert.ok(hasSeenGzip, "no answer was compressed");
  assert.equal(keepingPage.client.db.storage.status, "kept");

  const history = { view: "members", key: `${EVERYBODY},${devices[0].user.name}`, count: 1 };
  const path = `/inquiry?question=${encodeURIComponent(JSON.stringify({ history }))}`;
  for (const node of bank.nodes) {
    await eventually(
      "the log is longer than the window",
      async () => (await bank.demand(path, { node })).history.since > 0,
    );
  }

  // The invariants notice a leak and a missed removal: here the model has other rights than the nodes.
  const ledger = Object.assign(new Ledger(), { writes: world.ledger.writes });
  ledger.remember(seen.log.map((event) => (event.type === "Joined" ? { ...event, type: "Left" } : event)));
  assert.throws(() => nothingIsSentWithoutARight({ ledger }, seen), /was sent/);
  await assert.rejects(eachClientEqualsItsSlice(world, { model: ledger.past, patience: 100 }), /equals its slice/);
  await assert.rejects(theTellerEqualsTheModel(world, { ...seen, log: [], patience: 100 }), /events of its backend/);
}
