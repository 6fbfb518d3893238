// Tables of events as a source. Emmett writes its own; the others are made after their documented schemas.

import assert from "node:assert/strict";
import { test } from "node:test";

import { getPostgreSQLEventStore } from "@event-driven-io/emmett-postgresql";

import { Team } from "./source.mjs";

const brief = (events) => events.map(({ subject, type, data }) => `${subject} ${type} ${data.n}`);
const key = (name) => `SELECT pg_logical_emit_message(true, 'everview', '${name}');`;

test("the events of Emmett arrive once and in order, also after a lost slot", async (context) => {
  const team = await new Team().open(context, "SELECT");
  const store = getPostgreSQLEventStore(team.url, { connectionOptions: { pool: team.pool } });
  const add = (stream, ...numbers) =>
    store.appendToStream(
      stream,
      numbers.map((n) => ({ type: "Added", data: { n } })),
    );
  await add("cart-1", 1, 2);
  assert.match(team.check("[views]").stdout, /\[events.emt_messages\]\s+layout = "emmett"/);
  const node = await team.serve(
    '[events.emt_messages]\nlayout = "emmett"\n[views.carts]\nkey = "subject"\non.Added.add.n = "data.n"',
  );
  await team.synced();
  await add("cart-2", 3, 4);
  await store.appendToStream("cart-1", [{ kind: "Command", type: "Add", data: { n: 0 } }]);
  await team.sql("UPDATE emt_messages SET is_archived = true WHERE stream_id = 'cart-1'");
  await team.synced();
  await node.kill();
  await add("cart-2", 5);
  await team.dropSlot();
  await node.start();
  await add("cart-2", 6);

  const events = await team.events();
  const stored = await team.sql(
    "SELECT message_id FROM emt_messages WHERE message_kind = 'E' ORDER BY global_position",
  );
  assert.deepEqual(
    events.map(({ id }) => id),
    stored.map((row) => row.message_id),
  );
  assert.deepEqual([events[2].everviewmore, events[3].everviewmore], [true, undefined]);
  assert.deepEqual(await team.rows("carts"), [
    { subject: "cart-1", n: 3 },
    { subject: "cart-2", n: 18 },
  ]);
  assert.deepEqual((await team.source()).notices, []);
});

test("Marten, message-db and a mapping are read", async (context) => {
  const insert = (n, tenant) => `
    INSERT INTO mt_events VALUES (${n}, gen_random_uuid(), 'm', '{"n":${n}}', 'marten', now(), '${tenant}');
    INSERT INTO message_store.messages VALUES (${n}, now(), 'd', 'db', '{"n":${n}}', gen_random_uuid());
    INSERT INTO own VALUES (${n}, '{"kind":"mapped"}', 7, '{"n":${n}}');`;
  const team = await new Team().open(
    context,
    `CREATE TABLE mt_events (seq_id bigint, id uuid, stream_id varchar, data jsonb, type varchar, timestamp timestamptz, tenant_id varchar);
    CREATE SCHEMA message_store;
    CREATE TABLE message_store.messages (global_position bigint, time timestamp, stream_name text, type text, data jsonb, id uuid);
    CREATE TABLE own (number int, meta jsonb, account numeric, body text); ${insert(1, "*DEFAULT*")}`,
  );
  await team.serve(`events.mt_events.layout = "marten"
    events.messages = { layout = "message-db", table = "message_store.messages" }
    events.own = { map = { id = "number", type = "meta.kind", subject = "account", data = "body" }, order = "number" }`);
  await team.synced();
  await team.sql(`${key("k")} ${insert(2, "acme")} INSERT INTO own VALUES (3); UPDATE own SET account = account`);
  await team.says(/events.own: rows were left out, since their `meta.kind`/);
  await team.dropSlot();

  const events = await team.events();
  assert.deepEqual(brief(events), ["m marten 1", "d db 1", "7 mapped 1", "acme/m marten 2", "d db 2", "7 mapped 2"]);
  assert.equal(events[5].id, "command/k/3");
  await team.sql(`INSERT INTO own VALUES (1, '{"kind":"other"}', 7)`);
  await team.says(/the log has other events with their ids/);
});

test("an outbox may delete its rows, and then a gap needs an operator", async (context) => {
  const team = await new Team().open(
    context,
    "CREATE TABLE outbox (id serial, aggregatetype text, aggregateid text, type text, payload jsonb)",
  );
  const send = (n) =>
    team.sql(`${key("k")} INSERT INTO outbox VALUES (DEFAULT, 'order', '1', 'Sent', '{"n":${n}}'); DELETE FROM outbox`);
  const node = await team.serve('events.outbox.layout = "outbox"');
  await team.synced();
  await node.kill();
  await send(1);
  await team.sql("VACUUM FULL outbox");
  await node.start();
  await team.synced();
  await team.dropSlot();
  await send(2);
  const { problem } = await team.says(/events.outbox: the slot lacks changes/);
  await node.kill();
  node.command.push(...problem.split(" ").slice(-2));
  await node.start();
  await team.synced();
  await send(3);

  const events = await team.events();
  assert.deepEqual(brief(events), ["order/1 Sent 1", "order/1 Sent 3"]);
  assert.deepEqual(
    events.map(({ id }) => id),
    ["command/k/1", "3"],
  );
  await team.dropSlot();
  await team.says(/the slot lacks changes/);
});

test("an outbox cannot write the rows of a table, and loses nothing to it", async (context) => {
  const team = await new Team().open(
    context,
    `CREATE TABLE orders (n int PRIMARY KEY);
    CREATE TABLE outbox AS SELECT 1 AS id, 'orders' AS aggregatetype, 1 AS aggregateid, 'orders.updated' AS type, '{"n":1}' AS payload`,
  );
  await team.serve('events.outbox.layout = "outbox"\ntables.orders = { key = "n", columns = [] }');

  assert.deepEqual(brief(await team.events()), ["outbox/orders/1 outbox.orders.updated 1"]);
});

test("rows that their store has flagged are no events", async (context) => {
  const insert = `INSERT INTO mt_events (is_archived, is_skipped)
    VALUES (false, false), (true, false), (false, true), (false, NULL)`;
  const team = await new Team().open(
    context,
    `CREATE TABLE mt_events (seq_id serial, id uuid DEFAULT gen_random_uuid(), stream_id text DEFAULT 's', data jsonb DEFAULT '{}',
      type text DEFAULT 't', timestamp timestamptz DEFAULT now(), tenant_id text, is_archived bool, is_skipped bool); ${insert}`,
  );
  await team.serve('events.mt_events.layout = "marten"\nviews.ids = { key = "id", on.t = {} }');
  await team.synced();
  await team.sql(insert);
  await team.equals("ids", "SELECT id FROM mt_events WHERE (is_archived OR is_skipped) IS NOT TRUE");
  await team.sql("UPDATE mt_events SET is_skipped = true WHERE seq_id = 1");
  await team.says(/`is_skipped` after the log took them, and still count: 1,/);
});
