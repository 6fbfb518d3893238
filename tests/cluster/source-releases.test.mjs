// Random migrations and releases that keep the meaning of the data. None may fire a webhook, and at no moment may
// anyone read a row that they could not read before. EVERVIEW_SEEDS=7,12 runs these seeds.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "./machine.mjs";
import { Team } from "./source.mjs";
import { Office, READABLE } from "./source-office.mjs";
import { Disk, JetStream } from "./stores.mjs";
import { Dice } from "./together/dice.mjs";

const { EVERVIEW_FULL, EVERVIEW_SEEDS } = process.env;
const SEEDS = EVERVIEW_SEEDS?.split(",").map(Number) ?? (EVERVIEW_FULL ? [0, 1, 2, 3] : [0]);
const STORES = [() => new Disk(), () => new JetStream({ servers: 1 })];

/**
 * Each gets the form of a table, its condition for rows without a mark, and an unused name. It returns the next `form`,
 * the `migration` that comes before or after its release, and the `expansion` that has to precede both.
 */
const CHANGES = {
  "a new column": (table, { holder, mark }, unmarked, name) => ({
    expansion: `ALTER TABLE ${table} ADD ${name} date; UPDATE ${table} SET ${name} = now() WHERE NOT (${unmarked})`,
    migration: `ALTER TABLE ${holder} DROP ${mark}`,
    form: { holder: table, mark: name },
  }),
  "a new table": (table, { holder, mark }, unmarked, name) => ({
    expansion: `CREATE TABLE ${name} (name text PRIMARY KEY, mark date);
      INSERT INTO ${name} SELECT name, now() FROM ${table} WHERE NOT (${unmarked})`,
    migration: `ALTER TABLE ${holder} DROP ${mark}`,
    form: { holder: name, mark: "mark" },
  }),
  "a renamed column": (_, { holder, mark }, __, name) => ({
    migration: `ALTER TABLE ${holder} RENAME ${mark} TO ${name}`,
    form: { mark: name },
  }),
  "a wider `where`": (table, { since }) => ({
    migration: `CREATE INDEX ON ${table} (year)`,
    form: { since: since - 1 },
  }),
  "a key of another type": (table, { isText }) => ({
    migration: `ALTER TABLE ${table} ALTER id TYPE ${isText ? "int USING id::int" : "text"}`,
    form: { isText: !isText },
  }),
};

/** Returns each change in both orders. One of the two has an open transaction, and each has its own second table. */
function planOf(dice) {
  const steps = Object.keys(CHANGES).flatMap((change) => {
    const [tables, transactions] = [dice.shuffled(["members", "documents"]), dice.shuffled([true, false])];
    return [true, false].map((isReleaseFirst, at) => {
      return { change, tables: ["orders", tables[at]], isReleaseFirst, hasTransaction: transactions[at] };
    });
  });
  return dice.shuffled(steps);
}

async function play(office, { change, tables, isReleaseFirst, hasTransaction }, number) {
  const parts = tables.map((it) => CHANGES[change](it, office.forms[it], office.unmarked(it), `${it}_${number}`));
  const run = (part) => office.sql(parts.map((it) => it[part]).join(";"));
  const release = async () => {
    const { status, text } = await office.release();
    assert.ok(status < 300, text);
  };
  for (const [at, table] of tables.entries()) Object.assign(office.forms[table], parts[at].form);
  await run("expansion");
  const commit = hasTransaction ? await office.begin(`CREATE TABLE nightly_${number} ()`) : undefined;

  if (isReleaseFirst && change === "a renamed column") {
    assert.match((await office.release()).detail, /has no column/);
    isReleaseFirst = false;
  }
  const [first, second] = isReleaseFirst ? [release, () => run("migration")] : [() => run("migration"), release];
  await first();
  const [charge] = await Promise.all([office.order(), second()]);
  if (commit) {
    const hasCaughtUp = async () =>
      (await office.nodes[0].ask("/views?source=true", { signal: AbortSignal.timeout(500) })).status === 200;
    await until("the copy waits or is done", async () => (await office.isBlocked()) || hasCaughtUp());
    await commit();
  }

  const unpaid = `SELECT name FROM orders WHERE ${office.unmarked("orders")} AND year >= ${office.forms.orders.since}`;
  for (const node of office.nodes) {
    await until("the release is in use", () => office.isInUse(undefined, node));
    await office.equals("unpaid", unpaid, node);
    await office.shows(READABLE, node);
  }
  await office.fired(charge);
}

