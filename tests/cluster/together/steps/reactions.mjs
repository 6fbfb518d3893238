// Rows that are no news, and pauses that have to outlast the node that does the work.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";

import { killWorker, releaseNext } from "../operator.mjs";
import { eventually } from "../patience.mjs";

const PAST = "2020-01-01T00:00:00Z";
const FUTURE = "2999-01-01T00:00:00Z";

function mailHas({ bank }, expected) {
  return eventually(`the reaction has ${JSON.stringify(expected)}`, async () => {
    const mail = (await bank.demand("/reactions")).reactions.find(({ name }) => name === "mail");
    assert.deepEqual(mail, { ...mail, ...expected });
    return mail;
  });
}

/** `bring` gets an overdue letter and one that is not, as streams with their times. */
async function skipOverdueLetter(world, bring) {
  const overdue = world.newName("letter");
  const ahead = world.newName("letter");
  await bring(Object.entries({ [overdue]: PAST, [ahead]: FUTURE }));
  await killWorker(world);

  await mailHas(world, { skipped: 1, waiting: 1, pause: null });
  assert.ok(!world.receiver.letters.has(overdue));
  await world.bank.post("/reactions/retry?reaction=mail&skipped=true", {});
  await eventually("the letter is sent", () => world.receiver.letters.has(overdue));
  await world.append(["Shredded", overdue, {}], ["Shredded", ahead, {}]);
}

export const importedHistory = {
  run(world, dice) {
    const { bank, setup } = world;
    return skipOverdueLetter(world, (letters) => {
      const file = bank.newPath("letters.json");
      const events = letters.map(([subject, due]) => ({
        ...world.event("Written", subject, { due, since: 0 }),
        everviewuser: "root",
      }));
      writeFileSync(file, JSON.stringify(events));
      const targets = bank.nodes.map(({ url }) => ["--node", url]);
      if (setup.isCluster) targets.push(["--log", bank.store.url(bank.store.ports), ...bank.keys]);
      return bank.everview("import", file, ...dice.shuffled(targets)[0]);
    });
  },
};

export const releaseThatFindsRows = {
  run: (world) =>
    skipOverdueLetter(world, async (letters) => {
      const since = world.ledger.version + 1;
      await world.append(...letters.map(([subject, due]) => ["Written", subject, { due, since }]));
      await releaseNext(world);
    }),
};

export const pausesAcrossKill = {
  async run(world) {
    const { bank, receiver } = world;
    const letters = [world.newName("letter"), world.newName("letter")];
    receiver.letterStatus = 429;
    await world.append(["Written", letters[0], { due: PAST, since: 0 }]);
    await mailHas(world, { retrying: 1 });
    receiver.letterStatus = 204;
    await bank.post("/reactions/pause?reaction=notify", {});
    await killWorker(world);
    const account = await world.openAccount(world.groups[0]);
    await world.append(["Withdrawn", account, { cents: 1 }], ["Withdrawn", account, { cents: 2 }]);
    await world.append(["Listed", account, {}], ["Written", letters[1], { due: PAST, since: 0 }]);

    // The killed node may have read the source too, which is the reason given until that has caught up.
    await eventually("the receiver's pause holds", async () => {
      assert.match((await mailHas(world, { retrying: 1, waiting: 1 })).pause, /429/);
    });
    assert.ok(receiver.posts.every(({ row }) => row.account !== account));
    await bank.post("/reactions/resume", {});
    await eventually("the letters are sent", () => letters.every((letter) => receiver.letters.has(letter)));
    await world.append(["Unlisted", account, {}], ...letters.map((letter) => ["Shredded", letter, {}]));
  },
};
