// The messages that the nodes have sent to users since the last check.

import assert from "node:assert/strict";

/** Returns a function from a time to the last position that any node may have had then. */
function headsOf(ledger) {
  const written = ledger.past.events.filter(({ data }) => data.mark);
  return (time) => (written.find(({ data }) => time < ledger.writes.get(data.mark).time)?.position ?? Infinity) - 1;
}

export function nothingIsSentWithoutARight({ ledger }, { deliveries }) {
  const headAt = headsOf(ledger);
  for (const { user, mark, address, asked, last, ...heartbeats } of deliveries) {
    assert.ok(ledger.writes.has(mark), `${user.name} was sent ${mark}, which a restore has removed`);
    const { stream, after } = ledger.writes.get(mark);
    const from = Math.max(heartbeats.from, ledger.past.positionOf(mark) ?? after);
    const to = Math.min(heartbeats.to, headAt(last));
    const sent = `${user.name} was sent ${mark} of ${stream} by ${address}`;
    assert.ok(ledger.wasEver(true, { user, stream, from, to }), `${sent}, between ${from} and ${to}`);
    assert.ok(asked < (ledger.erased.get(stream) ?? Infinity), `${sent}, after its erasure`);
  }
}

/** A row needs its group. The right to read its stream is not enough. */
export function noRowIsSentOutsideItsGroup({ ledger }, { sentRows }) {
  const { past, erased } = ledger;
  const headAt = headsOf(ledger);
  for (const { user, account, address, asked, last, from } of sentRows) {
    const sent = `${user.name} was sent the row of ${account} by ${address}`;
    const hasGroup = (moment) => past.hasGroup(user, past.account(account, moment.at)?.team, moment);
    assert.ok(ledger.heldEver({ from, to: Math.max(from, headAt(last)) }, hasGroup), `${sent}, after ${from}`);
    assert.ok(asked < (erased.get(account) ?? Infinity), `${sent}, after its erasure`);
  }
}
