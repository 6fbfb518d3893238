// Long queues of commands, and what a developer learns of those that fail.

import assert from "node:assert/strict";
import { test } from "node:test";

import { member, Site } from "./ledger.mjs";
import { until } from "./network.mjs";
import { tokenOf } from "./tracker.mjs";

/** Sends commands offline, and goes online. Returns their positions, or the codes of their errors. */
async function afterOffline({ network }, db, commands) {
  network.leave();
  const all = commands.map(([stream, data]) =>
    db.send("Spend", stream, data).then(
      ({ positions }) => positions[0],
      ({ code }) => code,
    ),
  );
  await until(() => db.pending.filter(({ isKept }) => isKept || !db.storage).length === commands.length);
  network.isAway = false;
  return Promise.all(all);
}

const spending = (length, streams) => Array.from({ length }, (_, at) => [`s/${at % streams}&ä`, { euros: 1 }]);
const posts = ({ network }) => network.asked.filter((line) => line.startsWith("POST /commands"));
const assertInOrder = (positions) =>
  assert.ok(
    positions.every((it, at) => it > (positions[at - 1] ?? 0)),
    `${positions}`,
  );

test("waiting commands go out together and in order, and each is decided once", async (context) => {
  const site = await Site.open(context);
  const db = await site.page({}, { keeps: true });
  globalThis.decisions = 0;

  assertInOrder(await afterOffline(site, db, spending(300, 3)));

  assert.deepEqual([await site.sums(), globalThis.decisions, db.head, db.storage.held], [[100, 100, 100], 300, 300, 0]);
  assert.ok(posts(site).length < 40);
});

test("each command of a batch has its own outcome, also if the response is lost", async (context) => {
  const site = await Site.open(context);
  const db = await site.page();
  site.network.cuts = (line) => line === "POST /commands" && posts(site).length === 1;
  const odd = [
    ["a", { euros: 20_000 }],
    ["a", { euros: 1, memo: "throw" }],
    ["$audit", { euros: 1 }],
  ];

  const outcomes = await afterOffline(site, db, [...spending(5, 1), ...odd, ...spending(5, 1)]);

  assert.deepEqual(outcomes.splice(5, 3), ["command-rejected", "command-undecided", "name-reserved"]);
  assertInOrder(outcomes);
  assert.deepEqual(await site.sums(), [10]);
  assert.match(`${await db.ignored()}`, /the rules of `Spend` have thrown: .*the shares are missing/);
});

test("without the route of batches, commands go out one by one", async (context) => {
  const site = await Site.open(context);
  const db = await site.page();
  const refusal = '{"type":"urn:everview:problem:not-allowed","code":"not-allowed"}';
  site.network.answers = (line, response) => line === "POST /commands" && response.writeHead(403).end(refusal);

  assertInOrder(await afterOffline(site, db, spending(12, 2)));
});

test("a batch gives no more rights and no higher rate than single commands", async (context) => {
  const site = await Site.open(context, { access: "[rates]\nread = 100\nwrite = 1" });
  const batch = JSON.stringify(
    Array.from({ length: 40 }, (_, at) => ({ type: "Spend", stream: "a", key: `${at}`, data: '{"euros":1}' })),
  );
  const statuses = async (token) =>
    (await site.ask("POST", "/commands", batch, token)).responses.map(({ status }) => status);

  assert.ok((await statuses(member())).length < 20);
  for (const token of [tokenOf("v", "viewer"), tokenOf("bob"), tokenOf("w", "writer", 60, { streams: ["b"] })]) {
    assert.deepEqual(new Set(await statuses(token)), new Set([403]));
  }
  assert.equal((await site.ask("POST", "/commands", batch, "nobody")).status, 401);
  assertInOrder(await afterOffline(site, await site.page(), spending(8, 2)));
});

test("a pending command says why the page rejects it, as its stream and the rows that it reads change", async (context) => {
  const site = await Site.open(context);
  const db = await site.page();
  site.network.answers = (line) => line.startsWith("POST");
  const rejections = (expected) => until(() => db.pending.map(({ rejection }) => rejection ?? "-").join() === expected);
  for (const stream of ["a", "a", "b"]) db.send("Spend", stream, { euros: 6_000 }).catch(() => {});

  await rejections("-,no more,-");
  await db.withdraw(db.pending[0].key);
  await rejections("-,-");
  await site.ask("POST", "/commands/Spend?stream=b", '{"euros":5000}');
  await rejections("-,no more");
  await site.ask("POST", "/commands/Close?stream=all");
  await rejections("no more,no more");
  assert.deepEqual(await db.query({ view: "debts" }), [{ subject: "b", sum: 5_000 }]);
});

test("a pending command is decided again when an earlier one no longer writes the row that it has read", async (context) => {
  const site = await Site.open(context);
  const db = await site.page();
  site.network.leave();
  const commands = [
    ["Spend", "a", { euros: 1 }],
    ["Close", "all", {}],
    ["Spend", "b", { euros: 1 }],
  ];
  const sent = Promise.allSettled(commands.map((command) => db.send(...command)));
  await until(() => db.pending[2]?.rejection);
  globalThis.decisions = 0;

  await db.withdraw(db.pending[0].key);
  await until(() => db.pending.length === 2);
  assert.deepEqual([db.pending[1].rejection, globalThis.decisions], ["no more", 0]);
  await db.withdraw(db.pending[0].key);
  await until(() => db.pending.length === 1 && !db.pending[0].rejection);

  // A request that began before the withdrawals may reach the network only now.
  site.network.answers = (line, answer) => /stream=(a|all)$/.test(line) && Boolean(answer.destroy());
  site.network.isAway = false;
  assert.equal((await sent)[2].status, "fulfilled");
});
