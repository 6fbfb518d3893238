// A command is one transaction: over several streams, within its sender's rights, and without breaking a view.

import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { Cluster, everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Disk, JetStream } from "./stores.mjs";
import { token, writeAccess } from "./users.mjs";

const { Everview } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);

function application() {
  const emit = (_, { events }) => events;
  return {
    views: {
      accounts: { key: "subject", on: { Opened: { set: { team: "data.team" } }, Added: { add: { n: "data.n" } } } },
      members: { key: ["data.user", "data.team"], on: { Joined: {} } },
      lines: { key: "item.sku", each: "data.lines", on: { Sold: { set: { n: "item.n * 1" } } } },
      shares: { sql: "SELECT sku, 10 / n AS share FROM lines" },
      dues: { key: "subject", on: { Planned: { set: { due: "date(data.due)" } } } },
      statistics: { key: "subject", on: { Added: { set: { day: "date(data.day)" } } } },
      ratios: { sql: "SELECT sku, 10 / (n - 1) AS ratio FROM lines" },
      badges: { key: "id", unique: ["code"], on: { Badged: { set: { code: "data.code" } } } },
      bookings: {
        key: "id",
        indexes: ["room"],
        on: { Booked: { set: { room: "data.room", starts: "data.starts", ends: "data.ends" } } },
      },
    },
    slices: { streams: "SELECT subject, team FROM accounts", members: "SELECT user, team FROM members" },
    reactions: { due: { view: "dues", at: "due", command: "Tell" } },
    critical: ["shares"],
    writes: { Own: "own-groups", Any: "any-group", Transfer: "any-group" },
    deciders: [
      {
        source: "/app",
        alsoFromUsers: ["Tell"],
        initial: () => ({ n: 0, events: 0 }),
        evolve: (state, { data }) => ({ n: state.n + (data.n ?? 0), events: state.events + 1 }),
        decide: {
          One: emit,
          Own: emit,
          Any: emit,
          Count: ({ events }, { n }) => [{ type: "Added", data: { n, events } }],
          Transfer: (state, { to, n }) =>
            state.n < n
              ? { rejected: "too little" }
              : [
                  { type: "Added", data: { n: -n } },
                  { type: "Added", stream: to, data: { n } },
                ],
          Book: (_, data, { rows }) =>
            rows("bookings", { eq: { room: data.room }, lt: { starts: data.ends }, gt: { ends: data.starts } }).length
              ? { rejected: "taken" }
              : [{ type: "Booked", data }],
          Range: (_, range, { rows }) => ({
            rejected: rows("bookings", range)
              .map(({ starts }) => starts)
              .join(),
          }),
          Tell: (_, __, { user }) => ({ rejected: JSON.stringify([user, user.role, user.groups]) }),
        },
      },
    ],
  };
}

const MODULE = `export default (${application})();`;
const ROOT = token("root", { role: "admin" });
const ANN = token("ann", { teams: ["red"] });
const opened = (stream, team) => ({ type: "Opened", stream, data: { team } });
const added = (stream, n = 1) => ({ type: "Added", stream, data: { n } });

/** Starts nodes with the accounts `red-1`, `red-2` and `blue-1`, of which the first has 100. */
async function start(context, store = new Disk()) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  const keys = join(cluster.folder, "keys");
  everview("log-key", keys);
  const isCluster = !(store instanceof Disk);
  const options = [
    "--access",
    writeAccess(cluster.folder),
    "--log-keys",
    keys,
    ...(isCluster ? ["--mode", "active-active"] : []),
  ];
  await cluster.start(store, {
    count: isCluster ? 2 : 1,
    rate: 0,
    options,
    headers: { authorization: `Bearer ${ROOT}` },
  });
  const [node] = cluster.nodes;
  const published = await node.ask("/app", { method: "PUT", body: MODULE });
  assert.equal(published.status, 202, published.text);
  await cluster.agree();
  let turn = 0;
  const send = async (by, type, stream, body, key = crypto.randomUUID()) => {
    const headers = { authorization: `Bearer ${by}`, "idempotency-key": key };
    const answer = await cluster.nodes[turn++ % cluster.nodes.length].ask(`/commands/${type}?stream=${stream}`, {
      body,
      headers,
    });
    return answer.status === 503 ? send(by, type, stream, body, key) : answer;
  };
  const events = [opened("red-1", "red"), opened("red-2", "red"), opened("blue-1", "blue"), added("red-1", 100)];
  assert.equal((await send(ROOT, "Own", "red-1", { events })).status, 200);
  const log = async () => {
    await cluster.agree();
    return (await node.ask("/events")).text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line))
      .filter(({ source }) => source === "/app");
  };
  return { node, send, log };
}

