// Tests `decide` and `TestBackend`, with a local log as the oracle for the rules.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "../network.mjs";
import { inPackage, never } from "./bank.mjs";

const { decide, Everview } = await import(inPackage("everview.node.js"));
const { defineApp, projection } = await import(inPackage("app.js"));
const { TestBackend } = await import(inPackage("testing.js"));
const { z } = createRequire(join(process.env.CONSUMER, "package.json"))("zod");

const budgetOf = (field, limit) => ({
  views: { budgets: { key: "subject", on: { Spent: { add: { spent: `data.${field}` } } } } },
  commands: { Spend: z.object({ [field]: z.number().positive() }) },
  deciders: [
    {
      source: "/budgets",
      initial: () => 0,
      evolve: (spent, { data }) => spent + data[field],
      decide: {
        Spend: (spent, data) => (spent + data[field] > limit ? { rejected: "too much" } : [{ type: "Spent", data }]),
      },
    },
  ],
});
const v1 = defineApp(budgetOf("euros", 10));
const v2 = defineApp({
  ...budgetOf("cents", 1_000),
  conversions: { "Spend.v1": ({ euros }) => ({ cents: 100 * euros }) },
  upcasters: { "Spent.v1": { to: "Spent", compute: { cents: "data.euros * 100" }, remove: ["euros"] } },
});

const appWith = (Do, more) =>
  defineApp({
    ...more,
    deciders: [{ source: "/s", initial: () => [], evolve: (all, it) => [...all, it], decide: { Do } }],
  });
const DO = { type: "Do", stream: "a", data: {}, key: "k" };
const NO_EVENTS = { events: () => [] };
const did = (data) => [{ type: "Done", data }];

async function device(context, app, backend) {
  const db = await Everview.open({ app });
  context.after(() => db.close());
  await db.follow(backend);
  return db;
}

test("both versions of a command are decided on old and new events, as by a local log", async (context) => {
  const stored = ["a", "b", "c"].map((subject, at) => ({ type: "Spent", subject, data: { euros: 1 + 3 * at } }));
  const local = await Everview.open({ app: v2, local: true });
  context.after(() => local.close());
  await local.add(stored);
  const outcomes = new Set();

  for (let step = 0; step < 30; step += 1) {
    const [stream, euros] = ["abc"[step % 3], ((step * 7) % 5) - 1];
    const sent = step % 2 ? { type: "Spend", data: { euros } } : { type: "Spend.v2", data: { cents: 100 * euros } };
    const events = async (name) => stored.filter(({ subject }) => subject === name);
    const decision = await decide(v2, { ...sent, stream, key: `k${step}` }, { events });
    const expected = await local.send("Spend", stream, { cents: 100 * euros }).then(
      () => [{ cents: 100 * euros }],
      ({ message }) => message.replace("`Spend`", `\`${sent.type}\``),
    );

    assert.deepEqual(decision.rejected ?? decision.events.map(({ data }) => data), expected);
    stored.push(...(decision.events ?? []));
    outcomes.add(decision.rejected?.slice(0, 8));
  }

  assert.deepEqual([...outcomes].sort(), ["the comm", "too much", undefined]);
});

test("a new event has its sender, key and time, and `evolve` gets them back", async () => {
  const app = appWith((before, data, { user, time }) => did({ before, data, time, user, role: user.role }));
  const [time, data] = [new Date("2026-02-03T04:05:06Z"), { big: 2n ** 60n }];
  const user = { id: "ann", role: "lead", claims: { secret: 1 } };

  const { events } = await decide(app, { ...DO, data }, { ...NO_EVENTS, user, time });
  const later = await decide(app, DO, { events: () => events, user: "bob" });

  const [{ id, ...event }] = events;
  const written = { before: [], data, time: event.data.time, user: { id: "ann" }, role: "lead" };
  const attributes = { source: "/s", type: "Done", subject: "a", commandKey: "k", everviewuser: "ann" };
  assert.deepEqual(event, { ...attributes, data: written, time: time.toISOString() });
  assert.equal(Date.parse(written.time), time.getTime());
  assert.deepEqual(later.events[0].data.before, [
    { type: "Done", version: 1, data: written, time: written.time, user: { id: "ann" } },
  ]);
  assert.notEqual(later.events[0].id, id);
});

