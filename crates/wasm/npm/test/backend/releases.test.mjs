// Tests a page whose backend has events of a later release.

import assert from "node:assert/strict";
import { test } from "node:test";

import * as v from "valibot";
import { z } from "zod";

import { until } from "../network.mjs";
import { inThread } from "../thread.mjs";
import { inPackage, newKeep } from "./bank.mjs";

const { Everview } = await import(inPackage("everview.js"));

const views = {
  spendings: { key: "subject", on: { Spent: { set: { euros: "data.euros" } } } },
  total: { sql: "SELECT SUM(euros) AS euros FROM spendings" },
  notes: { key: "subject", on: { Noted: {} } },
};
const appWith = (Spent, more) => ({ views, events: { Spent, Noted: v.object({}) }, ...more });
const EUROS = v.object({ euros: v.number() });
const IN_DOUBT = { code: "row-stale", message: /later release.*reload the page.*upcaster/ };

class Budget {
  name = "budget";
  log = [];
  pushes = [];

  constructor(...events) {
    for (const event of events) this.append(...event);
  }

  append(subject, data, type = "Spent") {
    const cursor = this.log.length + 1;
    this.log.push({ id: `e${cursor}`, cursor, type, subject, data });
    this.changed?.();
  }

  pull = (after = 0) => ({ events: this.log.slice(after), hasMore: false });
  push = (command) => void this.pushes.push(command);
  listen = (changed) => {
    this.changed = changed;
  };
}

async function follow(context, budget, options) {
  const db = await Everview.open(options);
  context.after(() => db.close());
  const total = db.live({ view: "total" });
  /** Each total that was shown as current, with the number of events. */
  const current = [];
  for (const source of [db, total]) source.subscribe(() => total.isCurrent && current.push(db.head));
  await db.follow(budget);
  const arrive = (...event) => {
    budget.append(...event);
    return until(() => db.head === budget.log.length);
  };
  return { db, total, current, arrive };
}

for (const place of ["beside the page", "in a worker"]) {
  test(`an event that fails its schema puts only its rows in doubt, ${place}`, async (context) => {
    const budget = new Budget(["tea", { euros: 5 }], ["tea", {}, "Noted"]);
    const worker = place === "in a worker" && inThread(inPackage("worker.js"));
    const { db, total, current, arrive } = await follow(context, budget, { app: appWith(EUROS), worker });
    const notes = db.live({ view: "notes" });

    await arrive("sofa", { cents: 100_000 });

    assert.deepEqual([total.isCurrent, notes.isCurrent, current.includes(3)], [false, true, false]);
    assert.deepEqual(db.connection.outdated, { views: ["total"], commands: [] });
    await assert.rejects(db.query({ view: "total" }), IN_DOUBT);
    await assert.rejects(db.query({ view: "spendings", where: "subject = 'sofa'" }), IN_DOUBT);
    assert.deepEqual(await db.query({ view: "spendings", where: "subject = 'tea'" }), [{ subject: "tea", euros: 5 }]);
    assert.deepEqual(await db.queryAt(2, { view: "total" }), [{ euros: 5 }]);
    await db.send("Spend", "sofa", { euros: 1 });
    assert.equal(budget.pushes.length, 1);
  });
}

test("a new value, a nested field and a later version outdate a page", async (context) => {
  const Spent = z.object({ euros: z.number(), lines: z.array(z.object({ sku: z.string() })).optional() });
  for (const [app, ...event] of [
    [appWith(Spent), { euros: "5" }],
    [appWith(Spent), { euros: 5, lines: [{ article: "x" }] }],
    [appWith(Spent), { euros: 5 }, "Spent.v2"],
    [{ views }, { euros: 5 }, "Spent.v2"],
  ]) {
    const { db, arrive } = await follow(context, new Budget(["tea", { euros: 5 }]), { app });
    await arrive("sofa", ...event);
    await assert.rejects(db.query({ view: "total" }), IN_DOUBT);
  }
});

test("an extra field, an unknown type and an event that is upcast outdate nothing", async (context) => {
  const upcasters = { "Spent.v1": { to: "Spent", rename: { amount: "euros" } } };
  for (const Spent of [EUROS, v.strictObject(EUROS.entries), z.strictObject({ euros: z.number() })]) {
    const { db, total, arrive } = await follow(context, new Budget(), { app: appWith(Spent, { upcasters }) });
    await arrive("tea", { euros: 5, shop: { name: "corner" } });
    await arrive("tea", { colour: "green" }, "Tagged");
    await arrive("jam", { amount: 2 });
    assert.deepEqual([total.rows, total.isCurrent, db.connection.outdated], [[{ euros: 7 }], true, undefined]);
  }
});

test("history that fails a tightened schema is read", async (context) => {
  const Spent = z.object({ euros: z.number().positive(), shop: z.string() });
  const history = [
    { euros: 1, by: "ann" },
    { euros: 2, by: "bo", shop: "a" },
    { euros: 4, by: "cy" },
    { euros: -1, shop: "a" },
  ];
  const budget = new Budget(...history.map((data, at) => [`s${at}`, data]));
  const { db } = await follow(context, budget, { app: appWith(Spent) });
  assert.deepEqual([await db.query({ view: "total" }), db.connection.outdated], [[{ euros: 6 }], undefined]);
});

test("after a rollback, the rows of the later release stay in doubt until an upcaster converts its events", async (context) => {
  const budget = new Budget(["tea", { what: "tea", euros: 5 }], ["sofa", { what: "sofa", cents: 100 }]);
  budget.append("lamp", { what: "lamp", euros: null, cents: 0 });
  const Spent = z.object({ what: z.string(), euros: z.number() });
  const keep = newKeep();
  const offline = { name: "budget", pull: () => Promise.reject(new Error("offline")) };
  for (const backend of [budget, offline]) {
    const { db } = await follow(context, backend, { app: appWith(Spent), keep });
    await assert.rejects(db.query({ view: "total" }), IN_DOUBT);
    await assert.rejects(db.query({ view: "spendings", where: "subject = 'lamp'" }), IN_DOUBT);
    assert.equal((await db.query({ view: "spendings", where: "subject = 'tea'" })).length, 1);
    db.close();
  }

  const upcasters = { "Spent.v1": { to: "Spent", compute: { euros: "data.cents / 100" }, remove: ["cents"] } };
  const { db } = await follow(context, budget, { app: appWith(Spent, { upcasters }), keep });
  assert.deepEqual(await db.query({ view: "total" }), [{ euros: 6 }]);
});
