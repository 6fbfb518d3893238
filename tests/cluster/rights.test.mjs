// Nodes with exactly the rights that docs/operate/stores.md lists. The variables are those of cluster.test.mjs.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "./machine.mjs";
import { documented, Site } from "./site.mjs";

test("PostgreSQL: a schema of its own is enough, and its tables are closed to other roles", async (context) => {
  const site = new Site(context);
  const others = "CREATE ROLE anon; ALTER DEFAULT PRIVILEGES FOR ROLE shop GRANT ALL ON TABLES TO anon, PUBLIC";
  await site.works(await site.postgres(`${documented("A schema of its own")} ${others}`));

  const may = (table) => `has_table_privilege('anon', 'shop.everview_${table}', 'SELECT, INSERT, UPDATE, DELETE')`;
  assert.equal(site.sql(`SELECT ${may("log")}, ${may("secrets")}`), "f|f");
});

test("PostgreSQL: tables made beforehand are enough, and each listed right is needed", async (context) => {
  const site = new Site(context);
  const log = `${await site.postgres(documented("Tables made beforehand"))}?schema=shop`;
  for (const [, rights, object] of documented("Tables made beforehand").matchAll(/GRANT (.*) ON (.*) TO/g)) {
    for (const right of rights.split(", ")) {
      site.sql(`REVOKE ${right} ON ${object} FROM shop`);
      await site.refuses(log, new RegExp(`GRANT ${right} ON ${object} TO shop`));
      site.sql(`GRANT ${right} ON ${object} TO shop`);
    }
  }

  const [node] = await site.works(log.replace("?schema=shop", ""));
  assert.doesNotMatch(node.said, /other roles/);
});

test("NATS: the listed permissions are enough", async (context) => {
  const site = new Site(context);
  const server = await site.nats(
    `authorization { users: [{ user: shop, password: secret\n${documented("Permissions")}}] }`,
  );
  await site.works(`nats://shop:secret@127.0.0.1:${server.port}/shop`);

  assert.doesNotMatch(server.said, /Violation/);
});

test("Redis: the listed rights are enough", async (context) => {
  const site = new Site(context);
  const { port } = await site.redis((port) => `port ${port}\nuser default off\n${documented("redis.conf")}`);
  const node = await site.counting(`redis = "redis://shop:secret@127.0.0.1:${port}"`);

  await until("Redis counts", async () => (await node.counted()) === 4);
});
