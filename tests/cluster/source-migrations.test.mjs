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
