// Reactions go on in a compacted log as if nothing had happened.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";

import { closed, FUTURE, LOST, opened, PAST, release, Site, TASKS, told } from "./site.mjs";

const old = (...events) => events.map((event) => ({ ...event, time: PAST }));
const options = () => new Blob(['{"before": "1 day", "drop": ["*"]}'], { type: "application/json" });

test("open jobs keep their ids, requests and reasons, and finished ones are not repeated", async (context) => {
  const site = await Site.open(context, ({ folder }) => {
    execFileSync(process.env.EVERVIEW, ["log-key", join(folder, "keys")], { stdio: "pipe" });
    return { options: ["--log-keys", join(folder, "keys")] };
  });
  // The reasons of a derived view are hidden after an erasure, which a compaction must not pass for.
  const views = { tasks: TASKS, all: { sql: "SELECT subject, due FROM tasks" } };
  await release(site, { views, view: "all", at: "due", attempts: 1, on_failure: undefined });
  const responses = { lost: LOST, left: LOST, refused: { status: 400, body: "no such card" } };
  site.respond = ({ body }) => responses[JSON.parse(body).data.subject] ?? {};
  await site.server.post(...old(opened("dropped", FUTURE), closed("dropped")));
  await site.server.post(
    ...old(...["done", "lost", "left", "refused"].map((it) => opened(it, PAST)), opened("later", FUTURE)),
  );
  await site.has("r", { done: 1, failed: 3, waiting: 1 });
  await site.server.post(...old(closed("left"), opened("lost", "2021-01-01T00:00:00Z")));
  await site.ask("POST", "/compactions/dry-run", options());
  const jobs = async () => (await site.has("r", { done: 1, failed: 3, skipped: 0 })).work;
  const before = await jobs();

  const { dropped_events, pending_events } = await site.ask("POST", "/compactions", options());

  assert.deepEqual([dropped_events, pending_events], [2, 1]);
  assert.match(JSON.stringify(before), /no such card/);
  const renumbered = before.map((job) => ({ ...job, position: job.position - 2 }));
  assert.deepEqual(await jobs(), renumbered);
  site.respond = () => ({});
  await site.server.post(opened("later", PAST), opened("new", PAST));
  await site.has("r", { done: 3 });
  await site.restart();
  await site.ask("POST", "/reactions/retry");
  await site.has("r", { done: 5, failed: 1 });
  const sent = (name) =>
    site.requests
      .filter((_, at) => site.subjects[at] === name)
      .map(({ headers, body }) => [headers["webhook-id"], body]);
  assert.deepEqual(sent("lost")[1], sent("lost")[0]);
  assert.equal(sent("later")[0][0], before.at(-1).id);
  assert.deepEqual([sent("done").length, (await told(site)).length], [1, 5]);
});

test("after a restore to before the compaction, reactions are paused and repeat nothing", async (context) => {
  const site = await Site.open(context);
  await site.define({ r: { at: "due", old: true } });
  await site.server.post(...old(opened("dropped", FUTURE), closed("dropped")));
  await site.server.post(opened("done", PAST), opened("later", FUTURE));
  await site.server.post(opened("lost", FUTURE));
  await site.has("r", { done: 1, waiting: 2 });
  await site.ask("POST", "/compactions", options());
  await site.server.kill();

  site.server.run("backup", join(site.folder, "backup"));
  site.server.run("restore", join(site.folder, "backup"), "--replace", "--until", "2");
  await site.server.start();

  await site.server.post(opened("new", PAST));
  await site.has("r", { done: 1, waiting: 1, failed: 1, left: 1 });
  await site.hasNotice(/paused/);
  await site.ask("POST", "/reactions/resume");
  await site.has("r", { done: 2, kinds: { restored: 1 } });
  assert.deepEqual(site.subjects, ["done", "new"]);
});
