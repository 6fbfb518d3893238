// The rows of an outer join that differ only in their matches are one job.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";

import { event } from "../server.mjs";
import { closed, FUTURE, opened, PAST, Site, TASKS } from "./site.mjs";

const VIEWS = {
  tasks: TASKS,
  tags: { key: ["subject", "data.tag"], on: { Tagged: {}, Untagged: { delete: true } } },
  tagged: { sql: "SELECT t.subject, t.due, g.tag FROM tasks t LEFT JOIN tags g ON g.subject = t.subject" },
  // Neither key is among its columns, and the join is in another view.
  nested: { sql: "SELECT subject || '' AS subject, due, tag FROM tagged" },
};

const change = (type) => (subject, tag) => event(randomUUID(), type, subject, { tag });
const [tagged, untagged] = [change("Tagged"), change("Untagged")];
const rowsOf = (site) => site.requests.map(({ body }) => JSON.parse(body).data);
const postsOf = (site) => rowsOf(site).map(({ subject, tag }) => `${subject} ${tag}`);

async function open(context, reaction) {
  const site = await Site.open(context);
  await site.define({ r: { view: "nested", at: "due", ...reaction } }, VIEWS);
  return site;
}

/** Lets the tasks `done` and `waiting` gain and lose matches, and checks that each has its one job. */
async function assertOneJobEach(site, id) {
  const steps = [
    [tagged, "a"],
    [tagged, "b"],
    [untagged, "a"],
    [tagged, "c"],
    [untagged, "b"],
    [untagged, "c"],
  ];
  for (const [number, [change, tag]] of [...steps, [tagged, "z"]].entries()) {
    await site.server.post(change("done", tag), change("waiting", tag));
    if (number === 2) await site.restart();
  }
  await site.server.post(opened("waiting", PAST));

  await site.has("r", { done: 2, left: 0, skipped: 0, work: [] });
  assert.deepEqual([postsOf(site), site.requests[1].headers["webhook-id"]], [["done null", "waiting z"], id]);
}

test("matches that come and go neither repeat a job nor end it", async (context) => {
  const site = await open(context);
  await site.server.post(opened("done", PAST), opened("waiting", FUTURE));
  const { work } = await site.has("r", { done: 1, waiting: 1 });

  await assertOneJobEach(site, work[0].id);
});

const { EVERVIEW, RELEASED_EVERVIEW } = process.env;
const skip = !RELEASED_EVERVIEW && "RELEASED_EVERVIEW is not set";

test("after an upgrade, a finished job stays finished, and an open one keeps its id", { skip }, async (context) => {
  process.env.EVERVIEW = RELEASED_EVERVIEW;
  const site = await open(context).finally(() => Object.assign(process.env, { EVERVIEW }));
  await site.server.post(opened("done", PAST), opened("waiting", FUTURE));
  const { work } = await site.has("r", { done: 1, waiting: 1 });

  await site.restart();

  await assertOneJobEach(site, work[0].id);
});

test("a row with several matches is one job, also if it is old, and another each time it comes back", async (context) => {
  const site = await Site.open(context);
  await site.define({}, VIEWS);
  const tags = ["a", "b"].flatMap((tag) => [tagged("old", tag), tagged("new", tag)]);
  await site.server.post(...tags, opened("old", PAST));
  await site.define({ r: { view: "nested", at: "due", old: true } }, VIEWS);
  await site.has("r", { done: 1 });

  await site.server.post(opened("new", PAST));
  await site.has("r", { done: 2 });
  await site.server.post(closed("new"));
  await site.server.post(opened("new", PAST));
  await site.has("r", { done: 3 });
  // A schedule replaces its row within a transaction, here with other matches.
  await site.server.post(closed("new"), untagged("new", "a"), tagged("new", "c"), opened("new", FUTURE));

  await site.has("r", { done: 3, waiting: 1, left: 0, skipped: 0 });
  assert.deepEqual(site.subjects, ["old", "new", "new"]);
});

test("with its column in `identity`, each match is a job", async (context) => {
  const site = await open(context, { identity: ["subject", "tag"] });

  await site.server.post(opened("task", PAST), tagged("task", "a"));
  await site.server.post(tagged("task", "b"));

  await site.has("r", { done: 2, work: [] });
  assert.deepEqual(postsOf(site), ["task a", "task b"]);
});
