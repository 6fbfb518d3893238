// Each client has what its user may read.

import assert from "node:assert/strict";

import { PageClient } from "../clients.mjs";
import { credentialOf } from "../logins.mjs";
import { sortedBySubject } from "../model.mjs";
import { eventually, PATIENCE } from "../patience.mjs";
import { isForTeller } from "../teller.mjs";
import { SHARED } from "../world.mjs";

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

/** The groups in a token are known only to the nodes that have seen it, and the others say so. */
export async function viewAsEqualsTheSlice({ bank, devices, ledger: { version } }, { model }) {
  for (const { user } of devices) {
    for (const node of bank.nodes) {
      const { views, caveats } = await bank.demand("/application/view-as", { node, body: { user: user.name } });
      if (caveats.length > 0) continue;
      const { total } = views.find(({ view }) => view === "accounts");
      assert.equal(total, model.slice(user, version).accounts({ version }).length, user.name);
    }
  }
}

/** This fails if a list has missed a change, keeps a prediction, or has a row of a group that its user has left. */
export async function eachLiveListEqualsTheModel({ devices, ledger: { version } }, { model, patience }) {
  const richest = (rows) => [rows.toSorted((one, other) => other.cents - one.cents).slice(0, 3), rows.length];
  for (const { user, client } of devices.filter(({ client }) => client.lists)) {
    const accounts = model.slice(user, version).accounts({ version });
    const ofGroups = model.ofGroups(user, model.accounts({ version }), version);
    const teams = {};
    for (const { team, cents } of accounts) if (cents > 0) teams[team] = (teams[team] ?? 0) + cents;
    const { lists } = client;
    const compare = () => {
      for (const [name, list] of Object.entries(lists)) assert.ok(list.isCurrent, `${name} is not current`);
      for (const [name, list] of Object.entries(lists)) assert.equal(list.stale, undefined, `${name} is stale`);
      assert.deepEqual([lists.richest.rows, lists.richest.count], richest(accounts));
      assert.deepEqual(Object.fromEntries(lists.teams.rows.map(({ team, cents }) => [team, cents])), teams);
      assert.deepEqual([lists.richestOfGroups.rows, lists.richestOfGroups.count], richest(ofGroups));
    };
    await eventually(`the lists of ${user.name} equal the model`, compare, patience);
  }
}

/** This fails if a row has the state of another position, as after a rewind, an erasure or a loss of permissions. */
export async function theProjectionEqualsTheModel({ reducerPage, ledger: { version } }, { model, patience }) {
  const { user, client } = reducerPage;
  const all = model.slice(user, version).ofType("Deposited");
  const sum = (events) => events.reduce((cents, { data }) => cents + data.cents, 0);
  const rows = [...new Set(all.map(({ subject }) => subject))].sort().map((stream) => {
    const deposits = all.filter(({ subject }) => subject === stream).map(({ id, data }) => ({ id, data }));
    return { id: stream, deposits, cents: sum(deposits) };
  });
  const compare = async () => {
    assert.ok(client.statements.isCurrent, client.state.problem);
    assert.deepEqual(client.statements.rows, rows);
    assert.deepEqual([await client.rows("deposited"), client.state.reloads], [[{ cents: sum(all) }], 0]);
  };
  await eventually("the projection equals the model", compare, patience);
}

/** The digest of the nodes includes their view in Rust, which these clients lack. */
export async function theAuditorsEqualTheNodes({ bank, auditor, jsonAuditor, setup }) {
  const [ofBlocks, ofJson] = [auditor.client, jsonAuditor.client];
  if (!setup.hasRust) return await bank.agree([ofBlocks.live, ofJson.live], PATIENCE);
  await eventually("the auditors have the rows of the nodes", async () => {
    assert.equal(ofBlocks.live.position, (await bank.demand("/views")).position);
    assert.deepEqual(ofBlocks.rows("accounts"), (await bank.demand("/views/accounts")).rows);
    assert.equal(ofJson.live.digest, ofBlocks.live.digest);
  });
}

/** This page is closed during the steps. So it starts from cached tables that any step may have outdated. */
export async function aReturningAuditorEqualsTheNodes({ bank, auditor, returningKeep }) {
  const { db } = await PageClient.open(returningKeep);
  try {
    await db.follow(
      bank.nodes.map(({ url }) => url),
      { token: credentialOf({ name: "gus" }) },
    );
    await eventually("the returning auditor has the rows of the nodes", async () => {
      assert.deepEqual([db.connection.status, db.head], ["live", auditor.client.live.head]);
      assert.deepEqual(await db.query({ view: "accounts" }), (await bank.demand("/views/accounts")).rows);
    });
    const ids = (events) => events.map(({ id }) => id);
    assert.deepEqual(ids(await db.events(SHARED)), ids(auditor.client.live.streamEvents(SHARED)));
    assert.equal(db.reloads, 0);
  } finally {
    db.close();
  }
}

/** This fails if the client of a backend keeps a prediction, or an event that was lost, dropped or erased. */
export async function theTellerEqualsTheModel({ teller }, { log, model, patience }) {
  const { db } = teller;
  teller.announce();
  const compare = async () => {
    assert.equal(db.connection.status, "live", db.connection.problem);
    assert.deepEqual(sortedBySubject(await db.query({ view: "accounts" })), model.accounts({ version: 0 }));
    assert.deepEqual([db.head, db.pending], [log.filter(isForTeller).length, []]);
  };
  await eventually("the teller has the events of its backend", compare, patience);
}

/** This fails if a state, a feed or a table leaves a client with rows that were lost, dropped or erased. */
export async function theClerkEqualsTheModel({ clerk }, { model, patience }) {
  const { db } = clerk;
  clerk.announce();
  const compare = async () => {
    assert.equal(db.connection.status, "live", db.connection.problem);
    for (const view of ["accounts", "listed"])
      assert.deepEqual(sortedBySubject(await db.query({ view })), model.accounts({ version: 0 }));
  };
  await eventually("the clerk has the rows of its backend", compare, patience);
}

/** A client reloads if its sum differs from the node's, which would hide another fault. */
export function noClientHasReloaded({ devices, auditor, jsonAuditor }) {
  for (const { user, client } of [...devices, auditor, jsonAuditor])
    assert.equal(client.state.reloads, 0, `${user.name} has reloaded`);
}
