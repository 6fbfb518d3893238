// Opens what commit 26a20ce8 left in a local log, in the `keep` of a backend, and in two regions.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import definition from "../fixtures/released/26a20ce8/app.mjs";
import { parsed } from "./answers.mjs";
import { Node } from "./cluster.mjs";
import { freePort, until } from "./machine.mjs";
import { metric } from "./regions/bank.mjs";
import { releasedDisks } from "./released-disks.mjs";

const inPackage = (file) => pathToFileURL(join(process.env.PACKAGE, file)).href;
const { Everview } = await import(inPackage("everview.node.js"));
const { defineApp } = await import(inPackage("app.js"));

// These disks name no port.
const { expected, at } = releasedDisks("26a20ce8", 0);
const MODULE = join(import.meta.dirname, "../fixtures/released/26a20ce8/app.mjs");

const hashOf = (value) => createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 32);

async function open(context, disk, options) {
  const keep = { user: "ann", folder: at(`disks/${disk}`) };
  const db = await Everview.open({ app: defineApp(definition), keep, ...options });
  context.after(() => db.close());
  return db;
}

async function rowsOf(db) {
  return [hashOf(await db.query({ view: "accounts", orderBy: "subject" })), await db.query({ view: "total" })];
}

/** The backend that the device has followed. It fails while `isDown`. */
class Bank {
  name = "bank";
  pollMs = 200;
  isDown = true;
  pushed = [];
  events = Array.from({ length: 5_000 }, (_, index) => {
    const n = index + 1;
    const data = { cents: n, note: `é ${n} 🙂` };
    return { id: `e-${n}`, type: "Deposited", subject: `account-${n % 40}`, data, cursor: n };
  });

  async pull(after = 0) {
    if (this.isDown) throw new Error("down");
    const end = after + 1_000;
    return { events: this.events.slice(after, end), hasMore: end < this.events.length, generation: "g1" };
  }

  async push({ stream, data, key }) {
    if (this.isDown) throw new Error("down");
    if (this.events.some(({ commandKey }) => commandKey === key)) return;
    this.pushed.push([stream, data]);
    const cursor = this.events.length + 1;
    this.events.push({ id: key, cursor, type: "Deposited", subject: stream, data, commandKey: key });
  }
}

test("the local log has its events, and its steps to undo and redo", async (context) => {
  const db = await open(context, "local", { local: true });
  const found = { rows: await rowsOf(db) };
  const events = parsed(await new Response(await db.export()).text());
  found.events = [events.length, hashOf(events.map(({ id, type, subject, data }) => [id, type, subject, data]))];

  await db.redo();
  found["after redo"] = await rowsOf(db);
  for (let step = 0; step < 3; step += 1) await db.undo();
  found["after three undos"] = await rowsOf(db);

  assert.deepEqual(found, expected["local log"]);
});

test("a device shows what it has stored of a backend, then pushes its commands", async (context) => {
  const wanted = expected["keep of a backend"];
  const [, [{ cents }]] = wanted.offline;
  const bank = new Bank();
  const db = await open(context, "backend");

  await db.follow(bank);
  await until("the stored commands show", async () => (await db.query({ view: "total" }))[0].cents === cents);
  const offline = await rowsOf(db);
  bank.isDown = false;
  await until("the commands are confirmed", () => db.pending.length === 0 && db.connection.status === "live");

  assert.deepEqual({ offline, pushed: bank.pushed, online: await rowsOf(db), reloads: db.reloads }, wanted);
  assert.equal(db.head, bank.events.length);
});

/** Starts a region on its disk, and returns its rows and conflicts once it has all events of the other one. */
async function answersOf(context, region, address, peer) {
  const own = ["--data", at(`disks/region-${region}`), "--listen", address, "--app", MODULE];
  const command = [process.env.EVERVIEW, "serve", ...own, "--region", region, "--peer", `http://${peer}`];
  const node = Object.assign(new Node(command, /everview: http:/), { url: `http://${address}` });
  context.after(() => node.kill());
  await node.start();
  await until(`region ${region} is ready`, async () => (await node.ask("/readyz")).status === 200);
  // A node has this metric only after the other region has responded.
  await until(`region ${region} lacks no events`, async () => (await metric(node, "region_events_to_fetch")) === 0);

  const { rows } = await node.ask("/views/accounts?order=subject");
  const { conflicts, open } = await node.ask("/conflicts");
  return { rows, conflicts: conflicts.map(({ id, outcome }) => [id, outcome]), open };
}

test("two regions have their rows, and their open and resolved conflicts", async (context) => {
  const [one, other] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];

  const [first, second] = await Promise.all([answersOf(context, 1, one, other), answersOf(context, 2, other, one)]);

  assert.deepEqual({ first, second }, expected["two regions"]);
});
