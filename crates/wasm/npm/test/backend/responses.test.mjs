// Tests a `pull` that returns its response, and the mapping of its fields.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "../network.mjs";
import { inThread } from "../thread.mjs";
import { Bank, follow, inPackage, newKeep, open } from "./bank.mjs";

const MAPPING = {
  events: "result.items",
  hasMore: "more",
  id: "uuid",
  cursor: "seq",
  type: "kind",
  subject: "account",
  commandKey: "meta.key",
  data: "body",
};

const renamed = ({ events, hasMore }) => ({
  result: {
    items: events.map(({ id, cursor, type, subject, commandKey, data }) => ({
      uuid: id,
      seq: cursor,
      kind: type,
      account: subject,
      meta: { key: commandKey },
      body: data,
    })),
  },
  more: hasMore,
});

const FORMS = {
  "a response": [undefined, (page) => Response.json(page)],
  "a buffer with a byte order mark": [undefined, (page) => Buffer.from(`\ufeff${JSON.stringify(page, null, 2)}`)],
  "bytes with other names": [MAPPING, (page) => Response.json(renamed(page)).arrayBuffer()],
  "objects with other names": [MAPPING, renamed],
  "a bare list": [{ events: null }, (page) => Response.json(page.events)],
  "a page without `hasMore`": [{ hasMore: null }, ({ events }) => Response.json({ events })],
};

for (const [form, [mapping, convert]] of Object.entries(FORMS)) {
  test(`${form} gives the rows and outcomes of a plain page`, async (context) => {
    for (const worker of [false, inThread(inPackage("worker.js"))]) {
      const bank = Object.assign(new Bank([1, 2, 3, 4, 5, 6, 7], Number), { mapping });
      bank.aroundPull = (run) => convert(run());
      const { db, balance, shown, deposit } = await follow(context, bank, { worker });
      assert.equal(balance(), 28);

      assert.deepEqual((await deposit(10)).positions, [8]);
      bank.append(100);
      await until(() => balance() === 138, 5_000);
      assert.deepEqual([shown.slice(-3), db.reloads], [[28, 38, 138], 0]);
    }
  });
}

test("a long cursor and long integers in a response stay exact", async (context) => {
  const cursors = ["9007199254740993", "9007199254740995", "9007199254740997"];
  const lines = cursors.map((seq) => `{"seq":${seq},"type":"Deposited","subject":"ann","cents":${seq}}`);
  const asked = [];
  const pull = (after) => {
    asked.push(after);
    return new Response(`[${lines.slice(cursors.indexOf(after) + 1).slice(0, 2)}]`);
  };
  const mapping = { events: null, id: "seq", cursor: "seq", data: null };
  const { balance } = await follow(context, { name: "bank", mapping, pull });
  assert.deepEqual([balance(), asked.slice(0, 3)], [27021597764222985n, [undefined, cursors[0], cursors[1]]]);
});

test("a failed response is a failed pull, with its status", async (context) => {
  const bank = new Bank([1]);
  const { db } = await follow(context, bank);
  bank.aroundPull = () => new Response("sign in first", { status: 401 });
  bank.announce();
  await until(() => /the status 401: sign in first/.test(db.connection.problem), 5_000);
});

test("a mapping that does not fit says what it has found", async (context) => {
  const { db } = await open(context);
  const pull = () => Response.json({ events: [{ id: "a", type: "Deposited", seq: 1 }], hasMore: false });
  await assert.rejects(db.follow({ name: "bank", pull, mapping: { curser: "seq" } }), {
    code: "argument-invalid",
    message: /found `curser`/,
  });
  await assert.rejects(db.follow({ name: "bank", pull, mapping: { cursor: "sequence" } }), {
    code: "follow-failed",
    message: /expected `sequence` as the cursor of an event, found `\{"id":"a"/,
  });
});

test("a field that no event has is a notice, and a corrected mapping loads the stored events again", async (context) => {
  const keep = newKeep();
  const bank = new Bank([1, 2, 3, 4]);
  bank.aroundPull = (run) => {
    const page = run();
    return { ...page, events: page.events.map((event) => ({ ...event, at: "2026-01-01T00:00:00Z" })) };
  };
  const timeOf = async ({ db }) => (await db.events("ann"))[0]?.time;

  bank.mapping = { time: "att" };
  const first = await follow(context, bank, { keep });
  assert.match((await first.db.ignored()).join(), /no event of the backend has `att`, which its `mapping` names/);
  first.db.close();

  bank.mapping = { time: "at" };
  const second = await follow(context, bank, { keep });
  await until(() => second.db.reloads === 1 && second.live.isCurrent, 10_000);
  assert.deepEqual([await timeOf(second), await second.db.ignored()], ["2026-01-01T00:00:00.000Z", []]);
});
