// A visitor without a token opens the site, and follows the listed accounts.

import assert from "node:assert/strict";

import { START_PAGE } from "../bank.mjs";
import { eventually } from "../patience.mjs";

export async function visitorsSeeTheListedAccountsAndNoOthers({ bank, catalogue, ledger: { version } }, { model }) {
  const listed = model
    .accounts({ version })
    .filter(({ subject }) => model.isReader({}, subject, { version, at: Infinity }));
  const expected = listed.map(({ subject, cents }) => ({ subject, cents }));
  await eventually("the visitor has the catalogue", () => {
    assert.deepEqual([catalogue.rows, catalogue.isCurrent], [expected, true]);
  });
  for (const { url } of bank.nodes)
    assert.equal((await fetch(`${url}/views/accounts`, { method: "HEAD" })).status, 401);
}

export async function everyNodeServesTheSite({ bank }) {
  for (const { url } of bank.nodes) assert.equal(await (await fetch(`${url}/accounts/7`)).text(), START_PAGE);
}
