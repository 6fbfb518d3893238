// A team migrates its tables while a node reads them.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Team } from "./source.mjs";

const comparisons = (node) => node.said.split("is compared with the log").length - 1;

test("a table is compared only if its values can have changed", async (context) => {
  const team = await new Team().open(
    context,
    `CREATE TYPE mood AS ENUM ('sad');
    CREATE TABLE issues (id int PRIMARY KEY, unread int, mood mood, title varchar(9), points int);
    INSERT INTO issues VALUES (1, 0, 'sad', 'one', 1);
    CREATE TABLE days (id int PRIMARY KEY, n int) PARTITION BY LIST (id)`,
  );
  const node = await team.serve(`tables.issues = { key = "id", columns = ["mood", "title", "points"] }
    tables.days = { key = "id", columns = ["n"] }`);
  const same = async () => {
    await team.equals("issues", "SELECT id, mood, title, points FROM issues");
    await team.equals("days", "TABLE days");
  };
  await same();
  for (const statement of [
    "ALTER TABLE issues ALTER points SET DEFAULT 1, ALTER points SET NOT NULL, ALTER points SET STATISTICS 9",
    "GRANT SELECT (points) ON issues TO PUBLIC",
    "ALTER TYPE mood ADD VALUE 'glad' BEFORE 'sad'",
    "REINDEX TABLE CONCURRENTLY issues",
    "CREATE UNIQUE INDEX ON issues (title)",
    "VACUUM FULL issues",
    "ALTER TABLE issues ALTER title TYPE text",
    "ALTER TABLE issues DROP unread, ADD lot float DEFAULT random()",
    "CREATE TABLE d1 PARTITION OF days FOR VALUES IN (1)",
    "INSERT INTO days VALUES (1)",
  ]) {
    await team.sql(statement);
    await team.sql("UPDATE issues SET points = points + 1");
    await same();
    assert.equal(comparisons(node), 2, statement);
  }
  // These look much like the harmless ones.
  for (const statement of [
    "CREATE TABLE d2 (LIKE days); INSERT INTO d2 VALUES (2); ALTER TABLE days ATTACH PARTITION d2 FOR VALUES IN (2)",
    "CREATE TABLE d3 PARTITION OF days FOR VALUES IN (3); INSERT INTO days VALUES (3); TRUNCATE d3",
    "ALTER TABLE issues ALTER points TYPE int USING -points",
  ]) {
    await team.sql(statement);
    await same();
  }
  await node.kill();
  await team.sql("ALTER TYPE mood ADD VALUE 'mad'");
  await team.sql("UPDATE issues SET mood = 'mad'; ALTER TYPE mood RENAME VALUE 'mad' TO 'bad'");
  await node.start();
  await same();
});

test("columns are renamed and dropped, and a key changes its type, without an operator", async (context) => {
  const team = await new Team().open(
    context,
    `CREATE TABLE issues (id int PRIMARY KEY, title text, points int, hidden_at date);
    INSERT INTO issues VALUES (1, 'a', 1, NULL), (2, 'b', 2, now())`,
  );
  const node = await team.serve(`tables.issues = { key = "id", columns = ["title", "points", "hidden_at"] }
    views.open = { key = "subject", on = { "issues.inserted" = {}, "issues.deleted".delete = true } }
    views.shown.sql = "SELECT id FROM issues WHERE hidden_at IS NULL"
    slices.streams = "SELECT 'issues/' || id AS stream, 'all' AS team FROM shown"
    views.titles.sql = "SELECT id, title, points FROM issues"`);
  await team.synced();
  await node.kill();
  await team.sql(`UPDATE issues SET title = 'c' WHERE id = 1; ALTER TABLE issues RENAME title TO name;
    ALTER TABLE issues RENAME id TO number; ALTER TABLE issues ADD extra text DEFAULT 'secret'; INSERT INTO issues VALUES (3, 'd')`);
  const before = comparisons(node);
  await node.start();
  await team.equals("titles", "SELECT number AS id, name AS title, points FROM issues");
  assert.ok(comparisons(node) <= before);
  await team.sql(
    "ALTER TABLE issues DROP points, ALTER number TYPE text; UPDATE issues SET name = 'e' WHERE number = '2'",
  );
  await team.equals("titles", "SELECT number AS id, name AS title, NULL AS points FROM issues");
  await team.equals("open", "SELECT 'issues/' || number AS subject FROM issues");
  await team.says(/`points` was dropped/);
  assert.doesNotMatch(JSON.stringify(await team.events()), /secret/);

  await team.sql("ALTER TABLE issues DROP hidden_at");
  await team.says(/no column `hidden_at`, which permissions may need in `slices.streams`/);
  assert.equal((await team.rows("shown")).length, 2);
});
