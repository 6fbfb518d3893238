// Erases streams, and looks for what is left of them.

import assert from "node:assert/strict";

import { MARKS } from "./ledger.mjs";

/** Asserts that no answer of some nodes has the name or the data of some streams. */
export async function assertErased({ bank, ledger }, streams, nodes) {
  const paths = [
    "/views/accounts",
    "/views/names",
    "/views/payouts",
    `/views/accounts?at=${ledger.history.length}`,
    "/events",
  ];
  const search = async (node, path) => {
    const { text } = await bank.demand(path, { node, headers: { "accept-encoding": "identity" } });
    const marks = text.match(MARKS)?.filter((mark) => streams.includes(ledger.writes.get(mark)?.stream)) ?? [];
    const found = [...streams.filter((stream) => text.includes(stream)), ...marks];
    assert.ok(found.length === 0, `${path} of ${node.name} still has ${found}`);
  };
  await Promise.all(nodes.flatMap((node) => paths.map((path) => search(node, path))));
}

/** Erases streams in one request, and checks at once the nodes that it has reached. Returns the names of the others. */
export async function erase(world, ...streams) {
  const { bank, ledger } = world;
  for (const stream of streams) ledger.erased.set(stream, Infinity);
  let answer = await (streams.length === 1
    ? bank.ask(`/streams/${streams[0]}`, { method: "DELETE" })
    : bank.ask("/erasures", { body: { streams }, headers: { "content-type": "application/json" } }));
  if (answer.status !== 200) {
    // A transfer with an erased leg no longer sums to zero. No other view of the bank may gain a row.
    assert.deepEqual([answer.code, answer.may_change], ["erasure-widens", ["halves"]], answer.text);
    answer = await bank.post("/erasures", { streams, may_change: answer.may_change });
  }
  const { unreached } = answer;
  if (unreached.length === 0) for (const stream of streams) ledger.erased.set(stream, performance.now());
  await assertErased(
    world,
    streams,
    bank.nodes.filter(({ name }) => !unreached.includes(name)),
  );
  return unreached;
}
