// A value that the log lacks never passes for NULL where permissions, visitors or reactions rely on it.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "./machine.mjs";
import { Office, READABLE } from "./source-office.mjs";

const TABLES = ["members", "documents", "orders"];
const forEachTable = (statement) => TABLES.map(statement).join(";");

test("a dropped column starts no job and grants nothing", async (context) => {
  const office = await Office.start(context);

  await office.watch(async () => {
    await office.sql(forEachTable((it) => `ALTER TABLE ${it} ADD moved date; UPDATE ${it} SET moved = mark`));
    // The members come last, since closed permissions would hide a mistake in the documents.
    for (const [table, reliant] of [
      ["orders", "the reaction `charge`"],
      ["documents", "(permissions|visitors)"],
      ["members", "permissions"],
    ]) {
      await office.sql(`ALTER TABLE ${table} DROP mark; UPDATE ${table} SET year = year + 1 WHERE year = 2020`);
      await office.says(new RegExp(`${table} has no column \`mark\`, which ${reliant} may need .* restore it`));
      await until("it is stale", async () => (await office.nodes[0].ask(`/views/${table}`)).stale > 0);
    }
    await office.sql(forEachTable((it) => `ALTER TABLE ${it} RENAME moved TO mark`));
    await office.synced();
  });

  await office.shows(READABLE);
  await office.fired();
});

test("an endless date starts no job and grants nothing, and the other rows go on", async (context) => {
  const office = await Office.start(context);
  const setMarks = (day) => office.sql(forEachTable((it) => `UPDATE ${it} SET mark = '${day}' WHERE mark IS NOT NULL`));

  await office.watch(async () => {
    await setMarks("infinity");
    for (const table of TABLES)
      await office.says(new RegExp(`tables.${table}: rows whose \`mark\` became NULL are stale.*9999-12-31`));
    await office.shows(READABLE);
    const charge = await office.order();
    await until("a new order is charged", () => office.posts.includes(charge));
    await office.nodes[0].kill("SIGTERM");
    await office.nodes[0].start();
    await office.shows(READABLE);

    await setMarks("9999-12-31");
    await until("no notice is left", async () => !/stale/.test((await office.source()).notices));
    await office.fired(charge);
  });
});

test("a dropped column that only has the name of a permission's column locks nobody out", async (context) => {
  const office = await Office.start(context);
  await office.sql("ALTER TABLE documents ADD status text; ALTER TABLE members ADD status text DEFAULT 'active'");
  const next = JSON.parse(office.definitions());
  for (const table of ["documents", "members"]) next.tables[table].columns.push("status");
  next.slices.members = `SELECT m.name, d.team FROM members m JOIN documents d ON d.team = m.team
    WHERE m.status = 'active' AND m.mark IS NULL`;
  await office.define(JSON.stringify(next));
  await office.synced();
  await office.sql("ALTER TABLE documents DROP status; UPDATE documents SET year = year + 1 WHERE id = 1");

  await office.says(/`status` was dropped/);
  await office.synced();
  assert.deepEqual(await office.readable(), READABLE);
});

test("permissions close while the database is unreachable for longer than `max_lag`", async (context) => {
  const office = await Office.start(context, { members: { max_lag: "2 seconds" } });

  office.link.cut(true);
  await office.shows(["visitor: plan in views"]);
  await office.says(/tables.members: .*`max_lag`/);
  assert.equal((await office.nodes[0].ask("/views/documents")).stale, undefined);

  office.link.cut(false);
  await office.shows(READABLE);
});

test("without `max_lag`, only the tables that permissions read are stale after an outage of unknown length", async (context) => {
  const office = await Office.start(context);
  const [node] = office.nodes;
  const isStale = async (table) => (await node.ask(`/views/${table}`)).stale > 0;
  office.link.cut(true);
  await office.sql("DELETE FROM members WHERE name = 'ann'");

  await node.kill();
  await node.start();

  assert.deepEqual(await office.readable(), ["visitor: plan in views"]);
  assert.deepEqual(await Promise.all(TABLES.map(isStale)), [true, true, false]);
  await office.says(/tables.members: .*`max_lag`/);
  await office.sql("INSERT INTO members VALUES (1, 'ann', 2020, NULL)");
  office.link.cut(false);
  await office.shows(READABLE);
});

for (const [name, removal] of [
  ["dropped", "ADD saved date; UPDATE @ SET saved = mark; ALTER TABLE @ DROP mark"],
  ["renamed", "RENAME mark TO saved"],
]) {
  test(`an empty column in place of a ${name} one starts no job and grants nothing until it is filled`, async (context) => {
    const office = await Office.start(context);

    await office.watch(async () => {
      for (const table of ["orders", "documents", "members"]) {
        await office.sql(`ALTER TABLE ${table} ${removal.replaceAll("@", table)}`);
        await office.sql(`ALTER TABLE ${table} ADD mark date`);
        await office.says(new RegExp(`tables.${table}.*\`mark\` is a new column`));
        await office.sql(`UPDATE ${table} SET mark = saved`);
        await until("it is current", async () => !(await office.nodes[0].ask(`/views/${table}`)).stale);
      }
      await office.synced();
    });

    await office.shows(READABLE);
    await office.fired();
  });
}

test("permissions open again once a row with an endless key is deleted", async (context) => {
  const office = await Office.start(context);
  await office.sql("CREATE TABLE bans (name text, since date, PRIMARY KEY (name, since))");
  const next = JSON.parse(office.definitions());
  next.tables.bans = { key: ["name", "since"], columns: [] };
  next.slices.members += " AND name NOT IN (SELECT name FROM bans)";
  await office.define(JSON.stringify(next));
  await office.shows(READABLE);

  await office.sql("INSERT INTO bans VALUES ('nobody', '-infinity')");
  await office.shows(["visitor: plan in views"]);
  await office.sql("DELETE FROM bans");

  await office.shows(READABLE);
});
