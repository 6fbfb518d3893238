// The schemas of events in `tsc`, in the build and on the node of `everview/testing`.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { EVERVIEW, Project } from "./project.mjs";

const APP = readFileSync(join(import.meta.dirname, "consumer/events.ts"), "utf8");
const BUILD = [EVERVIEW, "build", "app.ts"];
const TSC =
  "node_modules/typescript/bin/tsc --noEmit --strict --target es2022 --module preserve --skipLibCheck app.ts".split(
    " ",
  );

function changed(right, wrong) {
  assert.ok(APP.includes(right), right);
  return APP.replace(right, wrong);
}

const withoutSchemas = (text) => text.replace(/events: \{.*?\n {2}\},/s, "");

test("schemas type deciders and rows", (context) => {
  const project = new Project(context);
  project.write("app.ts", APP);
  assert.equal(project.run(TSC), "");
  for (const mistake of [
    ['type: "Dropped"', 'type: "Droped"'],
    ["{ cents, by:", "{ cents, bye:"],
    ["{ cents, by:", '{ cents, meno: "", by:'],
    ['type: "Dropped",', 'type: "Dropped", straem: "a",'],
    ['text: "gone"', 'txet: "gone"'],
    ["sum + data.cents", "sum + data.cent"],
    ['=== "Spent"', '=== "Spend"'],
  ]) {
    project.write("app.ts", changed(...mistake));
    project.run(TSC, 2);
  }
});

test("the build fails for misspelt names, as far as it can tell without schemas", (context) => {
  const project = new Project(context);
  project.write("app.ts", APP);
  assert.equal(project.run(BUILD), "The application is in app.js\n");
  for (const [right, wrong, told, needsNoSchemas] of [
    ["Dropped: { delete", "Droped: { delete", /on.Droped: expected one of the events/],
    ['"data.memo"', '"data.meno"', /views.debts.on.Spent.set.memo: the event has no field `data.meno`/],
    ['key: "data.by"', 'key: "data.who"', /no field `data.who`/],
    ['type: "Dropped"', 'type: "Droped"', /writes `Droped`/],
    ["AVG(cents)", "AVG(cent)", /no column `cent`/, true],
    ["Drop: v.object", "Undo: v.null(), Drop: v.object", /`Undo` has no decider/, true],
    ["events: {", 'upcasters: { "Spent.v1": { to: "Spent", rename: { note: "meno" } } }, events: {', /v1: .*`meno`/],
    ["> 50", "> Math.random()", /`Spend` uses `Math.random`/, true],
    ["export default", "crypto.randomUUID();\nexport default", /app.ts:\d+: a node cannot load the module: .*crypto/],
  ]) {
    project.write("app.ts", changed(right, wrong));
    assert.match(project.run(BUILD, 1), told);
    if (!needsNoSchemas) continue;
    project.write("app.ts", withoutSchemas(changed(right, wrong)));
    assert.match(project.run(BUILD, 1), told);
  }
  project.write("app.ts", withoutSchemas(changed("Dropped: { delete", "Droped: { delete")));
  assert.match(project.run(BUILD), /no view reads `Dropped`/);
});

test("the build takes code that only looks like a mistake, and warns of an upcaster that skips events", (context) => {
  const project = new Project(context);
  const own =
    '> (() => { const fetch = (it) => it.data; const limit = { type: "limit", data: 50 }; return fetch(limit); })()';
  project.write("app.ts", changed("> 50", own));
  assert.equal(project.run(BUILD), "The application is in app.js\n");

  const upcaster = '{ to: "Spent", rename: { note: "memo" }, compute: { by: "subject" } }';
  project.write("app.ts", changed("events: {", `upcasters: { "Spent.v1": ${upcaster} }, events: {`));
  assert.match(project.run(BUILD), /computes nothing for old events without note/);
});

