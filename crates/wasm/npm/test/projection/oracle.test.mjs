// The rows of a projection equal a plain `reduce`: at any position, for any batches, and after rollbacks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { added, app, CARTS, open, ownWorker, reduced } from "./setup.mjs";

const SEEDS = process.env.EVERVIEW_FULL ? 40 : 2;

/** Returns a function that gives the same numbers below a bound for the same seed. */
function diceOf(seed) {
  let state = seed;
  return (bound) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % bound;
  };
}

async function checkPast(db, live, log, below) {
  const position = below(log.length + 1);
  const [then, now] = [reduced(log.slice(0, position)), reduced(log)];
  assert.deepEqual(await db.queryAt(position, CARTS), then);
  await db.seek(position);
  assert.deepEqual(live.rows, then);
  await db.seek("live");

  const { subject } = log[below(log.length)];
  const own = (rows) => rows.find(({ id }) => id === subject);
  const change = (await db.diff("carts", position)).find(({ key }) => key[0] === subject);
  const isSame = isDeepStrictEqual(own(then), own(now));
  if (change || !isSame) assert.deepEqual(change, { key: [subject], before: own(then), after: own(now) });
  const { changes } = await db.history("carts", subject, { limit: 2 });
  assert.deepEqual(changes.at(-1)?.after, own(now));
  for (const { position, before } of changes) assert.deepEqual(before, own(reduced(log.slice(0, position - 1))));
}

for (let seed = 1; seed <= SEEDS; seed += 1) {
  const isInWorker = seed % 2 === 0;
  test(`rows equal a plain reduce, with seed ${seed}${isInWorker ? " in a worker" : ""}`, async (context) => {
    const below = diceOf(seed);
    const db = await open(context, { app, worker: isInWorker && ownWorker() });
    const live = db.live(CARTS);
    const newest = db.live({ ...CARTS, orderBy: "at DESC, id", limit: 3 });
    const tally = db.live({ view: "tally" });
    const log = [];
    const next = () => ({ ...added(`c-${below(30)}`, below(1e6)), type: ["Dropped", "Seen"][below(12)] ?? "Added" });
    const addBatch = async () => {
      const batch = Array.from({ length: 1 + below(below(5) ? 10 : 700) }, next);
      log.push(...batch);
      await db.add(batch);
    };
    const check = (events) => {
      const rows = reduced(events);
      assert.deepEqual(live.rows, rows);
      assert.deepEqual(newest.rows, rows.toSorted((one, other) => other.at - one.at).slice(0, 3));
      assert.deepEqual(tally.rows, [{ carts: rows.length }]);
    };
    for (let step = 0; step < 15; step += 1) {
      await addBatch();
      check(log);
      // No event of a batch has such data, so none confirms it.
      const guess = added(`c-${below(30)}`, 1e6 + step);
      const post = async () => {
        check([...log, guess]);
        await addBatch();
        check([...log, guess]);
        throw new Error("refused");
      };
      const { subject, ...expect } = guess;
      await assert.rejects(db.send("Guess", subject, {}, { expect, post }), { message: "refused" });
      check(log);
      await checkPast(db, live, log, below);
    }
  });
}
