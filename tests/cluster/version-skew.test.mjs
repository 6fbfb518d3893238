// Nodes of different releases in one cluster. The test plays a later release by writing to the store itself.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { blake3 } from "@noble/hashes/blake3.js";

import { everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Postgres } from "./stores.mjs";
import { Shop, token, VIEWS, writeAccess } from "./users.mjs";

const { connect, init } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);
await init();

const VERSION = everview("--version").split(" ")[1];
const READABLE = `${VIEWS}\n[views.regions]\nsql = "SELECT region FROM orders"\npublic = true\n`;
const UNREADABLE = {
  field: "[views.later]\nsql = 'SELECT 1'\nlater = true",
  function: "[views.later]\nsql = 'SELECT later(region) FROM orders'",
  "field of a reaction": "[reactions.later]\nview = 'orders'\ncommand = 'AddItem'\nlater = true",
  "field of a table": "[tables.later]\nlater = true",
};
const AS_ANN = { authorization: `Bearer ${token("ann")}` };

/** Appends definitions to the shared log, in the format of docs/internals/formats.md. */
function share(store, definitions) {
  const varint = (number) => (number < 128 ? [number] : [(number & 127) | 128, ...varint(number >> 7)]);
  const text = Buffer.from(definitions);
  // A node may take the number first, for a record of its own.
  return until("the entry is appended", () => {
    const [number, last] = store.sql(0, "SELECT * FROM everview_log ORDER BY number DESC LIMIT 1").split("|\\x");
    const entry = Buffer.from([...blake3(Buffer.from(last, "hex")), 0, 3, ...varint(text.length), ...text]);
    const bytes = Buffer.from([1, 0, ...entry, ...blake3(entry)]);
    return store.sql(0, `INSERT INTO everview_log VALUES (${number} + 1, '\\x${bytes.toString("hex")}')`);
  });
}

/** Returns the statuses of the probe, and of requests of a visitor and a user. */
function statuses({ url }) {
  const headers = { ...AS_ANN, "content-type": "application/json" };
  const command = { method: "POST", headers, body: '{ "sku": "tea", "quantity": 1, "price_cents": 1 }' };
  const reads = ["/slice", "/views/orders", "/views/regions", "/streams/o-1/events"];
  const requests = [
    ...["/readyz", "/views/regions", "/views/regions/changes"].map((path) => fetch(url + path)),
    ...reads.map((path) => fetch(url + path, { headers: AS_ANN })),
    fetch(`${url}/commands/AddItem?stream=o-1`, command),
  ];
  return Promise.all(requests.map((sent) => sent.then(({ body, status }) => body.cancel().then(() => status))));
}

const opens = (node) =>
  until("all is open", async () => {
    const found = await statuses(node);
    return found.every((status) => status < 300) || Promise.reject(found);
  });
const closes = (node) =>
  until("it is not ready", async () => /cannot read or build the def/.test((await node.ask("/readyz")).text));

