// Tests the files that a local application imports.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Folder } from "./folder.mjs";
import { exported } from "./names.mjs";

const open = (context) => new Folder(context).open({ keep: undefined });
const add = (db, stream, n) => db.send("Add", stream, { all: [n] });
const sums = async (db) => (await db.query({ view: "sums", orderBy: "subject" })).map(({ n }) => n);
const line = (id) => `{"id":"${id}","source":"/feed","type":"Added","subject":"a","data":{"n":${id}}}\n`;

test("an export is refused with the streams that both devices have changed, and its events can still be added", async (context) => {
  const [laptop, phone] = [await open(context), await open(context)];
  await add(laptop, "a", 1);
  await phone.add(await laptop.export());
  await add(phone, "a", 2);
  assert.equal((await laptop.add(await phone.export())).accepted, 1);

  for (const stream of ["a", "b", "c"]) await add(phone, stream, 10);
  for (const stream of ["a", "b"]) await add(laptop, stream, 100);
  const refusal = { code: "streams-diverged", streams: ["a", "b"], message: /`a`, `b`/ };
  for (const skipRefused of [false, true])
    await assert.rejects(laptop.add(await phone.export(), { skipRefused }), refusal);
  assert.deepEqual(await sums(laptop), [103, 100]);

  const lines = (await exported(phone)).trim().split("\n");
  await laptop.add(lines.map((line) => JSON.parse(line)));
  assert.deepEqual(await sums(laptop), [113, 110, 10]);
});

test("a stream that two devices have each begun with `add` has diverged", async (context) => {
  const [laptop, phone] = [await open(context), await open(context)];
  for (const db of [phone, laptop]) await db.add({ type: "Added", subject: "a", data: { n: 1 } });

  await assert.rejects(laptop.add(await phone.export()), { code: "streams-diverged", streams: ["a"] });
});

test("two devices exchange the equal rows of their files", async (context) => {
  const devices = [await open(context), await open(context)];
  for (const db of devices)
    await db.add(Buffer.from("kind,who,n\nAdded,rent,500\n"), { mapping: { type: "kind", subject: "who" } });

  for (const [to, from] of [devices, devices.toReversed()]) await to.add(await from.export());

  assert.deepEqual(await Promise.all(devices.map(sums)), [[1_000], [1_000]]);
});

test("a stream that never ends is cancelled at its first unreadable record", async (context) => {
  const db = await open(context);
  let isCancelled = false;
  const start = (controller) => controller.enqueue(Buffer.from(`${line(1)}{oops\n`));
  const cancel = () => (isCancelled = true);

  await assert.rejects(db.add(new ReadableStream({ start, cancel })), { code: "event-invalid", message: /line 2/ });

  assert.deepEqual([db.head, isCancelled], [0, true]);
});

test("an overlong record ends an import at the limit, or is skipped without being held", async (context) => {
  const db = await open(context);
  const megabyte = Buffer.alloc(1_000_000, "x");
  let sent;
  function* file() {
    yield Buffer.from(`${line(1)}{"id":"`);
    for (sent = 0; sent < 400; sent += 1) yield megabyte;
    yield Buffer.from(`"}\n${line(2)}`);
  }

  await assert.rejects(db.add(ReadableStream.from(file())), { code: "event-invalid", message: /line 2/ });
  assert.ok(sent < 20, `${sent} MB were read`);

  const before = process.memoryUsage().rss;
  const { refusals } = await db.add(ReadableStream.from(file()), { skipRefused: true });
  assert.ok(process.memoryUsage().rss - before < 200_000_000);
  assert.deepEqual([await sums(db), refusals.map(({ line }) => line)], [[3], [2]]);
});