test("a test has users, claims and the exceptions of rules, and no misspelt event is stored", async (context) => {
  const project = new Project(context);
  project.write("app.ts", APP);
  const { TestApp } = await import(pathToFileURL(join(project.folder, "node_modules/everview/testing.js")));
  const app = await TestApp.open(join(project.folder, "app.ts"), {
    users: { ann: { claims: { nick: "a" } }, vic: { role: "viewer" } },
  });
  context.after(() => app.close());
  const spend = (user, more) => app.as(user).send("Spend", "flat", { cents: 5, more });

  assert.deepEqual(await spend("ann"), [{ type: "Spent", stream: "flat", data: { cents: 5, by: "a" } }]);
  await assert.rejects(spend("vic"), { code: "not-allowed" });
  await assert.rejects(spend("ann", { meno: "x" }), /app.ts:\d+.*`Spent` has no field `meno`/);
  await assert.rejects(spend("ann", { memo: 1 }), /`Spent` is invalid: field `memo`/);
  await assert.rejects(app.given({ type: "Setled", stream: "flat" }), /found `Setled`/);
  await assert.rejects(spend("ann", { memo: () => 1 }), { code: "argument-invalid", field: "more.memo" });
  await assert.rejects(app.given({ type: "Settled", stream: "flat", data: { cents: Symbol() } }), /cents`/);
  await app.advance({ hours: 36 });
  await app.given({ type: "Settled", stream: "flat", data: { cents: 2 } });
  const [{ cents, settled_at }] = await app.rows("debts");
  assert.deepEqual([cents, settled_at], [3, "2026-01-02T12:00:00.000Z"]);
});

test("tables have typed rows, and a test fills them without a database", async (context) => {
  const project = new Project(context);
  const text = `import { defineApp } from "everview/app";
    export default defineApp({
      tables: { issues: { key: "id", columns: ["owner"] } },
      events: {},
      views: { edits: { key: "subject", on: { "issues.updated": { set: { last: "data.owner" } } } } },
      slices: { streams: "SELECT 'issues/' || id AS stream, owner FROM issues", members: "SELECT owner AS person, owner FROM issues" },
      reactions: { tell: { view: "issues", stream: "owner", post: "https://hooks.example/" } },
    });
    export const estimate = (db: import("everview").Everview<{ views: object; commands: { Like: object } }>) =>
      db.send("Estimate", "issues/1", {}, { expect: [{ type: "issues.updated" }], post: async () => {} });`;
  project.write("app.ts", text.replace('stream: "owner"', 'stream: "onwer"'));
  project.run(TSC, 2);
  project.write("app.ts", text);
  assert.equal(project.run(TSC), "");
  const { TestApp } = await import(pathToFileURL(join(project.folder, "node_modules/everview/testing.js")));
  const app = await TestApp.open(join(project.folder, "app.ts"));
  context.after(() => app.close());

  await app.given(
    ...["ann", "bob"].map((owner, id) => ({ type: "issues.inserted", stream: `issues/${id}`, data: { id, owner } })),
  );
  assert.deepEqual(await app.as("bob").rows("issues"), [{ id: 1, owner: "bob" }]);
});

test("a given event that a view cannot apply causes one warning with the reason", async (context) => {
  const project = new Project(context);
  const views = { sums: { key: "subject", on: { Paid: { add: { cents: "data.cents" } } } } };
  project.write("app.ts", `export default ${JSON.stringify({ views })};`);
  const { TestApp } = await import(pathToFileURL(join(project.folder, "node_modules/everview/testing.js")));
  const app = await TestApp.open(join(project.folder, "app.ts"));
  context.after(() => app.close());
  const warn = context.mock.method(console, "warn", () => {});

  for (const cents of [1, "2 EUR", 3]) await app.given({ type: "Paid", stream: `for ${cents}`, data: { cents } });

  assert.equal(warn.mock.callCount(), 1);
  assert.match(warn.mock.calls[0].arguments[0], /`sums` cannot apply event \d+: on.Paid.add.cents: .* found text/);
});
