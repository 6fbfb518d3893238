// Rows that an import, a release or a restore brings.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";

import { closed, FUTURE, opened, PAST, Site, TASKS } from "./site.mjs";

const linesOf = (events) => events.map((event) => `${JSON.stringify(event)}\n`).join("");
const TIMED = { r: { at: "due" } };

/** The order that is paid at the end has its own batch. */
const HEAD = linesOf([
  opened("paid", PAST),
  opened("overdue", PAST),
  opened("ahead", FUTURE),
  opened("timed-later"),
  ...Array.from({ length: 30 }, () => ({ ...closed("filler"), data: { note: "x".repeat(100_000) } })),
]);
const TAIL = linesOf([closed("paid"), opened("timed-later", PAST)]);

/** Begins an import, whose input stays open. */
async function beginImport(site, ...options) {
  const done = promisify(execFile)(process.env.EVERVIEW, ["import", "-", "--node", site.server.url, ...options]);
  await new Promise((resolve) => done.child.stdin.write(HEAD, resolve));
  await site.has("r", { pause: "a copy or an import is not complete", held: 1 });
  return { done, child: done.child };
}

test("reactions rest during an import, and then act only on the events between its own", async (context) => {
  const site = await Site.open(context);
  await site.define(TIMED);
  const { done, child } = await beginImport(site);
  await site.server.post(opened("live", PAST));
  await site.restart();
  await site.has("r", { waiting: 2, skipped: 2 });
  child.stdin.end(TAIL);

  assert.match((await done).stderr, /`r` has 2 skipped rows/);
  const { skipped_rows } = await site.has("r", { done: 1, waiting: 1, skipped: 2, pause: null });
  assert.deepEqual([site.subjects, skipped_rows.map((row) => row.subject)], [["live"], ["overdue", "timed-later"]]);
  await site.server.post(opened("timed-later", FUTURE));
  await site.has("r", { waiting: 2, skipped: 1 });
  assert.deepEqual(await site.ask("POST", "/reactions/retry?reaction=r&skipped=true"), { work: 1 });
  await site.has("r", { done: 2, skipped: 0 });
});

test("with --overdue, they wait until an interrupted import is complete", async (context) => {
  const site = await Site.open(context);
  await site.define(TIMED);
  const first = await beginImport(site, "--overdue");
  first.child.kill("SIGKILL");
  await assert.rejects(first.done);

  const second = await beginImport(site, "--overdue");
  second.child.stdin.end(TAIL);
  await second.done;

  await site.has("r", { done: 2, waiting: 1, left: 1, skipped: 0 });
  assert.deepEqual(site.subjects.sort(), ["overdue", "timed-later"]);
});

test("an import into the folder of a stopped node is history too, and its rows can be given up", async (context) => {
  const site = await Site.open(context);
  await site.define({ ...TIMED, at_once: {} });
  await site.server.kill();
  site.server.run("import", site.file("old.ndjson", HEAD + TAIL));
  await site.server.start();

  await site.has("r", { waiting: 1, skipped: 2 });
  await site.hasNotice(/`at_once` has skipped rows.*: 3/);
  await site.ask("POST", "/reactions/discard?reaction=at_once&skipped=true");
  await site.restart();
  await site.has("at_once", { skipped: 0, waiting: 0 });
  assert.deepEqual(site.requests, []);
});

const NO_TASKS = { tasks: { ...TASKS, on: { Opened: { ...TASKS.on.Opened, when: "FALSE" } } } };
for (const [loss, reactions, views] of [
  ["rows", TIMED, NO_TASKS],
  ["reaction", {}],
]) {
  test(`after the rollback of a release without the ${loss}, deadlines stand and nothing is repeated`, async (context) => {
    const site = await Site.open(context);
    await site.server.post(opened("old", FUTURE));
    await site.define(TIMED);
    await site.server.post(opened("done", PAST), opened("waiting", FUTURE));
    await site.has("r", { done: 1, waiting: 1 });
    await site.define(reactions, views);
    await site.has("r", views ? { failed: 1 } : { view: null });
    await site.server.post(opened("missed", PAST), opened("ahead", FUTURE));
    await site.restart();

    const run = await site.ask("POST", "/definitions/dry-run", site.definitions(TIMED));
    await site.define(TIMED);

    assert.deepEqual(run.reactions, [{ name: "r", scheduled: views ? 2 : 1, skipped: 1, lost: 0 }]);
    await site.has("r", { done: 1, waiting: 2, failed: 0, skipped_rows: [{ subject: "missed", due: PAST }] });
  });
}

