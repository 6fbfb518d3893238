// Numbers on their way from JavaScript through the engine and back. JavaScript itself is the oracle.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Dice } from "../../../../tests/cluster/together/dice.mjs";
import { Everview, inPackage } from "./ledger.mjs";
import { until } from "./network.mjs";
import { moduleOf, opened, Site, told } from "./reactions/site.mjs";
import { event } from "./server.mjs";

const { defineApp, projection, sql } = await inPackage("app.js");
const { Engine, init } = await inPackage("everview.js");
const { Rows } = await inPackage("rows/index.js");

const FULL = Boolean(process.env.EVERVIEW_FULL);
const SEED = process.env.EVERVIEW_SEEDS ?? `${FULL ? Date.now() : 0}`;
const ACCOUNT = 1234567890123456789n;

/** Returns the digits of a decimal without the zeros around them, and the number of its places. */
function spelling(text) {
  const [, whole, fraction = "", exponent = 0] = `${text}`.match(/(\d+)(?:\.(\d+))?(?:e(.+))?/);
  return { digits: (whole + fraction).replace(/^0+|0+$/g, ""), places: fraction.length - exponent };
}

/** Returns numbers that a decimal holds. Those that JavaScript writes as unsafe integers are left out. */
function numbers(count) {
  const dice = new Dice(SEED);
  const mantissa = () => 2 ** 52 + dice.below(2 ** 26) * 2 ** 26 + dice.below(2 ** 26);
  const kinds = [
    () => (dice.below(100_000) / 100) * dice.below(100),
    () => dice.below(1_000_000) / (1 + dice.below(1_000)),
    () => mantissa() * 2 ** (dice.below(140) - 60),
    () => mantissa() * 2 ** dice.below(971),
    // Many of these lie halfway between two spellings.
    () => mantissa() / 2 ** dice.below(6),
    // The gap below a power of two is half as wide as the one above.
    () => 2 ** (dice.below(1_040) - 17),
  ];
  const edges = [3 * 1.1, 0.1 + 0.2, 1e-18, 2 ** 50 + 0.25, 2 ** 53 - 1, 1e21, 1e23, Number.MAX_VALUE];
  const random = Array.from({ length: count }, () => dice.pick([1, -1]) * dice.pick(kinds)() + 0);
  const isBigInt = (number) => 2 ** 53 <= Math.abs(number) && Math.abs(number) < 1e21;
  return [...edges, ...random].filter((number) => spelling(number).places <= 18 && !isBigInt(number));
}

/** The text of this function goes to the node. Each `Seen` event has a value as a decider got it. */
function application({ receiver }) {
  const seen = (values) =>
    Object.entries(values).map(([way, n]) => ({ type: "Seen", data: { way, n, kind: typeof n } }));
  const schema = { "~standard": { validate: (value) => ({ value }) } };
  return {
    events: { Put: schema, Seen: schema },
    conversions: { "Look.v1": ({ old }) => ({ n: old }) },
    views: {
      cells: { key: "subject", on: { Put: { set: { n: "data.n" } } } },
      lists: { sql: "SELECT subject, json_array(n) AS list FROM cells" },
      seen: { key: ["subject", "data.way"], on: { Seen: { set: { n: "data.n", kind: "data.kind" } } } },
    },
    reactions: {
      payout: { view: "cells", command: "React" },
      bill: { view: "cells", post: receiver, on_response: "Respond" },
    },
    deciders: [
      {
        source: "/shop",
        initial: () => null,
        evolve: (state, { type, data }) => (type === "Put" ? data.n : state),
        decide: {
          Look: (state, { n }, { row, stream }) => seen({ command: n, state, lookup: row("cells", stream).n }),
          React: (_, { n }) => seen({ reaction: n }),
          Respond: (_, { row, body }) => seen({ row: row.n, body: body.data.n }),
        },
      },
    ],
  };
}

const put = (n, at) => event(`${at}`, "Put", `${at}`.padStart(6, "0"), { n });
const putText = (digits, at) => JSON.stringify(put("@", at)).replace('"@"', digits);
const column = async (db, view, name) => (await db.query({ view, orderBy: "subject" })).map((row) => row[name]);

