// Damage to the files of a single node after a clean stop. It has to be told, and a backup has to repair it.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { check } from "../check.mjs";
import { backUp, restore, retryRestoredJobs } from "../operator.mjs";
import { eventually } from "../patience.mjs";
import { NOBODY, SHARED } from "../world.mjs";

const needs = ({ isCluster }) => !isCluster;

/** Returns the paths of the database and of its write-ahead log. */
function logFiles(bank) {
  const folder = join(bank.dataOf(bank.nodes[0]), "log");
  return readdirSync(folder)
    .filter((name) => /^log\.sqlite(-wal)?$/.test(name))
    .map((name) => join(folder, name));
}

/**
 * Appends a large event and some small ones. Returns a backup with them, and bytes of the large event as it is stored.
 * Since it may be encrypted, they are found as a long, varied stretch that an earlier backup lacks.
 */
async function appendTarget(world, dice) {
  const account = await world.openAccount(NOBODY);
  const earlier = readFileSync(await backUp(world));
  await world.append(["Deposited", account, { cents: 1, file: dice.base64(60_000) }]);
  for (const cents of [1, 2, 3]) await world.append(["Deposited", SHARED, { cents }]);
  await check(world);
  const backup = await backUp(world);
  const later = readFileSync(backup);
  const stored = logFiles(world.bank).map((file) => readFileSync(file));
  for (let end = later.length; end > 0; end -= 2_048) {
    const bytes = later.subarray(end - 2_048, end);
    // The page of a long record begins with the number of the next, which is new even if the record is old.
    const isNew = new Set(bytes).size >= 64 && !bytes.includes("\0\0\0") && !earlier.includes(bytes.subarray(4, 68));
    if (isNew && stored.some((file) => file.includes(bytes))) return { backup, bytes };
  }
  assert.fail("the event is not in the files");
}

function flipBit(bank, target, dice) {
  const offset = dice.below(target.length);
  for (const file of logFiles(bank)) {
    const bytes = readFileSync(file);
    for (let at = bytes.indexOf(target); at >= 0; at = bytes.indexOf(target)) bytes[at + offset] ^= 1;
    writeFileSync(file, bytes);
  }
}

/** Asserts that `verify` fails, and that the node does not go on as if nothing had happened. */
async function assertTold({ bank }) {
  const [node] = bank.nodes;
  await assert.rejects(bank.everview("verify", bank.dataOf(node), ...bank.keys), { code: 1 }, "verify passes");
  const refusal = await node.start().catch(({ message }) => message);
  const complaint = async () => assert.match(refusal ?? (await node.ask("/readyz")).text, /damage|lost data|restore/);
  await eventually("the node tells of the damage", complaint);
  await bank.stopNodes();
}

/** The backup has the damaged event, and only the damaged log has the later ones. */
export const flippedBit = {
  needs,
  isQuiet: true,
  async run(world, dice) {
    const { bank } = world;
    const data = bank.dataOf(bank.nodes[0]);
    const { backup, bytes } = await appendTarget(world, dice);
    for (const device of world.devices) device.send("Claim", SHARED, { name: world.newName("name") });
    await check(world);
    await bank.stopNodes();
    flipBit(bank, bytes, dice);
    await assertTold(world);
    const before = readdirSync(data);
    await restore(world, backup);
    const damaged = join(
      data,
      readdirSync(data).find((name) => /^log\.\d+$/.test(name) && !before.includes(name)),
    );
    await bank.everview("import", damaged, "--data", data, ...bank.keys);
    await bank.startNodes();
    await retryRestoredJobs(world);
  },
};

export const lostLogFile = {
  needs,
  isQuiet: true,
  async run(world, dice) {
    const { bank } = world;
    const backup = await backUp(world);
    await bank.stopNodes();
    const halve = (file) => truncateSync(file, statSync(file).size >> 1);
    const files = new Map(logFiles(bank).map((file) => [file, readFileSync(file)]));
    for (const harm of dice.shuffled([truncateSync, rmSync, halve])) {
      for (const [file, bytes] of files) {
        writeFileSync(file, bytes);
        harm(file);
      }
      await assertTold(world);
    }
    await restore(world, backup);
    await bank.startNodes();
    await retryRestoredJobs(world);
  },
};
