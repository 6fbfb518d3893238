// Numbers on their way from JavaScript through the engine and back. JavaScript itself is the oracle.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Dice } from "../../../../tests/cluster/together/dice.mjs";
import { Everview, inPackage } from "./ledger.mjs";
import { until } from "./network.mjs";
import { EVERVIEW, Project } from "./project.mjs";
import { moduleOf, opened, Site, told } from "./reactions/site.mjs";
import { event } from "./server.mjs";

const { defineApp, projection, sql } = await inPackage("app.js");
const { Rows } = await inPackage("rows/index.js");

const FULL = Boolean(process.env.EVERVIEW_FULL);
const SEED = process.env.EVERVIEW_SEEDS ?? `${FULL ? Date.now() : 0}`;
const ACCOUNT = 1234567890123456789n;

/** Returns the digits of a decimal without the zeros around them, and the number of its places. */
function spelling(text) {
  const [, whole, fraction = "", exponent = 0] = `${text}`.match(/(\d+)(?:\.(\d+))?(?:e(.+))?/);
  return { digits: (whole + fraction).replace(/^0+|0+$/g, ""), places: fraction.length - exponent };
}

/** Returns numbers that a decimal holds. Unsafe integers of 64 bits are left out, since they are bigints in cells. */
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
  const edges = [3 * 1.1, 0.1 + 0.2, 1e-18, 2 ** 50 + 0.25, 2 ** 53 - 1, 2 ** 63, 1e21, 1e23, Number.MAX_VALUE];
  const random = Array.from({ length: count }, () => dice.pick([1, -1]) * dice.pick(kinds)() + 0);
  const isBigInt = (number) => 2 ** 53 <= Math.abs(number) && Math.abs(number) < 2 ** 63;
  return [...edges, ...random].filter((number) => spelling(number).places <= 18 && !isBigInt(number));
}