describe("a command", { concurrency: 2, timeout: 300_000 }, () => {
  test("is refused with view, column and value if it would break a view, and only then", async (context) => {
    const { node, send, log } = await start(context);
    const sold = (...lines) => ({ type: "Sold", data: { lines } });
    for (const [event, expected] of [
      [added("red-1", "7"), ["accounts", "n", "7"]],
      [{ type: "Planned", data: { due: "" } }, ["dues", "due", ""]],
      [{ type: "Joined", data: { team: "red" } }, ["members", "key", { "data.user": null, "data.team": "red" }]],
      [sold({ sku: "a", n: 1 }, { sku: "b", n: "x" }), ["lines", "n", "x"]],
      [sold({ sku: "a", n: 0 }), ["shares", null, null]],
      [{ type: "Added", data: { n: 1, day: "" } }, ["statistics", "day", ""]],
    ]) {
      const { code, view, column, value, text } = await send(ANN, "One", "red-1", { events: [added("red-1"), event] });
      assert.deepEqual([code, view, column, value], ["command-breaks-view", ...expected], text);
    }
    assert.equal((await log()).length, 4);

    const body = [sold({ sku: "a", n: 0 }), sold({ sku: "b", n: "x" })].map((it, at) => ({
      ...it,
      id: `${at}`,
      source: "/old",
      subject: "old",
    }));
    assert.equal((await node.ask("/events", { body, headers: { "content-type": "application/json" } })).status, 201);
    // Nothing relies on `ratios`, which divides by zero here.
    const events = [sold({ sku: "b", n: 1 }), sold({ sku: "c", n: 1 })];
    assert.equal((await send(ANN, "One", "red-1", { events })).status, 200);
  });

  test("adds no duplicate to a unique index, also among others in its group", async (context) => {
    const { send } = await start(context);
    const events = [{ type: "Badged", data: { code: "x-1" } }];
    const responses = await Promise.all(Array.from({ length: 6 }, (_, at) => send(ROOT, "One", `s-${at}`, { events })));
    const refusals = responses.filter(({ status }) => status !== 200);
    assert.deepEqual(
      refusals.map(({ code, view, column, value }) => [code, view, column, value]),
      Array(5).fill(["command-breaks-view", "badges", "code", "x-1"]),
    );
  });

  test("writes only to streams that its sender may write to, all or none", async (context) => {
    const { node, send, log } = await start(context);
    await send(ROOT, "Own", "gone", { events: [opened("gone", "red"), added("no-group")] });
    assert.equal((await node.ask("/streams/gone", { method: "DELETE" })).status, 200);
    const clerk = token("clerk", { role: "writer", streams: ["red-*"] });
    const joined = { type: "Joined", data: { user: "ann", team: "green" } };
    for (const [by, type, others, expected] of [
      [ANN, "One", [added("red-2")], "command-undecided"],
      [ANN, "Own", [added("red-2")], "accepted"],
      [ANN, "Own", [added("blue-1")], "not-allowed"],
      [ANN, "Any", [added("blue-1")], "accepted"],
      [ANN, "Any", [added("no-group")], "not-allowed"],
      [ANN, "Any", [added("gone")], "stream-erased"],
      [ROOT, "Any", [added("$audit")], "name-reserved"],
      [ROOT, "Any", [added("")], "command-undecided"],
      [ROOT, "Any", [added(null)], "command-undecided"],
      [clerk, "Any", [added("blue-1")], "not-allowed"],
      [clerk, "Any", [added("red-2")], "accepted"],
      [ANN, "One", [opened("red-1", "blue")], "not-allowed"],
      [ANN, "Own", [opened("new-1", "blue")], "not-allowed"],
      [ANN, "Own", [opened("new-1", "green"), joined], "accepted"],
      [ANN, "Any", [opened("new-2", "blue")], "accepted"],
    ]) {
      const before = (await log()).length;
      const events = [added("red-1"), ...others];
      const { outcome, code, text } = await send(by, type, "red-1", { events });
      assert.equal(code ?? outcome, expected, `${type} ${JSON.stringify(others)}: ${text}`);
      const streams = (await log()).slice(before).map(({ subject }) => subject);
      assert.deepEqual(streams, outcome ? events.map(({ stream = "red-1" }) => stream) : []);
    }
    const toErased = { events: [added("red-2"), added("gone")] };
    assert.match((await send(ROOT, "Any", "red-1", toErased)).detail, /the stream `gone` is erased/);
    const { text } = await send(ANN, "Any", "red-1", toErased);
    assert.ok(text.includes("another stream") && !text.includes("gone"), text);
    assert.equal((await send(ANN, "Any", "blue-1", { events: [] })).code, "not-allowed");
    assert.equal((await send(ANN, "Tell", "red-1", {})).reason, '[{"id":"ann"},"user",["green","red"]]');
  });

  test("is checked although its events wait behind a quarantined one", async (context) => {
    const { node, send } = await start(context);
    const body = [{ id: "1", source: "/old", type: "Added", subject: "red-1", data: { n: "x" } }];
    assert.equal((await node.ask("/events", { body, headers: { "content-type": "application/json" } })).status, 201);
    for (const [event, expected] of [
      [opened("red-1", "blue"), "not-allowed"],
      [added("red-1", "y"), "command-breaks-view"],
      [added("red-1"), "accepted"],
    ]) {
      const { code, outcome, text } = await send(ANN, "One", "red-1", { events: [event] });
      assert.equal(code ?? outcome, expected, text);
    }
  });

  test("gets its first answer, whatever was released since", async (context) => {
    const { node, send } = await start(context);
    const events = [...Array(40).fill(added("red-1")), added("blue-1")];
    const attempt = async () => (await send(ANN, "Any", "red-1", { events }, "key")).text;
    const first = await attempt();
    assert.deepEqual([JSON.parse(first).positions.length, JSON.parse(first).version], [41, 42]);
    for (const body of [MODULE, MODULE.replaceAll("Any:", "Renamed:"), MODULE.replace("state.n +", "state.no.n +")]) {
      assert.equal((await node.ask("/app", { method: "PUT", body })).status, 202);
      assert.equal(await attempt(), first);
    }
    assert.equal((await node.ask("/streams/red-1", { method: "DELETE" })).status, 200);
    assert.equal(await attempt(), first);
  });

  test("reads a bounded range, or is not decided", async (context) => {
    const { send } = await start(context);
    const events = Array.from({ length: 1_001 }, (_, starts) => ({ type: "Booked", data: { room: "o'a", starts } }));
    await send(ROOT, "One", "rooms", { events });
    const eq = { room: "o'a" };
    for (const [range, expected] of [
      [{ eq, gte: { starts: 3 }, lte: { starts: 5 }, orderBy: "starts" }, /^3,4,5$/],
      [{ eq: { ...eq, ends: null }, gt: { starts: -1 }, orderBy: "starts DESC", limit: 2 }, /^1000,999$/],
      [{ eq }, /at most 1000 rows/],
      [{ eq: { starts: 1 } }, /add `indexes`/],
      [{ eq, lt: { starts: null } }, /found NULL/],
      [{ eq, lt: { starts: "3" }, orderBy: "starts" }, /^0,1,2$/],
      [{ eq: { rom: 3 } }, /`rom`/],
      [{ eq, below: { starts: 3 } }, /a range for `rows`/],
      [{ eq: { room: { gt: "" } } }, /a range for `rows`/],
    ]) {
      assert.match((await send(ROOT, "Range", "rooms", range)).detail, expected);
    }
  });

  test("is accepted and does not show if its stream ends outside the slice", async (context) => {
    const { node } = await start(context);
    const db = await Everview.open({ app: application() });
    context.after(() => db.close());
    await db.follow(node.url, { token: ANN });
    const teams = async () => `${(await db.query({ view: "accounts" })).map(({ team }) => team)}`;
    const sent = db.send("Any", "blue-2", { events: [opened("blue-2", "blue")] });
    assert.equal(await teams(), "blue,red,red");
    assert.deepEqual([(await sent).status, await teams(), db.reloads], ["accepted", "red,red", 0]);
  });

  test("is predicted in all its streams at once", async (context) => {
    const { node } = await start(context);
    const db = await Everview.open({ app: application() });
    context.after(() => db.close());
    await db.follow(node.url, { token: ANN });
    const accounts = db.live({ view: "accounts" });
    const seen = new Set();
    accounts.subscribe(() => accounts.rows.length && seen.add(accounts.rows.map(({ n }) => n ?? 0).join()));
    await until("it has rows", () => seen.size);
    node.freeze();
    const book = (starts) => db.send("Book", "red-1", { room: "a", starts, ends: 5 }).catch(({ message }) => message);
    const sent = [book(1), book(2), db.send("Transfer", "red-1", { to: "red-2", n: 30 })];
    await until("it is predicted", () => seen.size === 2);
    assert.equal((await db.query({ view: "bookings" })).length, 1);
    await node.mend();
    assert.equal((await Promise.all(sent))[1], "taken");
    assert.deepEqual([...seen], ["100,0", "70,30"]);
    await assert.rejects(db.send("Tell", "red-1", {}), /"user",\["red"\]/);
  });

  test("that breaks a view shows no half of itself, and its error says where", async (context) => {
    const { node } = await start(context);
    const db = await Everview.open({ app: application() });
    context.after(() => db.close());
    await db.follow(node.url, { token: ANN });
    const sent = db.send("Own", "red-1", { events: [added("red-1", -5), added("red-2", "five")] });
    assert.equal(`${(await db.query({ view: "accounts" })).map(({ n }) => n ?? 0)}`, "100,0");
    await assert.rejects(sent, { code: "command-breaks-view", view: "accounts", column: "n", value: "five" });

    const bad = db.send("One", "red-2", { events: [added("red-2", "five")] }).catch(({ code }) => code);
    const good = db.send("Transfer", "red-1", { to: "red-2", n: 30 });
    const sum = (await db.query({ view: "accounts" })).reduce((all, { n }) => all + (n ?? 0), 0);
    assert.deepEqual([sum, await bad, (await good).status], [100, "command-breaks-view", "accepted"]);
  });

  for (const [name, Store] of Object.entries({ "one node": Disk, "two active nodes": JetStream })) {
    test(`holds its rules under races, beside refused ones, on ${name}`, async (context) => {
      const { send, log } = await start(context, new Store({ servers: 1 }));
      const many = async (one) =>
        (await Promise.all(Array.from({ length: 30 }, (_, at) => one(at)))).map(({ status }) => status);
      const [transfers, bookings, counts] = await Promise.all([
        many(() => send(ANN, "Transfer", "red-1", { to: "blue-1", n: 9 })),
        many((at) => send(ROOT, "Book", `booking-${at}`, { room: "a", starts: at, ends: 50 })),
        many((at) => send(ROOT, "Count", "counted", { n: at % 3 ? 1 : "x" })),
      ]);

      assert.deepEqual(
        [transfers, bookings].map((all) => all.filter((status) => status === 200).length),
        [11, 1],
      );
      assert.deepEqual(
        counts,
        counts.map((_, at) => (at % 3 ? 200 : 422)),
      );
      const events = await log();
      const of = (stream) =>
        events.filter(({ subject, type }) => subject === stream && type === "Added").map(({ data }) => data);
      assert.deepEqual(of("blue-1"), Array(11).fill({ n: 9 }));
      // No decision has seen an event that was refused.
      assert.deepEqual(
        of("counted").map((data) => data.events),
        [...Array(20).keys()],
      );
    });
  }
});
