// The messages that the nodes have sent to users since the last check.

import assert from "node:assert/strict";

export function nothingIsSentWithoutARight({ ledger }, { deliveries }) {
  const written = ledger.past.events.filter(({ data }) => data.mark);
  for (const { user, mark, address, asked, last, ...heartbeats } of deliveries) {
    assert.ok(ledger.writes.has(mark), `${user.name} was sent ${mark}, which a restore has removed`);
    const { stream, after } = ledger.writes.get(mark);
    const unwritten = written.find(({ data }) => last < ledger.writes.get(data.mark).time)?.position ?? Infinity;
    const from = Math.max(heartbeats.from, ledger.past.positionOf(mark) ?? after);
    const to = Math.min(heartbeats.to, unwritten - 1);
    const sent = `${user.name} was sent ${mark} of ${stream} by ${address}`;
    assert.ok(ledger.wasEver(true, { user, stream, from, to }), `${sent}, between ${from} and ${to}`);
    assert.ok(asked < (ledger.erased.get(stream) ?? Infinity), `${sent}, after its erasure`);
  }
}