/** The text of this function goes to the node. Each `Seen` event has a value as a decider got it. */
function application({ receiver, bigints }) {
  const seen = (values) =>
    Object.entries(values).map(([way, n]) => ({ type: "Seen", data: { way, n, kind: typeof n } }));
  const schema = { "~standard": { validate: (value) => ({ value }) } };
  return {
    bigints,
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
async function throughNode(context, bigints, texts) {
  const site = await Site.open(context);
  site.respond = ({ body }) => ({ bytes: body });
  await site.ask("PUT", "/app", `export default (${application})(${JSON.stringify({ receiver: site.url, bigints })})`);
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

test(`a decimal is a number only if that prints its digits, seed ${SEED}`, async (context) => {
  const fractions = numbers(600).filter((number) => /^-?\d+\.\d+$/.test(number));
  const texts = fractions.flatMap((number) => Array.from("123456789", (last) => `${number}`.slice(0, -1) + last));
  const db = await openPage(context, { views: application({}).views });

  await db.add(Buffer.from(texts.map(putText).join("\n")));

  const expected = texts.map((text) => (spelling(Number(text)).digits === spelling(text).digits ? Number(text) : text));
  assert.ok(expected.some((cell) => typeof cell === "string"));
  assert.deepEqual(await column(db, "cells", "n"), expected);
});

test("a condition finds an integer beyond 64 bits, also by its own cell", async (context) => {
  const all = [9500000000000010000n, 9876543210987654321n, -(10n ** 20n)];
  const db = await openPage(context, { views: application({}).views });
  await db.add(Buffer.from(all.map(putText).join("\n")));

  for (const [at, row] of (await db.query({ view: "cells" })).entries()) {
    for (const n of [row.n, all[at]]) assert.deepEqual(await db.query({ view: "cells", where: sql`n = ${n}` }), [row]);
  }
});

for (const bigints of [false, true]) {
  test(`every number returns through Rows, deciders and reactions, bigints ${bigints}, seed ${SEED}`, async (context) => {
    // QuickJS writes some powers of two from 2^89 on with a spare digit, which makes their cells strings.
    const isLargePower = (n) => 2 ** 89 <= n && /^10+$/.test(BigInt(n).toString(2));
    const all = numbers(FULL ? 150 : 60).filter((n) => !isLargePower(Math.abs(n)));

    const { site, cells, seen } = await throughNode(context, bigints, all.map(String));

    assert.deepEqual(cells, all);
    for (const { subject, way, n, kind } of seen) {
      const sent = all[Number(subject)];
      // In a response, every unsafe integer that is written without an exponent is a bigint.
      const isBigInt = ["row", "body"].includes(way) && 2 ** 53 <= Math.abs(sent) && Math.abs(sent) < 2 ** 127;
      assert.deepEqual([way, n, kind], [way, sent, isBigInt ? "bigint" : "number"]);
    }
    assert.doesNotMatch((await site.server.views()).notices.join(), /gets rounded|joins strings/);
  });
}

test("with `bigints`, the deciders of a node get large integers exactly", async (context) => {
  const all = [ACCOUNT, 2n ** 53n, -(2n ** 63n), 2n ** 63n - 1n, 10n ** 18n, 10n ** 30n + 1n];

  const { site, seen } = await throughNode(context, true, all.map(String));

  for (const { subject, way, n, kind } of seen) {
    const sent = all[Number(subject)];
    // A cell beyond 64 bits is a decimal.
    assert.deepEqual([way, BigInt(n), kind], [way, sent, way === "lookup" && sent > 2n ** 63n ? "string" : "bigint"]);
  }
  assert.doesNotMatch((await site.server.views()).notices.join(), /bigints/);
});

test("without `bigints`, a node names each place that rounds an integer", async (context) => {
  const { site, seen } = await throughNode(context, undefined, [`${ACCOUNT}`]);

  const rounded = seen.filter(({ n }) => n !== ACCOUNT).map(({ way }) => way);
  assert.deepEqual(rounded.sort(), ["command", "reaction", "state"]);
  await site.hasNotice(/the reaction `payout` has an integer beyond 2\^53 in `n`.*`bigints: true`/);
  await site.hasNotice(/the command `Look` has an integer beyond 2\^53 in `old`/);
  await site.hasNotice(/the event `Put` has an integer beyond 2\^53 in `n`/);
  await site.hasNotice(/the reaction `bill` gives its decider a long number in `row.n`/);
});

test("with `bigints`, a page sends and predicts large integers, and leaves strings alone", async (context) => {
  const db = await openPage(context, { app: defineApp(application({ bigints: true })) });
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

/** Opens a local application whose functions copy the `n` of each `Put`. */
function openCopies(context, bigints) {
  const views = {
    reduced: projection({ key: ({ subject }) => subject, evolve: (_, { data }) => data, events: ["Put"] }),
    written: {
      key: ["subject"],
      columns: ["n"],
      on: { Put: (it, rows) => rows.set([it.subject], { n: `${it.data.n}` }) },
    },
  };
  const app = application({ bigints });
  return openPage(context, { app: defineApp({ ...app, views: { ...app.views, ...views } }), local: true });
}

test("with `bigints`, `add` takes large integers, and function views get them exactly", async (context) => {
  const db = await openCopies(context, true);

  await db.add(put(ACCOUNT, 0));

  assert.equal((await db.query({ view: "reduced" }))[0].n, ACCOUNT);
  assert.deepEqual(await column(db, "written", "n"), [`${ACCOUNT}`]);
  assert.doesNotMatch((await db.ignored()).join(), /rounded/);
});

test("without `bigints`, a page names each function that gets an integer rounded", async (context) => {
  const db = await openCopies(context, undefined);
  const named = async () =>
    (await db.ignored()).flatMap((it) => it.match(/^(.*) gets the integer (\d+)/)?.slice(1) ?? []);
  await db.add([put(2 ** 53, 1), put(`${ACCOUNT}`, 2)]);
  assert.deepEqual(await named(), []);

  await db.add(Buffer.from(putText(ACCOUNT, 0)));
  await db.send("Look", "000000", { n: 1 });

  const readers = ["the view `reduced`", "the view `written`", "the decider `/shop`"];
  assert.deepEqual(
    await named(),
    readers.flatMap((reader) => [reader, `${ACCOUNT}`]),
  );
  const refusal = { code: "argument-invalid", message: /`bigints: true`/ };
  await assert.rejects(db.add(put(ACCOUNT, 3)), refusal);
  await assert.rejects(db.send("Look", "000000", { n: ACCOUNT }), refusal);
});

const NET = { tasks: { key: "subject", on: { Opened: { set: { net: "data.due / 1.19" } } } } };
const ADDS_FEE = "(_, { row }) => [{ type: 'Told', data: row.net + 5 }]";

test("build and node name a quotient that the decider of a response gets as a string", async (context) => {
  const site = await Site.open(context);
  const module = moduleOf(site, { views: NET }, ADDS_FEE);
  const project = new Project(context);
  const build = (value) => {
    project.write("app.ts", module.replace("data.due / 1.19", value));
    return project.run([EVERVIEW, "build", "app.ts"]);
  };
  assert.match(build("data.due / 1.19"), /reactions\.r: its decider gets `row\.net` as a string/);
  assert.doesNotMatch(build("round(data.due / 1.19, 2)"), /as a string/);

  await site.ask("PUT", "/app", module);
  await site.server.post(opened("a", 100));

  await site.hasNotice(/the reaction `r` gives its decider `row\.net` as a string/);
});

test("a module that c269da46 built gets that quotient as a number", async (context) => {
  const site = await Site.open(context);
  const marks = '"~check"() {}, "~versions"() {}';
  await site.ask("PUT", "/app", moduleOf(site, { views: NET }, ADDS_FEE).replace("initial()", `${marks}, initial()`));

  await site.server.post(opened("a", 100));

  await site.has("r", { done: 1 });
  assert.equal((await told(site))[0].toFixed(2), "89.03");
});