async function openPage(context, options) {
  const db = await Everview.open({ worker: false, ...options });
  context.after(() => db.close());
  return db;
}

/** Sends numbers, given as JSON, to a node's deciders in all six ways. */
async function throughNode(context, texts) {
  const site = await Site.open(context);
  site.respond = ({ body }) => ({ bytes: body });
  await site.ask("PUT", "/app", `export default (${application})(${JSON.stringify({ receiver: site.url })})`);
  const post = (path, text) => site.ask("POST", path, new Blob([text], { type: "application/json" }));
  await post("/events", `[${texts.map(putText)}]`);
  await Promise.all(texts.map((text, at) => post(`/commands/Look?stream=${put(0, at).subject}`, `{"old":${text}}`)));
  for (const name of ["payout", "bill"]) await site.has(name, { done: texts.length });
  const rows = new Rows(site.server.url);
  context.after(() => rows.close());
  const read = async (view, count) => {
    const live = rows.live({ view, orderBy: "subject", limit: count });
    await until(() => live.rows.length === count);
    return live.rows;
  };
  const cells = (await read("cells", texts.length)).map(({ n }) => n);
  return { site, cells, seen: await read("seen", 6 * texts.length) };
}

test(`every number returns from the views of a page, seed ${SEED}`, async (context) => {
  const all = numbers(FULL ? 100_000 : 4_000);
  // `rows.set` refuses unsafe integers, which `JSON.parse` may have rounded.
  const isSmall = (n) => Math.abs(n) < 2 ** 53;
  const Put = ({ subject, data }, rows) => isSmall(data.n) && rows.set([subject], data);
  const written = { key: ["subject"], columns: ["n"], on: { Put } };
  const db = await openPage(context, { views: { ...application({}).views, written } });

  await db.add(all.map(put));

  assert.deepEqual(await column(db, "cells", "n"), all);
  assert.deepEqual((await column(db, "lists", "list")).flat(), all);
  assert.deepEqual(await column(db, "written", "n"), all.filter(isSmall));
});

test(`a fraction is the nearest number, whatever its digits, seed ${SEED}`, async (context) => {
  const fractions = numbers(600).filter((number) => /^-?\d+\.\d+$/.test(number));
  const texts = fractions.flatMap((number) => Array.from("123456789", (last) => `${number}`.slice(0, -1) + last));
  const db = await openPage(context, { views: application({}).views });

  await db.add(Buffer.from(texts.map(putText).join("\n")));

  assert.ok(texts.some((text) => spelling(Number(text)).digits !== spelling(text).digits));
  assert.deepEqual(await column(db, "cells", "n"), texts.map(Number));
});

test("a condition finds an integer beyond 64 bits, also by its own cell", async (context) => {
  const all = [9500000000000010000n, 9876543210987654321n, -(10n ** 20n)];
  const db = await openPage(context, { views: application({}).views });
  await db.add(Buffer.from(all.map(putText).join("\n")));

  for (const [at, row] of (await db.query({ view: "cells" })).entries()) {
    for (const n of [row.n, all[at]]) assert.deepEqual(await db.query({ view: "cells", where: sql`n = ${n}` }), [row]);
  }
});

test("an average is a number, so JavaScript adds to it", async (context) => {
  const views = { ...application({}).views, mean: { sql: "SELECT AVG(n) AS n FROM cells" } };
  const db = await openPage(context, { views });
  await db.add([1, 2, 2].map(put));

  assert.deepEqual(await db.query({ view: "mean" }), [{ n: 5 / 3 }]);
});

test(`every number returns through Rows, deciders and reactions, seed ${SEED}`, async (context) => {
  // QuickJS writes some powers of two from 2^89 on with a spare digit, which makes their cells bigints.
  const isLargePower = (n) => 2 ** 89 <= n && /^10+$/.test(BigInt(n).toString(2));
  const all = numbers(FULL ? 150 : 60).filter((n) => !isLargePower(Math.abs(n)));

  const { cells, seen } = await throughNode(context, all.map(String));

  assert.deepEqual(cells, all);
  for (const { subject, way, n, kind } of seen) {
    const sent = all[Number(subject)];
    // The row of a reaction has no exponent for a number of up to 38 digits.
    const isOfRow = ["reaction", "row", "body"].includes(way);
    const isBigInt = isOfRow && 2 ** 53 <= Math.abs(sent) && Math.abs(sent) < 2 ** 127;
    assert.deepEqual([way, n, kind], [way, sent, isBigInt ? "bigint" : "number"]);
  }
});

