// A table that is unfit or being repaired is stale by itself, and the others go on.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";

import { until } from "./machine.mjs";
import { large, Team } from "./source.mjs";
import { JetStream } from "./stores.mjs";
import { token, writeAccess } from "./users.mjs";

const SCHEMA = `CREATE TABLE members (person text PRIMARY KEY, project text);
  CREATE TABLE issues (id int PRIMARY KEY, project text); CREATE TABLE notes (id int PRIMARY KEY, n int, body text);
  INSERT INTO members VALUES ('ann', 'site'), ('bob', 'site'); INSERT INTO issues VALUES (1, 'site');
  INSERT INTO notes VALUES (1, 0, ${large(9)})`;
const VIEWS = `tables.members = { key = "person", columns = ["project"] }
  tables.issues = { key = "id", columns = ["project"], group = "project" }
  tables.notes = { key = "id", columns = ["n", "body"] }
  slices.members = "SELECT person, project FROM members"
  slices.streams = "SELECT 'issues/' || id AS stream, project FROM issues"`;

const as = (...claims) => ({ authorization: `Bearer ${token(...claims)}` });
const isStale = async (node, view) => (await node.ask(`/views/${view}`)).stale > 0;
const seenBy = async (node, user) =>
  (await (await fetch(`${node.url}/views/issues`, { headers: as(user) })).json()).rows?.length ?? 0;

/** Begins a transaction for which every snapshot has to wait. Returns the function that commits it. */
async function openTransaction(team) {
  const connection = await team.pool.connect();
  await connection.query("BEGIN; CREATE TABLE nightly ()");
  return () => connection.query("COMMIT");
}

test("on every node, an unfit table closes its own permissions and no others", async (context) => {
  const team = await new Team().open(context, SCHEMA);
  const options = ["--access", writeAccess(team.folder)];
  await team.serve(VIEWS, { store: new JetStream({ servers: 1 }), options, headers: as("root", { role: "admin" }) });
  await team.synced();
  await team.sql("ALTER TABLE notes RENAME TO gone; UPDATE gone SET n = 1; DELETE FROM members WHERE person = 'bob'");
  for (const node of team.nodes) {
    await until("the member is removed", async () => (await team.rows("members", node)).length === 1);
    assert.deepEqual([await seenBy(node, "ann"), await seenBy(node, "bob")], [1, 0]);
    assert.deepEqual([await isStale(node, "notes"), await isStale(node, "issues")], [true, false]);
  }
  await team.sql("ALTER TABLE members RENAME TO away; INSERT INTO issues VALUES (2, 'site')");
  await team.says(/has no table `members`/);
  await team.nodes[1].kill();
  await team.nodes[1].start();
  for (const node of team.nodes) {
    await until("the issue arrives", async () => (await team.rows("issues", node)).length === 2);
    assert.equal(await seenBy(node, "ann"), 0);
    assert.match((await node.ask("/metrics")).text, /source_current 0.*source_stopped 1/s);
  }
  await team.sql("ALTER TABLE gone RENAME TO notes; ALTER TABLE away RENAME TO members");
  for (const node of team.nodes) {
    await team.equals("notes", "TABLE notes", node);
    assert.deepEqual([await seenBy(node, "ann"), await isStale(node, "notes")], [2, false]);
  }
});

test("a slow repair runs beside the stream, and loses none of the changes meanwhile", async (context) => {
  const team = await new Team().open(context, `${SCHEMA}; INSERT INTO notes SELECT generate_series(2, 5000), 0`);
  const node = await team.serve(VIEWS);
  await team.synced();
  // A compacted log numbers the records of stale tables anew.
  const compacted = await node.ask("/compactions", {
    headers: { "content-type": "application/json" },
    body: { before: new Date() },
    signal: null,
  });
  assert.ok(compacted.status < 300, compacted.text);
  await team.synced();
  const commit = await openTransaction(team);
  await team.sql(
    "ALTER TABLE notes ALTER n TYPE int USING n + 1, ALTER body TYPE text USING body || '!'; DELETE FROM members",
  );
  await until("the members are removed", async () => (await team.rows("members")).length === 0);
  assert.ok(await isStale(node, "notes"));
  await commit();
  for (let id = 2; await isStale(node, "notes"); id += 2)
    await team.sql(`UPDATE notes SET n = n + 1 WHERE id IN (1, 5000 - ${id}); UPDATE notes SET id = -id WHERE id = ${id};
      DELETE FROM notes WHERE id = ${id + 1}`);
  await team.equals("notes", "TABLE notes");
});

/** Each of these makes all tables wait, and returns the function that lets them go on. */
const BLOCKAGES = {
  async "a comparison of all tables"(team) {
    const commit = await openTransaction(team);
    await team.sql(`ALTER TABLE members ALTER project TYPE text USING project || '';
      ALTER TABLE issues ALTER project TYPE text USING project || ''; TRUNCATE notes`);
    return commit;
  },
  async "a new slot"(team) {
    const commit = await openTransaction(team);
    await team.dropSlot();
    return commit;
  },
  async "an unfit outbox"(team) {
    await team.sql("CREATE TABLE outbox (id serial, aggregatetype text, aggregateid text, type text, payload jsonb)");
    await team.define(`${VIEWS}\nevents.outbox.layout = "outbox"`);
    await team.sql("INSERT INTO outbox VALUES (DEFAULT, 'order', '1', 'Sent', '{}')");
    await until("the outbox is read", async () => (await team.events()).some(({ type }) => type === "Sent"));
    await team.sql("ALTER TABLE outbox DROP aggregateid");
    return () => team.sql("ALTER TABLE outbox ADD aggregateid text");
  },
};

