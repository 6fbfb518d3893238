// What a user reads from the nodes without a client. The wiretap searches the keys and cursors of these responses.

import assert from "node:assert/strict";

import { headersOf } from "../logins.mjs";
import { PATIENCE } from "../patience.mjs";

const sorted = (rows) => rows.map((row) => JSON.stringify(Object.entries(row).sort())).sort();

/** Each check takes another user. */
let turn = 0;

/** Reads the pages from the nodes in turn, so each has to take the cursors of the others. */
async function readPages(bank, path, headers) {
  const rows = [];
  let next;
  do {
    const page = await bank.demand(next ? `${path}&cursor=${next}` : path, { headers });
    rows.push(...page.rows);
    next = page.next;
  } while (next);
  return rows;
}

/** Returns the changes with which a subscription begins, and its columns. */
async function readFirstMessage(address, headers) {
  const response = await fetch(address, { headers, signal: AbortSignal.timeout(PATIENCE) });
  let text = "";
  for await (const piece of response.body.pipeThrough(new TextDecoderStream())) {
    text += piece;
    const message = text.match(/^event: ?changes\n(?:.+\n)*?data: ?(.*)\n/m);
    if (message) return JSON.parse(message[1]);
  }
  assert.fail(`${address} has ended with ${text}`);
}

export async function pagesAndKeysHaveTheRowsOfTheUsersGroups({ bank, devices, ledger: { version } }, { model }) {
  const { user } = devices[turn++ % devices.length];
  const headers = headersOf(user);
  for (const [view, all] of Object.entries({ accounts: model.accounts({ version }), ballots: model.ballots() })) {
    const expected = sorted(model.ofGroups(user, all, version));
    const pages = await readPages(bank, `/views/${view}?limit=${Math.ceil(expected.length / 3)}`, headers);
    assert.deepEqual(sorted(pages), expected, `the pages of ${view} for ${user.name}`);

    const { columns, changes } = await readFirstMessage(`${bank.nodes.at(-1).url}/views/${view}/changes`, headers);
    const byKey = new Map(changes.map(({ key, after }) => [JSON.stringify(key), after]));
    const rows = [...byKey.values()].map((row) => Object.fromEntries(columns.map((name, at) => [name, row[at]])));
    assert.deepEqual(sorted(rows), expected, `the keys of ${view} for ${user.name}`);
  }
}