test("a command that no repeat can mend is rejected before any event is read", async () => {
  const app = appWith(() => did({}));
  const wrong = [null, "Do", { type: "Undo" }, { type: "Do.v2" }, { type: "toString" }, { stream: "" }, { key: 7 }];
  for (const change of [...wrong, { key: "a\nb" }, { data: { n: Number.NaN } }]) {
    const command = Object(change) === change ? { ...DO, ...change } : change;
    const decision = await decide(app, command, { events: assert.fail });
    assert.equal(typeof decision.rejected, "string", JSON.stringify(change));
  }
  for (const change of [{ stream: "\ud83d" }, { data: { text: "\ud83d" } }]) {
    assert.ok("rejected" in (await decide(app, { ...DO, ...change }, NO_EVENTS)), JSON.stringify(change));
  }
});

test("a rule gets each row once from the backend, also if it catches exceptions", async () => {
  const app = appWith((_, __, { row, rows }) => {
    try {
      return did([row("v", 1), row("v", row("v", 1).next), row("v", "none") ?? "none", rows("v", { gt: { n: 1 } })]);
    } catch {
      return did("caught");
    }
  });
  const asked = [];
  const row = async (_, key) => (asked.push(key) && key === "none" ? null : { next: key + 1 });

  const { events } = await decide(app, DO, { ...NO_EVENTS, row, rows: (_, { gt }) => [gt] });

  assert.deepEqual(events[0].data, [{ next: 2 }, { next: 3 }, "none", [{ n: 1 }]]);
  assert.deepEqual(asked, [1, 2, "none"]);
  await assert.rejects(decide(app, DO, NO_EVENTS), { code: "argument-invalid", message: /reads `row`/ });
  const failure = new Error("no database");
  await assert.rejects(decide(app, DO, { ...NO_EVENTS, row: () => Promise.reject(failure) }), failure);
});

test("nothing is decided without the user, on an unreadable event, or by a rule that throws", async () => {
  const byUser = appWith((_, __, { user }) => did(user.id));
  await assert.rejects(decide(byUser, DO, NO_EVENTS), { code: "argument-invalid", message: /reads `user`/ });

  const events = () => [{ type: "Done" }, { type: "Done", time: "soon" }];
  const unreadable = { code: "argument-invalid", message: /event 2 of the stream `a`/ };
  await assert.rejects(decide(byUser, DO, { events, user: "ann" }), unreadable);

  const cause = new Error("a slip");
  const throwing = appWith(() => assert.fail(cause));
  await assert.rejects(decide(throwing, DO, NO_EVENTS), { code: "command-undecided", message: /a slip/, cause });
});

test("a page predicts for the user of its backend, and for nobody else", async (context) => {
  const views = { done: { key: "subject", on: { Done: { set: { by: "data.by", sender: "caused_by" } } } } };
  const app = appWith((_, __, { user }) => did({ by: user.id }), { views });
  const backend = { name: "b", pull: () => ({ events: [], hasMore: false }), push: never };
  const predicted = async (user) => {
    const db = await device(context, app, { ...backend, user });
    db.send("Do", "a").catch(() => undefined);
    return db.query({ view: "done" });
  };

  assert.deepEqual(await predicted("ann"), [{ subject: "a", by: "ann", sender: "ann" }]);
  assert.deepEqual(await predicted(undefined), []);
  await assert.rejects(predicted(7), { code: "argument-invalid", message: /`user`/ });
});

