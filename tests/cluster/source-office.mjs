// A team whose permissions, public view and reactions all depend on a NULL: a row counts unless it has a mark. A
// marked member is removed, a marked document is hidden, and a marked order is paid.

import assert from "node:assert/strict";
import { json } from "node:stream/consumers";

import { listen } from "../../crates/wasm/npm/test/network.mjs";
import { Link, until } from "./machine.mjs";
import { Team } from "./source.mjs";
import { token, writeAccess } from "./users.mjs";

/** Only the rows of 2020 pass the first `where`. Older members and documents have marks. */
const ROWS = {
  members: "(1, 'ann', 2020, NULL), (2, 'bob', 2020, now()), (3, 'cy', 2019, now()), (4, 'di', 2018, now())",
  documents: "(1, 'plan', 2020, NULL), (2, 'pay', 2020, now()), (3, 'memo', 2019, now()), (4, 'note', 2018, now())",
  orders: "(1, 'due', 2020, NULL), (2, 'paid', 2020, now()), (3, 'late', 2019, NULL), (4, 'lost', 2018, NULL)",
};
const SCHEMA = Object.entries(ROWS).map(
  ([table, rows]) =>
    `CREATE TABLE ${table} (id int PRIMARY KEY, name text, year int, mark date, team text DEFAULT 'acme');
    INSERT INTO ${table} VALUES ${rows};`,
);

const READS = [
  ["visitor", "/views/published"],
  ...["ann", "bob", "cy"].map((user) => [user, "/views/shown"]),
  ["ann", "/streams/documents%2F1/events"],
  ["ann", "/streams/documents%2F2/events"],
  ["bob", "/streams/documents%2F1/events"],
];

/** The result of `Office.readable` while nothing is stale. */
export const READABLE = ["visitor: plan in views", "ann: plan in views", "ann: plan in streams"];

export class Office extends Team {
  /** The reaction and the order of each webhook. */
  posts = [];
  /** For each table: the table and the column with its marks, the first year that is read, and further settings. */
  forms = Object.fromEntries(Object.keys(ROWS).map((name) => [name, { holder: name, mark: "mark", since: 2020 }]));
  #orders = 100;

  /** `members` are further settings of that table. Cutting `link` makes the database unreachable. */
  static async start(context, { store, members } = {}) {
    const office = await new Office().open(context, SCHEMA.join(""));
    const [receiver, close] = await listen(async (request, response) => {
      office.posts.push(`${request.url} ${(await json(request)).data.name}`);
      response.end();
    });
    const link = await new Link().open(office.database.ports[0]);
    context.after(() => link.close());
    context.after(() => close());
    Object.assign(office, { receiver, link }).forms.members.settings = members;
    await office.serve(office.definitions(), {
      store,
      url: office.database.url([link.port]),
      options: ["--access", writeAccess(office.folder), "--allow-webhook", new URL(receiver).host],
      headers: { authorization: `Bearer ${token("root", { role: "admin" })}` },
    });
    await office.synced();
    await office.shows(READABLE);
    return office;
  }

  /** Returns the condition for the rows of a table that have no mark. */
  unmarked(table) {
    const { holder, mark } = this.forms[table];
    return holder === table ? `${mark} IS NULL` : `name NOT IN (SELECT name FROM ${holder} WHERE ${mark} IS NOT NULL)`;
  }

  definitions() {
    const tables = Object.entries(this.forms).flatMap(([table, { holder, mark, since, settings }]) => {
      const columns = ["name", "year", "team", ...(holder === table ? [mark] : [])];
      return [
        [table, { key: "id", columns, where: `year >= ${since}`, stream: "stream", ...settings }],
        ...(holder === table ? [] : [[holder, { key: "name", columns: [mark] }]]),
      ];
    });
    const select = (columns, table) => `SELECT ${columns} FROM ${table} WHERE ${this.unmarked(table)}`;
    return JSON.stringify({
      tables: Object.fromEntries(tables),
      views: {
        shown: { sql: select("name, team", "documents"), group: "team" },
        published: { sql: select("name", "documents"), public: true },
        unpaid: { sql: select("name", "orders") },
        paid: { sql: `SELECT name FROM orders WHERE NOT (${this.unmarked("orders")})` },
      },
      slices: { members: select("name, team", "members"), streams: select("stream, team", "documents") },
      reactions: {
        charge: { view: "unpaid", post: `${this.receiver}/charge` },
        thank: { view: "paid", post: `${this.receiver}/thank` },
      },
    });
  }

  /** Sends definitions, and does not wait until they are in use. */
  async release(body = this.definitions()) {
    return (await this.leader()).ask("/definitions", { method: "PUT", body });
  }

  async isInUse(body = this.definitions(), node = this.nodes[0]) {
    return (await node.ask("/definitions?original=true")).text === body;
  }

  /** Returns who gets which document from a node now. */
  async readable(node = this.nodes[0]) {
    const read = async ([user, path]) => {
      const headers = user === "visitor" ? {} : { authorization: `Bearer ${token(user)}` };
      const text = await (await fetch(node.url + path, { headers })).text();
      const names = new Set(Array.from(text.matchAll(/"name":"(\w+)"/g), ([, name]) => name));
      return [...names].map((name) => `${user}: ${name} in ${path.split("/")[1]}`);
    };
    return (await Promise.all(READS.map(read))).flat();
  }

  shows(expected, node) {
    return until("the readers have their rows", async () => !assert.deepEqual(await this.readable(node), expected));
  }

  /** Reads from all nodes for as long as a function runs, and asserts that nobody gets more than at the start. */
  async watch(run) {
    const seen = new Set();
    let isRunning = true;
    const look = async () => {
      const isLast = !isRunning;
      for (const node of this.nodes) for (const row of await this.readable(node)) seen.add(row);
      return isLast;
    };
    const looking = until("the last read", look, 300_000);
    await run().finally(() => {
      isRunning = false;
      return looking;
    });
    assert.deepEqual(
      [...seen].filter((row) => !READABLE.includes(row)),
      [],
    );
  }

  /** Inserts an unpaid order, and returns the webhook that it has to cause. */
  async order() {
    const id = this.#orders++;
    await this.sql(`INSERT INTO orders (id, name, year) VALUES ('${id}', 'order${id}', 2020)`);
    return `/charge order${id}`;
  }

  /** Asserts that just these webhooks have fired since the last call. A new order shows that no other is on its way. */
  async fired(...expected) {
    expected.push(await this.order());
    await until(`${expected} have fired`, async () => {
      const { reactions, text } = await this.nodes[0].ask("/reactions");
      const isDone = expected.every((it) => this.posts.includes(it)) && reactions.every((it) => it.work.length === 0);
      return isDone || Promise.reject(`${this.posts} ${text}`);
    });
    assert.deepEqual(this.posts.splice(0).sort(), expected.sort());
  }

  /** Begins a transaction, and returns the function that commits it. */
  async begin(statements) {
    const connection = await this.pool.connect();
    await connection.query(`BEGIN; ${statements}`);
    return () => connection.query("COMMIT").finally(() => connection.release());
  }

  /** Returns true if something waits for an open transaction. */
  async isBlocked() {
    return (await this.sql("SELECT FROM pg_locks WHERE NOT granted")).length > 0;
  }
}
