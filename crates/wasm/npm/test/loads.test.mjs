// Every way of adding events gives the rows that a plain reduction of them gives, however the bytes are cut.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { until } from "./network.mjs";

const { Everview } = await import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview/everview.js")));

const onSold = { add: { cents: "data.cents" }, set: { note: "data.note" }, max: { last: "time" } };
const views = { shops: { key: "subject", on: { Sold: onSold } } };
const query = { view: "shops", dates: ["last"] };

/** Texts that look like the ends of records. */
const NOTES = ["plain", 'a "quote"},{', "}\n{", "back\\", "Zoë 🛒", "],["];

/** One instant, as JavaScript, Python, Go and a server in another zone print it. */
const TIME_FORMS = [
  (date) => date.toISOString(),
  (date) => date.toISOString().replace("Z", "000+00:00"),
  (date) => date.toISOString().replace(".000", ""),
  (date) => new Date(+date + 7_200_000).toISOString().replace("Z", "+02:00"),
];

/** These are several of the slices in which the module takes an input. */
const events = Array.from({ length: 9_000 }, (_, at) => ({
  specversion: "1.0",
  id: `${at}`,
  source: "/shop",
  type: "Sold",
  subject: `shop-0f8fad5b-d9cb-469f-a165-70867728950${at % 7}`,
  time: TIME_FORMS[(at >> 5) % TIME_FORMS.length](new Date(Date.UTC(2026, 2, 1, 23) + at * 1_000)),
  data: { cents: at, note: NOTES[at % NOTES.length] },
}));

function rowsOf(events) {
  const rows = new Map();
  for (const { subject, time, data } of events) {
    const cents = (rows.get(subject)?.cents ?? 0) + data.cents;
    rows.set(subject, { subject, cents, note: data.note, last: new Date(time) });
  }
  return [...rows.values()];
}

const linesOf = (events) => Buffer.from(events.map((event) => `${JSON.stringify(event)}\n`).join(""));

function streamOf(bytes, size) {
  const count = Math.ceil(bytes.length / size);
  return ReadableStream.from(Array.from({ length: count }, (_, at) => bytes.subarray(at * size, (at + 1) * size)));
}

async function open(context, options) {
  const db = await Everview.open({ views, ...options });
  context.after(() => db.close());
  return db;
}

const files = {
  lines: linesOf(events),
  "an array": Buffer.from(JSON.stringify(events)),
  "an indented array": Buffer.from(JSON.stringify(events, null, 2).replaceAll("\n", "\r\n")),
};
const inputs = { objects: () => events };
for (const [name, bytes] of Object.entries(files)) {
  inputs[name] = () => bytes;
  for (const size of [1_021, 65_536]) inputs[`${name} in parts of ${size} bytes`] = () => streamOf(bytes, size);
}

for (const [name, input] of Object.entries(inputs)) {
  test(`a live query has the rows of ${name} when \`add\` resolves`, async (context) => {
    const db = await open(context);
    const live = db.live(query);
    live.subscribe(() => {});

    assert.deepEqual(await db.add(input()), { accepted: events.length, duplicates: 0, refused: 0, refusals: [] });
    assert.deepEqual(live.rows, rowsOf(events));
  });
}

test("a live query gets the rows of a stream that has stalled", async (context) => {
  const db = await open(context);
  const live = db.live(query);
  live.subscribe(() => {});
  const { readable, writable } = new TransformStream();
  const [writer, adding] = [writable.getWriter(), db.add(readable)];
  for (let at = 0; at < events.length; at += 500) await writer.write(linesOf(events.slice(at, at + 500)));

  await until(() => live.rows[0]?.cents === rowsOf(events)[0].cents);
  await writer.close();
  assert.equal((await adding).accepted, events.length);
});

test("a date that can be read in two ways is decided by a later one in the same input", async (context) => {
  const db = await open(context);
  const dated = events.map((event, at) => ({ ...event, time: at < 10 ? "02/03/2026" : "13/03/2026" }));
  assert.equal((await db.add(linesOf(dated))).accepted, events.length);

  await db.seek(1);
  assert.deepEqual((await db.query(query))[0].last, new Date("2026-03-02"));
});

test("nothing of a failed stream stays, unless its readable records are wanted", async (context) => {
  const db = await open(context);
  const live = db.live(query);
  live.subscribe(() => {});
  const bytes = linesOf(events);
  async function* cutOff() {
    yield* streamOf(bytes.subarray(0, -10), 65_536);
    throw new Error("the network is gone");
  }

  await assert.rejects(db.add(ReadableStream.from(cutOff())), /the network is gone/);
  assert.deepEqual([live.rows, db.head], [[], 0]);

  await assert.rejects(db.add(ReadableStream.from(cutOff()), { skipRefused: true }), /the network is gone/);
  assert.deepEqual(live.rows, rowsOf(events.slice(0, -1)));
});

