// The writes of a client apply in the order of its calls, although it awaits none of them.

import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { Everview } from "./ledger.mjs";
import { until } from "./network.mjs";
import { inThread } from "./thread.mjs";

const WORKER = pathToFileURL(join(process.env.CONSUMER, "node_modules/everview/worker.js")).href;

const tasks = { key: "subject", on: { Named: { set: { title: "data.title" } } } };
const named = (title, subject = "t-0") => ({ type: "Named", subject, data: { title } });
const lineOf = (event) => `${JSON.stringify({ specversion: "1.0", id: event.data.title, source: "/", ...event })}\n`;

/** It is too long for one message to the engine. */
const LIST = Array.from({ length: 2_001 }, (_, at) => named("imported", `t-${at}`));

async function open(context, options) {
  const db = await Everview.open({ views: { tasks }, ...options });
  context.after(() => db.close());
  return db;
}

const rename = (db, title, options) =>
  db.send("Name", "t-0", {}, { expect: { type: "Named", data: { title } }, ...options });
const titlesOf = async (db) => (await db.events("t-0")).map(({ data }) => data.title);

/** Returns a stream with one event, which goes on until `end` is called. */
function openStream(subject) {
  let end;
  const start = (controller) => {
    controller.enqueue(Buffer.from(lineOf(named("streamed", subject))));
    end = () => controller.close();
  };
  return [new ReadableStream({ start }), end];
}

for (const [place, worker] of [
  ["beside the page", () => false],
  ["in a worker", () => inThread(WORKER)],
]) {
  describe(`a local log ${place}`, () => {
    test("takes each kind of write after a long list and a stream", async (context) => {
      const db = await open(context, { local: true, worker: worker() });
      const [stream, end] = openStream("other");

      const writes = [db.add(LIST), rename(db, "first"), db.add(stream), rename(db, "undone"), db.undo()];
      writes.push(db.add(named("redone")), db.undo(), db.redo());
      const exported = db.export();
      writes.push(rename(db, "last"));
      await writes[1];
      end();
      await Promise.all(writes);

      const lines = (await new Response(await exported).text()).trim().split("\n");
      const titles = lines.slice(LIST.length - 1).map((line) => JSON.parse(line).data.title);
      assert.deepEqual(titles, ["imported", "first", "streamed", "redone"]);
      assert.deepEqual(await titlesOf(db), ["imported", "first", "redone", "last"]);
    });

    test("decides each command under the views of its turn", async (context) => {
      const db = await open(context, { local: true, worker: worker() });
      const views = { tasks: { ...tasks, columns: { title: { type: "integer" } } } };

      const writes = [rename(db, "before"), db.undo(), db.define({ views }), rename(db, "after")];

      const codes = (await Promise.allSettled(writes)).map(({ reason }) => reason?.code);
      assert.deepEqual(codes, [undefined, undefined, undefined, "command-breaks-view"]);
    });
  });
}

test("a command behind a stream is pending, and ends by its signal, `withdraw` or `close`", async (context) => {
  const db = await open(context, { local: true });
  const [stream, end] = openStream();
  const abort = new AbortController();
  const adding = db.add(stream);
  const aborted = assert.rejects(rename(db, "a", { key: "a", signal: abort.signal }), { code: "aborted" });
  const withdrawn = assert.rejects(rename(db, "b", { key: "b" }), { code: "aborted" });
  const kept = rename(db, "c", { key: "c" });
  const keys = () => db.pending.map(({ key }) => key);
  assert.deepEqual(keys(), ["a", "b", "c"]);

  abort.abort();
  assert.equal(await db.withdraw("b"), true);
  await Promise.all([aborted, withdrawn]);
  await until(() => `${keys()}` === "c");
  end();
  await Promise.all([adding, kept]);
  assert.deepEqual([await titlesOf(db), keys()], [["streamed", "c"], []]);

  const waiting = [db.add(openStream()[0]), rename(db, "d"), db.add(LIST), db.undo(), db.export()];
  db.close();
  await Promise.all(waiting.map((write) => assert.rejects(write, { code: "closed" })));
});

test("the writes behind an input that fails go on", async (context) => {
  const db = await open(context, { local: true });
  const broken = new ReadableStream({ pull: (controller) => controller.error(new Error("the network is gone")) });

  await Promise.all([assert.rejects(db.add(broken), /network/), rename(db, "renamed")]);

  assert.deepEqual(await titlesOf(db), ["renamed"]);
});

for (const [when, rows] of [
  ["", undefined],
  [", also while the engine loads", []],
]) {
  test(`a decider sees a long list before a command is posted${when}`, async (context) => {
    const name = (count) => (count > 0 ? { rejected: "it has a name" } : []);
    const deciders = [{ source: "/tasks", initial: () => 0, evolve: (count) => count + 1, decide: { Name: name } }];
    const db = await open(context, { deciders, rows });

    const [adding, sending] = [db.add(LIST), db.send("Name", "t-2000", {}, { post: assert.fail })];

    await Promise.all([adding, assert.rejects(sending, { code: "command-rejected" })]);
  });
}

test("a posted command waits for a stream until its signal, but not for a feed", async (context) => {
  const db = await open(context);
  const [stream, end] = openStream();
  const abort = new AbortController();
  const adding = db.add(stream);
  const sending = rename(db, "aborted", { post: assert.fail, signal: abort.signal });
  abort.abort();
  await assert.rejects(sending, { code: "aborted", name: "AbortError" });
  end();
  await adding;

  const feed = assert.rejects(db.add(new ReadableStream(), { skipRefused: true }), { code: "closed" });
  assert.equal(await rename(db, "posted", { post: async () => "done" }), "done");
  assert.deepEqual(await titlesOf(db), ["streamed", "posted"]);
  db.close();
  await feed;
});
