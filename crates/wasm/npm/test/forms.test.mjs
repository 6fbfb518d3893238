// `send` tells a form about all problems of its data, and when the page has accepted the command.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { Everview, inPackage, member, Site } from "./ledger.mjs";
import { until } from "./network.mjs";
import { EVERVIEW, Project } from "./project.mjs";

const { isCommandInvalid } = await inPackage("everview.node.js");

const APP = `import * as v from "valibot";
  export default {
    views: { posts: { key: "subject", on: { Posted: {} } } },
    slices: { owned: ["*"] },
    commands: { Post: v.object({ title: v.string("no title"), tags: v.array(v.string("no tag")) }) },
    deciders: [{
      source: "/forum",
      initial: () => false,
      evolve: () => true,
      decide: { Post: (exists) => (exists ? { rejected: "it exists" } : [{ type: "Posted" }]) },
    }],
  };`;

async function open(context) {
  const pages = [];
  context.after(() => pages.map((db) => db.close()));
  const project = new Project(context);
  project.write("app.mjs", APP);
  project.run([EVERVIEW, "build", "app.mjs"]);
  const load = (file) => import(pathToFileURL(join(project.folder, file)));
  const site = await Site.open(context);
  assert.equal((await site.ask("PUT", "/app", project.read("app.js"))).detail, undefined);
  const page = async (options) => {
    const db = await Everview.open(options);
    pages.push(db);
    await db.follow(site.network.url, { token: member() });
    return db;
  };
  return { project, site, load, page, app: (await load("app.mjs")).default };
}

test("a page, a node and a test report all issues of a schema", async (context) => {
  const { project, load, page, app } = await open(context);
  const { TestApp } = await load("node_modules/everview/testing.js");
  const tested = await TestApp.open(join(project.folder, "app.mjs"));
  context.after(() => tested.close());
  const issues = [
    { field: "title", reason: "no title" },
    { field: "tags.1", reason: "no tag" },
  ];

  for (const [sender, most] of [
    [await page({ app }), 500],
    [await page(), 100],
    [tested.as("ann"), 100],
  ]) {
    const errorOf = (data) => sender.send("Post", "a", data).catch((error) => error);
    const error = await errorOf({ title: 1, tags: ["", 2] });
    assert.ok(isCommandInvalid(error));
    assert.deepEqual({ ...error }, { code: "command-invalid", ...issues[0], issues });
    assert.equal((await errorOf({ title: "", tags: Array(500).fill(0) })).issues.length, most);
  }
});

test("`onQueued` is called offline, once a command shows and is stored, and not for a refused one", async (context) => {
  const { site, page, app } = await open(context);
  const db = await page({ app, keep: { user: "ann", folder: site.folder } });
  const posts = db.live({ view: "posts" });
  const calls = [];
  const send = (title) => {
    const onQueued = () => calls.push([title, posts.rows.length, db.pending[0].isKept]);
    return db.send("Post", "a", { title, tags: [] }, { onQueued }).then(
      ({ status }) => status,
      ({ code }) => code,
    );
  };

  site.network.leave();
  const results = Promise.all(["first", "second", 3].map(send));
  await until(() => calls.length > 0 && db.pending[1]?.isKept);
  site.network.isAway = false;

  assert.deepEqual(await results, ["accepted", "command-rejected", "command-invalid"]);
  assert.deepEqual(calls, [["first", 1, true]]);

  const post = () => until(() => calls.includes("posted"));
  await db.send("Post", "b", { title: "", tags: [] }, { post, onQueued: () => calls.push("posted") });

  const invalidKey = { key: "é", onQueued: assert.fail };
  await assert.rejects((await page()).send("Post", "c", {}, invalidKey), { code: "argument-invalid" });
});

test("a key or token that no header can carry is refused at once", async (context) => {
  const { site, page } = await open(context);
  const db = await page();
  const post = ["Post", "a", { title: "", tags: [] }];
  await assert.rejects(db.send(...post, { key: "5€" }), { code: "argument-invalid", message: /character at place 2/ });
  assert.equal((await db.send(...post)).status, "accepted");

  const stranger = await Everview.open();
  context.after(() => stranger.close());
  await assert.rejects(stranger.follow(site.network.url, { token: "ab€" }), /character at place 3/);
});

test("with `expect`, a command is queued although the page's decider would reject it", async (context) => {
  const { site, page, app } = await open(context);
  const db = await page({ app });
  const post = ["Post", "a", { title: "", tags: [] }];
  await db.send(...post);
  site.network.leave();

  await new Promise((onQueued, reject) => db.send(...post, { expect: [{ type: "Posted" }], onQueued }).catch(reject));

  assert.deepEqual([db.pending.length, db.pending[0].rejection], [1, undefined]);
});

test("an optional field or a declared event that has not occurred gets no notice", async (context) => {
  const { project, site, page, load } = await open(context);
  const declared = `events: { Posted: v.object({ link: v.optional(v.string()) }), Hidden: v.object({}) },
    views: { hidden: { key: "subject", on: { Hidden: {} } }, links: { key: "id", on: { Posted: { set: { link: "data.link" } } } },`;
  project.write("app.mjs", APP.replace("views: {", declared));
  project.run([EVERVIEW, "build", "app.mjs"]);
  await site.ask("PUT", "/app", project.read("app.js"));

  await (await page()).send("Post", "a", { title: "", tags: [] });

  assert.deepEqual((await site.ask("GET", "/views")).notices, []);
  assert.deepEqual((await site.ask("POST", "/app/dry-run", project.read("app.js"))).warnings, []);
  project.write("declared.mjs", project.read("app.mjs"));
  const { default: app } = await load("declared.mjs");
  for (const events of [app.events, undefined]) {
    const db = await Everview.open({ app: { ...app, events } });
    context.after(() => db.close());
    await db.add({ type: "Posted", subject: "a", data: {} });
    assert.match(`${await db.ignored()}`, events ? /^$/ : /no event has/);
  }
});
