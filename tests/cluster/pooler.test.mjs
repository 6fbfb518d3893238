// Nodes behind PgBouncer, which the variable PGBOUNCER names. The others are those of cluster.test.mjs.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

import { freePort, Machine, until } from "./machine.mjs";
import { Site } from "./site.mjs";
import { Postgres } from "./stores.mjs";

const REFUSAL = /pooler in transaction mode, such as PgBouncer/;

test("PgBouncer", async (context) => {
  const site = new Site(context);
  site.store = new Postgres();
  await site.store.start(site.folder);
  const sql = (log, statement) => site.store.run("psql", "-XAtc", statement, log);
  const check = (log) => {
    const words = ["serve", "--check", "--log", log, "--data", site.file("checked"), "--listen", "127.0.0.1:0"];
    return spawnSync(process.env.EVERVIEW, words, { encoding: "utf8" });
  };

  /** Starts a pool for one test, and returns its address. */
  async function pool(test, settings) {
    const port = await freePort();
    const lines = [
      "[databases]",
      `postgres = host=127.0.0.1 port=${site.store.ports[0]} user=everview`,
      "[pgbouncer]",
      `listen_addr = 127.0.0.1\nlisten_port = ${port}\nunix_socket_dir =\nauth_type = any`,
      ...settings,
    ];
    const file = site.file(`${port}.ini`, `${lines.join("\n")}\n`);
    const machine = new Machine([process.env.PGBOUNCER, file], /process up/, site.store.options);
    test.after(() => machine.kill());
    await machine.start();
    return site.store.url([port]);
  }

  for (const settings of [
    ["pool_mode = transaction"],
    ["pool_mode = transaction", "default_pool_size = 1"],
    ["pool_mode = transaction", "server_round_robin = 1", "min_pool_size = 2", "default_pool_size = 2"],
    ["pool_mode = statement"],
  ]) {
    await context.test(`is refused and left as it was with ${settings.join(", ")}`, async (test) => {
      const log = await pool(test, settings);
      if (settings.includes("server_round_robin = 1")) {
        const session = () => sql(log, "SELECT pg_backend_pid() FROM pg_sleep(0.1)");
        await until("the pool has two sessions", () => new Set([session(), session()]).size === 2);
      }

      const { status, stdout } = check(log);
      assert.match(stdout, REFUSAL);
      assert.equal(status, 1);
      await site.refuses(log, REFUSAL);

      const left = "SELECT current_setting('lock_timeout'), count(*) FROM pg_listening_channels()";
      assert.deepEqual([sql(log, left), sql(log, left)], ["0|0", "0|0"]);
    });
  }

  await context.test("works in session mode, with just one connection for each node", async (test) => {
    assert.equal(check(await pool(test, ["pool_mode = session", "default_pool_size = 1"])).status, 0);
    await site.works(await pool(test, ["pool_mode = session", "default_pool_size = 2"]));
  });
});
