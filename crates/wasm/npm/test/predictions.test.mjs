// Tests which event replaces which prediction, for commands that a program posts to a server of its own.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { until } from "./network.mjs";

const entry = join(process.env.CONSUMER, "node_modules/everview/everview.js");
const { Everview } = await import(pathToFileURL(entry).href);

const views = { sums: { key: "subject", on: { Added: { add: { n: "data.n" }, set: { last: "data.n" } } } } };
const added = (n, id = `e-${n}`) => ({ id, type: "Added", subject: "a", data: { n } });
const never = () => new Promise(() => undefined);
const expecting = (...all) => all.map((n) => ({ type: "Added", data: { n } }));

async function opened(context, deciders) {
  const shop = await Everview.open({ views, deciders });
  context.after(() => shop.close());
  const row = async () => (await shop.query({ view: "sums" }))[0];
  /** Adds events one by one, and returns the sum after each. */
  const sums = async (...events) => {
    const all = [];
    for (const one of events) all.push(await shop.add(one).then(async () => (await row()).n));
    return all;
  };
  return { shop, row, sums };
}

test("each event replaces one prediction, and those of other people none", async (context) => {
  const { shop, sums } = await opened(context);
  for (const [at, n] of [1, 1, 2].entries()) {
    void shop.send("Add", "a", {}, { key: `k${at}`, post: never, expect: expecting(n) });
  }

  const others = [added(100), added(2, "command/theirs/1")];
  assert.deepEqual(await sums(...others, added(2), added(1), added(1, "k1")), [104, 106, 106, 106, 106]);
  assert.equal(shop.head, 5);
});

for (const by of ["expect", "a decider"]) {
  test(`the events of a command that ${by} predicts are replaced one by one, before later commands`, async (context) => {
    const decider = { source: "/shop", initial() {}, evolve() {}, decide: { Add: (_, all) => expecting(...all) } };
    const { shop, row, sums } = await opened(context, [decider]);
    for (const [key, all] of Object.entries({ first: [1, 2, 4], second: [8] })) {
      void shop.send("Add", "a", all, { key, post: never, expect: by === "expect" ? expecting(...all) : undefined });
    }
    const own = (n, number) => ({ ...added(n, `command/first/${number}`), source: "/shop" });

    assert.deepEqual([await sums(own(1, 1)), (await row()).last], [[15], 8]);
    assert.deepEqual([await sums(own(2, 2), own(5, 3)), shop.head], [[15, 16], 4]);
  });
}

test("an event with other data that came before the answer replaces the prediction after a while", async (context) => {
  const { shop, row } = await opened(context);

  await shop.send("Add", "a", {}, { post: () => shop.add(added(6)), expect: expecting(5) });

  assert.equal((await row()).n, 11, "it may be somebody else's");
  await until(async () => (await row()).n === 6);
});

test("a command that is aborted, or was done before, does not show", async (context) => {
  const { shop, row } = await opened(context);
  await shop.add(added(1, "command/done/1"));
  const abort = new AbortController();
  const options = { post: never, expect: expecting(1) };
  void shop.send("Add", "a", {}, { ...options, key: "done" });
  const sent = shop.send("Add", "a", {}, { ...options, signal: abort.signal });
  assert.equal((await row()).n, 2);

  abort.abort();

  await assert.rejects(sent, { code: "aborted" });
  assert.equal((await row()).n, 1);
});

test("an event with a command's key confirms it in any stream, before or after it is posted", async (context) => {
  const decider = { source: "/shop", initial() {}, evolve() {}, decide: { Add: () => expecting(5) } };
  for (const carried of [{ id: "k" }, { id: "command/k/1" }, { commandKey: "k" }]) {
    const event = { ...added(7), subject: "elsewhere", ...carried };
    const { shop } = await opened(context, [decider]);
    const sums = async () => (await shop.query({ view: "sums" })).map(({ n }) => n);
    void shop.send("Add", "a", {}, { key: "k", post: never });
    assert.deepEqual(await sums(), [5]);

    await shop.add(event);
    assert.deepEqual(await sums(), [7]);

    for (const expect of [undefined, expecting(5)]) {
      await shop.send("Add", "a", {}, { key: "k", expect, post: async () => undefined });
      assert.deepEqual(await sums(), [7]);
    }
  }
});

test("the expected events of an accepted command go if its own do not arrive", async (context) => {
  const { shop, row } = await opened(context);
  await shop.send("Add", "a", {}, { post: async () => undefined, expect: expecting(1, 2) });
  assert.equal((await row()).n, 3);

  await until(async () => (await row()) === undefined);
});

test("a failing status takes a posted command back, whichever HTTP client returns it", async (context) => {
  const { shop, row } = await opened(context);
  for (const response of [new Response(null, { status: 503 }), { status: 503 }, { statusCode: 503 }]) {
    const sent = shop.send("Add", "a", {}, { post: async () => response, expect: expecting(1) });
    await assert.rejects(sent, { code: "server-refused", message: /503/ });
    assert.equal(await row(), undefined);
  }
});

test("a prediction in several streams is never doubled", async (context) => {
  const legs = Object.entries({ a: -5, b: 5 }).map(([stream, n]) => ({ stream, type: "Added", data: { n } }));
  const debit = { ...added(-5, "command/k/1"), source: "/bank", everviewmore: true };
  const credit = { ...added(5, "command/k/2"), source: "/bank", subject: "b" };
  const cases = {
    "a transaction": { later: [debit, credit], rows: "a -5,b 5" },
    "a slice with one leg": { later: [debit], rows: "a -5" },
    "another server's first leg": { later: [{ ...credit, id: "theirs" }], rows: "a -5,b 5" },
    "a command that is sent again": { earlier: [debit, credit], rows: "a -5,b 5" },
  };
  for (const [name, { earlier, later, rows }] of Object.entries(cases)) {
    const { shop } = await opened(context);
    const shown = async () => `${(await shop.query({ view: "sums" })).map(({ subject, n }) => `${subject} ${n}`)}`;
    if (earlier) await shop.add(earlier);
    void shop.send("Transfer", "transfer", {}, { key: "k", post: never, expect: legs });
    assert.equal(await shown(), "a -5,b 5", name);
    if (later) await shop.add(later);
    assert.equal(await shown(), rows, name);
  }
});
