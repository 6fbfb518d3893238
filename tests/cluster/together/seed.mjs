// The process of one seed, which is its argument. It prints what was done, or the report of a failure.

import { planOf } from "./plan.mjs";
import { Run } from "./run.mjs";

const run = new Run(planOf(Number(process.argv[2]), process.env.EVERVIEW_STEPS?.split(",")));

// This also gets the errors that a client throws outside of any call.
process.once("uncaughtException", async (error) => {
  console.error(run.report(error));
  await run.world.bank.end().finally(() => process.exit(1));
});

console.log(await run.play());
await run.world.close();
