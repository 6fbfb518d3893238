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
    const { mark, stream, data, outcome = "accepted" } = ledger.writes.get(row.mark);
    assert.deepEqual({ ...row, outcome }, { mark, account: stream, cents: data.cents, outcome: "accepted" });
    assert.deepEqual(
      posts.filter((other) => (other.id === id) !== (other.row.mark === mark)),
      [],
    );
  }
}

export function eachResponseComesBackOnceInOrderAndWithoutTheSecret({ receiver: { posts } }, { model }) {
  const byStream = (type) => model.ofType(type).toSorted((one, other) => one.subject.localeCompare(other.subject));
  assert.deepEqual(
    byStream("Confirmed").map(({ data }) => [data.payout, data.receipt]),
    byStream("Withdrawn").map(({ data: { mark } }) => [
      mark,
      `${posts.find(({ row }) => row.mark === mark).id} by [secret]`,
    ]),
  );
}

/** Only a job that waits for an operator excuses a charge that is not booked. Nothing excuses a second charge. */
export async function chargesAreBookedOrAnOperatorIsTold({ bank, receiver: { payments } }) {
  const { reactions } = await bank.demand("/reactions");
  const failed = reactions.flatMap(({ work }) => work).filter(({ state }) => state === "failed");
  const charged = payments.charges.filter(({ key }) => !failed.some(({ id }) => id === key));
  const { rows } = await bank.demand("/views/paid?limit=1000");
  assert.deepEqual(
    rows.map(({ subject, cents }) => `${subject} ${cents}`).sort(),
    charged.map(({ invoice, cents }) => `${invoice} ${cents}`).sort(),
  );
  assert.deepEqual(
    payments.charges.filter(({ invoice }) => payments.chargesOf(invoice).length > 1),
    [],
  );
  assert.deepEqual(payments.conflicts, []);
}

export async function noWorkStaysOpen({ bank, ledger: { version } }) {
  const names = Object.keys(application({ version }).reactions);
  await eventually("all reactions are there, and idle", async () => {
    const { reactions } = await bank.demand("/reactions");
    // An erased leg leaves half a transfer, which `alarm` skips.
    const open = Object.fromEntries(
      reactions.map(({ name, work, problem, pause, skipped }) => [
        name,
        problem ?? pause ?? ((name !== "alarm" && skipped) || work),
      ]),
    );
    assert.deepEqual(open, Object.fromEntries(names.map((name) => [name, []])));
  });
}