for (const seed of SEEDS) {
  test(`seed ${seed}: changes that keep the meaning start no job and open no row`, async (context) => {
    const office = await Office.start(context, { store: STORES[seed % STORES.length]() });
    for (const [number, step] of planOf(new Dice(`${seed}`)).entries()) {
      context.diagnostic(JSON.stringify(step));
      await office.watch(() => play(office, step, number));
    }
  });
}

test("a release waits for its copy, a change meanwhile starts its job, and `old` takes the copy", async (context) => {
  const office = await Office.start(context);
  await office.sql("ALTER TABLE orders ADD sent date; UPDATE orders SET sent = now() WHERE name = 'paid'");
  await office.synced();
  const next = JSON.parse(office.definitions());
  next.tables.orders.columns.push("sent");
  next.views.sent = { sql: "SELECT name FROM orders WHERE sent IS NOT NULL" };
  next.reactions.mail = { view: "sent", post: `${office.receiver}/mail` };
  next.reactions.file = { view: "sent", post: `${office.receiver}/file`, old: true };
  const commit = await office.begin("LOCK orders; UPDATE orders SET mark = now() WHERE name = 'due'");

  const released = office.release(JSON.stringify(next));
  await until("the copy waits", () => office.isBlocked());
  assert.ok(await office.isInUse());
  await commit();

  assert.equal((await released).status, 202);
  await until("the release is in use", () => office.isInUse(JSON.stringify(next)));
  await office.fired("/thank due", "/file paid");

  // No cursor is stored for a row that is left out, so the stream sends it again under the wider `where`.
  await office.sql("INSERT INTO orders VALUES (8, 'before', 2019)");
  const end = await office.begin("CREATE TABLE nightly ()");
  next.tables.orders.where = "year >= 2019";
  const widened = office.release(JSON.stringify(next));
  await until("the copy waits", () => office.isBlocked());
  await office.sql("INSERT INTO orders VALUES (9, 'during', 2019)");
  await Promise.all([end(), widened]);
  await office.fired("/charge during");
});

test("an order that is inserted just before its key changes its type is charged once", async (context) => {
  const office = await Office.start(context);
  const [node] = office.nodes;
  const control = (action) => node.ask(`/reactions/${action}?reaction=charge`, { method: "POST" });
  await control("pause");
  const open = await office.order();
  await until("its job is open", async () => (await node.ask("/reactions")).reactions[0].work.length === 1);

  await office.sql("INSERT INTO orders VALUES (9, 'last', 2020); ALTER TABLE orders ALTER id TYPE text");
  await office.synced();
  await control("resume");

  await office.fired(open, "/charge last");
});

test("a node that is killed during its first start leaves no busy slot", async (context) => {
  const team = await new Team().open(context, "CREATE TABLE notes (id int PRIMARY KEY)");
  const connection = await team.pool.connect();
  // A slot waits for the transactions that are open when it is created.
  await connection.query("BEGIN; CREATE TABLE nightly ()");
  const busySlots = async () => (await team.sql("SELECT FROM pg_replication_slots WHERE active")).length;
  const node = await team.serve('tables.notes = { key = "id", columns = [] }');
  await until("the slot waits", async () => (await busySlots()) > 0);

  await node.kill();

  await until("no slot is busy", async () => (await busySlots()) === 0);
  await connection.query("COMMIT").finally(() => connection.release());
});
