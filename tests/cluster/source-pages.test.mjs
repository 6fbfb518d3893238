// Pages, slices and erasures over the tables of a source.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { large, Team } from "./source.mjs";
import { token, writeAccess } from "./users.mjs";

const inPackage = (file, folder = process.env.PACKAGE) => import(pathToFileURL(join(folder, file)).href);
const { Everview } = await inPackage("everview.js");
const { Rows } = await inPackage("rows/index.js");

const example = (file) => readFileSync(new URL(`../../examples/postgres/${file}`, import.meta.url), "utf8");
const VIEWS = example("views.toml");
const ANN = token("ann");

async function tracker(context) {
  const team = await new Team().open(context, example("schema.sql"));
  const keys = join(team.folder, "log.keys");
  everview("log-key", keys);
  const options = ["--access", writeAccess(team.folder), "--log-keys", keys];
  const node = await team.serve(VIEWS, {
    options,
    headers: { authorization: `Bearer ${token("root", { role: "admin" })}` },
  });
  await team.synced();
  return { team, node };
}

/** Opens Ann's page. `seen` gets each list of her issues' points. */
async function pageOf(context, node, options) {
  const page = await Everview.open(options);
  context.after(() => page.close());
  await page.follow(node.url, { token: ANN });
  const issues = page.live({ view: "issues", orderBy: "id" });
  const seen = [];
  issues.subscribe(() => {
    const points = issues.rows.map((row) => row.points).join(" ");
    if (!issues.isLoading && seen.at(-1) !== points) seen.push(points);
  });
  await until("the page is current", () => issues.isCurrent);
  return {
    page,
    issues,
    seen,
    shows: (points) => until(`the page shows ${points}`, () => seen.at(-1) === points || Promise.reject(seen)),
  };
}

test("a slice follows the table of members, and is not current without the database", async (context) => {
  const { team, node } = await tracker(context);
  const options = { keep: { user: "ann", folder: join(team.folder, "kept") } };
  const first = await pageOf(context, node, options);
  await team.sql("INSERT INTO members VALUES ('ann', 'app'); UPDATE issues SET points = points + 10");
  await first.shows("13 15 18");
  assert.deepEqual(first.seen, ["3 5", "13 15 18"]);
  await first.page.close();
  await team.sql("TRUNCATE members; INSERT INTO members VALUES ('ann', 'app')");
  const { page, issues, shows } = await pageOf(context, node, options);
  await shows("18");
  assert.deepEqual(await page.query({ view: "projects" }), [{ project: "app", issues: 1, points: 18 }]);

  const nodes = new Rows(node.url, { token: ANN });
  context.after(() => nodes.close());
  const list = nodes.live({ view: "issues" });
  await until("the list is current", () => list.isCurrent);
  await team.database.machines[0].kill("SIGQUIT");
  await until("the rows are marked as old", () => !issues.isCurrent && !list.isCurrent);
  assert.match(page.connection.problem, /latest changes of its database/);
  assert.deepEqual([issues.rows.length, list.rows.length], [1, 1]);
  await team.database.mend();
  await until("the rows are current", () => issues.isCurrent && list.isCurrent);
});

test("a prediction is replaced once, whatever the API makes of it", async (context) => {
  const { team, node } = await tracker(context);
  const { page, seen, shows } = await pageOf(context, node);
  const send = (id, points, sql, beforeResponse) =>
    page.send(
      "Estimate",
      `issues/${id}`,
      {},
      {
        expect: [{ type: "issues.updated", data: { id, project: "site", title: "", points } }],
        async post({ key }) {
          await team.sql(`SELECT pg_logical_emit_message(true, 'everview', '${key}'); ${sql}`);
          await beforeResponse?.();
        },
      },
    );

  await send(1, 20, "UPDATE issues SET points = 21 WHERE id = 1", () => shows("21 5"));
  await send(1, 30, "UPDATE issues SET points = 0 WHERE false");
  await shows("21 5");
  await send(99, 40, "INSERT INTO issues (project, title, points) VALUES ('site', '', 41)", () => shows("21 5 41"));
  await send(1, 50, "UPDATE issues SET project = 'app' WHERE id = 1");
  await shows("5 41");

  assert.deepEqual(seen, ["3 5", "20 5", "21 5", "30 5", "21 5", "21 5 40", "21 5 41", "50 5 41", "5 41"]);
});

