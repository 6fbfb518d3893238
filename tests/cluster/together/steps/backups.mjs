// Backups and restores.

import assert from "node:assert/strict";

import { check } from "../check.mjs";
import { erase } from "../erasure.mjs";
import { backUp, releaseNext, restore, retryRestoredJobs, saveBoard } from "../operator.mjs";
import { loseCharge, repeatCharges } from "../payments.mjs";
import { EVERYBODY, NOBODY, SHARED } from "../world.mjs";

/** The log moves through a backup while commands and reactions are under way, and loses nothing. */
export const wholeRestore = {
  async run(world) {
    const { bank } = world;
    await saveBoard(world);
    const invoice = await loseCharge(world, "Invoiced");
    const [first, ...others] = bank.nodes;
    for (const node of others) await node.kill("SIGTERM");
    // After a write of its own, the first node has all that the others have written.
    await world.append(["Deposited", SHARED, { cents: 1 }]);
    await first.kill("SIGTERM");
    const { stderr } = await restore(world, await backUp(world));
    assert.match(stderr, /wait for an operator/);
    await bank.startNodes();
    const held = await retryRestoredJobs(world);
    assert.ok(held.some(({ row }) => row?.subject === invoice));
    await repeatCharges(world);
  },
};

/** An operator goes back to before a release, a board and changes of rights, which all clients have seen. */
export const restoreUntil = {
  isQuiet: true,
  async run(world) {
    const { bank, ledger, devices } = world;
    await saveBoard(world);
    const leaving = await world.openAccount(EVERYBODY);
    const entering = await world.openAccount(NOBODY);
    const position = ledger.head;
    const forget = ledger.savepoint();

    await world.append(["Moved", leaving, { team: NOBODY }], ["Moved", entering, { team: EVERYBODY }]);
    await releaseNext(world);
    await saveBoard(world);
    for (const device of devices) device.send("Deposit", entering, { cents: 1 });
    await check(world);

    const backup = await backUp(world);
    await bank.stopNodes();
    forget();
    await restore(world, backup, "--until", position);
    await bank.startNodes();
    assert.ok((await bank.demand("/reactions")).reactions.every(({ is_paused }) => is_paused));
    await bank.post("/reactions/resume", {});
    await retryRestoredJobs(world);
    for (const device of devices) device.send("Deposit", leaving, { cents: 1 });
  },
};

export const restoreFromBeforeErasure = {
  needs: ({ isEncrypted }) => isEncrypted,
  isQuiet: true,
  async run(world) {
    const account = await world.openAccount(EVERYBODY);
    await check(world);
    const backup = await backUp(world);
    const forget = world.ledger.savepoint();
    await erase(world, account);
    await check(world);
    await world.bank.stopNodes();
    forget();
    await restore(world, backup);
    await world.bank.startNodes();
    await retryRestoredJobs(world);
  },
};
