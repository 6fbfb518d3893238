// Each operator on each type, here and in PostgreSQL. Another result is never given in silence, unless the manual says so.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { Team } from "./source.mjs";

/** The columns of the one row: their types in PostgreSQL, and their values in the event. */
const COLUMNS = {
  whole: ["bigint", 9],
  negative: ["bigint", -10],
  price: ["numeric", 2.5],
  word: ["text", "ab"],
  pattern: ["text", "a\\b"],
  yes: ["boolean", true],
  nothing: ["bigint", null],
  due: ["date", "2026-01-05"],
  stamp: ["timestamptz", "2026-01-05T08:00:00Z"],
  wall: ["timestamp", "2026-01-03T20:00:00"],
  object: ["jsonb", { b: 10, a: 9, s: "ab", t: true, z: null }],
  shuffled: ["jsonb", { z: null, t: true, s: "ab", a: 9, b: 10 }],
  list: ["jsonb", [10, 9]],
};
const PARTS = ["(object -> 'a')", "(object -> 'b')", "(object -> 's')", "(object ->> 'a')", "(object ->> 't')"];
const COMPUTED = ["(stamp - wall)", "(whole > 0)", "(price * 2)", "(due + 1)", "jsonb_build_array(whole)"];
const TEXTS = [
  ...["9", "09", "9.0", " 9", "2.50", "10", "ab", "a%", '"ab"', "a", "t", "true", "TRUE", "yes", "on", "1", "f"],
  ...["2026-01-05", "2026-1-5", "20260105", "Jan 5 2026", "2026/01/05", "2026-01-05 8:00", "2026-01-05 10:00+02"],
  ...["2026-01-05 08:00:00 UTC", "infinity", "-infinity", "epoch", "2 days", "36 hours"],
  ...["[10, 9]", "[9]", "[]", "{}", '{"a": 9}', '{"a": 9, "b": 10, "s": "ab", "t": true, "z": null}'],
];
const LITERALS = ["0", "-1", "2", "9.0", "TRUE", "NULL", ...TEXTS.map((text) => `'${text}'`)];
const LEFT = [...Object.keys(COLUMNS), ...PARTS, ...COMPUTED];

const INFIX = ["+", "-", "*", "/", "%", "||", "=", "<>", "<", ">=", "AND", "OR", "LIKE", "ILIKE", "->", "->>"];
const BINARY = [
  ...INFIX.map((operator) => (a, b) => `${a} ${operator} ${b}`),
  (a, b) => `${a} IS DISTINCT FROM ${b}`,
  (a, b) => `${a} IN (${b})`,
  (a, b) => `${a} BETWEEN ${b} AND ${b}`,
  (a, b) => `nullif(${a}, ${b}) IS NULL`,
];
const TYPES = ["int", "numeric", "numeric(3,0)", "real", "text", "char", "char(4)", "varchar(1)", "boolean", "date"];
const UNARY = [
  ...["-", "+", "NOT "].map((operator) => (a) => `${operator}${a}`),
  ...["IS NULL", "IS TRUE", "IS NOT FALSE", "IS UNKNOWN", "AT TIME ZONE 'Asia/Tokyo'"].map((it) => (a) => `${a} ${it}`),
  ...[...TYPES, "timestamp", "timestamptz", "jsonb"].map((type) => (a) => `${a}::${type}`),
];
const INTERVALS = ["1 day", "1 mon", "1.5 hours", "01:30", "-1 day +2 hours", "1 day ago", "1 m", "P1D", "2", "1 week"];
const OTHERS = [
  ...INTERVALS.map((span) => `stamp + INTERVAL '${span}'`),
  ...[
    "'n' || whole + 1",
    "'n' || whole * 2",
    "whole + 1 || 'n'",
    "-whole || 'n'",
    "-price::int",
    "'2026-01-0' || 2 - 1",
  ],
  ...["2 ^ 3", "whole <-> 2", "whole << 1", "whole & 1", "word ~ 'a'", "word !~ 'a'", "list @> '[9]'", "object ? 'a'"],
  ...["E'a\\tb'", "N'ab'", "B'101'", "X'1F'", "$$ab$$", "'a'\n'b'", "list[0]", "list[1]", "word LIKE 'ab' ESCAPE ''"],
  ...["whole BETWEEN SYMMETRIC 10 AND 1", "NOT yes IS NULL", "NOT whole = 9", "whole::numeric / 2", "7 / 2 * 2.0"],
  ...["'2026-01-05 01:00+02:00'::timestamp", "'2026-01-05 01:00+02:00'::date", "stamp AT TIME ZONE '+02'"],
  ...["stamp AT TIME ZONE '+02:00'", "stamp AT TIME ZONE 'UTC+2'", "'2026-01-05 08:00:00.6'::timestamp(0)"],
];

