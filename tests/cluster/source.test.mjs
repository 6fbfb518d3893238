// Plain tables of a source: a view equals its table or says why not, and the database takes no harm.

import assert from "node:assert/strict";
import { appendFileSync, chownSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { large, Team } from "./source.mjs";
import { JetStream } from "./stores.mjs";

const SCHEMA = `CREATE TABLE issues (id int PRIMARY KEY, title text, points int, secret text);
  INSERT INTO issues VALUES (1, 'one', 1, 'hidden'), (2, ${large(40)}, 2, 'hidden');`;
const VIEWS = '[tables.issues]\nkey = "id"\ncolumns = ["title", "points"]\n';
const same = (team) => team.equals("issues", "SELECT id, title, points FROM issues");
const many = (count) => `INSERT INTO issues SELECT g, 'bulk', 1 FROM generate_series(100, ${99 + count}) g`;
const GROW_WAL = "SELECT pg_logical_emit_message(true, 'other', ''), pg_switch_wal()";

test("each change of a named column is one event, with the whole row", async (context) => {
  const team = await new Team().open(context, SCHEMA);
  const node = await team.serve(VIEWS);
  await same(team);
  await team.sql("UPDATE issues SET secret = 'hidden too'");
  await team.sql("UPDATE issues SET points = 5 WHERE id = 2; UPDATE issues SET id = 3 WHERE id = 2");
  await same(team);
  await team.sql("TRUNCATE issues; INSERT INTO issues VALUES (4)");
  await same(team);

  const events = await team.events();
  assert.equal(
    events.map(({ type, subject, everviewmore }) => `${type.slice(7)} ${subject}${everviewmore ? "," : "."}`).join(" "),
    "inserted issues/1, inserted issues/2. updated issues/2, deleted issues/2, inserted issues/3. " +
      "inserted issues/4, deleted issues/1, deleted issues/3.",
  );
  assert.doesNotMatch(JSON.stringify(events), /hidden/);
  assert.equal((await node.append("issues%2F4", "a", {})).code, "source-table");
  const body = {
    specversion: "1.0",
    id: "b",
    source: "/test",
    type: "issues.updated",
    subject: "other",
    data: { id: 4 },
  };
  const headers = { "content-type": "application/cloudevents+json" };
  assert.equal((await node.ask("/events", { body, headers })).code, "source-table");
  assert.equal((await node.append("other", "c", {})).status, 201);
  const told = (await node.ask("/definitions")).text;
  assert.match((await node.ask("/definitions", { method: "PUT", body: told })).text, /tables.issues: would be lost/);
  const ifMatch = { "if-match": (await fetch(`${node.url}/definitions`)).headers.get("etag") };
  assert.match(
    (await node.ask("/definitions", { method: "PUT", body: told.replace(/^#.*/, ""), headers: ifMatch })).text,
    /would be lost/,
  );
  const draft = (column) => node.ask("/definitions/dry-run", { body: VIEWS.replace("points", column) });
  assert.match((await draft("ponts")).text, /has no column `ponts`/);
  const { copied, warnings } = await draft("secret");
  assert.deepEqual([copied, warnings], [["issues.secret"], []]);

  await node.kill();
  const file = join(team.folder, "events.ndjson");
  writeFileSync(file, JSON.stringify(body));
  assert.throws(() => everview("import", file, "--data", join(team.folder, "A")), /come from the database/);
});

test("copy and stream write values alike, and name those that a view cannot hold", async (context) => {
  const values = [
    ["bool", "t", true],
    ["price", "12.50", 12.5],
    ["float8", "1.5e30", 1.5e30],
    ["json", '{"a":\n [1, null]}', { a: [1, null] }],
    ["text[]", '{"a,b",NULL,"NULL"}', ["a,b", null, "NULL"]],
    ["price[]", "{{1},{2}}", [[1], [2]]],
    ["timestamptz", "2026-01-02 04:04:05.123456+01", "2026-01-02T03:04:05.123456Z"],
    ["timestamp", "2026-01-02 03:04:05", "2026-01-02T03:04:05.000Z"],
    ["date", "2026-01-02", "2026-01-02"],
    ["interval", "1 day 2 hours", "P1DT2H"],
    ["bytea", "ab", "\\x6162"],
    ["float8", "1e-20", 1e-20],
    ["numeric", "NaN", null],
    ["numeric", "1e400", null],
    ["timestamptz", "infinity", null],
    ["timestamp", "0044-03-15 BC", null],
    ["jsonb", "[".repeat(127) + "]".repeat(127), null],
  ];
  const columns = values.map((_, index) => `c${index}`);
  const insert = (name) =>
    `INSERT INTO "Odd"."All of" VALUES ('${name}', 1.50, ${values.map(([, text]) => `'${text}'`)});`;
  const team = await new Team().open(
    context,
    `CREATE SCHEMA "Odd"; CREATE DOMAIN price AS numeric;
    CREATE TABLE "Odd"."All of" ("A b" text, n numeric, ${values.map(([type], index) => `c${index} ${type}`)}, PRIMARY KEY ("A b", n));
    ${insert("a/%")} ALTER ROLE everview SET DateStyle = German; ALTER ROLE everview SET TimeZone = 'Asia/Tokyo'`,
  );
  await team.serve(`[tables.odd]\ntable = "Odd.All of"\nkey = ["A b", "n"]\ncolumns = ${JSON.stringify(columns)}`);
  await team.synced();
  await team.sql(insert("ü"));

  const events = await team.events();
  assert.deepEqual(
    events.map(({ subject }) => subject),
    ["odd/a%2F%25/1.5", "odd/ü/1.5"],
  );
  for (const { data } of events)
    assert.deepEqual(
      Object.values(data).slice(2),
      values.map(([, , value]) => value),
    );
  assert.deepEqual(
    (await team.source()).notices.map((notice) => notice.split("`")[1]),
    columns.slice(-6),
  );
  assert.equal((await team.rows("odd")).length, 2);
  await team.sql('TRUNCATE "Odd"."All of"');
  await team.equals("odd", 'SELECT FROM "Odd"."All of"');
  assert.deepEqual((await team.source()).notices, []);
});

test("DDL that sends no message is noticed", async (context) => {
  const team = await new Team().open(
    context,
    `CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE issues (id int PRIMARY KEY, title mood, points int) PARTITION BY LIST (id);
    ${[1, 2, 3].map((id) => `CREATE TABLE p${id} PARTITION OF issues FOR VALUES IN (${id}); INSERT INTO issues VALUES (${id}, 'sad', 1)`).join(";")}`,
  );
  const node = await team.serve(VIEWS);
  for (const statement of [
    "SELECT",
    "ALTER TABLE issues ALTER points TYPE int USING points * 2",
    "ALTER TYPE mood RENAME VALUE 'sad' TO 'glad'",
    "TRUNCATE p1",
    "UPDATE issues SET id = 1 WHERE id = 2",
    "ALTER TABLE issues DETACH PARTITION p3; UPDATE p3 SET points = 9; ALTER TABLE issues ATTACH PARTITION p3 FOR VALUES IN (3)",
    "DROP TABLE p3",
    "CREATE TABLE p4 PARTITION OF issues FOR VALUES IN (4); INSERT INTO issues VALUES (4); DROP TABLE p4",
    "ALTER TYPE mood RENAME VALUE 'glad' TO 'mad'; UPDATE issues SET points = 3; ALTER TYPE mood RENAME VALUE 'mad' TO 'glad'",
    `ALTER TABLE issues RENAME points TO old; ALTER TABLE issues ADD points int; UPDATE issues SET points = 777;
    ALTER TABLE issues DROP points; ALTER TABLE issues RENAME old TO points`,
    "ALTER PUBLICATION everview_tables DROP TABLE issues; UPDATE issues SET points = 4",
    "DROP PUBLICATION everview_tables; UPDATE issues SET points = 5",
  ]) {
    await team.sql(statement);
    await same(team);
  }
  await team.sql("ALTER TABLE issues DROP points; ALTER TABLE issues RENAME TO gone");
  await team.says(/tables.issues: the database has no table `issues`/);
  await until("the source has stopped", async () => (await team.source()).phase === "stopped");
  assert.equal((await fetch(`${node.url}/views/issues`)).headers.get("everview-source"), "behind");
  assert.match((await node.ask("/metrics")).text, /everview_source_stopped 1/);
  await team.sql(
    "ALTER TABLE gone RENAME TO issues; ALTER TABLE issues ADD points int DEFAULT 7, ADD more int DEFAULT 8",
  );
  await team.define(VIEWS.replace('"points"', '"points", "more"'));
  await team.equals("issues", "SELECT id, title, points, more FROM issues");
});

test("a migration shows whole, also if only some of its tables send messages", async (context) => {
  const team = await new Team().open(
    context,
    `${SCHEMA} CREATE TYPE mood AS ENUM ('sad'); CREATE TYPE face AS (mood mood);
    CREATE TABLE faces (id int PRIMARY KEY, face face); INSERT INTO faces VALUES (1, '(sad)')`,
  );
  await team.serve(`${VIEWS}[tables.faces]\nkey = "id"\ncolumns = ["face"]`);
  for (const migration of [
    "ALTER TYPE mood RENAME VALUE 'sad' TO 'glad'",
    "ALTER TYPE face ADD ATTRIBUTE age int",
    "ALTER TABLE faces ALTER face TYPE text USING 'none'",
  ]) {
    const { length } = await team.events();
    await team.sql(`${migration}; UPDATE issues SET points = points + 1 WHERE id = 1`);
    const events = (await team.events()).slice(length).map(({ subject, everviewmore }) => [subject, everviewmore]);
    assert.deepEqual(
      events,
      [
        ["issues/1", true],
        ["faces/1", undefined],
      ],
      migration,
    );
  }
});

test("a commit that waits for a standby is not shown, and the node stands in for none", async (context) => {
  const team = await new Team().open(context, SCHEMA);
  const standbys = async (names) => {
    await team.sql(`ALTER SYSTEM SET synchronous_standby_names = '${names}'`);
    await team.sql("SELECT pg_reload_conf()");
    // The process that makes checkpoints tells all others of this setting.
    await until(
      "the setting counts",
      async () => (await team.sql("SHOW synchronous_standby_names"))[0].synchronous_standby_names === names,
    );
    await team.sql("CHECKPOINT");
  };
  await team.serve(VIEWS);
  await same(team);
  await standbys("away");
  const deleting = team.sql("DELETE FROM issues");
  await team.says(/a commit waits for a synchronous standby/);
  assert.equal((await team.rows("issues")).length, 2);
  await standbys("");
  await deleting;
  await same(team);

  await standbys("*");
  assert.match(team.check(VIEWS).stdout, /failed.*take the node for a standby/);
});

test("a table is not published, or no longer, if its updates would fail", async (context) => {
  const team = await new Team().open(
    context,
    `${SCHEMA} CREATE TABLE late (id int PRIMARY KEY DEFERRABLE, title text, points int)`,
  );
  await team.serve(VIEWS + VIEWS.replace("issues", "late"));
  await team.says(/tables.late: expected a primary key/);
  await team.sql("UPDATE late SET points = 1");
  await team.define(VIEWS);
  await same(team);
  await team.sql("ALTER TABLE issues DROP CONSTRAINT issues_pkey");
  await team.says(/tables.issues: expected a primary key/);
  await team.sql("UPDATE issues SET points = 9; ALTER TABLE issues ADD PRIMARY KEY (id), REPLICA IDENTITY FULL");
  await same(team);
  await team.sql("UPDATE issues SET id = -id");
  await same(team);
  await team.sql(
    "ALTER TABLE issues DROP CONSTRAINT issues_pkey; UPDATE issues SET id = id - 1; ALTER TABLE issues ADD PRIMARY KEY (id)",
  );
  await same(team);
});

test("the proposal and the SQL of --check are all that a role needs, also with TLS", async (context) => {
  const team = await new Team().open(
    context,
    `${SCHEMA} CREATE TABLE keyless (a int); CREATE ROLE reader LOGIN PASSWORD 'word'; ALTER TABLE issues ENABLE ROW LEVEL SECURITY`,
  );
  const { folder, options } = team.database;
  const certificate = join(folder, "db.pem");
  const key = join(folder, "db.key");
  everview("certificate", "--out", certificate);
  for (const file of options.uid ? [certificate, key] : []) chownSync(file, options.uid, options.gid);
  appendFileSync(
    join(folder, "primary/postgresql.conf"),
    `ssl = on\nssl_cert_file = '${certificate}'\nssl_key_file = '${key}'\n`,
  );
  writeFileSync(
    join(folder, "primary/pg_hba.conf"),
    "host all everview all trust\nhostssl all reader all scram-sha-256\n",
  );
  await team.sql("SELECT pg_reload_conf()");
  const url = `${team.url.replace("everview@", "reader:word@")}?sslmode=verify-full&sslrootcert=${certificate}&channel_binding=require`;
  const proposal = await until("TLS is on", () =>
    team
      .check("[views]", url)
      .stdout.match(/^ {8}.*/gm)
      ?.join("\n"),
  );
  assert.match(proposal, /# tables.keyless: expected a primary key/);
  assert.match(proposal, /issues is left out, since the role may not publish it/);
  const views = proposal.replace(/# (?=\[|\w+ = )/g, "");

  const { status, stdout } = team.check(views, url);
  assert.equal(status, 1);
  for (const [, sql] of stdout.matchAll(/^failed.*Run: (.*)/gm)) await team.sql(sql);
  assert.doesNotMatch(team.check(views, url).stdout, /failed/);
  const node = await team.serve(views, { url });
  await same(team);

  assert.throws(() => everview("source", "drop", "--source", team.url), /stop its node/);
  await node.kill();
  everview("source", "drop", "--source", team.url);
  assert.deepEqual(await team.sql("SELECT FROM pg_replication_slots UNION ALL SELECT FROM pg_publication"), []);
});

test("no WAL piles up, whether the source is idle or has stopped, and a shutdown does not wait", async (context) => {
  const team = await new Team().open(context, SCHEMA);
  await team.serve(VIEWS, { options: ["--source-max-wal", "16"] });
  await same(team);
  for (let round = 0; round < 3; round += 1) await team.sql(GROW_WAL);
  await until("the WAL is free", async () => {
    await team.sql("CHECKPOINT");
    return (await team.sql("SELECT FROM pg_replication_slots WHERE pg_current_wal_lsn() - restart_lsn < 17e6")).length;
  });
  await team.database.machines[0].kill("SIGINT");
  assert.doesNotMatch(team.database.machines[0].said, /replication timeout/);
  await team.database.mend();

  await team.sql("ALTER TABLE issues RENAME TO gone");
  await team.says(/has no table `issues`/);
  await until("the slot is dropped", async () => {
    await team.sql(`${GROW_WAL}, pg_sleep(0.5)`);
    return (await team.sql("SELECT FROM pg_replication_slots")).length === 0;
  });
  await team.sql("UPDATE gone SET points = 0; ALTER TABLE gone RENAME TO issues");
  await same(team);
});

test("a copy names the transaction that it waits for, and makes way for DDL", async (context) => {
  const team = await new Team().open(context, SCHEMA + many(300_000));
  const open = await team.pool.connect();
  await open.query("BEGIN; UPDATE issues SET points = 3 WHERE id = 1");
  await team.serve(VIEWS);
  await team.says(new RegExp(`open transaction of process ${open.processID}`));
  await open.query("COMMIT");
  await until("rows are copied", async () => (await team.source()).copied_rows > 10_000);
  assert.deepEqual(await team.rows("issues"), []);
  await team.sql("TRUNCATE issues; INSERT INTO issues VALUES (7)");
  await same(team);
  assert.match(team.nodes[0].said, /has made way/);
});

test("a large transaction stays unseen after a kill, until its rest has come", async (context) => {
  const team = await new Team().open(context, SCHEMA);
  const node = await team.serve(VIEWS);
  await same(team);
  await team.sql(many(40_000));
  await until("a part is written", async () => /everview_events_total \d{4}/.test((await node.ask("/metrics")).text));
  await node.kill();
  await team.database.machines[0].kill("SIGQUIT");
  await node.start();
  await team.define(`${VIEWS}[views.types]\nkey = "type"\non."*".add.events = "1"`);
  assert.deepEqual(await team.rows("types"), [{ type: "issues.inserted", events: 2 }]);
  await team.says(/cannot be reached/);
  assert.match((await node.ask("/status")).nodes[0].write_trouble, /rest of a transaction/);

  await team.database.mend();
  await same(team);
  assert.deepEqual(await team.rows("types"), [{ type: "issues.inserted", events: 40_002 }]);
});

test("a value beyond the limit of the store does not stop the source", async (context) => {
  const team = await new Team().open(context, SCHEMA);
  await team.serve(VIEWS, { store: new JetStream({ servers: 1 }) });
  await team.sql(`UPDATE issues SET title = ${large(3_000)}, points = 8 WHERE id = 1`);
  await team.equals("issues", "SELECT id, CASE id WHEN 2 THEN title END AS title, points FROM issues");
  await team.says(/`title` has had values that are too large/);
});

test("a promoted replica is followed, and another database is refused", async (context) => {
  const team = await new Team().open(context, SCHEMA);
  const { database } = team;
  await database.addReplica();
  const node = await team.serve(VIEWS, { url: database.url(database.ports) });
  await same(team);
  database.replication.cut(true);
  await team.sql("DELETE FROM issues");
  await same(team);
  await database.machines[0].kill("SIGQUIT");
  database.sql(1, "SELECT pg_promote()");
  await team.synced();
  assert.equal((await team.rows("issues")).length, 2);

  await node.kill();
  node.command[node.command.indexOf("--source") + 1] = database.url(database.ports).replace(/postgres$/, "template1");
  await node.start();
  await team.says(/expected the system and database \d+\/postgres, found \d+\/template1/);
});