test("in a cluster of mixed releases", async (context) => {
  const shop = new Shop();
  context.after(() => shop.end());
  const store = new Postgres();
  const options = ["--access", writeAccess(shop.folder), "--mode", "active-passive"];
  const headers = { authorization: `Bearer ${token("root", { role: "admin" })}` };
  await shop.start(store, { count: 1, options, headers });
  await shop.leader();

  // B's link to the store replaces the version in its heartbeats by a text of the same length.
  const field = `"version":"${VERSION}"`;
  let replacement = field;
  shop.hasLinks = true;
  shop.change = (bytes) => Buffer.from(bytes.toString("latin1").replace(field, replacement), "latin1");
  await shop.add(...options);
  const [a, b] = shop.nodes;
  const versionOfB = (version) => {
    replacement = (version ? `"version":"${version}"` : '"other":0').padEnd(field.length);
    const isSeen = (node) => node.node === "B" && node.version === version;
    return until(`B runs ${version}`, async () => (await a.ask("/status")).nodes.some(isSeen));
  };
  const release = (body) => shop.insist("/definitions", { method: "PUT", body });
  await release(READABLE);
  await shop.write(
    ["1", "Joined", "north", { user: "ann" }],
    ["2", "OrderPlaced", "o-1", { customer: "ada", region: "north" }],
  );
  await opens(a);

  await context.test("operators see the version of each node, and users do not", async () => {
    await versionOfB(VERSION);
    for (const path of ["/cluster", "/status"]) {
      const versions = async (headers) => (await a.ask(path, { headers })).nodes.map(({ version }) => version);
      assert.deepEqual([...(await versions()), ...(await versions(AS_ANN))], [VERSION, VERSION, undefined, undefined]);
    }
  });

  for (const [part, text] of Object.entries(UNREADABLE)) {
    await context.test(`an unknown ${part} closes slices and public views until a rollback`, async () => {
      const followed = [
        await fetch(`${a.url}/views/regions/changes`),
        await fetch(`${a.url}/slice`, { headers: AS_ANN }),
      ];

      await share(store, READABLE + text);

      await closes(a);
      assert.deepEqual(await statuses(a), Array(8).fill(503));
      await Promise.all(followed.map((response) => response.text()));
      assert.equal((await a.ask("/views/orders")).status, 200);
      assert.equal((await a.ask("/cluster", { headers: AS_ANN })).status, 200);
      await share(store, READABLE);
      await opens(a);
    });
  }

  await context.test("a view in Rust that the node lacks closes nothing", async () => {
    await share(store, `${READABLE}[views.later]\nsql = 'SELECT * FROM in_rust'`);
    await until("A has tried them", () => a.said.includes("no view `in_rust`"));
    await opens(a);
  });

  const WITHDRAWALS = {
    "a public view": READABLE.replace("public = true", ""),
    "the rows of a public view": READABLE.replace("SELECT region FROM orders", "$& WHERE region <> 'north'"),
    "a membership": READABLE.replace(/^members = .*/m, `members = "SELECT 'nobody', 'north'"`),
  };
  for (const [part, text] of Object.entries(WITHDRAWALS)) {
    await context.test(`a node that lacks a view in Rust does not go on granting ${part}`, async () => {
      assert.notEqual(text, READABLE);

      await share(store, `${text}[views.later]\nsql = 'SELECT * FROM in_rust'`);

      await closes(a);
      assert.deepEqual(await statuses(a), Array(8).fill(503));
      await share(store, READABLE);
      await opens(a);
    });
  }

  await context.test("a leader hands over to a newer node, and a client outlasts the closing", async (context) => {
    const live = await connect(a.url, { token: token("ann") });
    context.after(() => live.free());
    await until("the client has its slice", () => live.head > 0);
    await share(store, READABLE + UNREADABLE.field);
    await closes(a);
    assert.equal(await shop.leader(), a);

    await versionOfB("9.0.0");

    await until("B leads", async () => (await shop.leader()) === b);
    await shop.write(["3", "OrderPlaced", "o-2", { region: "north" }]);
    await release(`${READABLE}[views.further]\nkey = "subject"\non.OrderPlaced = {}`);
    await until("the client has the new order", () => live.event(live.head).id === "3");
    await opens(a);
  });

  await context.test("a release and its dry run name the running nodes that may be too old", async () => {
    const warns = async (path, body, expected) => {
      for (const { status, warnings = [] } of [
        await a.ask(`${path}/dry-run`, { body }),
        await a.ask(path, { method: "PUT", body }),
      ]) {
        const named = warnings.flatMap(({ message }) => message.match(/`(\w)` runs Everview/)?.[1] ?? []);
        assert.deepEqual([status < 300, named], [true, expected]);
      }
    };
    const module = (version) => `// Built with Everview ${version}\nexport default { views: {} };`;
    await warns("/definitions", READABLE, []);
    await versionOfB("0.1.1");
    await warns("/definitions", READABLE, ["B"]);
    await until("A has logged it", () => a.said.includes("the node `B` runs Everview 0.1.1"));

    await versionOfB("9.0.0");
    await warns("/app", module(VERSION), []);
    const { text: forClients } = await a.ask("/definitions");
    await warns("/app", module("9.0.0"), ["A"]);
    await warns("/app", module("10.0.0"), ["A", "B"]);
    assert.equal((await a.ask("/definitions")).text, forClients);

    await b.kill();
    await until("B is down", async () => (await a.ask("/cluster")).nodes[1].is_down);
    await warns("/app", module("10.0.0"), ["A"]);
  });
});
