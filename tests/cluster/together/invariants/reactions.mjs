// Each piece of work is done once.

import assert from "node:assert/strict";

import { application } from "../app.mjs";
import { eventually } from "../patience.mjs";

export function eachClaimIsRewardedOnce(_, { model }) {
  const rewards = model.ofType("Rewarded").map((it) => `${it.data.claim} ${it.subject} ${it.everviewuser}`);
  const claims = model.ofType("Claimed").map((it) => `${it.data.mark} ${it.subject} $reaction`);
  assert.deepEqual(rewards.sort(), claims.sort());
}

/** A post may be repeated, but only under its id. */
export async function eachPayoutIsPostedUnderOneId({ ledger, receiver: { posts } }, { model }) {
  for (const { data } of model.ofType("Withdrawn")) {
    await eventually(`${data.mark} is posted`, () =>
      posts.some(({ row, isAccepted }) => isAccepted && row.mark === data.mark),
    );
  }
  for (const { id, row } of posts) {
    const { mark, stream, data, outcome } = ledger.writes.get(row.mark);
    assert.deepEqual({ ...row, outcome }, { mark, account: stream, cents: data.cents, outcome: "accepted" });
    assert.deepEqual(
      posts.filter((other) => (other.id === id) !== (other.row.mark === mark)),
      [],
    );
  }
}

export async function noWorkStaysOpen({ bank, ledger: { version } }) {
  const names = Object.keys(application({ version }).reactions);
  await eventually("all reactions are there, and idle", async () => {
    const { reactions } = await bank.demand("/reactions");
    const open = Object.fromEntries(reactions.map(({ name, work, problem }) => [name, problem ?? work]));
    assert.deepEqual(open, Object.fromEntries(names.map((name) => [name, []])));
  });
}