test("a key that is used again shows nothing of its earlier row", async (context) => {
  const { team, node } = await tracker(context);
  const headers = { authorization: `Bearer ${ANN}`, "content-type": "application/json" };
  const replace = (id, points) =>
    team.sql(`DELETE FROM issues WHERE id = ${id}; INSERT INTO issues VALUES (${id}, 'site', 'new', ${points})`);
  const options = { keep: { user: "ann", folder: join(team.folder, "kept") } };
  const first = await pageOf(context, node, options);
  await replace(3, 9);
  await first.shows("3 5 9");
  await replace(1, 4);
  await first.shows("4 5 9");
  await first.page.close();
  await replace(2, 6);
  await team.synced();

  const { page, shows } = await pageOf(context, node, options);

  await shows("4 6 9");
  // One insert for each issue.
  assert.equal(page.head, 3);
  const read = async (path, request) => (await fetch(node.url + path, { headers, ...request })).text();
  const events = (await read("/streams/issues%2F3/events")).trim().split("\n");
  assert.deepEqual(
    events.map((line) => JSON.parse(line).data.title),
    ["new"],
  );
  assert.equal((await fetch(`${node.url}/slice/snapshot`, { headers })).status, 200);

  // A page with the whole stream counts as many events as the new row has by then.
  const cursor = (await fetch(`${node.url}/streams/issues%2F3/events`, { headers })).headers.get("everview-cursor");
  await team.sql("UPDATE issues SET points = 10 WHERE id = 3; UPDATE issues SET points = 11 WHERE id = 3");
  await team.synced();
  const body = JSON.stringify({ "issues/1": 1, "issues/3": 3 });
  let text = "";
  const response = await fetch(`${node.url}/slice?after=${cursor}`, { method: "POST", headers, body });
  for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (text.includes('"points":11')) break;
  }
  assert.match(text, /event: left\ndata: \["issues\/3"\]/);
  assert.doesNotMatch(text, /Work offline|Add a dark theme|issues\.deleted/);
});

const { RELEASED_PACKAGE } = process.env;
const skip = !RELEASED_PACKAGE && "RELEASED_PACKAGE is not set";
test("the released client follows a slice of tables", { skip }, async (context) => {
  const { team, node } = await tracker(context);
  const released = await inPackage("everview.js", RELEASED_PACKAGE);
  const page = await released.Everview.open();
  context.after(() => page.close());
  await page.follow(node.url, { token: ANN });
  const shows = (points) =>
    until(`the page shows ${points}`, async () => {
      const rows = await page.query({ view: "issues", orderBy: "id" });
      return rows.map((row) => row.points).join(" ") === points;
    });
  await shows("3 5");
  await team.sql(`INSERT INTO members VALUES ('ann', 'app'); UPDATE issues SET title = ${large(1_000)}`);
  await shows("3 5 8");
  await team.database.machines[0].kill("SIGQUIT");
  await team.database.mend();
  await team.sql("TRUNCATE members; INSERT INTO members VALUES ('ann', 'app')");
  await shows("8");
  await team.sql("DELETE FROM issues WHERE id = 3; INSERT INTO issues VALUES (3, 'app', 'new', 9)");
  await shows("9");
});

test("an erased row stays away, and the others keep their past", async (context) => {
  const { team, node } = await tracker(context);
  await team.sql(`UPDATE issues SET title = ${large(20)}`);
  await team.synced();
  const { position } = await node.ask("/views");
  assert.equal((await node.ask("/streams/issues%2F1", { method: "DELETE" })).status, 200);
  for (const statement of ["UPDATE issues SET points = 1", "VACUUM FULL issues"]) {
    await team.sql(statement);
    await team.equals("issues", "SELECT id, project, title, points FROM issues WHERE id <> 1");
  }
  assert.deepEqual((await node.ask(`/views/projects?at=${position}`)).rows, [
    { project: "app", issues: 1, points: 8 },
    { project: "site", issues: 1, points: 5 },
  ]);
});
