// Views over the columns of a source, against what PostgreSQL answers to the same SQL.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { isDeepStrictEqual } from "node:util";

import { everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { large, Team } from "./source.mjs";
import { Dice } from "./together/dice.mjs";

/** Types that need no notice. */
const PLAIN = {
  int: ["9", "10", "-1"],
  numeric: ["1.50", "1.5", "10", "9"],
  float8: ["0.1", "1e10", "-0", "0"],
  'text COLLATE "C"': ["a", "B", "é", "a "],
  date: ["2026-01-02", "0999-12-31", "2026-10-01"],
  timestamptz: [
    "2026-01-02 03:04:05+00",
    "2026-01-02 03:04:05.000001+00",
    "2026-01-02 04:04:05+01",
    "2026-01-02 03:04:05.1+00",
  ],
  timestamp: ["2026-01-02 03:04:05", "2026-01-02 03:04:05.0001", "2026-01-02"],
};
const OTHERS = {
  rating: ["PG-13", "G", "NC-17", "R"],
  float4: ["0.1", "2"],
  'text COLLATE "und-x-icu"': ["a", "B", "é", "z"],
  uuid: ["A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11", "00eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"],
  interval: ["1 day", "24 hours", "10 days", "2 days"],
  time: ["9:00", "10:00:00.5"],
  timetz: ["10:00+02", "09:00+00"],
  inet: ["192.0.2.9", "192.0.2.10"],
  money: ["9", "10"],
  bytea: ["a", "ab"],
  "int[]": ["{9}", "{10}", "{9,1}"],
  int4range: ["[9,10]", "[10,12)"],
  jsonb: ['{"a":1.0}', '{"a":1}', "[9]", "[10]"],
};

const queries = (table, constant) => [
  `SELECT id FROM ${table} WHERE v = ${constant}`,
  `SELECT id FROM ${table} WHERE id > 0 AND ${constant} <= v`,
  `SELECT id FROM ${table} ORDER BY v DESC, id`,
  `SELECT id, v FROM ${table} ORDER BY 2, 1`,
  `SELECT id FROM (SELECT id, v AS w FROM ${table}) AS s ORDER BY w, id`,
  `SELECT rank() OVER (ORDER BY v) * 100 + id AS id FROM ${table} ORDER BY 1`,
  `SELECT count(DISTINCT v) AS id FROM ${table}`,
  `SELECT min(id) AS id FROM ${table} GROUP BY v ORDER BY 1`,
  `SELECT count(*) AS id FROM ${table} a JOIN ${table} b ON a.v = b.v`,
  `SELECT id, v FROM ${table} WHERE v IS NOT NULL ORDER BY id`,
];

test("a view has the rows that PostgreSQL has, or a notice", async (context) => {
  const dice = new Dice("types");
  const team = await new Team().open(context, "CREATE TYPE rating AS ENUM ('G', 'PG-13', 'R', 'NC-17')");
  const definitions = { tables: {}, views: {} };
  const cases = [];
  for (const [index, [type, values]] of Object.entries({ ...PLAIN, ...OTHERS }).entries()) {
    const table = `t${index}`;
    const rows = dice.shuffled([...values, ...values]).map((value, at) => `(${at + 1}, '${value}')`);
    await team.sql(`CREATE TABLE ${table} (id int PRIMARY KEY, v ${type}); INSERT INTO ${table} VALUES ${rows}`);
    definitions.tables[table] = { key: "id", columns: ["v"] };
    for (const sql of queries(table, /^(int|numeric|float.)$/.test(type) ? values[0] : `'${values[0]}'`)) {
      const view = `q${cases.length}`;
      definitions.views[view] = { sql };
      cases.push({ view, type, sql });
    }
  }
  await team.serve(JSON.stringify(definitions));
  await team.synced();

  const notices = (await team.source()).notices.join();
  const ids = (rows) => rows.map(({ id }) => Number(id));
  const faults = [];
  for (const { view, type, sql } of cases) {
    const isTold = notices.includes(`\`${view}\``);
    if (isTold && (type in PLAIN || /NOT NULL/.test(sql))) faults.push(`needless notice, ${type}: ${sql}`);
    if (!isTold && !isDeepStrictEqual(ids(await team.rows(view)), ids(await team.sql(sql))))
      faults.push(`${type}: ${sql}`);
  }
  assert.deepEqual(faults, []);
});

/** For each table with texts that differ and are equal: the advice, and the expressions that are refused or agree. */
const LOOSE = {
  names: { advice: /write lower\(v\)/, refused: ["v", "coalesce(v, '')"], agreeing: ["lower(v)", "CAST(v AS TEXT)"] },
  codes: {
    advice: /write rtrim\(v\)/,
    refused: ["v", "v::text", "lower(v)"],
    agreeing: ["rtrim(v)", "lower(trim(v))"],
  },
};

test("a view that compares `citext` or `char(n)` is refused with the expression that agrees", async (context) => {
  const rows = "VALUES (1, 'a'), (2, 'A'), (3, 'a '), (4, 'B'), (5, 'ab'), (6, 'b')";
  const team = await new Team().open(
    context,
    `CREATE SCHEMA extensions; CREATE EXTENSION citext SCHEMA extensions; CREATE DOMAIN email AS extensions.citext;
    CREATE TYPE level AS ENUM ('low'); CREATE TABLE later (id int PRIMARY KEY, v text, w level);
    CREATE TABLE names (id int PRIMARY KEY, v email); INSERT INTO names ${rows};
    CREATE TABLE codes (id int PRIMARY KEY, v char(3)); INSERT INTO codes ${rows}`,
  );
  const columns = { key: "id", columns: ["v"] };
  const tables = { names: columns, codes: columns, later: { key: "id", columns: ["v", "w"] } };
  const through = (table, value) => `(SELECT id, ${value} AS v FROM ${table})`;
  const comparisons = (from) => queries("t", "'a'").map((sql) => `WITH t AS ${from} ${sql}`);
  const accepted = Object.entries(LOOSE).flatMap(([table, { agreeing }]) => [
    queries(table, "'a'").at(-1),
    ...agreeing.flatMap((value) => comparisons(through(table, value))),
  ]);
  const views = Object.fromEntries(accepted.map((sql, at) => [`q${at}`, { sql }]));
  views.old = { sql: "SELECT id FROM later WHERE v = 'a'" };
  const slices = {
    members: "SELECT lower(n.v) AS name, rtrim(c.v) AS team FROM names n JOIN codes c USING (id)",
    streams: "SELECT 'codes/' || id AS stream, rtrim(v) AS team FROM codes",
  };
  const definitions = JSON.stringify({ tables, views, slices });
  const node = await team.serve(definitions);
  await team.synced();
  const ids = (found) => found.map(({ id }) => Number(id));
  for (const [at, sql] of accepted.entries())
    assert.deepEqual(ids(await team.rows(`q${at}`)), ids(await team.sql(sql)), sql);
  assert.deepEqual((await team.source()).notices, []);

  const deploy = async (parts) =>
    (await node.ask("/definitions", { method: "PUT", body: JSON.stringify({ tables, ...parts }) })).text;
  for (const [table, { advice, refused }] of Object.entries(LOOSE)) {
    const all = refused.flatMap((value) => comparisons(through(table, value)).slice(0, -1));
    const text = await deploy({ views: Object.fromEntries(all.map((sql, at) => [`q${at}`, { sql }])) });
    for (const [at, sql] of all.entries()) assert.ok(text.includes(`\`q${at}\``), `${sql}: ${text}`);
    for (const parts of [
      { views: { q: { key: "data.v", on: { [`${table}.inserted`]: {} } } } },
      { tables: { ...tables, [table]: { ...columns, group: "v" } } },
      { tables: { ...tables, [table]: { ...columns, where: "v = 'a'" } } },
      { slices: { ...slices, members: `SELECT v, id FROM ${table}` } },
      { slices: { ...slices, streams: `SELECT id, 'team-' || v AS team FROM ${table}` } },
    ])
      assert.match(await deploy(parts), advice, JSON.stringify(parts));
  }
  assert.match(await deploy({ views: { q: { sql: "SELECT id FROM codes WHERE length(v) = 1" } } }), /rtrim/);

  // The definitions in use outlast a migration and a restart, and still get the order of enums.
  await node.kill();
  await team.sql("ALTER TABLE later ALTER v TYPE char(2); ALTER TYPE level ADD VALUE 'high'");
  await node.start();
  await team.says(/the view `old` compares `v` .* write rtrim/);
  await until("the label is known", async () => /'high'/.test((await node.ask("/definitions")).text));
  const stored = everview(
    "serve",
    "--check",
    "--listen",
    "127.0.0.1:0",
    "--data",
    join(team.folder, "A"),
    "--source",
    team.url,
  );
  assert.match(stored, /the next deployment must mend tables.later: the view `old`/);
  assert.match(team.check(definitions).stdout, /failed.*the view `old`/);
  await node.kill();
  writeFileSync(team.file, JSON.stringify({ tables, views }));
  await assert.rejects(node.start());
  assert.match(node.said, /views.toml: tables.later: the view `old`/);
});

const ENUM_QUERIES = [
  ...queries("films", "'PG-13'").map((sql) => sql.replaceAll("FROM films", "FROM rated")),
  "SELECT id FROM films WHERE v BETWEEN 'PG-13' AND 'R'",
  "SELECT id FROM films ORDER BY v NULLS LAST, id LIMIT 7",
  'SELECT id FROM rated ORDER BY v::text COLLATE "C", id',
  "SELECT id FROM films WHERE coalesce(v, 'G') < CASE WHEN id % 2 = 0 THEN w ELSE 'R' END",
  "SELECT id, greatest(v, w, 'PG-13') AS most, least(v, w) AS least FROM rated",
  "SELECT w, min(v) AS least, max(v) FILTER (WHERE id > 9) AS most FROM films GROUP BY w ORDER BY w",
  "SELECT id % 7 AS n FROM films GROUP BY 1 HAVING max(v) > 'PG-13' ORDER BY max(v) DESC, 1",
  "SELECT count(*) AS n, json_agg(DISTINCT w) AS labels FROM films",
  "SELECT DISTINCT w FROM films ORDER BY w DESC",
  "SELECT id, v FROM rated UNION ALL SELECT id, w FROM films ORDER BY v, id",
  "SELECT v FROM rated UNION SELECT w FROM films ORDER BY 1",
  "SELECT a.id, count(*) AS n FROM films a JOIN films b ON a.v < b.w GROUP BY a.id ORDER BY 1",
  "SELECT id FROM films WHERE v = (SELECT max(w) FROM films)",
  "SELECT id FROM films a WHERE EXISTS (SELECT 1 FROM films b WHERE b.id % 9 = a.id % 9 AND b.v > a.v)",
  "SELECT id, (SELECT count(*) FROM films b WHERE b.w <= a.v) AS n FROM films a",
  "SELECT id, lag(v) OVER (ORDER BY id) > 'PG-13' AS follows_adult FROM films ORDER BY id",
  "SELECT string_agg(id::text, ',' ORDER BY v DESC, w, id) AS ids FROM rated",
  "SELECT string_agg(id::text, ',') AS ids FROM (SELECT id, w FROM films ORDER BY w, id) AS sorted",
  "SELECT percentile_disc(0.3) WITHIN GROUP (ORDER BY v) AS v FROM films",
];

test("enums have their order in views, queries and `where`, also after a migration", async (context) => {
  const dice = new Dice("enums");
  const label = () => dice.pick(["'G'", "'PG-13'", "'R'", "'NC-17'", "'1''st'"]);
  const rows = Array.from({ length: 30 }, (_, id) => `(${id}, ${id % 5 ? label() : "NULL"}, ${label()})`);
  const rated = "SELECT * FROM films WHERE v IS NOT NULL";
  const team = await new Team().open(
    context,
    `CREATE TYPE rating AS ENUM ('G', 'PG-13', 'R', 'NC-17', '1''st');
    CREATE TABLE films (id int, v rating, w rating, PRIMARY KEY (id, w));
    INSERT INTO films VALUES ${rows}; CREATE VIEW rated AS ${rated}`,
  );
  const table = team
    .check("[views]")
    .stdout.match(/(key|columns) = .*/g)
    .join("\n");
  const views = ENUM_QUERIES.map((sql, at) => `views.q${at}.sql = ${JSON.stringify(sql)}`).join("\n");
  const definitions = `${views}\nviews.rated.sql = "${rated}"\n[tables.films]\n${table}`;
  const node = await team.serve(definitions);
  const texts = (found) => found.map((row) => Object.values(row).map(String));
  const assertSame = async (found, sql) =>
    assert.deepEqual(texts(found), texts(await team.sql(/ORDER BY/.test(sql) ? sql : `${sql} ORDER BY 1`)), sql);
  const query = (parameters) => node.ask(`/views/films?${new URLSearchParams(parameters)}`);

  for (let round = 0; round < 3; round += 1) {
    await team.sql(`UPDATE films SET v = ${label()} WHERE id % 4 = ${round}`);
    await team.synced();
    for (const [at, sql] of ENUM_QUERIES.entries()) await assertSame(await team.rows(`q${at}`), sql);
  }
  const { rows: found } = await query({ where: "w >= 'R'", order: "w DESC, id" });
  await assertSame(found, "SELECT id, w, v FROM films WHERE w >= 'R' ORDER BY w DESC, id");
  assert.match((await query({ where: "v > 'PG13'" })).text, /expected a label of the enum/);
  assert.deepEqual((await team.source()).notices, []);

  await team.sql("ALTER TYPE rating ADD VALUE 'PG' BEFORE 'PG-13'");
  await team.sql("UPDATE films SET v = 'PG' WHERE id % 3 = 0");
  await until("the new label has its place", async () => {
    const { rows: sorted } = await query({ where: "v < 'PG-13'", order: "v, id" });
    await assertSame(sorted, "SELECT id, w, v FROM films WHERE v < 'PG-13' ORDER BY v, id");
    return true;
  });

  const { in_use: version } = await node.ask("/definitions/versions");
  await node.kill();
  await node.start();
  await team.synced();
  assert.equal((await node.ask("/definitions/versions")).in_use, version);
  assert.doesNotMatch(node.said, /is not used/);

  const filtered = `${definitions}\nwhere = "v <= 'R'"`;
  assert.doesNotMatch(team.check(filtered).stdout, /`where`|enum/);
  await team.define(filtered);
  await team.equals("films", "SELECT id, w, v FROM films WHERE v <= 'R'");
});

test("arrays and JSON are values if a table asks for it, and the columns have their types", async (context) => {
  const team = await new Team().open(
    context,
    `CREATE TABLE a (id int PRIMARY KEY, done bool, tags text[], "it's.j" jsonb, old int[]);
    INSERT INTO a VALUES (1, true, '{x}', '"[1]"', '{1}'), (2, NULL, NULL, '{"a":[1]}', NULL)`,
  );
  const node =
    await team.serve(`tables.a = { key = "id", columns = ["done", "tags", "it's.j", "old"], json = ["tags", "it's.j"] }
    views.untagged.sql = "SELECT id FROM a WHERE tags IS NULL"`);
  await team.equals("a", `SELECT id, done, tags, "it's.j", to_json(old)::text AS old FROM a`);
  await team.equals("untagged", "SELECT id FROM a WHERE tags IS NULL");
  assert.match((await node.ask("/definitions?types=true")).text, /id.*"integer".*done.*"boolean"/s);
});

test("only rows that meet `where` reach the log, and a slice names them by a column", async (context) => {
  const dice = new Dice("where");
  const team = await new Team().open(
    context,
    `CREATE TABLE files (folder text, id serial, n int, body text, PRIMARY KEY (folder, id));
    INSERT INTO files (folder, n, body) SELECT 'a/b', g, CASE g WHEN 1 THEN ${large(9)} END FROM generate_series(0, 9) g`,
  );
  const views = (where, stream) => `slices.streams = "SELECT ${stream}, folder FROM files"
    tables.files = { key = ["folder", "id"], columns = ["n", "body"], stream = "stream", where = "${where}" }`;
  const same = (where) => team.equals("files", `SELECT *, 'files/a%2Fb/' || id AS stream FROM files WHERE ${where}`);
  const node = await team.serve(views("n % 2 = 0", "'files/' || folder || '/' || id AS name"));
  const notices = async () => (await node.ask("/views")).notices.join();
  await same("n % 2 = 0");
  assert.match(await notices(), /streams that do not exist: 5/);
  for (let round = 0; round < 20; round += 1) {
    const change = dice.pick(["n = n + 1", "n = n + 2", "id = DEFAULT", "id = DEFAULT, n = n + 1"]);
    await team.sql(`UPDATE files SET ${change} WHERE id % 3 = ${dice.below(3)};
      INSERT INTO files (folder, n) VALUES ('a/b', nullif(${dice.below(4)}, 0)); DELETE FROM files WHERE id = ${round + 9}`);
    await same("n % 2 = 0");
  }
  const shown = new Set();
  for (const { type, subject, data } of await team.events()) {
    assert.equal(shown.delete(subject), type !== "files.inserted");
    if (type !== "files.deleted") assert.ok(shown.add(subject) && data.n % 2 === 0);
  }
  await team.define(views("n > 3", "stream"));
  await same("n > 3");
  assert.doesNotMatch(await notices(), /do not exist/);
  assert.match(team.check(views("size > 3", "stream")).stdout, /failed.*`where`.*size/);
});

test("clients have the order of enums, and `enum_fallback` changes nothing", async (context) => {
  const team = await new Team().open(
    context,
    `CREATE TYPE rating AS ENUM ('G', 'PG-13', 'R', 'NC-17');
    CREATE TABLE films (id int, v rating, w rating, PRIMARY KEY (id, w));
    INSERT INTO films VALUES (1, 'NC-17', 'G'), (2, 'R', 'NC-17'), (3, 'G', 'R'), (4, 'PG-13', 'R')`,
  );
  const films = { key: ["id", "w"], columns: ["v"] };
  const views = Object.fromEntries(ENUM_QUERIES.map((sql, at) => [`q${at}`, { sql }]));
  views.rated = { sql: "SELECT * FROM films WHERE v IS NOT NULL" };
  views.reader = { sql: "SELECT count(*) AS n FROM q1" };
  const node = await team.serve(JSON.stringify({ tables: { films: { ...films, enum_fallback: true } }, views }));
  await team.synced();

  const { Everview } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);
  for (const options of [{}, { app: { tables: { films }, views } }]) {
    const page = await Everview.open({ worker: false, ...options });
    context.after(() => page.close());
    await page.follow(node.url);
    for (const view of ["films", ...Object.keys(views)]) {
      assert.deepEqual(await page.query({ view }), await team.rows(view), view);
    }
    assert.equal(page.connection.outdated, undefined);
  }
  assert.doesNotMatch((await node.ask("/definitions")).text, /enum_fallback/);
});

test("a quotient is truncated by the types of its columns, as in PostgreSQL", async (context) => {
  const team = await new Team().open(
    context,
    `CREATE TABLE goods (id int PRIMARY KEY, stock int, price numeric, weight float8, wei numeric(78));
    INSERT INTO goods VALUES (1, 7, 7, 7, 1.5e18)`,
  );
  const sql = `SELECT stock / 2 AS stock, price / 2 AS price, weight / 2 AS weight, wei / ${10n ** 18n} AS ether FROM goods`;
  await team.serve(`views.halves.sql = "${sql}"
    tables.goods = { key = "id", columns = ["stock", "price", "weight", "wei"] }`);
  await team.synced();
  assert.deepEqual(await team.rows("halves"), [{ stock: 3, price: 3.5, weight: 3.5, ether: 1.5 }]);
});
