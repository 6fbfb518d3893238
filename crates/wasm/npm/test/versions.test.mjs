// Pages, commands and events of one version on the node of the next.

import assert from "node:assert/strict";
import { test } from "node:test";

import { inPackage, member, moduleOf, Site } from "./ledger.mjs";
import { until } from "./network.mjs";
import { statesOf, tokenOf } from "./tracker.mjs";

const CENTS = { field: "cents" };
const OUTDATED = { views: ["debts"], commands: [] };

test("an open page is outdated only by a release that changes rows which it reads, and until the rollback", async (context) => {
  const site = await Site.open(context);
  const db = await site.page();
  await db.send("Spend", "a", { euros: 5 });
  const total = db.live({ sql: "SELECT SUM(sum) AS sum FROM debts" });
  const closed = db.live({ view: "closed" });
  const inDebt = db.live({ view: "closed", where: "0 < (SELECT SUM(sum) /* it's */ FROM `debts`) AND 'a' = 'a'" });
  await until(() => total.isCurrent && inDebt.isCurrent);
  const states = statesOf(total, "sum");

  await site.release({ hasMemo: true });
  await until(() => site.network.asked.filter((line) => line === "GET /definitions").length === 2);
  await db.send("Spend", "a", { euros: 1 });
  assert.deepEqual(
    [db.connection.outdated, db.connection.problem, states],
    [undefined, undefined, ["5 current", "6 current"]],
  );

  await site.release(CENTS);
  await until(() => db.connection.outdated);
  assert.deepEqual([db.connection.outdated, total.isCurrent, closed.isCurrent], [OUTDATED, false, true]);
  assert.equal(inDebt.isCurrent, false);
  await site.release();
  await until(() => !db.connection.outdated && total.isCurrent);
});

test("a cached page knows offline that it is outdated, and a new one does not take the kept version for the node's", async (context) => {
  const site = await Site.open(context);
  const visit = async (settings) => {
    const db = await site.page(settings, { keeps: true });
    await db.query({ view: "debts" });
    const { outdated } = db.connection;
    db.close();
    return outdated;
  };
  await site.release(CENTS);
  assert.deepEqual(await visit(), OUTDATED);
  site.network.leave();

  assert.deepEqual(await visit(), OUTDATED);
  assert.equal(await visit({ field: "mills" }), undefined);
});

test("old events are upcast once, and a command from offline is converted by the new page and by the node", async (context) => {
  const site = await Site.open(context);
  const old = await site.page({}, { keeps: true });
  await old.send("Spend", "a", { euros: 50 });
  site.network.leave();
  const closed = assert.rejects(old.send("Spend", "a", { euros: 7 }), { code: "closed" });
  await until(() => old.pending[0]?.isKept);
  old.close();
  await closed;
  await site.release(CENTS);

  const db = await site.page(CENTS, { keeps: true });
  const sent = db.send("Spend", "a", { cents: 3 });
  await until(async () => (await db.query({ view: "debts" }))[0].sum === 5_703);
  assert.deepEqual(
    db.pending.map(({ type, version }) => [type, version]),
    [
      ["Spend", undefined],
      ["Spend", 2],
    ],
  );
  site.network.isAway = false;
  await sent;

  assert.deepEqual(await site.sums(), [5_703]);
  await assert.rejects(db.send("Spend", "a", { cents: 5_000 }), { message: "no more" });
  assert.equal(db.connection.outdated, undefined);
});

for (const keeps of [undefined, true]) {
  test(`a refused command stays until it has been sent again, ${keeps ? "with" : "without"} keep`, async (context) => {
    const site = await Site.open(context);
    const db = await site.page({}, { keeps });
    await site.release({ ...CENTS, converts: false });

    await assert.rejects(db.send("Spend", "a", { euros: 7 }), { code: "command-invalid" });
    assert.deepEqual(db.connection.outdated, { views: [], commands: ["Spend"] });
    await assert.rejects(db.resend(db.rejected[0].key, { euros: 8 }), { field: "cents" });
    assert.deepEqual(
      db.rejected.map(({ data }) => data),
      [{ euros: 8 }],
    );
    await site.release(CENTS);
    await Promise.all([db.resend(db.rejected[0].key), db.resend(db.rejected[0].key)]);

    assert.deepEqual([await site.sums(), db.rejected], [[800], []]);
  });
}

