// Measures how long a user waits for a write and a read of it, alone and while visitors load the node.

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";

import { Disk } from "./stores.mjs";
import { Shop, token, VIEWS } from "./users.mjs";

const ARTICLES = 1_000;
const ROUNDS = 3;
const ROUND_MS = 3_000;
const PUBLIC = `[views.articles]\nkey = "subject"\non.Written.set.body = "data.body"\npublic = true\n`;

const shop = await new Shop().open(new Disk(), { rate: 0 });
const [node] = shop.nodes;
await shop.define(PUBLIC + VIEWS, "who");
const article = (_, at) => [`a-${at}`, "Written", `a-${at}`, { body: `${at} words `.repeat(300) }];
await shop.write(...Array.from({ length: ARTICLES }, article), ["join", "Joined", "north", { user: "ann" }]);

const visit = (path, where, signal) =>
  fetch(`${node.url}/views/${path}?where=${encodeURIComponent(where)}`, { signal });

/** Returns a load of 16 visitors who repeat a query. */
const repeated = (where) => (signal) => {
  const repeat = async () => {
    while (!signal.aborted) await (await visit("articles", where, signal)).text();
  };
  for (let visitor = 0; visitor < 16; visitor += 1) repeat().catch((error) => assert.ok(signal.aborted, error));
};

const LOADS = {
  nobody() {},
  searches: repeated(`body LIKE '%${"_".repeat(200)}!%'`),
  joins: repeated("0 > (SELECT COUNT(*) FROM articles a, articles b, articles c)"),
  async followers(signal) {
    for (let at = 0; at < ARTICLES; at += 1) {
      const { ok, body } = await visit("articles/changes", `subject = 'a-${at}'`, signal);
      assert.ok(ok);
      body.pipeTo(new WritableStream()).catch((error) => assert.ok(signal.aborted, error));
    }
  },
};

const headers = { authorization: `Bearer ${token("ann")}` };
const times = Object.fromEntries(Object.keys(LOADS).map((name) => [name, []]));
for (let round = 0, order = 0; round < ROUNDS; round += 1) {
  for (const [name, load] of Object.entries(LOADS)) {
    const ending = new AbortController();
    setMaxListeners(2 * ARTICLES, ending.signal);
    await load(ending.signal);
    for (const end = performance.now() + ROUND_MS; performance.now() < end; order += 1) {
      const start = performance.now();
      await shop.write([`o-${order}`, "OrderPlaced", `o-${order}`, { region: "north" }]);
      assert.equal((await node.ask(`/views/orders?where=subject='o-${order}'`, { headers })).rows.length, 1);
      times[name].push(performance.now() - start);
    }
    ending.abort();
  }
}
for (const [name, all] of Object.entries(times)) {
  all.sort((one, other) => one - other);
  const at = (share) => all[Math.floor(share * (all.length - 1))].toFixed(2);
  console.log(`${name}: median ${at(0.5)} ms, p99 ${at(0.99)} ms, longest ${at(1)} ms`);
}
await shop.end();
