// An operator's tasks with several steps: releases, boards, backups and restores.

import { renameSync } from "node:fs";

import { eventually } from "./patience.mjs";
import { SHARED } from "./world.mjs";

/** Calls a function that publishes a version of the application, and waits until all nodes have it. */
export async function changeVersion({ bank, ledger }, version, publish) {
  const previous = ledger.releases.at(-1);
  const definitionsOf = async (node) => (await bank.demand("/definitions?original=true", { node })).text;
  const replaced = await definitionsOf(bank.nodes[0]);
  ledger.releases.push({ version, from: ledger.history.length, to: Infinity });
  await publish();
  for (const node of bank.nodes) {
    await eventually(`${node.name} has version ${version}`, async () => {
      const { rows } = await bank.demand("/views/accounts", { node });
      // The views answer a moment before the node puts their definitions, and so their rules, to use.
      const isInUse = (await definitionsOf(node)) !== replaced;
      return isInUse && rows.find(({ subject }) => subject === SHARED).edition === version;
    });
  }
  const views = await Promise.all(bank.nodes.map((node) => bank.demand("/views", { node })));
  previous.to = Math.max(...views.map(({ position }) => position));
}

export function releaseNext(world) {
  const version = world.ledger.version + 1;
  return changeVersion(world, version, () => world.bank.demand("/app", { method: "PUT", body: world.module(version) }));
}

/** Kills the node that runs the reactions, and starts it again. */
export async function killWorker({ bank }) {
  const { worker } = await bank.demand("/reactions");
  const node = bank.nodes.find(({ name }) => name === worker) ?? bank.nodes[0];
  await node.kill();
  await node.start();
}

export async function saveBoard(world) {
  const { bank, ledger } = world;
  const name = world.newName("board");
  const tiles = [{ kind: "number", measure: { view: "accounts", column: "cents" } }];
  await eventually("all nodes have the board", async () => {
    const saved = await Promise.all(bank.nodes.map((node) => bank.demand("/boards", { node })));
    const hasIt = ({ boards }) => boards[0]?.name === name;
    if (!saved.some(hasIt)) await bank.post("/boards", { version: saved[0].version, boards: [{ name, tiles }] });
    return saved.every(hasIt);
  });
  ledger.boards = [name];
}

/** Returns the path of a new backup of the first node. */
export async function backUp({ bank }) {
  const backup = bank.newPath("backup");
  await bank.everview("backup", backup, "--data", bank.dataOf(bank.nodes[0]));
  return backup;
}

/** Replaces the log of the stopped nodes by a backup. A cluster gets an empty store and empty folders for that. */
export async function restore({ bank, setup }, backup, ...options) {
  const { nodes, store, keys } = bank;
  if (!setup.isCluster)
    return bank.everview("restore", backup, "--data", bank.dataOf(nodes[0]), "--replace", ...keys, ...options);
  const old = bank.newPath("old");
  for (const node of nodes) renameSync(bank.dataOf(node), `${old}-${node.name}`);
  await store.empty();
  const secrets = setup.isEncrypted ? ["--secrets", `${old}-${nodes[0].name}/copy/subjects`] : [];
  return bank.everview("import", backup, "--log", store.url(store.ports), ...keys, ...secrets, ...options);
}

/** Lets the jobs of a restored backup run, once a new letter has overtaken them. Returns those that have waited. */
export async function retryRestoredJobs(world) {
  const { bank, receiver } = world;
  // When this job is done, the worker has also found those of the backup's last events.
  const letter = world.newName("letter");
  await world.append(["Written", letter, { due: "2020-01-01T00:00:00Z", since: 0 }]);
  await eventually("new jobs do not wait", () => receiver.letters.has(letter));
  await world.append(["Shredded", letter, {}]);
  const { reactions } = await bank.demand("/reactions?kind=restored&limit=100000");
  await bank.post("/reactions/retry?kind=restored", {});
  return reactions.flatMap(({ work }) => work);
}
