// Tests `everview/rows`, the client without an engine.

import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { hold, listen, Network, until } from "./network.mjs";
import { statesOf, tokenOf, tracker } from "./tracker.mjs";

const inPackage = (file) => import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview", file)).href);
const { Everview } = await inPackage("everview.js");
const { Rows, fetchRows, serializeRows, sql } = await inPackage("rows/index.js");

const token = tokenOf("staff", "viewer");

function opened(context, nodes, options = { token }) {
  const rows = new Rows(nodes, options);
  context.after(() => rows.close());
  return rows;
}

async function through(context, url) {
  const network = await new Network().open(url);
  context.after(network.close);
  return network;
}

describe("rows of a node", { concurrency: 4, timeout: 120_000 }, () => {
  test("are those of the engine, in order and with exact numbers, whatever changes", async (context) => {
    const { url, save, append } = await tracker(context);
    const engine = await Everview.open();
    context.after(() => engine.close());
    await engine.follow(url, { token });
    const rows = opened(context, url);
    const pairs = [
      { view: "issues" },
      { view: "totals" },
      { view: "issues", where: sql`project = ${"p"} AND title <> ${"it's & more"}`, orderBy: "points DESC", limit: 3 },
      { view: "issues", orderBy: "title DESC" },
      { view: "issues", limit: 0 },
    ].map((query) => [rows.live(query), engine.live(query)]);
    const points = [
      "9007199254740993",
      "-9007199254740991",
      "1.10",
      "0.1234567890123456789",
      "1e30",
      "null",
      "2.0",
      "7",
    ];
    const titles = ["ü\n\r😀", "Z", "it's & more", "data: x", "\uffff"];

    for (let step = 0; step < 40; step += 1) {
      const [subject, head] = [`i-${(step * 7) % 9}`, engine.head];
      if (step % 6 === 5) await append("IssueDeleted", subject);
      else await save(subject, points[step % 8], step % 4 ? "p" : "q", titles[step % 5]);
      await until(() => engine.head > head);
      const text = (live) => JSON.stringify(live.rows, (_, cell) => (typeof cell === "bigint" ? [`${cell}`] : cell));
      await until(() => pairs.every(([ours, theirs]) => ours.isCurrent && text(ours) === text(theirs)));
    }

    await save("z", points[0]);
    await until(() => pairs[0][0].rows.at(-1).subject === "z");
    assert.equal(pairs[0][0].rows.at(-1).points, 9007199254740993n);
  });

  test("are only those of a user's groups, also when these change or the token expires", async (context) => {
    const { url, append } = await tracker(context);
    let asked = 0;
    const rows = opened(context, url, { token: async () => tokenOf("ann", "user", asked++ === 0 ? -1 : 60) });
    const totals = rows.live({ view: "totals", orderBy: "project", limit: 5 });
    const states = statesOf(totals, "project");
    await until(() => totals.isCurrent);
    const [first] = totals.rows;

    await append("MemberAdded", "q", '{"user":"ann"}');
    await until(() => totals.rows.length === 2);
    assert.equal(totals.rows[0], first);
    await append("MemberRemoved", "p", '{"user":"ann"}');
    await until(() => totals.rows.length === 1);

    assert.deepEqual(states, ["loading", "p current", "p,q current", "q current"]);
    await assert.rejects(fetchRows(url, [{ view: "issues" }], { token: tokenOf("ann") }), { code: "not-allowed" });
  });

  test("stay while the node is away or silent, and are not called current", async (context) => {
    const { url, save } = await tracker(context);
    const network = await through(context, url);
    const rows = opened(context, network.url);
    const issues = rows.live({ view: "issues", where: "project = 'p'" });
    const states = statesOf(issues);
    await until(() => rows.connection?.status === "live");
    const [first] = issues.rows;

    network.leave();
    await until(() => rows.connection.status === "reconnecting");
    assert.match(rows.connection.problem, /cannot be read/);
    await save("c", 3);
    network.isAway = false;
    await until(() => issues.isCurrent);
    const release = hold(network, /changes/);
    await until(() => rows.connection.status !== "live");
    assert.match(rows.connection.problem, /is silent/);
    release();
    await until(() => issues.isCurrent);
    rows.close();

    const [ab, abc] = ["a,b", "a,b,c"].map((text) => [`${text} current`, `${text} stale`]);
    assert.deepEqual(states, ["loading", ...ab, ...abc, ...abc]);
    assert.equal(issues.rows[0], first);
    assert.equal(rows.connection.status, "closed");
  });

  test("come from the next node, and a busy one is left alone", async (context) => {
    const { url } = await tracker(context);
    const [busy, other] = [await through(context, url), await through(context, url)];
    busy.answers = (_, answer) => answer.writeHead(503, { "retry-after": "600" }).end();
    const rows = opened(context, [busy.url, other.url]);
    rows.live({ view: "issues" });
    await until(() => rows.connection?.status === "live");
    assert.equal(rows.connection.node, other.url);

    other.leave();
    other.isAway = false;
    await until(() => other.asked.length === 2 && rows.connection.status === "live");

    assert.equal(busy.asked.length, 1);
    assert.equal((await fetchRows([busy.url, other.url], [{ view: "issues" }], { token }))[0].rows.length, 3);
  });

  test("are asked for ever more seldom from something that is no node", async (context) => {
    const times = [];
    const [url, close] = await listen((_, answer) => {
      times.push(performance.now());
      answer.writeHead(200, { "content-type": "text/html" }).end("<p>");
    });
    context.after(close);
    const rows = opened(context, url);
    const issues = rows.live({ view: "issues" });

    await until(() => times.length === 4);

    assert.ok(times[3] - times[2] >= 990, `${times}`);
    assert.match(rows.connection.problem, /expected rows .* 200 with text\/html/);
    assert.deepEqual([issues.isLoading, issues.rows], [true, []]);
  });

  test("throw what the node refuses", async (context) => {
    const { url } = await tracker(context);
    for (const [query, options, code] of [
      [{ view: "isues" }, { token }, "view-unknown"],
      [{ view: "issues", orderBy: "nothing" }, { token }, "query-invalid"],
      [{ view: "issues" }, {}, "identity-unknown"],
    ]) {
      const live = opened(context, url, options).live(query);
      await until(() => !live.isLoading);
      assert.throws(() => live.rows, { code });
      await assert.rejects(fetchRows(url, [query], options), { code });
    }
    assert.throws(() => new Rows([]), { code: "argument-invalid" });
    await assert.rejects(fetchRows(url, [{ view: "issues" }], { signal: AbortSignal.abort() }), { code: "aborted" });
  });

  test("can come with a page, whatever their texts", async (context) => {
    const { url, save } = await tracker(context);
    const title = "</script><!--\u2028";
    await save("c", "9007199254740993", "p", title);
    const query = { view: "issues", where: sql`project = ${"p"}` };

    const text = serializeRows(await fetchRows(url, [query], { token }));
    const issues = opened(context, url, { token, rows: JSON.parse(text) }).live(query);
    const [before, states] = [issues.rows, statesOf(issues)];
    await until(() => issues.isCurrent);

    assert.doesNotMatch(text, /[<\u2028]/);
    assert.deepEqual(before[2], { subject: "c", project: "p", title, points: 9007199254740993n });
    assert.deepEqual(states, ["a,b,c stale", "a,b,c current"]);
    assert.equal(issues.rows, before);
  });
});
