// An input whose times contradict its order gives the latest state, or is refused.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

const { Everview } = await import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview/everview.js")));

const views = { orders: { key: "subject", on: { "*": { set: { status: "type" } } } } };
const mapping = { subject: "order", type: "step", time: "at" };
const STEPS = { placed: "2026-01-05T09:00:00Z", paid: "2026-01-06T09:00:00Z", shipped: "2026-01-07T09:00:00Z" };
const AMBIGUOUS = { code: "input-ambiguous", message: /earlier than the one before.*`order`/ };

const csv = (steps) => Buffer.from(`order,step,at\n${steps.map((step) => `o-1,${step},${STEPS[step]}\n`).join("")}`);
const events = (steps, subject = "o-1") =>
  steps.map((type) => ({ id: `${subject}/${type}`, source: "/shop", type, subject, time: STEPS[type] }));
const ndjson = (all) => Buffer.from(all.map((event) => `${JSON.stringify(event)}\n`).join(""));
const statuses = async (db) => (await db.query({ view: "orders" })).map(({ status }) => status);

for (const local of [false, true]) {
  const open = async (context) => {
    const db = await Everview.open({ views, local });
    context.after(() => db.close());
    return db;
  };

  test(`a newest-first input is refused until \`order\` decides${local ? ", with a local log" : ""}`, async (context) => {
    const steps = ["shipped", "paid", "placed"];
    for (const [input, options] of [[csv(steps), { mapping }], [ndjson(events(steps))], [events(steps)]]) {
      for (const [order, status] of Object.entries({ time: "shipped", file: "placed" })) {
        const db = await open(context);
        // Earlier inputs keep their order.
        await db.add(events(["paid", "placed"], "o-0"), { order: "file" });
        for (const skipRefused of [false, true])
          await assert.rejects(db.add(input, { ...options, skipRefused }), AMBIGUOUS);
        await assert.rejects(db.add(input, { ...options, order: "newest" }), { code: "argument-invalid" });
        assert.deepEqual(await statuses(db), ["placed"]);

        assert.equal((await db.add(input, { ...options, order })).accepted, 3);
        assert.deepEqual(await statuses(db), ["placed", status]);
      }
    }
  });

  test(`so is a long list${local ? ", with a local log" : ""}`, async (context) => {
    const db = await open(context);
    const list = Array.from({ length: 2_001 }, (_, at) => ({
      type: "paid",
      subject: "o-1",
      time: new Date(1e12 - at),
    }));
    await assert.rejects(db.add(list, { skipRefused: true }), AMBIGUOUS);
    assert.equal(db.head, 0);
  });

  test(`events of a log keep their order, but rows do not${local ? ", with a local log" : ""}`, async (context) => {
    const db = await open(context);
    const steps = ["placed", "shipped", "paid"];
    await assert.rejects(db.add(csv(steps), { mapping }), AMBIGUOUS);
    await db.add(ndjson(events(steps)));
    await db.add(ndjson(events(["paid", "placed"], "o-2").map((event, at) => ({ ...event, sequence: `${at + 4}` }))));
    assert.deepEqual(await statuses(db), ["paid", "placed"]);
  });
}

test("an export imports in its order, although one of its streams goes back in time", async (context) => {
  const [one, other] = await Promise.all([1, 2].map(() => Everview.open({ views, local: true })));
  context.after(() => Promise.all([one.close(), other.close()]));
  await one.add(events(["paid", "placed"]), { order: "file" });
  await one.add([...events(["paid"], "o-2"), ...events(["shipped"], "o-3")]);
  await other.add(await one.export());
  assert.deepEqual(await statuses(other), ["placed", "paid", "shipped"]);
});
