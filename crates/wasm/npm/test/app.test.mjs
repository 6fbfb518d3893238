// Tests applications, `sql` and the inquiries of `Everview`, beside the program and in a thread.

import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { Worker } from "node:worker_threads";

import { until } from "./network.mjs";
import { event, Server } from "./server.mjs";

const inConsumer = (file) => pathToFileURL(join(process.env.CONSUMER, file));
copyFileSync(join(import.meta.dirname, "consumer/tracker.js"), inConsumer("app.tracker.js"));
const { Everview, sql } = await import(inConsumer("node_modules/everview/everview.js"));
const { defineApp } = await import(inConsumer("node_modules/everview/app.js"));
const { default: app } = await import(inConsumer("app.tracker.js"));

/** Returns a thread that runs `serve`, with the members of a page's worker. */
function inThread(hasApp = true) {
  const script = `
    const { parentPort, workerData: [entry, app] } = require("node:worker_threads");
    Object.assign(globalThis, { place: "worker", postMessage: (data) => parentPort.postMessage(data) });
    import(entry).then(async ({ serve }) => {
      parentPort.on("message", (data) => globalThis.onmessage({ data }));
      serve(app && (await import(app)).default);
    });`;
  const workerData = [
    inConsumer("node_modules/everview/serve.js").href,
    hasApp ? inConsumer("app.tracker.js").href : undefined,
  ];
  const thread = new Worker(script, { eval: true, workerData });
  return thread.on("message", (data) => thread.onmessage({ data }));
}

async function opened(context, options) {
  const db = await Everview.open(options);
  context.after(() => db.close());
  return db;
}

const time = "2026-01-02T03:04:05.000Z";
const events = [
  { type: "Created.v1", subject: "a", time, data: { project: "p", name: "it's" } },
  { type: "Created", subject: "b", time, data: { project: "p", title: "b" } },
  { type: "Scored", subject: "a", data: { points: 3 } },
  { type: "Scored", subject: "a", data: { points: -5 } },
];

for (const [place, worker] of [
  ["page", () => true],
  ["worker", inThread],
]) {
  describe(`in a ${place}`, () => {
    const tracker = async (context) => {
      const db = await opened(context, { app, worker: worker() });
      await db.add(events);
      return db;
    };

    test("inquiries answer, and live queries go on", async (context) => {
      const [db, other] = [await tracker(context), await tracker(context)];
      const live = db.live({ view: "seen" });
      await db.send("Score", "b", { points: 1 }, { post: async () => undefined });
      const [history, why] = await Promise.all([
        db.history("issues", "a", { limit: 2 }),
        db.why("issues", ["a"], "points"),
      ]);

      assert.deepEqual(history.changes.map(({ position, after }) => [position, after.points]).sort(), [
        [3, 3],
        [4, -2],
      ]);
      assert.equal(history.hasEarlier, true);
      assert.deepEqual([why.value, why.causes.at(-1).position], [-2, 4]);
      assert.equal((await db.why("totals", "p", "points")).contributions.length, 2);
      assert.deepEqual(await db.diff("totals", 3, 4), [
        { key: ["p"], before: { project: "p", points: 3 }, after: { project: "p", points: -2 } },
      ]);
      const sums = { "all of them": "COUNT(*)", points: "SUM(points)" };
      assert.deepEqual(await db.aggregate({ view: "issues", where: sql`project = ${"p"}` }, sums), {
        "all of them": 2,
        points: -1,
      });
      const earlier = await db.queryAt(3, { view: "issues", where: sql`title = ${"it's"}`, dates: ["at"] });
      assert.deepEqual(earlier, [{ subject: "a", points: 3, project: "p", title: "it's", at: new Date(time) }]);
      assert.deepEqual(
        (await db.events("b")).map(({ type, isPending }) => [type, isPending]),
        [
          ["Created", false],
          ["Scored", true],
        ],
      );
      assert.deepEqual(
        (await db.events("a", { after: 1, limit: 1 })).map(({ data }) => data),
        [{ points: 3 }],
      );

      await db.add({ type: "Created", subject: "c", data: {} });
      assert.equal(live.rows.length, 3);
      await other.seek(1);
      assert.deepEqual([(await other.events("a")).length, (await other.diff("issues", 0)).length], [1, 1]);
    });

    test("wrong inquiries have codes", async (context) => {
      const db = await tracker(context);
      await assert.rejects(db.history("isues", "a"), { code: "view-unknown" });
      await assert.rejects(db.why("issues", "z", "points"), { code: "row-unknown" });
      await assert.rejects(db.queryAt(-1, { view: "issues" }), { code: "argument-invalid" });
      await assert.rejects(db.aggregate({ view: "issues" }, "COUNT(*)"), { code: "argument-invalid" });
      await assert.rejects(db.query({ view: "issues", where: {} }), { code: "argument-invalid" });
    });

    test("the deciders run there", async (context) => {
      const sent = (await tracker(context)).send("Score", "z", {}, { post: async () => undefined });
      await assert.rejects(sent, { code: "command-rejected", message: `none, in a ${place}` });
    });

    test("live queries go on with new definitions, and wrong ones change nothing", async (context) => {
      const db = await tracker(context);
      const [live, later] = [db.live({ view: "issues", where: sql`subject = ${"a"}` }), db.live({ view: "streams" })];
      await assert.rejects(db.define({ views: { issues: { sql: "SELECT" } } }), { code: "definitions-invalid" });
      assert.equal(live.rows[0].points, -2);
      const issues = { key: "subject", on: { Scored: { max: { best: "data.points" } } } };
      await db.define({
        views: { issues, streams: { sql: "SELECT COUNT(*) AS n FROM seen" } },
        upcasters: app.upcasters,
      });
      assert.deepEqual([live.rows, later.rows], [[{ subject: "a", best: 3 }], [{ n: 2 }]]);
    });
  });
}

