// Compactions with kills, while commands and webhooks are under way.

import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";

import { until } from "../../machine.mjs";
import { check } from "../check.mjs";
import { credentialOf } from "../logins.mjs";
import { eventually, PATIENCE } from "../patience.mjs";
import { loseCharge, repeatCharges } from "../payments.mjs";
import { assertEqualsTwin, startTwin } from "../twin.mjs";
import { EVERYBODY, SHARED } from "../world.mjs";

const DROP = "leaflet-*";

/** Adds streams that all users have read for a while, and replaces the rows of the table. */
async function addDroppable(world) {
  const subjects = Array.from({ length: 30 }, () => world.newName("leaflet"));
  for (const type of ["Listed", "Unlisted"]) {
    const event = (subject) => ({ id: type + subject, source: "/print", type, subject, time: new Date(0), data: {} });
    await world.bank.post("/events", subjects.map(event));
    await world.bank.sql("UPDATE branches SET cents = cents + id");
  }
}

/** Returns clients of the package in RELEASED_PACKAGE, each with the device whose rows it must have. */
async function connectReleased({ bank, auditor, plainPage }) {
  if (!process.env.RELEASED_PACKAGE) return [];
  const { connect, init } = await import(pathToFileURL(join(process.env.RELEASED_PACKAGE, "everview.js")).href);
  await init();
  const urls = bank.nodes.map(({ url }) => url);
  const open = async (device) => ({ device, live: await connect(urls, { token: credentialOf(device.user) }) });
  return Promise.all([auditor, plainPage].map(open));
}

/** Waits until a task has made a file and has gone on for a random time, or has ended. */
async function waitForMiddle(task, file, dice) {
  let hasEnded = false;
  const ended = Promise.allSettled([task]).then(() => {
    hasEnded = true;
  });
  await until(`${file} is there`, () => hasEnded || existsSync(file), PATIENCE);
  await Promise.race([ended, pause(dice.below(600))]);
}

/** Gives the test's records the positions of the new log. Only leaflets and replaced rows may be missing there. */
async function renumber({ bank, ledger, wiretaps }) {
  const mayGo = ({ subject }) => /^(leaflet-|branches\/|loans\/)/.test(subject);
  const left = (await bank.log()).filter(mayGo);
  const rows = await bank.sql(
    "SELECT 'branches/' || id AS subject FROM branches UNION SELECT 'loans/' || id FROM loans",
  );
  assert.deepEqual(...[left, rows].map((all) => all.map(({ subject }) => subject).sort()));
  ledger.compact((event) => mayGo(event) && !left.some(({ id }) => id === event.id));
  for (const wiretap of wiretaps.values()) wiretap.forgetPositions();
}

/** Runs `compact`, which gets a function that lets a user send a command. */
async function compactBesideTwin(world, compact) {
  const { bank, receiver, keepingPage, plainPage } = world;
  await addDroppable(world);
  const account = await world.openAccount(EVERYBODY);
  await check(world);
  const released = await connectReleased(world);
  receiver.isDown = true;
  await world.append(["Withdrawn", account, { cents: 1 }]);
  await eventually("the payout is refused", () => receiver.posts.some(({ row }) => row.account === account));
  await loseCharge(world, "Invoiced");
  await bank.settle();
  const twin = await startTwin(world);
  try {
    const goOnline = keepingPage.goOffline();
    keepingPage.send("Deposit", account, { cents: 2 });

    await compact(() => plainPage.send("Deposit", SHARED, { cents: 3 }));

    await bank.settle();
    await renumber(world);
    goOnline();
    await Promise.all([keepingPage.settle(), plainPage.settle()]);
    await assertEqualsTwin(world, twin);
    for (const { device, live } of released) {
      await eventually(`the released client of ${device.user.name} has its rows`, async () => {
        assert.equal(live.head, device.client.state.head);
        assert.deepEqual(live.rows("accounts").rows, (await device.client.rows("accounts")).map(Object.values));
      });
    }
  } finally {
    for (const { live } of released) live.free();
    await twin.kill();
  }
  receiver.isDown = false;
  await bank.post("/reactions/retry?reaction=notify", {});
  await repeatCharges(world);
}

export const compactionOfNode = {
  needs: ({ isCluster }) => !isCluster,
  isQuiet: true,
  run: (world, dice) =>
    compactBesideTwin(world, async (deposit) => {
      const { bank } = world;
      const [node] = bank.nodes;
      const body = { before: new Date(), drop: [DROP], archives: 1 };
      const first = node.ask("/compactions", { body, headers: { "content-type": "application/json" } });
      deposit();
      await waitForMiddle(first, join(bank.dataOf(node), "compacting"), dice);
      deposit();
      await node.kill();
      await node.start();
      await bank.settle();
      deposit();
      await bank.post("/compactions", body);
      deposit();
    }),
};

/** The log moves to a new schema or stream and back, since the other steps know it by its first name. */
export const compactionOfCluster = {
  needs: ({ isCluster }) => isCluster,
  isQuiet: true,
  run: (world, dice) =>
    compactBesideTwin(world, async (deposit) => {
      const { bank } = world;
      const { nodes, store } = bank;
      const usual = { data: bank.dataOf(nodes[0]), log: store.url(store.ports) };
      const other = { data: bank.newPath("compacted"), log: store.urlOf(world.newName("log").replaceAll("-", "_")) };
      const options = ["--before", new Date().toISOString(), "--drop", DROP, ...bank.keys];
      // The plain command cannot compare a view in Rust. The invariants do so afterwards.
      if (world.setup.hasRust) options.push("--may-change", "bonuses");
      const compact = (from, to) =>
        bank.everview("compact", from.data, "--log", from.log, "--data", to.data, "--to-log", to.log, ...options);
      deposit();
      await Promise.all(nodes.map((node) => node.kill()));
      deposit();

      const first = compact(usual, other);
      await waitForMiddle(first, join(other.data, dice.pick(["staging", "copy"])), dice);
      first.child.kill("SIGKILL");
      await first.catch((error) => assert.equal(error.signal, "SIGKILL", error));
      const isComplete = existsSync(join(other.data, "copy")) && !existsSync(join(other.data, "staging/entries"));
      if (!isComplete) await compact(usual, other);

      for (const node of nodes) rmSync(bank.dataOf(node), { recursive: true });
      await store.empty();
      await compact(other, usual);
      await bank.startNodes();
    }),
};
