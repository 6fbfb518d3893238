// Asks the same selections by every road that rows take out of a view, and expects one sequence.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { until } from "./network.mjs";
import { event } from "./server.mjs";
import { tokenOf, tracker } from "./tracker.mjs";

const inPackage = (file) => import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)).href);
const { Everview } = await inPackage("everview.js");
const { Rows } = await inPackage("rows/index.js");

const token = tokenOf("staff", "operator");
const TITLES = ["東京", "Äpfel", "apples", "Zucker", "50% off", "it's", null];

/** A large tile has room for ten rows. */
const LIMIT = 10;

/** The grid has a text in place of a condition, and no collation. */
const SELECTIONS = [
  { orderBy: "points DESC", grid: { filter: "", sort: { column: "points", is_descending: true } } },
  { orderBy: "title", grid: { filter: "", sort: { column: "title", is_descending: false } } },
  { where: "title = '東京'", orderBy: "subject", grid: { filter: "東京", sort: null } },
  {
    where: "title ILIKE 'ÄPF%'",
    orderBy: "points",
    grid: { filter: "äPF", sort: { column: "points", is_descending: false } },
  },
  { where: "points > 400", orderBy: "title COLLATE unicode DESC, points" },
];

function dice(seed) {
  let state = seed;
  return (below) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % below;
  };
}

async function ask(url, path, body) {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const answer = await fetch(url + path, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) });
  assert.ok(answer.ok, await answer.clone().text());
  return answer.json();
}

/** Returns the subjects that a node gives for a selection, by the name of each road. */
async function ofNode(url, { where, orderBy, grid }) {
  const query = new URLSearchParams({ ...(where && { where }), order: orderBy, limit: LIMIT });
  const sql = `SELECT * FROM issues WHERE ${where ?? "TRUE"} ORDER BY ${orderBy}`;
  const read = { tiles: [{ kind: "query", size: "large", sql }] };
  const { table } = (await ask(url, "/boards/tiles", { read })).reading.tiles[0].content;
  const roads = {
    "/views": (await ask(url, `/views/issues?${query}`)).rows.map((row) => row.subject),
    tile: table.rows.map((row) => row.cells[0]),
  };
  if (!grid) return roads;
  const question = JSON.stringify({ view: { view: "issues", first: 0, count: LIMIT, ...grid } });
  const { view } = await ask(url, `/inquiry?${new URLSearchParams({ question })}`);
  return { ...roads, grid: view.rows.map((row) => row[0]) };
}

test("all roads give the same rows in the same order, below and above 20,000 rows", async (context) => {
  const { url } = await tracker(context);
  const [engine, rows] = [await Everview.open(), new Rows(url, { token })];
  context.after(() => Promise.all([engine.close(), rows.close()]));
  await engine.follow(url, { token });
  const followed = SELECTIONS.map(({ where, orderBy }) => {
    const query = { view: "issues", where, orderBy, limit: LIMIT };
    return { query, live: engine.live(query), rows: rows.live(query) };
  });
  for (const { live, rows } of followed) for (const list of [live, rows]) list.subscribe(() => {});
  const roll = dice(52);
  let count = 0;
  const made = (type, number) => {
    count += 1;
    const data = { project: "p", title: TITLES[roll(TITLES.length)], points: roll(500) };
    return event(`made-${count}`, type, `i-${number}`, data);
  };
  let size = 0;
  for (const next of [50, 19_900, 20_200]) {
    const events = Array.from({ length: next - size }, (_, index) => made("IssueSaved", size + index));
    for (let turn = 0; turn < 40; turn += 1) events.push(made(roll(2) ? "IssueSaved" : "IssueDeleted", roll(next)));
    size = next;
    for (let start = 0; start < events.length; start += 1_000)
      await ask(url, "/events", events.slice(start, start + 1_000));
    const { position } = await ask(url, "/views/issues?limit=0");
    await until(() => engine.position >= position);

    for (const [index, { query, live, rows }] of followed.entries()) {
      const subjects = (list) => list.map((row) => row.subject);
      const expected = subjects(await engine.query(query));
      assert.ok(expected.length > 0);
      for (const [road, found] of Object.entries(await ofNode(url, SELECTIONS[index])))
        assert.deepEqual(found, expected, `${road}, ${JSON.stringify(query)}, ${size} rows`);
      for (const list of [live, rows]) await until(() => `${subjects(list.rows)}` === `${expected}`);
    }
  }
});
