// A team's PostgreSQL, and nodes that read it as their source.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import pg from "pg";

import { Cluster } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Disk, Postgres } from "./stores.mjs";

/** Returns SQL for a text that does not compress, so that PostgreSQL keeps it outside of its row. */
export const large = (kilobytes) =>
  `(SELECT string_agg(md5(g::text), '') FROM generate_series(1, ${kilobytes * 32}) g)`;

const sorted = (rows) => rows.map((row) => JSON.stringify(row)).sort();

export class Team extends Cluster {
  database = new Postgres("wal_level=logical");
  file = join(this.folder, "views.toml");

  /** Starts a database with a schema. It ends with the test. */
  open(context, schema) {
    context.after(() => this.end());
    return this.startDatabase(schema);
  }

  async startDatabase(schema) {
    const folder = join(this.folder, "team");
    chmodSync(this.folder, 0o711);
    mkdirSync(folder);
    await this.database.start(folder);
    this.url = this.database.url([this.database.ports[0]]);
    this.pool = new pg.Pool({ connectionString: this.url, allowExitOnIdle: true });
    // Tests kill the server, and each query tells of that itself.
    this.pool.on("error", () => {}).on("connect", (client) => client.on("error", () => {}));
    await this.sql(schema);
    return this;
  }

  /** Runs statements as one transaction, and returns the rows of the last. */
  async sql(text, values) {
    return [await this.pool.query(text, values)].flat().at(-1).rows;
  }

  async serve(definitions, { store = new Disk(), options = [], url = this.url, headers } = {}) {
    writeFileSync(this.file, definitions);
    const count = store instanceof Disk ? 1 : 2;
    await this.start(store, { count, rate: 0, headers, options: ["--source", url, "--views", this.file, ...options] });
    return this.nodes[0];
  }

  /** Runs `everview serve --check`. */
  check(definitions, url = this.url) {
    writeFileSync(this.file, definitions);
    const words = ["serve", "--check", "--listen", "127.0.0.1:0", "--data", join(this.folder, "checked")];
    return spawnSync(process.env.EVERVIEW, [...words, "--source", url, "--views", this.file], { encoding: "utf8" });
  }

  async define(body) {
    const { status, text } = await (await this.leader()).ask("/definitions", { method: "PUT", body });
    assert.ok(status < 300, text);
    // The node writes the labels of enums itself.
    const withoutEnums = (definitions) => definitions.replaceAll(/enums\.\w+ = \[.*?\][,\n] */g, "").trim();
    await until(
      "the definitions are in use",
      async () => withoutEnums((await this.nodes[0].ask("/definitions?original=true")).text) === withoutEnums(body),
    );
  }

  async source(node = this.nodes[0]) {
    return (await node.ask("/status")).source;
  }

  /** Waits until a node has all that has committed. */
  synced(node = this.nodes[0]) {
    const look = async () =>
      (await node.ask("/views?source=true")).status === 200 ||
      Promise.reject(`${JSON.stringify(await this.source(node))}\n${node.said}`);
    return until(`${node.name} has caught up`, look);
  }

  /** Waits until the source gives a reason, and returns its status. */
  says(pattern) {
    return until(`the source says ${pattern}`, async () => {
      const source = await this.source();
      return pattern.test([source.problem, ...source.notices].join("\n")) ? source : Promise.reject(source);
    });
  }

  async rows(view, node = this.nodes[0]) {
    const { rows, text } = await node.ask(`/views/${view}?limit=100000`);
    assert.ok(rows, text);
    return rows;
  }

  /** Asserts that a view has the rows of a query, as soon as its node says that it has caught up. */
  async equals(view, query, node = this.nodes[0]) {
    await this.synced(node);
    assert.deepEqual(sorted(await this.rows(view, node)), sorted(await this.sql(query)));
  }

  async events() {
    await this.synced();
    const { text } = await this.nodes[0].ask("/events", { headers: { accept: "application/x-ndjson" } });
    return text
      .split("\n")
      .filter(Boolean)
      .map((line) => JSON.parse(line));
  }

  dropSlot() {
    return until("the slot is dropped", async () => {
      await this.sql("SELECT pg_terminate_backend(active_pid, 1000) FROM pg_replication_slots");
      return this.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots");
    });
  }

  async end() {
    await super.end();
    await this.database.end();
  }
}
