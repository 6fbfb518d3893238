// Lets the world come to rest, and checks all invariants.
//
// Each export of a file in `invariants` is one: a function that gets the world and what `observe` returns, and throws
// if it does not hold.

import assert from "node:assert/strict";

import * as access from "./invariants/access.mjs";
import * as clients from "./invariants/clients.mjs";
import * as deliveries from "./invariants/deliveries.mjs";
import * as nodes from "./invariants/nodes.mjs";
import * as reactions from "./invariants/reactions.mjs";
import * as rules from "./invariants/rules.mjs";
import * as rust from "./invariants/rust.mjs";
import * as transfers from "./invariants/transfers.mjs";
import * as visitors from "./invariants/visitors.mjs";
import * as writes from "./invariants/writes.mjs";
import { Model } from "./model.mjs";
import { eventually } from "./patience.mjs";

/** Waits until no command and no reaction is under way. Returns the `log` and its `model`. */
async function observe({ bank, devices, ledger }) {
  await bank.settle();
  await Promise.all(devices.map((device) => device.settle()));
  const seen = await eventually(
    "each claim has its reward, each payout its confirmation, and each invoice its end",
    async () => {
      await bank.settle();
      const log = await bank.log();
      const model = new Model(log);
      const rewarded = new Set(model.ofType("Rewarded").map(({ data }) => data.claim));
      assert.deepEqual(
        model.ofType("Claimed").filter(({ data }) => !rewarded.has(data.mark)),
        [],
      );
      const confirmed = new Set(model.ofType("Confirmed").map(({ data }) => data.payout));
      assert.deepEqual(
        model.ofType("Withdrawn").filter(({ data }) => !confirmed.has(data.mark)),
        [],
      );
      const settled = new Set(["Paid", "Declined"].flatMap((type) => model.ofType(type)).map(({ subject }) => subject));
      assert.deepEqual(
        model.ofType("Invoiced").filter(({ subject }) => !settled.has(subject)),
        [],
      );
      return { log, model };
    },
  );
  await bank.settle();
  ledger.remember(seen.log);
  return seen;
}

async function assertAll(invariants, world, seen) {
  for (const [name, invariant] of Object.entries(invariants)) {
    try {
      await invariant(world, seen);
    } catch (cause) {
      throw new Error(`the invariant ${name} does not hold`, { cause });
    }
  }
}

/** Throws for the first invariant that does not hold. Returns what it has observed. */
export async function check(world) {
  const seen = await observe(world);
  await assertAll(
    { ...writes, ...rules, ...reactions, ...nodes, ...clients, ...rust, ...transfers, ...visitors, ...access },
    world,
    seen,
  );
  // Only now is it certain that the clients have got everything.
  const sent = [...world.wiretaps].flatMap(([user, wiretap]) => wiretap.drain().map((it) => ({ ...it, user })));
  seen.deliveries = sent.filter(({ mark }) => mark);
  seen.sentRows = sent.filter(({ account }) => account);
  await assertAll(deliveries, world, seen);
  return seen;
}