test("two devices agree after an outage, during which the backend has got a new version", async (context) => {
  const backend = new TestBackend(v1);
  const laptop = await device(context, v1, backend.as("ann"));
  await laptop.send("Spend", "food", { euros: 4 });

  backend.isDown = true;
  await until(() => laptop.connection.problem?.includes("is down"));
  const sent = [3, 2].map((euros) => laptop.send("Spend", "food", { euros }).catch(({ message }) => message));
  assert.deepEqual(await laptop.query({ view: "budgets" }), [{ subject: "food", spent: 9 }]);
  backend.release(defineApp({ ...v2, deciders: budgetOf("cents", 800).deciders }));
  backend.isDown = false;
  const phone = await device(context, v2, backend.as("bob"));

  assert.equal((await Promise.all(sent))[1], "too much");
  const live = phone.live({ view: "budgets" });
  await until(() => live.rows[0]?.spent === 700);
  assert.deepEqual(
    backend.events.map(({ data, everviewuser }) => [data, everviewuser]),
    [{ euros: 4 }, { cents: 300 }].map((data) => [data, "ann"]),
  );
});

test("a test backend reads its own views, and gives each key of a user one outcome", async () => {
  const views = {
    names: { key: "data.name", on: { Done: { set: { stream: "subject" } } } },
    counts: projection({ key: () => "all", evolve: (state) => ({ count: (state?.count ?? 0) + 1 }) }),
  };
  const Do = (_, { name }, { row, rows }) =>
    row("names", name)
      ? { rejected: "taken" }
      : did({ name, count: row("counts", "all")?.count, later: rows("names", { gt: { name } }).length });
  const backend = new TestBackend(appWith(Do, { views }));
  const push = (user, key, name) => backend.as(user).push({ ...DO, stream: user, key, data: { name } });

  const outcomes = await Promise.all([
    push("ann", "1", "y"),
    push("ann", "1", "y"),
    push("ann", "1", "z"),
    push("bob", "1", "y"),
    push("bob", "2", "x"),
  ]);

  assert.deepEqual(
    outcomes.map(({ rejected }) => rejected),
    [undefined, undefined, "another command has this key", "taken", undefined],
  );
  assert.deepEqual(
    backend.events.map(({ data }) => data),
    [
      { name: "y", later: 0 },
      { name: "x", count: 1, later: 1 },
    ],
  );
});

test("a rule may change its rows and ask for the present, and gets values as on a page", async () => {
  const app = appWith((_, __, { row, rows }) => {
    const last = rows("v", { gt: { at: performance.now() } }).pop();
    return did([last, row("v", undefined) ?? "none", row("v", 1).n + 1]);
  });
  const found = { n: 5n, at: new Date(0) };
  const options = { ...NO_EVENTS, row: () => found, rows: async () => [found] };

  const { events } = await decide(app, DO, options);

  assert.deepEqual(events[0].data, [{ n: 5, at: "1970-01-01T00:00:00.000Z" }, "none", 6]);
  for (const wrong of [{ row: () => [] }, { rows: () => ({ rows: [] }) }, { time: new Date(Number.NaN) }]) {
    await assert.rejects(decide(app, DO, { ...options, ...wrong }), { code: "argument-invalid" });
  }
});

test("the rows of an ORM are events, and an old command that cannot be converted is rejected", async () => {
  class Row {
    source = null;
    type = "Spent";
    get data() {
      return { euros: 9 };
    }
  }
  const spend = (data) => decide(v2, { ...DO, type: "Spend", data }, { events: () => [new Row()] });

  assert.deepEqual(await spend({ euros: 2 }), { rejected: "too much" });
  assert.match((await spend({})).rejected, /`Spend` cannot be read/);
});

test("the details of a rejection reach the sender, from a backend, a local log and a prediction", async (context) => {
  const details = { field: "name", taken: ["a\u001e"] };
  const app = appWith(() => ({ rejected: "taken", details }));
  assert.deepEqual(await decide(app, DO, NO_EVENTS), { rejected: "taken", details });
  const [local, plain] = [await Everview.open({ app, local: true }), await Everview.open({ app })];
  context.after(() => [local, plain].map((db) => db.close()));
  const following = await device(context, app, new TestBackend(app).as("ann"));

  for (const sent of [
    () => local.send("Do", "a"),
    () => following.send("Do", "a"),
    () => plain.send("Do", "a", {}, { post: never }),
  ])
    await assert.rejects(sent(), { code: "command-rejected", message: "taken", details });
});
