// Reactions to the rows of a source.

import assert from "node:assert/strict";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { test } from "node:test";

import { listen } from "../../crates/wasm/npm/test/network.mjs";
import { everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Team } from "./source.mjs";
import { JetStream } from "./stores.mjs";

const SCHEMA = "CREATE TABLE unpaid (id int PRIMARY KEY, due timestamptz); INSERT INTO unpaid VALUES (1, '2020-01-01')";

/** Starts nodes with reactions, each given as its further fields. `posts` gets the reaction and the id of each row. */
async function shop(context, reactions, { store, options = [] } = {}) {
  const posts = [];
  const [url, close] = await listen(async (request, response) => {
    posts.push(`${request.url} ${(await json(request)).data.id}`);
    response.end();
  });
  context.after(close);
  const parts = Object.entries(reactions).map(
    ([name, fields]) => `[reactions.${name}]\nview = "unpaid"\npost = "${url}/${name}"\n${fields}`,
  );
  const team = await new Team().open(context, SCHEMA);
  const node = await team.serve(['tables.unpaid = { key = "id", columns = ["due"] }', ...parts].join("\n"), {
    store,
    options: ["--allow-webhook", new URL(url).host, ...options],
  });
  await team.synced();
  const reports = (is) =>
    until(`the reaction has ${is}`, async () => {
      const { reactions, text } = await node.ask("/reactions");
      return is(...reactions) || Promise.reject(text);
    });
  return { team, node, posts, reports };
}

test("a first copy is work only for reactions with `old`", async (context) => {
  const { team, posts } = await shop(context, { new: "", all: "old = true" });
  await team.sql("INSERT INTO unpaid VALUES (8); DELETE FROM unpaid WHERE id = 8");
  await team.dropSlot();
  await team.sql("INSERT INTO unpaid VALUES (9)");

  await until("the new row is posted", () => posts.includes("/new 9") && posts.length >= 3);
  assert.deepEqual(posts.sort(), ["/all 1", "/all 9", "/new 9"]);
});

const setups = {
  "one node": () => ({}),
  "active-active": () => ({ store: new JetStream({ servers: 1 }), options: ["--mode", "active-active"] }),
};
for (const [name, setup] of Object.entries(setups)) {
  test(`${name}: a deadline waits for the changes before it`, async (context) => {
    const { team, posts, reports } = await shop(context, { expire: 'at = "due"' }, setup());
    const due = Date.now() + 5_000;
    await team.sql("INSERT INTO unpaid VALUES (2, $1), (3, $1)", [new Date(due)]);
    await reports((it) => it.waiting === 2);
    await team.sql("ALTER TABLE unpaid RENAME TO gone; DELETE FROM gone WHERE id = 2");
    await reports((it) => due + 500 < Date.now() && /latest changes/.test(it.pause));
    await team.sql("ALTER TABLE gone RENAME TO unpaid");

    await reports((it) => it.done === 1 && it.left === 1);
    assert.deepEqual(posts, ["/expire 3"]);
  });
}

test("a restored log skips the rows that may have had their work", async (context) => {
  const { team, node, posts, reports } = await shop(context, { new: "", old: "old = true" });
  await reports((_, old) => old.done === 1);
  const words = [join(team.folder, "backup"), "--data", join(team.folder, "A")];
  everview("backup", ...words);
  const [{ lsn }] = await team.sql("INSERT INTO unpaid VALUES (2) RETURNING pg_current_wal_insert_lsn() AS lsn");
  await reports((it, old) => it.done === 1 && old.done === 2);
  const confirmed = "SELECT 1 FROM pg_replication_slots WHERE $1 < confirmed_flush_lsn";
  await until("the slot has moved", async () => (await team.sql(confirmed, [lsn])).length === 1);
  await node.kill();
  everview("restore", "--replace", ...words);
  await node.start();
  await team.synced();
  await team.sql("INSERT INTO unpaid VALUES (3)");

  await reports((it, old) => it.done === 1 && it.skipped === 2 && old.done === 2 && old.skipped === 1);
  assert.deepEqual(posts.sort(), ["/new 2", "/new 3", "/old 1", "/old 2", "/old 3"]);
});