/** The operands that PostgreSQL prints in another way. */
const PRINTED_OTHERWISE = /\b(stamp|wall|object|shuffled|list)\b(?! ->)|jsonb_build|price \* 2|(?<!')9\.0/;

/** The expressions whose differences are meant, and documented in docs/reference/views.md. */
const DOCUMENTED = {
  "values are printed as in JSON": (sql) => / \|\| |::text$/.test(sql) && PRINTED_OTHERWISE.test(sql),
  "CHAR is TEXT, and is not padded": (sql) => /::char/.test(sql),
  "REAL is a decimal": (sql) => sql.endsWith("::real"),
  "there is no infinity": (sql) => /^\+'-?infinity'$/.test(sql),
  "LIKE ignores case": (sql) => / LIKE 'TRUE'/.test(sql),
  "a literal keeps its time of day and its offset": (sql) => /\d:00( UTC|\+02|\+02:00)?'/.test(sql),
  "the difference of two times is a number of days": (sql) => /^\(stamp - wall\) (<|>=) '[\d.]+'$/.test(sql),
  "a date is a local time": (sql) => /^('|\(?due).* AT TIME ZONE/.test(sql),
  "only lists have elements": (sql) => /^\(object -> '.'\) ->>? /.test(sql),
  "`->>` keeps the kind of a value": (sql) =>
    /object ->> '.'\) (<|>=|BETWEEN|= '|IN \(')|(<|>=|BETWEEN) \(object ->> /.test(sql),
};

function expressions() {
  const right = [...LEFT, ...LITERALS];
  const binary = BINARY.flatMap((write) => LEFT.flatMap((a) => right.map((b) => write(a, b))));
  const sample = process.env.EVERVIEW_FULL ? binary : binary.filter((_, at) => at % 5 === 0);
  return [...sample, ...UNARY.flatMap((write) => right.map(write)), ...OTHERS];
}

/** Returns the type and the value of each expression that PostgreSQL accepts. */
async function inPostgres(team) {
  const row = Object.fromEntries(Object.entries(COLUMNS).map(([name, [, value]]) => [name, value]));
  await team.sql("INSERT INTO t SELECT * FROM jsonb_populate_record(NULL::t, $1)", [row]);
  const all = await team.sql("SELECT sql, (try(sql)).* FROM unnest($1::text[]) sql", [expressions()]);
  return all.filter(({ type }) => type !== null);
}

const SCHEMA = `
  CREATE TABLE t (${Object.entries(COLUMNS).map(([name, [type]]) => `${name} ${type}`)});
  CREATE FUNCTION try(sql text, OUT type text, OUT value jsonb) SET timezone = 'UTC' LANGUAGE plpgsql AS $body$
  BEGIN
    EXECUTE format('SELECT pg_typeof(x)::text, to_jsonb(x) FROM (SELECT %s AS x FROM t) q', sql) INTO type, value;
    IF type = 'interval' THEN value := to_jsonb(extract(epoch FROM (value #>> '{}')::interval) / 86400); END IF;
  EXCEPTION WHEN others THEN type := NULL;
  END $body$`;

/** Runs `everview replay` with a view for each expression, without those that it refuses. */
function replay(folder, cases) {
  const data = Object.fromEntries(Object.entries(COLUMNS).map(([name, [, value]]) => [name, value]));
  const set = Object.fromEntries(Object.keys(COLUMNS).map((name) => [name, `data.${name}`]));
  const event = { specversion: "1.0", id: "1", source: "/test", type: "Set", subject: "s", data };
  writeFileSync(join(folder, "events.ndjson"), JSON.stringify(event));
  const views = Object.fromEntries(cases.map(({ sql }, at) => [`q${at}`, { sql: `SELECT (${sql}) AS x FROM t` }]));
  for (;;) {
    const columns = { whole: { type: "integer" }, negative: { type: "integer" }, nothing: { type: "integer" } };
    const t = { key: "subject", columns, on: { Set: { set } } };
    writeFileSync(join(folder, "views.json"), JSON.stringify({ views: { t, ...views } }));
    const words = ["replay", "events.ndjson", "--views", "views.json", "--format", "json"];
    const { stdout, stderr } = spawnSync(process.env.EVERVIEW, words, {
      cwd: folder,
      encoding: "utf8",
      maxBuffer: 1e8,
    });
    if (stdout) return { views: JSON.parse(stdout).views, notices: stderr };
    const refused = /\bq\d+\b/.exec(stderr)?.[0];
    assert.ok(refused in views, stderr);
    delete views[refused];
  }
}

function isSame({ type, value }, ours) {
  if (value === null || ours === null) return value === ours || (type === "jsonb" && ours === "null");
  if (type === "jsonb") return value === ours || isDeepStrictEqual(value, parsed(ours));
  if (/^(date|timestamp)/.test(type)) return moment(value) === moment(ours);
  return typeof value === "number" ? Math.abs(value - ours) < 1e-6 : String(value) === String(ours);
}

const moment = (text) => Date.parse(/T[\d:.]+$/.test(text) ? `${text}Z` : text);

function parsed(cell) {
  try {
    return typeof cell === "string" ? JSON.parse(cell) : cell;
  } catch {
    return undefined;
  }
}

test("an operator gives PostgreSQL's result, an error, a notice, or what the manual documents", async (context) => {
  const team = await new Team().open(context, SCHEMA);
  const accepted = await inPostgres(team);
  const groups = [
    accepted.filter(({ sql }) => !OTHERS.includes(sql)),
    accepted.filter(({ sql }) => OTHERS.includes(sql)),
  ];
  const silent = [];
  let same = 0;
  for (const cases of groups) {
    const { views, notices } = replay(team.folder, cases);
    const noticed = new Set(notices.match(/(?<=view `)q\d+(?=`: )/g));
    for (const [at, expected] of cases.entries()) {
      const ours = views[`q${at}`]?.rows[0]?.x;
      if (ours === undefined) continue;
      if (isSame(expected, ours)) same += 1;
      else if (!noticed.has(`q${at}`) && !Object.values(DOCUMENTED).some((applies) => applies(expected.sql))) {
        silent.push(`${expected.sql} is ${JSON.stringify(ours)}, and ${JSON.stringify(expected.value)} in PostgreSQL`);
      }
    }
  }
  assert.ok(silent.length === 0, silent.join("\n"));
  assert.ok(same > accepted.length / 4, `only ${same} of ${accepted.length} are the same`);
});