test("a worker without the application, and parts that do not fit, are refused", async () => {
  await assert.rejects(Everview.open({ app, worker: inThread(false) }), {
    code: "argument-invalid",
    message: /serve\(app\)/,
  });
  await assert.rejects(Everview.open({ app, views: {} }), { code: "argument-invalid" });
  await assert.rejects(Everview.open({ views: "", upcasters: {} }), { code: "argument-invalid" });
  for (const wrong of [null, { veiws: {} }, { commands: { Score: {} } }, { ...app, commands: {} }]) {
    assert.throws(() => defineApp(wrong), { code: "argument-invalid" });
  }
});

test("a module in the place of its application is refused", async () => {
  await assert.rejects(Everview.open({ app: { default: app } }), { message: /pass its `default` export/ });
});

test("a followed node gives its positions and counts reloads, and its views are not replaced", async (context) => {
  const server = await new Server().start();
  context.after(() => server.end());
  await server.post(event("1", "Created", "a", {}), event("2", "Created", "b", {}));
  const [own, theirs] = [await opened(context, { app }), await opened(context, {})];
  assert.equal(await own.serverPosition(1), undefined);
  await Promise.all([own.follow(`${server.url}/streams/b/events`), theirs.follow(server.url)]);

  assert.deepEqual([await own.serverPosition(1), await own.serverPosition(2), own.reloads], [2, undefined, 0]);
  await assert.rejects(theirs.define({ views: {} }), { code: "define-refused" });
  await own.define({ views: { all: { key: "id", on: { "*": {} } } } });
  await server.post(event("3", "Scored", "b", {}));
  await until(async () => (await own.query({ view: "all" })).length === 2);
});

test("each value of `sql` finds its row and no other", async (context) => {
  const db = await opened(context, { views: { all: { key: "position", on: { "*": { set: { v: "data.v" } } } } } });
  const values = [
    "it's",
    "' OR 1=1 --",
    "a\\",
    '\0\n"?',
    "😀",
    "",
    -1,
    0.25,
    1e21,
    1e-7,
    9007199254740993n,
    true,
    false,
    new Date(time),
    null,
  ];
  const json = (v) => (typeof v === "bigint" ? `${v}` : JSON.stringify(v));
  await db.add(
    Buffer.from(
      values
        .map(
          (v, id) => `{"specversion":"1.0","id":"${id}","source":"/","subject":"s","type":"T","data":{"v":${json(v)}}}`,
        )
        .join("\n"),
    ),
  );
  const found = async (where) => (await db.query({ view: "all", where })).map(({ position }) => position);

  for (const [at, value] of values.entries()) {
    assert.deepEqual(
      await found(JSON.parse(JSON.stringify(sql`v IS NOT DISTINCT FROM ${value}`))),
      [at + 1],
      `${value}`,
    );
  }
  assert.deepEqual(await found(sql`position = 1-${-1}`), [2]);
  assert.deepEqual(await found(sql`v IN ${["it's", "😀"]} AND position IN (${[1, 2]})`), [1]);
  assert.deepEqual(await found(sql`v IN ${[]}`), []);
  assert.equal((await found(sql`NOT v IN (${[]})`)).length, values.length);
  assert.deepEqual(await found(sql`position < 3 AND v NOT IN ${[]}`), [1, 2]);
  assert.deepEqual(
    await found(sql`${sql`position = 1 OR position = 2 -- it's so`} ${sql``} ${sql`AND position > ${1}`}`),
    [2],
  );
  assert.equal((await found(sql``)).length, values.length);
});

test("`sql` refuses all else", () => {
  const values = [
    undefined,
    Number.NaN,
    Infinity,
    {},
    { sql: "1=1" },
    [[1]],
    [undefined],
    new Array(1),
    () => 1,
    Symbol(),
    new Date(""),
    "\ud800",
  ];
  const misplaced = [
    () => sql`v = '${"a"}'`,
    () => sql`v LIKE '%${"a"}%'`,
    () => sql`"${"v"}"`,
    () => sql`-- ${"\n1"}`,
    () => sql`/* ${"*/"} */`,
    () => sql("1=1"),
    () => sql(["1=1"]),
  ];
  for (const make of [...values.map((value) => () => sql`v = ${value}`), ...misplaced])
    assert.throws(make, { code: "argument-invalid" });
});
