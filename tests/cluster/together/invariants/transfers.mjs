// A transfer has both of its legs or none, in the log and in every state that somebody sees.

import assert from "node:assert/strict";

const transfersOf = (ledger) =>
  ledger.commands.filter(({ type, outcome }) => type === "Transfer" && outcome === "accepted");

/** Returns the sum of the legs of a transfer that are erased. */
const erasedCents = ({ erased }, { stream, data }) => data.cents * (erased.has(data.to) - erased.has(stream));

export function eachTransferIsCreditedOnce({ ledger }, { model }) {
  const credits = model.ofType("Received").map(({ subject, data }) => `${data.transfer} ${subject} ${data.cents}`);
  const expected = transfersOf(ledger).filter(({ data }) => !ledger.erased.has(data.to));
  assert.deepEqual(credits.sort(), expected.map(({ data }) => `${data.transfer} ${data.to} ${data.cents}`).sort());
}

export function everySeenStateSumsToZero({ ledger, halves, receiver }) {
  assert.deepEqual(receiver.halves, []);
  for (const { transfer, cents } of halves.splice(0)) {
    const { stream, data } = ledger.transfers.get(transfer);
    // Both legs may be erased by now, one after the other.
    const lacking = cents < 0 ? data.to : stream;
    assert.ok(Math.abs(cents) === data.cents && ledger.erased.has(lacking), `${transfer} was seen with ${cents} cents`);
  }
}

/** Work for half of a transfer would end as `left` when the other half comes. */
export async function noReactionHasSeenAHalf({ bank, ledger }) {
  const { reactions } = await bank.demand("/reactions");
  const { left } = reactions.find(({ name }) => name === "alarm");
  assert.ok(left <= transfersOf(ledger).filter((transfer) => erasedCents(ledger, transfer) !== 0).length);
}