test("the deciders of a node get large integers exactly, also with the point of a `numeric`", async (context) => {
  const all = [ACCOUNT, 2n ** 53n, -(2n ** 63n), 2n ** 63n - 1n, 10n ** 18n, 10n ** 19n, 10n ** 30n + 1n];

  const { seen } = await throughNode(context, [...all.map(String), ...all.map((n) => `${n}.0`)]);

  for (const { subject, way, n, kind } of seen) {
    assert.deepEqual([way, n, kind], [way, all[Number(subject) % all.length], "bigint"]);
  }
});

test("a node loads a module with `bigints`, which `defineApp` refuses", async (context) => {
  const site = await Site.open(context);

  assert.equal((await site.ask("PUT", "/app", "export default { bigints: false }")).detail, undefined);
  assert.throws(() => defineApp({ bigints: true }), { code: "argument-invalid" });
});

test("a page sends and predicts large integers, and leaves strings alone", async (context) => {
  const db = await openPage(context, { app: defineApp(application({})) });
  await db.add(Buffer.from(putText(ACCOUNT, 0)));

  for (const n of [-ACCOUNT, "~1", `": ${ACCOUNT}, \\`, 0.1234567890123456]) {
    let seen;
    const post = async () => (seen = await db.query({ view: "seen", orderBy: "way" }));
    await db.send("Look", "000000", { n, other: ACCOUNT }, { post });
    assert.deepEqual(
      seen.map((row) => row.n),
      [n, ACCOUNT, ACCOUNT],
    );
  }
});

const COPY = {
  key: ["subject"],
  columns: ["n"],
  on: { Put: ({ subject, data }, rows) => rows.set([subject], { n: `${data.n}` }) },
};

test("`add` takes large integers, and function views get them exactly, also as keys", async (context) => {
  const evolve = (_, { data }) => ({ list: [data.n] });
  const reduced = projection({ key: ({ data }) => data.n, evolve, columns: ["list"] });
  const lists = { sql: "SELECT id AS subject, json(list) AS list FROM reduced" };
  const db = await openPage(context, { views: { reduced, lists, written: COPY } });
  const all = [ACCOUNT, ACCOUNT + 1n];

  await db.add(all.map(put));

  const rows = all.map((id) => ({ id, list: [id] }));
  assert.deepEqual(await db.query({ view: "reduced", orderBy: "id" }), rows);
  assert.deepEqual((await column(db, "lists", "list")).flat(), all);
  assert.deepEqual(await column(db, "written", "n"), all.map(String));
});

test("the handlers and deciders of an engine get large integers exactly", async (context) => {
  await init();
  const engine = new Engine();
  context.after(() => engine.free());
  engine.register("written", COPY);
  const decide = { Set: (_, data) => [{ type: "Put", data }] };
  engine.registerDecider({ source: "/shop", initial() {}, evolve() {}, decide });

  engine.dispatch({ type: "Set", stream: "a", data: `{"n":${ACCOUNT}}`, key: "k" }, 0);

  assert.deepEqual(engine.rows("written").rows, [["a", `${ACCOUNT}`]]);
});

test("the decider of a response gets a quotient as a number", async (context) => {
  const site = await Site.open(context);
  const views = { tasks: { key: "subject", on: { Opened: { set: { net: "data.due / 1.19" } } } } };
  await site.ask("PUT", "/app", moduleOf(site, { views }, "(_, { row }) => [{ type: 'Told', data: row.net + 5 }]"));

  await site.server.post(opened("a", 100));

  await site.has("r", { done: 1 });
  assert.equal((await told(site))[0].toFixed(2), "89.03");
});
