// Tests what `types`, `build`, `dev` and the node do and say for a module.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { buildSync } from "esbuild";

import { EVERVIEW, Project } from "../project.mjs";
import { Server } from "../server.mjs";
import { generated } from "./generated.mjs";

const APP = `import { defineApp } from "everview/app";
import * as v from "valibot";

export default defineApp({
  events: { Posted: v.object({ title: v.string(), tags: v.array(v.string()) }) },
  commands: {},
  views: { posts: { key: "subject", on: { Posted: { set: { title: "data.title", tags: "json(data.tags)" } } } } },
});`;
const TYPES = "everview-types.ts";

function projectWith(context, app) {
  const project = new Project(context);
  project.write("package.json", '{ "type": "commonjs" }');
  project.write("app.ts", app);
  return project;
}

test("a list that is kept as text is a string, and the build says what to write", (context) => {
  const app = APP.replace("json(data.tags)", "data.tags");
  const project = projectWith(context, app);
  assert.match(
    project.run([EVERVIEW, "build", "app.ts"]),
    /warning: app.ts: views.posts.on.Posted.set.tags: .* write `json\(data.tags\)`/,
  );
  project.run([EVERVIEW, "types", "app.js"]);
  assert.match(project.read(TYPES), /tags: string;/);
  project.write("app.ts", app.replace("key:", 'columns: { tags: { type: "text" } }, key:'));
  assert.equal(project.run([EVERVIEW, "build", "app.ts"]), "The application is in app.js\n");
});

test("`dev` rewrites only generated types that differ, and they add nothing to a page", async (context) => {
  const project = projectWith(context, APP);
  const file = join(project.folder, TYPES);
  project.run([EVERVIEW, "types", "app.ts"]);
  const tsconfigRaw = { compilerOptions: { verbatimModuleSyntax: true } };
  const { metafile } = buildSync({ entryPoints: [file], bundle: true, write: false, metafile: true, tsconfigRaw });
  assert.equal(Object.keys(metafile.inputs).length, 1);

  const written = statSync(file).mtimeMs;
  const dev = project.start([EVERVIEW, "dev", "--port", "0"]);
  await dev.says(/dashboard are at/);
  assert.equal(statSync(file).mtimeMs, written);
  assert.ok(!existsSync(join(project.folder, "src", TYPES)));

  project.write(`src/${TYPES}`, project.read(TYPES));
  project.write(TYPES, "// Mine.\n");
  project.write("app.ts", APP.replace("title: v.string()", "title: v.number()"));
  await dev.says(/The types in src.everview-types.ts are updated/);
  assert.match(project.read(`src/${TYPES}`), /title: number;/);
  assert.equal(project.read(TYPES), "// Mine.\n");
});

const POSTS = { key: "subject", group: "title", on: { Posted: { set: { title: "data.title" } } } };
const table = (more) => ({ views: { posts: { ...POSTS, ...more } } });
const clause = (more) => table({ on: { Posted: [POSTS.on.Posted, more] } });
const query = (sql) => ({ views: { posts: POSTS, list: { sql } } });
const slices = (more) => ({ ...table(), slices: { streams: "SELECT subject, title FROM posts", ...more } });

const MISTAKES = [
  [
    query("SELECT titel FROM posts"),
    "views.list.sql: no column `titel`; there are subject, title (at `titel FROM posts`)",
  ],
  [query("SELECT title FROM post"), "views.list.sql: no view `post`; there are posts (at `post`)"],
  [query("SELECT title FROM posts WHERE"), "found the end (after `SELECT title FROM posts WHERE`)"],
  [
    query("SELECT (SELECT MAX(r.n) FROM posts r WHERE r.title < p.title) AS n FROM posts p"),
    "views.list.sql: no column `r.n`",
  ],
  [query("SELECT e.valu FROM posts, json_each(posts.title) e"), "views.list.sql: no column `e.valu`"],
  [query("SELECT subject, COUNT(*) FROM posts GROUP BY title"), "views.list.sql: column `subject` must be in GROUP BY"],
  [query("SELECT * FROM list"), "views.list.sql: it reads itself"],
  [query("SELECT p.*, (SELECT 1 FROM posts) AS n FROM posts"), "no column `p.*`; there are posts (at"],
  [query(1), "views.list.sql: invalid type"],
  [clause({ add: { n: 1 } }), "views.posts.on.Posted[1].add.n: invalid type"],
  [clause({ sett: {} }), "views.posts.on.Posted[1].sett: unknown field"],
  [clause({ set: { state: "open" } }), "views.posts.on.Posted[1].set.state: no column `open`"],
  [clause({ set: { at: "now()" } }), "views.posts.on.Posted[1].set.at: "],
  [clause({ append: { all: { value: "1" } } }), "views.posts.on.Posted[1].append.all: missing field `limit`"],
  [table({ columns: { title: { type: "string" } } }), "views.posts.columns.title.type: unknown type `string`"],
  [table({ group: "team" }), "views.posts.group: no column `team`"],
  [table({ key: ["subject", "team"] }), "views.posts.key: no column `team`"],
  [table({ indexes: ["team"] }), "indexes: no column `team`"],
  [slices({ members: "SELECT who, title FROM posts" }), "slices.members: no column `who`"],
  [slices({ owned: ["post-*"], streams: "SELECT subject, team FROM posts" }), "slices.streams: no column `team`"],
  [
    { ...table(), upcasters: { "Posted.v1": { to: "Posted", compute: { n: "1 +" } } } },
    "upcasters.Posted.v1.compute.n: expected",
  ],
];

test("a mistake is named as it was written, by the package and by the node", async (context) => {
  const server = await new Server().start();
  context.after(() => server.end());
  const check = (message, expected) => {
    assert.ok(message.includes(expected), `expected ${expected}, found ${message}`);
    assert.doesNotMatch(message.replace(/\(at `.*/, ""), /line \d|byte \d|›|\((SELECT|json_each|key|value)/);
  };
  for (const [app, expected] of MISTAKES) {
    check(await generated(app).then(() => "no error", String), expected);
    const body = `export default ${JSON.stringify(app)};`;
    for (const [route, method] of Object.entries({ app: "PUT", "app/dry-run": "POST" })) {
      check((await (await fetch(`${server.url}/${route}`, { method, body })).json()).detail, expected);
    }
  }

  const [[app, expected]] = MISTAKES;
  const project = projectWith(context, `export default ${JSON.stringify(app)};`);
  check(project.run([EVERVIEW, "build", "app.ts"], 1), expected);
  project.write("app.js", project.read("app.ts"));
  const serve = ["serve", "--app", "app.js", "--data", "data", "--listen", "127.0.0.1:0"];
  check(
    spawnSync(process.env.EVERVIEW, serve, { cwd: project.folder, encoding: "utf8", timeout: 60_000 }).stderr,
    expected,
  );
});
