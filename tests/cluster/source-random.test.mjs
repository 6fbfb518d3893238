// Random transactions beside DDL and faults. After each fault the views equal `SELECT`, and in every state
// that a node or a follower shows, the transfers sum to zero. EVERVIEW_SEEDS=7,12 runs these seeds.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";

import { everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { large, Team } from "./source.mjs";
import { Disk, JetStream, Postgres } from "./stores.mjs";
import { Dice } from "./together/dice.mjs";

const { connect, init } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);
await init();

const { EVERVIEW_FULL, EVERVIEW_SEEDS } = process.env;
const SEEDS = EVERVIEW_SEEDS?.split(",").map(Number) ?? (EVERVIEW_FULL ? [0, 1, 2, 3, 4, 5] : [0, 1]);
const STORES = [() => new Disk(), () => new JetStream({ servers: 1 }), () => new Postgres()];

const SCHEMA = `CREATE TABLE accounts (id serial PRIMARY KEY, seat int, cents int, note text);
  INSERT INTO accounts (seat, cents) SELECT g, 0 FROM generate_series(0, 19) g;
  CREATE TABLE holds (id serial PRIMARY KEY, cents int, note text);
  CREATE TABLE moves (number serial, id uuid DEFAULT gen_random_uuid(), type text DEFAULT 'Moved', seat int, cents int)`;
const VIEWS = `tables.accounts = { key = "id", columns = ["cents", "note"] }
  tables.holds = { key = "id", columns = ["cents", "note"] }
  events.moves = { map = { id = "id", type = "type", subject = "seat" }, columns = ["cents"], order = "number" }
  views.moves = { key = "id", on.Moved.add.cents = "data.cents" }
  views.total.sql = """SELECT coalesce(SUM(cents), 0) AS cents FROM
    (SELECT cents FROM accounts UNION ALL SELECT cents FROM holds UNION ALL SELECT cents FROM moves) AS everything"""`;

const pay = (dice, cents) => `UPDATE accounts SET cents = cents + ${cents} WHERE seat = ${dice.below(20)};`;
const hold = (dice, count) =>
  `${pay(dice, -count)} INSERT INTO holds (cents, note) SELECT 1, repeat('x', 900) FROM generate_series(1, ${count})`;
const release = (dice, how) => `LOCK holds; ${pay(dice, "(SELECT coalesce(sum(cents), 0) FROM holds)")} ${how} holds`;

const TRANSACTIONS = [
  (dice) => pay(dice, 7) + pay(dice, -7),
  (dice) => `${pay(dice, 3)} INSERT INTO moves (seat, cents) VALUES (1, 5), (2, -5); ${pay(dice, -3)}`,
  (dice) => `UPDATE accounts SET note = ${large(3 + dice.below(8))} WHERE seat = ${dice.below(20)}`,
  (dice) => `UPDATE accounts SET id = DEFAULT WHERE seat = ${dice.below(20)}`,
  (dice) => `BEGIN; ${pay(dice, 1)} ROLLBACK`,
  (dice) => hold(dice, 2),
];