test("a dry run names the commands and rows that would differ, to operators, and changes nothing", async (context) => {
  const site = await Site.open(context);
  await site.ask("POST", "/commands/Spend?stream=a", '{"euros":2}');
  const dryRun = (text, token) => site.ask("POST", "/app/dry-run", text, token);
  const changes = async (text) => (await dryRun(text)).commands.map(({ type, change }) => `${type} ${change}`);

  const { commands, views } = await dryRun(moduleOf({ ...CENTS, converts: false }));
  assert.deepEqual([commands[1].reason, views[0].changed], ["`data.cents` is required now", 1]);
  assert.deepEqual(await changes(moduleOf(CENTS)), ["Close unknown", "Spend converted"]);
  assert.deepEqual(await changes(moduleOf({ hasMemo: true })), ["Close unknown"]);
  assert.deepEqual(await changes("export default {}"), ["Close refused", "Spend refused"]);
  for (const token of [member(), tokenOf("w", "writer")]) assert.equal((await dryRun(moduleOf(), token)).status, 403);
  assert.deepEqual(await site.sums(), [2]);

  const optional = moduleOf({ ...CENTS, converts: false }).replace("required: [field]", "");
  assert.deepEqual(await changes(optional), ["Close unknown", "Spend refused"]);
  await site.release(CENTS);
  assert.deepEqual(await changes(moduleOf(CENTS)), ["Close unknown"]);
  assert.deepEqual(await changes(moduleOf()), ["Close unknown", "Spend unknown", "Spend.v2 refused"]);
});

test("an old command is refused if its conversion writes a field that the schema leaves out", async (context) => {
  const site = await Site.open(context);
  const stripping = moduleOf(CENTS).replace("? { value }", "? { value: { cents: value.cents } }");
  await site.ask("PUT", "/app", stripping.replace("100 * euros", '100 * euros, meno: "x"'));

  const { code, field } = await site.ask("POST", "/commands/Spend?stream=a", '{"euros":2}');

  assert.deepEqual([code, field], ["command-invalid", "meno"]);
});

test("a command whose field the new schema lacks stays rejected, unless a transformation takes that field", async (context) => {
  const site = await Site.open(context);
  const db = await site.page();
  const release = (output) => site.ask("PUT", "/app", moduleOf().replace("? { value }", `? { value: ${output} }`));
  await release("{ euros: value.euros }");

  await assert.rejects(db.send("Spend", "a", { euros: 7, tip: 1 }), { code: "command-invalid", field: "tip" });
  assert.deepEqual([db.connection.outdated.commands, db.rejected[0].data], [["Spend"], { euros: 7, tip: 1 }]);
  await release("{ euros: value.euros + (value.tip ?? 0) }");
  await db.resend(db.rejected[0].key);

  assert.deepEqual(await site.sums(), [8]);
});

test("a kept command that is rejected is always pending or rejected, in order", async (context) => {
  const site = await Site.open(context);
  const old = await site.page({}, { keeps: true });
  await old.send("Spend", "a", { euros: 1 });
  site.network.leave();
  const streams = [..."abcdefghij"];
  const closed = Promise.allSettled(streams.map((stream) => old.send("Spend", stream, { euros: 20_000 })));
  await until(() => old.pending[9]?.isKept);
  old.close();
  await closed;
  const db = await site.page({}, { keeps: true });
  await until(() => db.pending.length === 10);
  const counts = new Set();
  db.subscribe(() => counts.add(new Set([...db.pending, ...db.rejected].map(({ key }) => key)).size));

  site.network.isAway = false;
  await until(() => db.pending.length === 0);

  assert.deepEqual([[...counts], db.rejected.map(({ stream }) => stream)], [[10], streams]);
});

test("a job sends a command from a snapshot, also with slices and upcasters", async (context) => {
  const site = await Site.open(context);
  await site.ask("POST", "/commands/Spend?stream=a", '{"euros":2}');
  await site.release(CENTS);
  const job = await site.page(CENTS, { token: tokenOf("job", "writer"), start: "snapshot" });

  await job.send("Spend", "a", { cents: 1 });

  assert.deepEqual(
    [(await job.events("a")).length, await job.query({ view: "debts" })],
    [1, [{ subject: "a", sum: 201 }]],
  );
});

test("the fields of an event tell its version only where a new event cannot be taken for an old one", async () => {
  const { marksOf } = await inPackage("app/versions.js");
  const marks = (first, second) => {
    const upcasters = { "A.v2": { to: "A", ...second }, "A.v1": { to: "A.v2", ...first } };
    return ["A.v1", "A.v2"].map((from) => {
      const { oldFields, replacements, defaults } = marksOf(upcasters, from);
      return `${oldFields}/${replacements}/${defaults}`;
    });
  };
  assert.deepEqual(marks({ default: { c: "1" } }, { rename: { a: "b" } }), ["//c", "a/b/"]);
  assert.deepEqual(marks({ default: { c: "1" } }, { compute: { a: "2 * data.a" } }), ["//", "//"]);
  assert.deepEqual(marks({ rename: { a: "b" } }, { rename: { b: "a" } }), ["//", "b/a/"]);
  assert.deepEqual(marks({ rename: { a: "b" } }, { compute: { c: "data.b", d: "data.d + data.b" } }), ["a/b,c/", "//"]);
});