for (const local of [false, true]) {
  const place = local ? "in a local log" : "in memory";

  test(`one unreadable record refuses a whole input ${place}, unless it is skipped`, async (context) => {
    const db = await open(context, { local });
    const [first, ...others] = events;
    await db.add(first);
    const untidy = others.with(8_000, { ...others[8_000], time: "Invalid Date" });
    const refusal = { code: "event-invalid", message: /line 8001.*Invalid Date/ };

    for (const input of [untidy, linesOf(untidy), streamOf(linesOf(untidy), 65_536)]) {
      await assert.rejects(db.add(input), refusal);
      assert.deepEqual([db.head, await db.query(query)], [1, rowsOf([first])]);
    }

    const { accepted, refusals } = await db.add(untidy, { skipRefused: true });
    assert.deepEqual([accepted, refusals.map(({ code, line }) => [code, line])], [8_998, [["event-invalid", 8_001]]]);
    assert.deepEqual(await db.query(query), rowsOf(events.toSpliced(8_001, 1)));
  });

  test(`equal rows of two files are different events ${place}, unless the files have the same name`, async (context) => {
    const db = await open(context, { local });
    const file = Buffer.from(`type,shop,cents\n${"Sold,a,1\n".repeat(50)}`);
    const mapping = { type: "type", subject: "shop" };

    const accepted = [];
    for (const name of [undefined, undefined, undefined, "may.csv", "may.csv"])
      accepted.push((await db.add(file, { mapping, name })).accepted);

    assert.deepEqual([accepted, (await db.query(query))[0].cents], [[50, 50, 50, 50, 0], 200]);
  });

  test(`a named file may grow ${place}, but shares no row with another file`, async (context) => {
    const db = await open(context, { local });
    const mapping = { type: "type", subject: "shop" };
    const add = (name, all, source) => {
      const rows = all.map((cents) => `Sold,a,${cents}\n`).join("");
      return db.add(Buffer.from(`type,shop,cents\n${rows}`), { name, mapping: { ...mapping, source } });
    };

    await add("bank.csv", [500, 4]);
    assert.equal((await add("bank.csv", [500, 4, 1])).accepted, 1);
    await assert.rejects(add("bank.csv", [500, 7]), { code: "id-taken", message: /another file had this `name`/ });
    for (const name of ["may.csv", "june.csv", "june.csv"]) await add(name, [10], "shop");

    assert.equal((await db.query(query))[0].cents, 525);
  });

  test(`a known id is a duplicate ${place} only with the same content`, async (context) => {
    const db = await open(context, { local });
    const action = { type: "tasks/renamed", id: "t-1", text: "Buy tea" };
    await db.add([events[0], action]);

    assert.equal((await db.add([events[0], action])).duplicates, 2);
    for (const other of [
      { ...events[0], data: { cents: 5 } },
      { ...action, text: "Buy milk" },
    ])
      await assert.rejects(db.add([events[1], other]), { code: "id-taken" });
    assert.equal(db.head, 2);
  });
}

test("an export imports whole beside rows of another file, which have the same ids", async (context) => {
  const [one, other] = [await open(context, { local: true }), await open(context, { local: true })];
  const options = { format: "csv", mapping: { type: "type", subject: "shop" } };
  await one.add(Buffer.from("type,shop,cents\nSold,a,1\nSold,a,2\n"), options);
  await one.add(Buffer.from("type,shop,cents\nSold,a,4\n"), options);
  await other.add(Buffer.from("type,shop,cents\nSold,a,1\n"), options);
  for (const accepted of [3, 0]) assert.equal((await other.add(await one.export())).accepted, accepted);

  // The exports of 0.1.1 have the bare numbers of rows as ids.
  const exported = (cents) => linesOf([{ id: "1", source: "/input", type: "Sold", subject: "a", data: { cents } }]);
  for (const cents of [16, 32, 32]) await other.add(exported(cents));
  assert.equal((await other.query(query))[0].cents, 56);
});

test("a file that could be read only with a guess is refused until an option decides", async (context) => {
  const db = await open(context);
  const file = Buffer.from("type;shop;cents\nSold;a;1.500\n");
  const mapping = { type: "type", subject: "shop" };
  const ambiguous = (message) => ({ code: "input-ambiguous", message });

  await assert.rejects(db.add(file, { mapping }), ambiguous(/1\.500/));
  const options = { mapping, decimalMark: "comma" };
  await assert.rejects(db.add(file, { ...options, mapping: { ...mapping, subject: "shpo" } }), ambiguous(/shpo/));
  await db.add(file, options);

  assert.deepEqual([db.head, (await db.query(query))[0].cents], [1, 1_500]);
});

test("a stream that never ends is cancelled at its first refused record", async (context) => {
  const db = await open(context);
  let isCancelled = false;
  const start = (controller) => controller.enqueue(Buffer.concat([linesOf(events), Buffer.from("{oops\n")]));
  const cancel = () => (isCancelled = true);

  await assert.rejects(db.add(new ReadableStream({ start, cancel })), { code: "event-invalid" });
  assert.deepEqual([db.head, isCancelled], [0, true]);
});

test("`close` rejects the `add` of a stream that has stalled, and those behind it", async (context) => {
  const db = await open(context);
  const adding = [new ReadableStream(), new ReadableStream(), events[0]].map((input) => db.add(input));
  db.close();
  await Promise.all(adding.map((added) => assert.rejects(added, { code: "closed" })));
});

test("a long array is added as it was passed, or not at all if an event lacks its type", async (context) => {
  const db = await open(context);
  await assert.rejects(db.add([...events, {}]), { code: "argument-invalid" });
  assert.deepEqual(await db.query(query), []);

  const batch = [...events];
  const adding = db.add(batch);
  batch.length = 0;
  assert.equal((await adding).accepted, events.length);
});

test("a file is read as it was passed, without a copy of it", async (context) => {
  const db = await open(context);
  const file = linesOf(events);
  const slice = context.mock.method(Uint8Array.prototype, "slice");

  const adding = db.add(file);
  file.fill(0);

  assert.equal((await adding).accepted, events.length);
  assert.ok(slice.mock.calls.every(({ result }) => result.length < file.length));
});