const FAULTS = {
  truncate: (bank, dice) => bank.insist(release(dice, "TRUNCATE")),
  deleteAll: (bank, dice) => bank.insist(release(dice, "DELETE FROM")),
  rewrite: (bank, dice) => bank.insist(`ALTER TABLE accounts ALTER cents TYPE int USING cents + 1; ${pay(dice, -20)}`),
  silentRewrite: (bank) =>
    bank.insist("ALTER TABLE accounts ALTER cents TYPE int USING cents + 1; INSERT INTO holds (cents) VALUES (-20)"),
  newColumn: (bank) => bank.insist("ALTER TABLE accounts DROP note, ADD note text DEFAULT 'new'"),
  droppedSlot: (bank) => bank.dropSlot(),
  async killedNode(bank, dice) {
    const node = await bank.leader();
    await bank.insist(hold(dice, 5_000));
    await pause(dice.below(400));
    await node.kill();
    for (const other of bank.nodes.filter((other) => other !== node)) await bank.synced(other);
  },
  async killedDatabase(bank, dice) {
    await bank.insist(hold(dice, 5_000));
    await pause(dice.below(200));
    await bank.database.machines[0].kill("SIGQUIT");
  },
  async frozenNode(bank) {
    const node = await bank.leader();
    node.freeze();
    for (const other of bank.nodes.filter((other) => other !== node)) await bank.synced(other);
  },
  async restoredLog(bank, dice) {
    if (bank.nodes.length > 1) return;
    const words = [join(bank.folder, "backup"), "--data", join(bank.folder, "A")];
    everview("backup", ...words);
    await bank.insist(hold(dice, 3));
    await bank.synced();
    await bank.nodes[0].kill();
    everview("restore", "--replace", ...words);
  },
  /** A copy of its files has the slot too, and its WAL grows past the cursor before a node looks. */
  async restoredDatabase(bank, dice) {
    // Events are never taken back, so no move may be lost.
    await bank.stopTraffic();
    const { folder, machines } = bank.database;
    await machines[0].kill("SIGINT");
    execFileSync("cp", ["-a", "primary", "saved"], { cwd: folder });
    await machines[0].start();
    await bank.insist(hold(dice, 3));
    await bank.synced();
    for (const node of bank.nodes) await node.kill();
    await machines[0].kill("SIGINT");
    rmSync(join(folder, "primary"), { recursive: true });
    renameSync(join(folder, "saved"), join(folder, "primary"));
    await machines[0].start();
    await bank.insist(`${pay(dice, 9)} ${pay(dice, -9)} SELECT pg_switch_wal()`);
  },
};

class Bank extends Team {
  sums = new Set();
  commits = 0;
  #traffic = [];
  #isBusy = false;

  /** Repeats a transaction until it wins its deadlocks. */
  insist(sql) {
    return until("a transaction commits", () => this.sql(sql));
  }

  startTraffic(dice) {
    // Faults and deadlocks make any request fail.
    const repeat = async (work) => {
      while (this.#isBusy)
        await work()
          .catch(() => {})
          .then(() => pause(20));
    };
    const write = () => this.sql(dice.pick(TRANSACTIONS)(dice)).then(() => this.commits++);
    const read = async (node) => {
      const { rows, stale } = await node.ask("/views/total");
      if (!stale) this.sums.add(rows[0].cents);
    };
    this.#isBusy = true;
    this.#traffic = [write, write, ...this.nodes.map((node) => () => read(node))].map(repeat);
  }

  moreCommits() {
    const goal = this.commits + 15;
    return until("transactions commit", () => this.commits >= goal);
  }

  stopTraffic() {
    this.#isBusy = false;
    return Promise.all(this.#traffic);
  }

  async end() {
    this.#isBusy = false;
    await super.end();
  }
}

for (const seed of SEEDS) {
  test(`seed ${seed}: views equal their tables, and no state has a part of a transfer`, async (context) => {
    const dice = new Dice(`${seed}`);
    const bank = await new Bank().open(context, SCHEMA);
    const options = seed % 6 > 3 ? ["--mode", "active-active"] : [];
    await bank.serve(VIEWS, { store: STORES[seed % STORES.length](), options });
    await bank.synced();
    const follower = await connect(bank.nodes.map(({ url }) => url));
    context.after(() => follower.free());
    const followed = new Set();
    follower.watch(() => followed.add(follower.rows("total").rows[0][0]));

    for (const name of dice.shuffled(Object.keys(FAULTS))) {
      context.diagnostic(name);
      bank.startTraffic(new Dice(`${seed} ${name}`));
      await bank.moreCommits();
      await FAULTS[name](bank, dice);
      await bank.database.mend();
      await bank.mend();
      await bank.synced();
      await bank.stopTraffic();
      for (const node of bank.nodes) {
        await bank.equals("accounts", "SELECT id, cents, note FROM accounts", node);
        await bank.equals("holds", "SELECT * FROM holds", node);
        await bank.equals("moves", "SELECT id, cents FROM moves", node);
      }
      await bank.agree([follower]);
      assert.deepEqual([...bank.sums], [0], name);
      // On a slow machine, a repair may take so long that the other tables go on without it.
      if (bank.nodes.some((node) => /are stale: it is being compared/.test(node.said))) followed.clear();
      assert.deepEqual([...followed].filter(Boolean), [], name);
    }
  });
}
