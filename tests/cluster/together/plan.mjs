// The setup and the steps of a seed.
//
// Each export of a file in `steps` is a step:
//
// | `run(world, dice)` | does it, asserts that it has really happened, and ends its faults |
// | `needs(setup)`     | returns false if it does not apply. By default, it applies        |
// | `isQuiet`          | true if no traffic may go on beside it. It may then call `check`  |

import assert from "node:assert/strict";

import { Disk, JetStream, Postgres } from "../stores.mjs";
import { Dice } from "./dice.mjs";
import * as alerts from "./steps/alerts.mjs";
import * as backups from "./steps/backups.mjs";
import * as balancers from "./steps/balancers.mjs";
import * as batches from "./steps/batches.mjs";
import * as compactions from "./steps/compactions.mjs";
import * as damage from "./steps/damage.mjs";
import * as devices from "./steps/devices.mjs";
import * as erasures from "./steps/erasures.mjs";
import * as faults from "./steps/faults.mjs";
import * as migrations from "./steps/migrations.mjs";
import * as panics from "./steps/panics.mjs";
import * as payments from "./steps/payments.mjs";
import * as people from "./steps/people.mjs";
import * as quarantine from "./steps/quarantine.mjs";
import * as reactions from "./steps/reactions.mjs";
import * as regions from "./steps/regions.mjs";
import * as releases from "./steps/releases.mjs";
import * as sharing from "./steps/sharing.mjs";

const STEPS = {
  ...backups,
  ...damage,
  ...devices,
  ...erasures,
  ...faults,
  ...panics,
  ...people,
  ...quarantine,
  ...releases,
  ...sharing,
  ...batches,
  ...reactions,
  ...alerts,
  ...payments,
  ...compactions,
  ...migrations,
  ...balancers,
  ...regions,
};

const STORES = [
  { store: "one node", isCluster: false, createStore: () => new Disk() },
  { store: "JetStream", isCluster: true, createStore: () => new JetStream({ servers: 1 }) },
  { store: "PostgreSQL", isCluster: true, createStore: () => new Postgres() },
];

/** These seeds share the steps among them. Any other has all that apply to it. */
export const QUICK_SEEDS = [0, 1, 2];

/** Any 18 seeds in a row have all stores and modes, encrypted and plain. */
function setupOf(seed) {
  return {
    seed,
    isQuick: QUICK_SEEDS.includes(seed),
    ...STORES[seed % STORES.length],
    mode: seed % 2 === 0 ? "active-passive" : "active-active",
    isEncrypted: seed % 18 < 12,
    // Not all seeds have code in Rust, since a node then skips some checks, such as that of slices.
    hasRust: (seed % 7) % 2 === 1,
    // Without these, the access file is the shortest that starts.
    hasTokenGroups: (seed % 11) % 3 === 1,
    namesUsersByEmail: (seed % 13) % 3 === 2,
    // A window forgets events in whole segments of 4,096. The longer log has a snapshot too.
    archivedEvents: seed % 5 < 3 ? 8_500 : 14_000,
  };
}

const applies = (name, seed) => STEPS[name].needs?.(setupOf(seed)) ?? true;

/** Returns the steps of a quick seed. Each step goes to the one with the fewest so far, of those to which it applies. */
function shareOf(seed) {
  const shares = QUICK_SEEDS.map(() => []);
  for (const name of Object.keys(STEPS)) {
    const able = shares.filter((_, seed) => applies(name, seed));
    assert.ok(able.length > 0, `the step ${name} applies to no quick seed`);
    able.sort((one, other) => one.length - other.length)[0].push(name);
  }
  return shares[seed];
}

/** Returns the plan of a seed. `chosen` has the names of steps in the place of its own. */
export function planOf(seed, chosen) {
  assert.ok(Number.isInteger(seed) && seed >= 0, `expected a whole number as a seed, found ${seed}`);
  const known = Object.keys(STEPS);
  for (const name of chosen ?? [])
    assert.ok(known.includes(name), `expected one of ${known.join(", ")}; found ${name}`);
  const setup = setupOf(seed);
  const names = chosen ?? new Dice(`${seed}`).shuffled(setup.isQuick ? shareOf(seed) : known);
  const traits = [
    setup.store,
    setup.isCluster && setup.mode,
    setup.isEncrypted ? "encrypted" : "plain",
    setup.hasRust && "Rust",
    setup.hasTokenGroups && "groups in tokens",
    setup.namesUsersByEmail && "users by email",
  ];
  return {
    title: `seed ${seed}: ${traits.filter(Boolean).join(", ")}`,
    setup,
    steps: names.filter((name) => applies(name, seed)).map((name) => ({ name, ...STEPS[name] })),
  };
}