for (const [cause, block] of Object.entries(BLOCKAGES)) {
  test(`a member who is removed while all tables wait for ${cause} loses access`, async (context) => {
    const team = await new Team().open(context, SCHEMA);
    const options = ["--access", writeAccess(team.folder)];
    const node = await team.serve(VIEWS, { options, headers: as("root", { role: "admin" }) });
    await team.synced();
    assert.equal(await seenBy(node, "bob"), 1);

    const unblock = await block(team);
    await team.sql("DELETE FROM members WHERE person = 'bob'");
    await until("the permission is closed", async () => (await seenBy(node, "bob")) === 0);
    assert.ok(await isStale(node, "members"));

    await unblock();
    await team.equals("members", "TABLE members");
    assert.deepEqual([await seenBy(node, "ann"), await seenBy(node, "bob")], [1, 0]);
  });
}

for (const encoding of ["SQL_ASCII", "WIN1252"]) {
  test(`${encoding}: no value stops the source or freezes a row`, async (context) => {
    const team = new Team();
    team.database.initOptions = ["--locale=C", `--encoding=${encoding}`];
    await team.open(
      context,
      "CREATE TABLE a (id int PRIMARY KEY, t text, j jsonb); CREATE TABLE b (id int PRIMARY KEY)",
    );
    await team.serve('tables.a = { key = "id", columns = ["t", "j"] }\ntables.b = { key = "id", columns = [] }');
    await team.synced();
    await team.sql(String.raw`INSERT INTO a VALUES (1, E'\201', '1e400'), (2, 'é', NULL); INSERT INTO b VALUES (1)`);
    await until("the other table goes on", async () => (await team.rows("b")).length === 1);
    await team.says(/tables.a: .*UTF/);
    await team.sql("ALTER TABLE a ALTER t TYPE text USING t || '!'");
    if (encoding === "SQL_ASCII") await team.equals("a", "SELECT id, CASE id WHEN 2 THEN t END AS t, NULL AS j FROM a");
    await team.sql("UPDATE a SET t = 'good', j = '1' WHERE id = 1");
    await team.equals("a", "TABLE a");
  });
}

test("a renamed label or an endless date lets nobody in", async (context) => {
  const team = await new Team().open(
    context,
    `${SCHEMA}; CREATE TYPE state AS ENUM ('open', 'isn''t');
    ALTER TABLE members ADD state state DEFAULT 'open'; UPDATE members SET state = 'isn''t' WHERE person = 'bob';
    CREATE TABLE posts (id int PRIMARY KEY, state state); INSERT INTO posts VALUES (1, 'open'), (2, 'isn''t');
    CREATE TABLE drafts (id int PRIMARY KEY, state state, hidden_until date);
    INSERT INTO drafts VALUES (1, 'open', NULL), (2, 'isn''t', NULL), (3, 'open', 'infinity')`,
  );
  const views = (label, condition = `state <> ${label}`) =>
    `${VIEWS.replace('["project"] }', '["project", "state"] }')}
    tables.posts = { key = "id", columns = ["state"] }
    views.published = { sql = "SELECT id FROM posts WHERE ${condition}", public = true }
    tables.drafts = { key = "id", columns = ["state", "hidden_until"], where = "${label} <> state AND hidden_until IS NULL" }`.replace(
      "FROM members",
      `FROM members WHERE state NOT IN (${label})`,
    );
  const options = ["--access", writeAccess(team.folder)];
  const first = views("'isn''t'", "lower(state) NOT LIKE 'isn%'");
  const node = await team.serve(first, { options, headers: as("root", { role: "admin" }) });
  await team.synced();
  const seen = async () => [await seenBy(node, "ann"), await seenBy(node, "bob"), (await team.rows("drafts")).length];
  assert.deepEqual(await seen(), [1, 0, 1]);

  const naming = (labels) => first.replace("NOT IN ('isn''t')", `NOT IN (${labels})`);
  const early = await node.ask("/definitions", { method: "PUT", body: naming("'closed'") });
  assert.match(early.detail, /in place of 'isn't': rename or add the label first/);
  await node.kill();
  writeFileSync(team.file, naming("'closed'"));
  await node.start();
  await team.says(/permissions may need .* in place of 'isn't'/);
  await until("it is stale", () => isStale(node, "members"));
  await team.define(naming("'isn''t', 'planned'"));
  await team.synced();
  assert.deepEqual(await seen(), [1, 0, 1]);

  await team.sql("ALTER TYPE state RENAME VALUE 'isn''t' TO 'closed'");
  await until("both are stale", async () => (await isStale(node, "members")) && isStale(node, "drafts"));
  await team.says(/with 'isn't', which its enum lacks/);
  assert.deepEqual(await seen(), [0, 0, 1]);

  await team.says(/visitors may need `published`, which compares `state` by a function or a pattern/);

  // The comparison waits for this transaction, so the new condition meets the old labels.
  const connection = await team.pool.connect();
  await connection.query("BEGIN; CREATE TABLE nightly ()");
  const published = async () => (await (await fetch(`${node.url}/views/published`)).json()).rows;
  await team.define(views("'closed'"));
  const meanwhile = await published();
  await connection.query("COMMIT").finally(() => connection.release());
  await team.equals("members", "TABLE members");
  assert.deepEqual([meanwhile, await published()], [[], [{ id: 1 }]]);
  assert.deepEqual(await seen(), [1, 0, 1]);
});
