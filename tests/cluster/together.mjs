// The test of everything together: a bank goes through faults and ordinary work, and its invariants hold after each step.
// CONTRIBUTING.md says how to run a seed again, and how to add a step or an invariant.

import { execFile } from "node:child_process";
import { randomInt } from "node:crypto";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { planOf, QUICK_SEEDS } from "./together/plan.mjs";

const { EVERVIEW_FULL, EVERVIEW_SEEDS, RELEASED_PACKAGE } = process.env;
const SCRIPT = fileURLToPath(new URL("together/seed.mjs", import.meta.url));

/** The number of seeds that run at a time, since they mostly wait. */
const CONCURRENCY = 3;
/** The time after which the long form begins no further seed. The last ones end about two minutes later. */
const FULL_MILLISECONDS = 18 * 60_000;

function* chooseSeeds() {
  if (EVERVIEW_SEEDS) return yield* EVERVIEW_SEEDS.split(",").map(Number);
  yield* QUICK_SEEDS;
  if (!EVERVIEW_FULL) return;
  for (let seed = randomInt(QUICK_SEEDS.length, 1_000_000); performance.now() < FULL_MILLISECONDS; seed += 1)
    yield seed;
}

// The steps of compaction add these clients by themselves, in processes that cannot report a skip.
if (!RELEASED_PACKAGE) test("released clients follow through compactions", { skip: "RELEASED_PACKAGE is not set" });

test("a bank keeps its invariants", { concurrency: CONCURRENCY }, async (context) => {
  const seeds = chooseSeeds();
  const work = async () => {
    for (const seed of seeds) {
      await context.test(planOf(seed).title, async (context) => {
        // In one process, the clients of all seeds would wait for each other.
        const { stdout } = await promisify(execFile)(process.execPath, [SCRIPT, seed], {
          signal: context.signal,
        }).catch(({ stderr, message }) => Promise.reject(new Error(stderr || message)));
        context.diagnostic(stdout.trim());
      });
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
});
