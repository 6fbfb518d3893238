// Shows that a run tests what it claims to.

import assert from "node:assert/strict";

import { eachClientEqualsItsSlice, theClerkEqualsTheModel, theTellerEqualsTheModel } from "./invariants/clients.mjs";
import { noRowIsSentOutsideItsGroup, nothingIsSentWithoutARight } from "./invariants/deliveries.mjs";
import { eachOutcomeHasItsCause } from "./invariants/writes.mjs";
import { Ledger } from "./ledger.mjs";
import { Model } from "./model.mjs";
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
  assert.throws(() => noRowIsSentOutsideItsGroup({ ledger }, seen), /was sent the row/);
  await assert.rejects(eachClientEqualsItsSlice(world, { model: ledger.past, patience: 100 }), /equals its slice/);
  await assert.rejects(theTellerEqualsTheModel(world, { ...seen, log: [], patience: 100 }), /events of its backend/);
  await assert.rejects(theClerkEqualsTheModel(world, { model: new Model([]), patience: 100 }), /rows of its backend/);

  await checkTrespassesAreNoticed(world);
}

/** The invariants notice a trespass that succeeds, and a hidden key in a cursor. */
async function checkTrespassesAreNoticed({ bank, ledger, wiretaps }) {
  assert.ok(ledger.commands.length > 0, "nobody has trespassed");
  for (const command of ledger.commands) {
    const writes = new Map([[command.mark, { ...command, outcome: "accepted" }]]);
    const forged = Object.assign(new Ledger(), ledger, { writes });
    assert.throws(() => eachOutcomeHasItsCause({ ledger: forged }), /has no cause/);
  }

  // The staff may read the key of a vote, and here they do so on a user's line.
  const [[user, wiretap]] = wiretaps;
  const page = await wiretap.fetch(`${bank.nodes[0].url}/views/votes?limit=1`, { headers: bank.headers });
  const [row] = (await page.json()).rows;
  const deliveries = wiretap
    .drain()
    .filter(({ mark }) => mark === row.mark)
    .map((it) => ({ ...it, user }));
  assert.equal(deliveries.length, 2, "the wiretap has missed the row or the cursor");
  assert.throws(() => nothingIsSentWithoutARight({ ledger }, { deliveries }), /was sent mark-\d+-end of urn/);
}
