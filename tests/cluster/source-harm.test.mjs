// A source leaves nothing behind in its server: no settings, no slots and no running statements.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { freePort, Machine, until } from "./machine.mjs";
import { Team } from "./source.mjs";

const SCHEMA = "CREATE TABLE orders (id int PRIMARY KEY)";
const VIEWS = 'tables.orders = { key = "id", columns = [] }';

test("--check leaves a pool as it was, and knows the address and the service", async (context) => {
  const team = await new Team().open(
    context,
    `CREATE ROLE rds_replication; CREATE ROLE app LOGIN;
    CREATE SCHEMA shop AUTHORIZATION app; CREATE TABLE shop.orders (id int PRIMARY KEY)`,
  );
  const port = await freePort();
  const file = join(team.folder, "pool.ini");
  writeFileSync(
    file,
    `[databases]\npostgres = host=127.0.0.1 port=${team.database.ports[0]} user=everview\n[pgbouncer]
listen_addr = 127.0.0.1\nlisten_port = ${port}\nunix_socket_dir =\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 1\n`,
  );
  const pool = new Machine([process.env.PGBOUNCER, file], /process up/, team.database.options);
  context.after(() => pool.kill());
  await pool.start();
  const url = team.database.url([port]);
  const session = () => team.database.run("psql", "-XAtc", "SHOW ALL; TABLE pg_prepared_statements", url);
  const before = session();
  assert.match(team.check(VIEWS, url).stdout, /failed.*pooler in transaction mode/);
  assert.equal(session(), before);

  const { stdout } = team.check(VIEWS, `${team.url.replace("everview@", "app@")}?schema=shop&sslcompression=1`);
  assert.match(stdout, /fits shop.orders/);
  assert.match(stdout, /`sslcompression` is not obeyed/);
  assert.match(stdout, /GRANT rds_replication TO app/);
});

test("the slot of a swapped database is dropped, and that of another log only named", async (context) => {
  const team = await new Team().open(context, "SELECT pg_create_logical_replication_slot('everview_5', 'pgoutput')");
  const urlOf = (name) => team.url.replace(/postgres$/, name);
  for (const name of ["shop", "restored"]) {
    await team.sql(`CREATE DATABASE ${name}`);
    team.database.run("psql", "-Xc", SCHEMA, urlOf(name));
  }
  const slots = () =>
    team.database.sql(0, "SELECT string_agg(database, ' ' ORDER BY database) FROM pg_replication_slots");
  const node = await team.serve(VIEWS, { url: urlOf("shop") });
  await team.synced();
  await node.kill();
  await team.sql("ALTER DATABASE shop RENAME TO old; ALTER DATABASE restored RENAME TO shop");
  await node.start();
  await until("the old slot is dropped", () => slots() === "postgres shop");
  await team.synced();
  await node.kill();

  const { stderr } = spawnSync(process.env.EVERVIEW, ["source", "drop", "--source", urlOf("shop")], {
    encoding: "utf8",
  });
  assert.match(stderr, /pg_drop_replication_slot\('everview_5'\)/);
  assert.equal(slots(), "postgres");
});

test("the slot of an old primary is named, and dropped once that is a standby", async (context) => {
  const team = await new Team().open(context, SCHEMA);
  const { database } = team;
  await database.addReplica();
  await team.serve(VIEWS, { url: database.url(database.ports) });
  await team.synced();
  await database.machines[0].kill("SIGINT");
  database.sql(1, "SELECT pg_promote()");
  await team.says(new RegExp(`the slot everview_5 .*:${database.ports[0]} `));
  writeFileSync(join(database.folder, "primary/standby.signal"), "");
  await database.machines[0].start();

  await until("the notice ends", async () => (await team.source()).notices.length === 0);
  assert.equal(database.sql(0, "SELECT count(*) FROM pg_replication_slots"), "0");
});

test("a statement that the node gives up ends in the server", async (context) => {
  const team = await new Team().open(context, SCHEMA);
  const open = await team.pool.connect();
  await open.query("BEGIN; INSERT INTO orders VALUES (1)");
  await team.serve(VIEWS);
  await team.says(/open transaction/);
  const [{ pid }] = await team.sql("SELECT pid FROM pg_locks WHERE NOT granted");
  await team.define(VIEWS.replace("key", 'table = "public.orders", key'));

  await until(
    "it has ended",
    async () => !(await team.sql("SELECT FROM pg_stat_activity WHERE pid = $1", [pid])).length,
  );
  await open.query("COMMIT");
  await team.equals("orders", "TABLE orders");
});

test("the proposal can be pasted, and publishes no secret", async (context) => {
  const team = await new Team().open(
    context,
    `CREATE SCHEMA auth; CREATE TABLE auth_users (id int PRIMARY KEY); CREATE TABLE "订单" (id int PRIMARY KEY);
    CREATE TABLE "two\nlines" (a int); CREATE TABLE api_token (key text PRIMARY KEY); INSERT INTO api_token VALUES ('hidden');
    CREATE TABLE auth.users (id int PRIMARY KEY, encrypted_password text, "pinHash" text, shipping jsonb);
    INSERT INTO auth.users VALUES (1, 'hidden', 'hidden', '{"to":"Oslo"}'); ALTER TABLE auth.users ENABLE ROW LEVEL SECURITY`,
  );
  const proposal = team
    .check("[views]")
    .stdout.match(/^ {8}.*/gm)
    .join("\n");
  assert.match(proposal, /like secrets: \["encrypted_password", "pinHash"\]\s+# its row security/);
  assert.doesNotMatch(proposal, /max_lag/);
  await team.serve(proposal);
  await team.equals("auth_users_", "SELECT id, shipping FROM auth.users");
  await team.equals("订单", 'TABLE "订单"');
  assert.doesNotMatch(JSON.stringify(await team.events()), /hidden/);
});