test("a rollback that comes before the rows are counted finds those that came meanwhile", async (context) => {
  const site = await Site.open(context);
  await site.define(TIMED);
  // The rows of this work are searched first.
  await site.server.post(...Array.from({ length: 5_000 }, (_, number) => opened(`${number}`, FUTURE)));
  await site.has("r", { waiting: 5_000 });

  await site.define(TIMED, NO_TASKS);
  await site.server.post(opened("missed", PAST), opened("ahead", FUTURE));
  await site.define(TIMED);

  await site.has("r", { done: 0, waiting: 5_001, failed: 0, skipped_rows: [{ subject: "missed", due: PAST }] });
});

test("after a restore, an event has its id at another position, and another event has not", async (context) => {
  const site = await Site.open(context);
  await site.define({ r: {} });
  await site.server.post(opened("first"));
  await site.has("r", { done: 1 });
  site.server.run("backup", join(site.folder, "backup"));
  const same = opened("same");
  await site.server.post(opened("other"), same);
  await site.has("r", { done: 3 });
  await site.server.kill();
  site.server.run("restore", join(site.folder, "backup"), "--replace");
  await site.server.start();

  await site.server.post(opened("other"), closed("filler"), same);

  await site.has("r", { done: 3 });
  const ids = (subject) =>
    new Set(site.requests.filter((it) => it.body.includes(subject)).map((it) => it.headers["webhook-id"]));
  assert.deepEqual([ids("same").size, ids("other").size], [1, 2]);
});

test("with an identity, a joined row that comes and goes only changes the row", async (context) => {
  const site = await Site.open(context);
  const sql = "SELECT t.subject, t.due, o.subject AS other FROM tasks t LEFT JOIN others o ON o.subject = t.subject";
  const views = { tasks: TASKS, others: { key: "subject", on: { Came: {}, Went: { delete: true } } }, joined: { sql } };
  await site.define({ r: { view: "joined", at: "due", identity: "subject" } }, views);
  await site.server.post(opened("done", PAST), opened("waiting", FUTURE));
  const { work } = await site.has("r", { done: 1, waiting: 1 });

  for (const type of ["Came", "Went", "Came"])
    await site.server.post(...["done", "waiting"].map((it) => ({ ...closed(it), type })));
  await site.server.post(opened("waiting", PAST));

  await site.has("r", { done: 2, waiting: 0, left: 0, skipped: 0 });
  assert.deepEqual(
    [site.requests[1].headers["webhook-id"], JSON.parse(site.requests[1].body).data.other],
    [work[0].id, "waiting"],
  );
});

test("the repair of a joined row neither repeats work nor loses it", async (context) => {
  const site = await Site.open(context);
  const sql = "SELECT t.subject, t.due, o.n FROM tasks t LEFT JOIN others o ON o.subject = t.subject";
  const release = (n) =>
    site.define(
      { r: { view: "joined", at: "due" } },
      { tasks: TASKS, others: { key: "subject", on: { Came: { set: { n } } } }, joined: { sql } },
    );
  await release("data.due * 2");
  await site.server.post(opened("done", PAST), opened("waiting", FUTURE));
  const { work } = await site.has("r", { done: 1, waiting: 1 });
  await site.server.post(...["done", "waiting"].map((it) => ({ ...opened(it, "two"), type: "Came" })));

  await release("2");

  await site.has("r", { done: 1, skipped: 0, work: [{ ...work[0], row: { ...work[0].row, n: 2 } }] });
});

test("the skipped rows of a stream are posted in the order of their events", async (context) => {
  const site = await Site.open(context);
  const release = (when) =>
    site.define({ r: {} }, { tasks: { key: "id", on: { Opened: { when, set: { subject: "'a'" } } } } });
  await release("FALSE");
  const events = Array.from({ length: 12 }, () => opened("a"));
  await site.server.post(...events);
  await release("TRUE");
  await site.has("r", { skipped: 12 });

  await site.ask("POST", "/reactions/retry?reaction=r&skipped=true");

  await site.has("r", { done: 12 });
  assert.deepEqual(
    site.requests.map(({ body }) => JSON.parse(body).data.id),
    events.map(({ id }) => id),
  );
});
