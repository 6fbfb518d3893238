// Each client has what its user may read.

import assert from "node:assert/strict";

import { sortedBySubject } from "../model.mjs";
import { eventually, PATIENCE } from "../patience.mjs";

/** This fails if a stream does not enter or leave, or if a prediction stays. */
export async function eachClientEqualsItsSlice({ devices, ledger: { version } }, { model, patience }) {
  for (const { user, client } of devices) {
    const slice = model.slice(user, version);
    const streams = [...new Set(slice.events.map(({ subject }) => subject))];
    const compare = async () => {
      assert.equal(client.state.status, "live", client.state.problem);
      assert.deepEqual(sortedBySubject(await client.rows("accounts")), slice.accounts({ version }));
      assert.deepEqual(
        await client.events(streams),
        slice.events.map(({ id, data, position }) => ({ id, data, position })),
      );
      assert.equal(client.state.head, slice.events.length);
    };
    await eventually(`the client of ${user.name} equals its slice`, compare, patience);
  }
}

export async function theAuditorEqualsTheNodes({ bank, auditor }) {
  await bank.agree([auditor.client.live], PATIENCE);
}

/** A client reloads if its sum differs from the node's, which would hide another fault. */
export function noClientHasReloaded({ devices, auditor }) {
  for (const { user, client } of [...devices, auditor])
    assert.equal(client.state.reloads, 0, `${user.name} has reloaded`);
}
