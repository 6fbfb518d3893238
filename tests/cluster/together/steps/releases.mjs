// Changes of the application.

import assert from "node:assert/strict";

import { pageOfVersion } from "../clients.mjs";
import { Device } from "../device.mjs";
import { changeVersion, releaseNext } from "../operator.mjs";
import { eventually } from "../patience.mjs";
import { EVERYBODY, SHARED } from "../world.mjs";
import { killedLeader } from "./faults.mjs";

/** Closes an account, which each change of the version then takes out of all slices or brings back. */
async function closeAccount(world) {
  await world.append(["Closed", await world.openAccount(EVERYBODY)]);
}

export const release = {
  async run(world) {
    await closeAccount(world);
    await releaseNext(world);
    await closeAccount(world);
  },
};

/** One page stays open during a release. Another has a long queue offline, which the next version's page sends. */
export const pagesOfTheVersionBefore = {
  needs: ({ hasTokenGroups }) => hasTokenGroups,
  async run(world) {
    const { bank, ledger } = world;
    const [online, offline] = [0, 1].map(() => {
      const user = { name: world.newName("guest"), teams: [EVERYBODY] };
      return new Device(ledger, {
        user,
        Client: pageOfVersion(ledger.version),
        keep: { user: user.name, folder: bank.newPath("kept") },
      });
    });
    await Promise.all([online.start(bank.nodes), offline.start(bank.nodes)]);
    assert.equal(online.client.state.outdated, undefined);
    const goOnline = offline.goOffline();
    for (let cents = 0; cents < 20; cents += 1) offline.send("Deposit", SHARED, { cents });
    await releaseNext(world);

    online.send("Deposit", SHARED, { cents: 1 });
    await eventually("the page is outdated", () => assert.deepEqual(online.client.state.outdated.views, ["accounts"]));
    assert.equal(online.client.lists.teams.isCurrent, false);
    offline.Client = pageOfVersion(ledger.version);
    await offline.reload();
    offline.send("Deposit", SHARED, { cents: 2 });
    goOnline();
    await Promise.all([online.settle(), offline.settle()]);
    await eventually("the new page is current", () => offline.client.lists.teams.isCurrent);
    for (const device of [online, offline]) device.close();
  },
};

/** A node forgets definitions whose views are not built yet, so the operator then sends them again. */
export const killDuringRelease = {
  async run(world, dice) {
    const version = world.ledger.version + 1;
    const publish = () => world.bank.demand("/app", { method: "PUT", body: world.module(version) });
    await closeAccount(world);
    await changeVersion(world, version, async () => {
      const [answer] = await Promise.all([publish(), killedLeader.run(world, dice)]);
      if (answer.version === null) await publish();
    });
  },
};

export const rollback = {
  async run(world) {
    const { bank, ledger } = world;
    const { version } = ledger;
    const { in_use } = await bank.demand("/definitions/versions");
    await closeAccount(world);
    await releaseNext(world);
    const { text } = await bank.demand(`/definitions/versions/${in_use}`);
    await changeVersion(world, version, () => bank.demand("/definitions", { method: "PUT", body: text }));
  },
};

/** An operator reads the definitions, adds a view, and puts them back. Rules, slices and reactions have to go on. */
export const editedDefinitions = {
  async run(world) {
    const { bank } = world;
    const sql = "SELECT SUM(cents) AS cents FROM accounts";
    const view = world.newName("total").replaceAll("-", "_");
    const original = JSON.parse((await bank.demand("/definitions?original=true")).text);

    // This text lacks the reactions, so the node may refuse it.
    const { text } = await bank.demand("/definitions");
    const body = `app = "${original.app}"\n${text}\n[views.${view}]\nsql = "${sql}"`;
    const answer = await bank.ask("/definitions", { method: "PUT", body });
    if (answer.status !== 202) {
      assert.match(answer.detail, /reactions/);
      original.views[view] = { sql };
      await bank.demand("/definitions", { method: "PUT", body: original });
    }
    for (const node of bank.nodes) await eventually("the view is built", () => bank.demand(`/views/${view}`, { node }));
  },
};
