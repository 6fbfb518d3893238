// Compaction of a node's own log, by the node and by the command. A twin that never compacts is the oracle.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { open as openFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { Cluster, everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Team } from "./source.mjs";
import { Disk } from "./stores.mjs";

const { Everview } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.node.js")).href);

const OLD = "2020-01-01T00:00:00Z";
const AS_JSON = { "content-type": "application/json" };

const TICKETS = {
  key: "subject",
  on: { Opened: { set: { size: "data.size + 0", version: "stream_version" } }, Closed: { delete: true } },
};
const VIEWS = { tickets: TICKETS, sizes: { sql: "SELECT size, COUNT(*) AS n FROM tickets GROUP BY size" } };

const DECIDER = `{
  source: "/desk", initial: () => false, evolve: (_, { type }) => type === "Opened",
  decide: {
    Open: (isOpen, data) => (isOpen ? { rejected: "it is open" } : [{ type: "Opened", data }]),
    Close: (isOpen) => (isOpen ? [{ type: "Closed", data: {} }] : { rejected: "it is closed" }),
  },
}`;

const event = (type, subject, time = OLD, data = { size: 1 }) => {
  return { specversion: "1.0", id: randomUUID(), source: "/desk", type, subject, time: time ?? undefined, data };
};
const finished = (subject, time) => [event("Opened", subject, time), event("Closed", subject, time)];
const run = (...words) => spawnSync(process.env.EVERVIEW, words, { encoding: "utf8" });

const compact = (node, options = {}, path = "/compactions") =>
  node.ask(path, { headers: AS_JSON, body: { before: new Date(), drop: ["ticket-*"], ...options } });

async function post(node, ...body) {
  const { status, text } = await node.ask("/events", { headers: AS_JSON, body });
  assert.ok(status < 300, text);
}

async function eventsOf(node) {
  const lines = (await node.ask("/events")).text.split("\n").filter(Boolean);
  return lines.map((line) => JSON.parse(line)).filter(({ subject }) => subject !== "$audit");
}

const subjectsOf = async (node) => (await eventsOf(node)).map(({ subject }) => subject);

async function release(node, parts) {
  const body = `export default { ...${JSON.stringify(parts)}, deciders: [${DECIDER}] }`;
  const { status, text } = await node.ask("/app", { method: "PUT", body });
  assert.equal(status, 202, text);
}

/** Starts a node with tickets. It has its folder as `data`, and the option for its keys as `keys`. */
async function desk(context, { views = VIEWS, isEncrypted = false, options = [], ...parts } = {}) {
  const cluster = new Cluster();
  context.after(() => cluster.end());
  const keys = isEncrypted ? ["--log-keys", join(cluster.folder, "keys")] : [];
  if (isEncrypted) everview("log-key", keys[1]);
  await cluster.start(new Disk(), { count: 1, rate: 0, options: [...keys, ...options] });
  const [node] = cluster.nodes;
  await release(node, { views, ...parts });
  return Object.assign(node, { data: join(cluster.folder, "A"), keys });
}

/** Stops a node, and starts it on another folder. */
async function serve(node, folder) {
  await node.kill();
  node.command[node.command.indexOf("--data") + 1] = folder;
  await node.start();
}

test("only streams go that match, have only old events, no row and no quarantined event", async (context) => {
  const node = await desk(context);
  await post(node, event("Opened", "ticket-open"), ...finished("ticket-done"));
  await post(node, ...finished("other"), ...finished("ticket-undated", null), ...finished("ticket-late"));
  await post(node, event("Closed", "ticket-late", new Date()), event("Opened", "ticket-bad", OLD, { size: "x" }));
  const before = await eventsOf(node);

  const tried = await compact(node, { before: "1 day" }, "/compactions/dry-run");
  assert.deepEqual(await eventsOf(node), before);
  const { archive, text, ...report } = await compact(node, { before: "1 day" });

  const counts = { kept_events: 9, dropped_events: 2, dropped_streams: 1, undated_events: 2, pending_events: 1 };
  assert.deepEqual(report, { status: 200, ...counts, held_streams: 0, changed_views: [], changes: [] }, text);
  assert.deepEqual(JSON.parse(tried.text), { ...JSON.parse(text), archive: null });
  // It is the last that remains of its transaction.
  delete before[0].everviewmore;
  assert.deepEqual(await eventsOf(node), before.toSpliced(1, 2));
  assert.equal(JSON.parse(run("replay", archive).stdout).position, 11);
  assert.equal((await compact(node, { before: "1 day" })).archive, null);
});

test("the log stays if a view would change or an option is wrong", async (context) => {
  const views = { ...VIEWS, total: { key: "type", on: { Opened: { set: { n: "COALESCE(n, 0) + 1" } } } } };
  const node = await desk(context, { views });
  await post(node, ...finished("ticket-1"), event("Opened", "ticket-2"), event("Opened", "ticket-3", OLD, { size: 3 }));

  assert.deepEqual((await compact(node)).views, ["total"]);
  assert.equal(run("compact", node.data, "--dry-run", "--before", "1 day", "--drop", "ticket-*").status, 3);
  for (const wrong of [
    { before: "soon" },
    { before: "2999-01-01T00:00:00Z" },
    { drop: ["*-1"] },
    { may_change: ["x"] },
    { keep: "SELECT * FROM tickets" },
  ])
    assert.equal((await compact(node, wrong)).code, "compaction-invalid");
  assert.equal((await compact(node, {}, "/compactions?dry_run=true")).status, 400);
  assert.deepEqual([(await eventsOf(node)).length, existsSync(join(node.data, "compacting"))], [4, false]);

  const may_change = ["sizes", "tickets", "total"];
  const { changed_views } = await compact(node, { keep: "SELECT subject FROM tickets WHERE size = 3", may_change });
  assert.deepEqual([changed_views, await subjectsOf(node)], [may_change, ["ticket-3"]]);
});

test("permissions, public views and the view of a reaction gain no row, even if they may change", async (context) => {
  const views = {
    members: { key: "data.size", on: { Opened: { set: { team: "subject" } }, Closed: { delete: true } } },
    jobs: { key: "position", on: { Noted: { set: { stream: "subject" } } } },
    roomy: { sql: "SELECT team FROM members ORDER BY team LIMIT 9", public: true },
    kinds: { key: "type", on: { Closed: {}, Noted: {} } },
    full: { sql: "SELECT type FROM kinds ORDER BY type LIMIT 1", public: true },
  };
  const slices = { streams: "SELECT stream, 'team' FROM jobs", members: "SELECT size, team FROM members" };
  const node = await desk(context, {
    views,
    slices,
    reactions: { r: { view: "jobs", command: "Close", stream: "stream" } },
  });
  await post(node, event("Opened", "team"), event("Closed", "ticket-1"), event("Noted", "note"));

  const { views: refused, detail } = await compact(node, { may_change: [...Object.keys(views), "slices.members"] });

  assert.deepEqual(refused, ["jobs", "roomy", "slices.members"]);
  assert.match(detail, /may only lose rows/);
});

test("a recent rejection outlasts its old stream", async (context) => {
  const node = await desk(context);
  const close = () =>
    node.ask("/commands/Close?stream=ticket-1", { headers: { ...AS_JSON, "idempotency-key": "k" }, body: {} });
  await post(node, ...finished("ticket-1"));
  await close();

  assert.equal((await compact(node, { before: "1 day" })).dropped_streams, 1);

  await post(node, event("Opened", "ticket-1"));
  assert.equal((await close()).status, 422);
});

test("a backup from before a compaction is not merged, and no restore or import undoes a later erasure", async (context) => {
  const node = await desk(context, { isEncrypted: true });
  const backup = `${node.data}.backup`;
  const secrets = `${node.keys[1]}.subjects`;
  await post(node, ...finished("ticket-dropped"), event("Opened", "ticket-kept"));
  everview("backup", backup, "--data", node.data);
  cpSync(secrets, `${secrets}.old`);
  await compact(node);
  await node.ask("/erasures", { headers: AS_JSON, body: { streams: ["ticket-dropped", "ticket-kept"] } });
  await node.kill();

  assert.match(run("import", backup, "--data", node.data, ...node.keys).stderr, /a compaction lies between/);
  everview("import", node.data, "--data", `${node.data}.moved`, ...node.keys);
  await serve(node, `${node.data}.moved`);
  assert.equal((await node.append("ticket-dropped", "again", {})).status, 410);
  await node.kill();
  cpSync(`${secrets}.old`, secrets);
  everview("restore", backup, "--data", node.data, "--replace");
  await serve(node, node.data);
  assert.match((await subjectsOf(node)).join(""), /^(\$erased-\d+){3}$/);
});

test("under commands and reads, a node that compacts responds like its twin, and so does a client", async (context) => {
  const [node, twin] = await Promise.all([desk(context, { isEncrypted: true }), desk(context)]);
  const client = await Everview.open({});
  context.after(() => client.close());
  await client.follow(node.url);
  const send = (to, [type, stream, key]) =>
    to.ask(`/commands/${type}?stream=${stream}`, {
      headers: { ...AS_JSON, "idempotency-key": key },
      body: { size: key.length },
    });
  const kept = [];
  let isWriting = true;
  const writing = ["a", "b", "c"].map(async (name) => {
    for (let number = 0; isWriting || number < 4; number += 1) {
      const stream = `ticket-${name}${number}`;
      for (const [step, type] of ["Open", "Open", ...(number % 3 ? ["Close"] : [])].entries()) {
        const command = [type, stream, `${stream}.${step}`];
        const [own, other] = await Promise.all([send(node, command), send(twin, command)]);
        assert.deepEqual([own.status, own.version], [other.status, other.version], own.text);
        if (number % 3 === 0) kept.push([command, other]);
      }
      const { rows } = await node.ask(`/views/tickets?where=subject='${stream}'`);
      assert.equal(rows.length, number % 3 ? 0 : 1);
    }
  });
  const compacting = async () => {
    for (let switches = 0; switches < 5;) {
      const { status, text, archive } = await compact(node, { archives: 2 });
      assert.equal(status, 200, text);
      if (archive) switches += 1;
    }
  };

  await Promise.all([...writing, compacting().finally(() => (isWriting = false))]);

  const { rows } = await twin.ask("/views/tickets?limit=100000");
  await until(
    "the client has the rows",
    async () => !assert.deepEqual([...(await client.query({ view: "tickets" }))], rows),
  );
  await serve(node, node.data);
  const log = (await node.ask("/events")).text.split("\n");
  for (const [command, first] of kept) {
    const { status, version, positions = [] } = await send(node, command);
    assert.deepEqual([status, version], [first.status, first.version]);
    for (const position of positions) assert.equal(JSON.parse(log[position - 1]).subject, command[1]);
  }
  assert.deepEqual((await node.ask("/views/tickets?limit=100000")).rows, rows);
  assert.deepEqual(readdirSync(join(node.data, "archives")), ["4", "5"]);
  everview("verify", node.data, ...node.keys);
});

test("a start after a kill at each step of the switch finds the old log or the new one", async (context) => {
  const node = await desk(context);
  await post(node, ...finished("ticket-1"), event("Opened", "ticket-2"));
  await node.kill();
  const old = `${node.data}.old`;
  cpSync(node.data, old, { recursive: true });
  await node.start();
  await compact(node);
  await node.kill();
  const steps = [
    [3, (at) => cpSync(join(node.data, "log"), at("compacting/log"), { recursive: true })],
    [3, (at) => mkdirSync(at("archives/1"), { recursive: true })],
    [3, (at) => renameSync(at("compacting/log"), at("restored"))],
    [1, (at) => renameSync(at("log"), at("archives/1/log"))],
    [1, (at) => rmSync(at("watermark"))],
    [1, (at) => renameSync(at("restored"), at("log"))],
  ];

  for (const [number, [events, step]] of steps.entries()) {
    step((name) => join(old, name));
    cpSync(old, `${old}${number}`, { recursive: true });
    await serve(node, `${old}${number}`);

    assert.equal((await eventsOf(node)).length, events);
    assert.doesNotMatch(readdirSync(`${old}${number}`).join(), /compacting|restored/);
    assert.equal((await compact(node)).kept_events, 1);
    assert.deepEqual(readdirSync(`${old}${number}/archives`), ["1"]);
  }
});

test("a second run of the command adds the rest, or starts over for a dropped stream", async (context) => {
  for (const [late, expected, isResumed] of [
    ["ticket-3", ["ticket-2", "ticket-3"], true],
    ["ticket-1", ["ticket-1", "ticket-1", "ticket-2", "ticket-1"], false],
  ]) {
    const node = await desk(context, { isEncrypted: true });
    const target = `${node.data}.new`;
    const words = ["compact", node.data, "--data", target, "--before", "1 day", "--drop", "ticket-*", ...node.keys];
    await post(node, ...finished("ticket-1"), event("Opened", "ticket-2"));
    assert.equal(run(...words).status, 4);
    const open = () =>
      node.ask(`/commands/Open?stream=${late}`, { headers: { ...AS_JSON, "idempotency-key": "k" }, body: { size: 2 } });
    const first = await open();
    await assert.rejects(serve(node, target), /unfinished compaction/);
    // While the file is open, no other one can get its inode.
    const prepared = await openFile(join(target, "compacting/log/log.sqlite"));
    context.after(() => prepared.close());

    everview(...words);
    assert.equal(statSync(join(target, "log/log.sqlite")).ino === (await prepared.stat()).ino, isResumed);
    await serve(node, target);

    assert.equal((await open()).version, first.version);
    assert.deepEqual(await subjectsOf(node), expected);
    assert.equal((await node.ask("/streams/ticket-1", { method: "DELETE" })).status, 200);
    assert.match(run(...words).stderr, /already exists/);
  }
});

test("an erasure reaches the archive of a dropped stream, after a restore and another compaction", async (context) => {
  const node = await desk(context, { isEncrypted: true });
  const erase = async (stream) => (await node.ask(`/streams/${stream}`, { method: "DELETE" })).status;
  await post(node, ...["gone", "reused", "left", "erased"].flatMap((name) => finished(`ticket-${name}`)));
  await erase("ticket-erased");
  const { archive } = await compact(node);
  await post(node, event("Opened", "ticket-reused"), ...finished("ticket-later"));
  await compact(node);
  assert.equal(await erase("ticket-later"), 200);
  await node.kill();
  everview("backup", `${node.data}.backup`, "--data", node.data);
  everview("restore", `${node.data}.backup`, "--data", node.data, "--replace");
  await node.start();

  const streams = ["gone", "reused", "erased", "later", "unknown"];
  assert.deepEqual(await Promise.all(streams.map((name) => erase(`ticket-${name}`))), [200, 200, 410, 410, 404]);

  await serve(node, archive);
  const readable = (await subjectsOf(node)).filter((name) => !name.startsWith("$erased-"));
  assert.deepEqual(readable, ["ticket-left", "ticket-left"]);
});

test("after the keys are retired, an erasure still reaches the archive of a dropped stream", async (context) => {
  const node = await desk(context, { isEncrypted: true });
  const erase = async (name) => (await node.ask(`/streams/ticket-${name}`, { method: "DELETE" })).status;
  const oldKeys = node.keys[1];
  const newKeys = `${oldKeys}.new`;
  const moved = `${node.data}.moved`;
  const move = () => run("import", node.data, "--from-keys", oldKeys, "--log-keys", newKeys, "--data", moved);
  await post(
    node,
    event("Opened", "ticket-kept"),
    ...["between", "after", "left"].flatMap((it) => finished(`ticket-${it}`)),
  );
  const { archive } = await compact(node);
  everview("log-key", newKeys, "--retire", oldKeys);
  assert.match(move().stderr, /delete any other file or store of secrets/);
  assert.match(run("erase", "ticket-between", "--node", node.url).stderr, /erased the events in the archives/);
  await node.kill();
  assert.equal(move().status, 0);
  node.command[node.command.indexOf(oldKeys)] = newKeys;
  await serve(node, moved);

  assert.deepEqual(await Promise.all(["between", "after", "kept"].map(erase)), [410, 200, 200]);

  cpSync(`${newKeys}.subjects`, `${oldKeys}.subjects`);
  node.command[node.command.indexOf(newKeys)] = oldKeys;
  await serve(node, archive);
  assert.deepEqual(
    (await subjectsOf(node)).filter((name) => name[0] !== "$"),
    ["ticket-left", "ticket-left"],
  );
});

test("a schedule with only an age leaves each row of a table its last event, under writes and kills", async (context) => {
  const team = await new Team().open(
    context,
    "CREATE TABLE stock (id int PRIMARY KEY, n int); INSERT INTO stock SELECT generate_series(1, 20), 0",
  );
  const options = ["--compact-before", "1 second", "--compact-every", "1 second", "--compact-archives", "1"];
  const node = await team.serve('tables.stock = { key = "id", columns = ["n"] }', { options });
  await team.synced();
  await post(node, ...finished("ticket-1"));

  for (let round = 1; round <= 2; round += 1) {
    await until("the log is compacted", async () => {
      await team.sql(`UPDATE stock SET n = n + 1 WHERE random() < 0.3; DELETE FROM stock WHERE id = ${round}`);
      return node.said.includes("the log is compacted");
    });
    await team.sql("UPDATE stock SET n = n + 1");
    await team.equals("stock", "SELECT * FROM stock");
    await node.kill();
    await node.start();
  }

  await until("only the rows are left", async () => (await eventsOf(node)).length === 18 + 2);
  await team.sql("INSERT INTO stock VALUES (1, -1); UPDATE stock SET n = -2 WHERE id = 3");
  await team.equals("stock", "SELECT * FROM stock");
  await node.kill();
  everview("verify", join(team.folder, "A"));
});

test("a log with an event table is refused", async (context) => {
  const node = await desk(context);
  await node.kill();
  writeFileSync(join(node.data, "views.toml"), '[events.outbox]\nlayout = "outbox"');

  assert.match(run("compact", node.data, "--dry-run", "--before", "1 day").stderr, /event table `outbox`/);
});

test("a `keep` is refused if its rows name no stream or are stale, but not if it has none", async (context) => {
  const node = await desk(context);
  const keeping = (keep) => compact(node, { keep, may_change: ["tickets", "sizes"] });
  await post(node, event("Opened", "ticket-1"), ...finished("ticket-2"));

  assert.match((await keeping("SELECT size FROM tickets")).detail, /none of its rows names a stream/);
  assert.equal((await subjectsOf(node)).length, 3);
  assert.equal((await keeping("SELECT subject FROM tickets WHERE size = 9")).dropped_streams, 2);

  await post(node, event("Opened", "ticket-3"), event("Opened", "ticket-3", OLD, { size: "x" }));
  assert.match((await keeping("SELECT subject FROM tickets WHERE size = 1")).detail, /reads stale rows/);
});

test("the key of a row keeps its stream, and a cell that is called `subject` keeps none", async (context) => {
  const on = { Opened: { set: { subject: "data.subject" } }, Closed: { delete: true } };
  const node = await desk(context, { views: { tickets: { key: "subject", on } } });
  await post(node, event("Opened", "ticket-1", OLD, { subject: "ticket-2" }), ...finished("ticket-2"));

  const { changed_views, text } = await compact(node, { may_change: ["tickets"] });

  assert.deepEqual([changed_views, await subjectsOf(node)], [[], ["ticket-1"]], text);
});

test("a second run asks the guard and `keep` about the events since the first", async (context) => {
  const views = {
    orders: { key: "subject", on: { Opened: { set: { size: "data.size" } } } },
    requests: { key: "subject", on: { Asked: { set: { ticket: "data.ticket" } } } },
    refunds: { sql: "SELECT o.size FROM requests r JOIN orders o ON o.subject = r.ticket" },
  };
  const secondRun = async (keep) => {
    const node = await desk(context, { views });
    const words = ["compact", node.data, "--data", `${node.data}.new`, "--before", "1 day", "--drop", "ticket-*"];
    words.push("--keep", keep, "--may-change", "orders");
    await post(node, event("Opened", "ticket-1"), event("Opened", "ticket-2"));
    assert.equal(run(...words).status, 4);
    await post(node, event("Asked", "refund", OLD, { ticket: "ticket-1" }));
    await node.kill();
    return { node, ...run(...words) };
  };

  const refused = await secondRun("SELECT subject FROM orders WHERE size = 9");
  assert.equal(refused.status, 3, refused.stderr);
  assert.match(refused.stderr, /`refunds`: of 1 rows, 1 go and 0 change; 0 are new\n.* goes, size 1/);

  const { node, status, stderr } = await secondRun("SELECT ticket FROM requests");
  assert.equal(status, 0, stderr);
  assert.match(stderr, /`orders`: of 2 rows, 1 go.*\n.*ticket-2.* goes/);
  await serve(node, `${node.data}.new`);
  assert.deepEqual(await subjectsOf(node), ["ticket-1", "refund"]);
});

test("a schedule keeps the streams whose rows a release has removed, until an operator confirms", async (context) => {
  const options = ["--compact-before", "1 day", "--compact-drop", "ticket-*", "--compact-every", "1 second"];
  const node = await desk(context, { options });
  const mistyped = { views: { ...VIEWS, tickets: { ...TICKETS, on: { Opend: TICKETS.on.Opened } } } };
  const isHeld = async () => /lost their rows by a release, 1 in all/.test((await node.ask("/views")).notices);
  await post(node, event("Opened", "ticket-open"));
  await release(node, mistyped);
  // A compaction that knows no schedule confirms nothing.
  await post(node, ...finished("other"));
  await node.kill();
  everview("compact", node.data, "--data", `${node.data}.new`, "--before", "1 day", "--drop", "other");
  await serve(node, `${node.data}.new`);

  // The second round shows that the first switch has not confirmed the release.
  for (const done of ["ticket-1", "ticket-2"]) {
    await post(node, ...finished(done));
    await until(`${done} is dropped`, async () => !(await subjectsOf(node)).includes(done));
    assert.deepEqual(await subjectsOf(node), ["ticket-open"]);
  }
  await until("a notice says so", isHeld);
  await release(node, { views: VIEWS });
  assert.equal((await node.ask("/views/tickets")).rows.length, 1);

  await release(node, mistyped);
  await until("it is confirmed", async () => (await compact(node, { before: "1 day" })).status === 200);
  assert.deepEqual([await subjectsOf(node), await isHeld()], [[], false]);
});

test("a move changes a row only if its view is named, and gives a job to the log that has its row", async (context) => {
  const set = { team: "data.team", due: "data.due" };
  const node = await desk(context, {
    views: {
      tickets: { key: "subject", on: { Opened: { set }, Closed: { delete: true } } },
      opened: { key: "data.team", on: { Opened: { add: { n: "1" } } } },
      holds: { key: "data.ticket", on: { Held: {}, Freed: { delete: true } } },
      ready: { sql: "SELECT subject, due FROM tickets WHERE subject NOT IN (SELECT ticket FROM holds)" },
      small: { sql: "SELECT team FROM opened WHERE n = 1", public: true },
    },
    slices: { streams: "SELECT subject, team FROM tickets" },
    reactions: { expire: { view: "ready", at: "due", command: "Close", stream: "subject" } },
  });
  const open = (name, team) => event("Opened", name, OLD, { team, due: "2999-01-01T00:00:00Z" });
  const hold = (type) => event(type, "holds", OLD, { ticket: "ticket-a" });
  const hasJobs = (...expected) =>
    until(`the jobs are ${expected}`, async () => {
      const [{ work }] = (await node.ask("/reactions")).reactions;
      return !assert.deepEqual(work.map(({ row }) => row.subject).sort(), expected);
    });
  // A closed ticket has no group any more. Nor has the event that causes the job of `ticket-a`.
  await post(node, hold("Held"), open("ticket-a", "acme"), open("ticket-b", "bolt"), open("ticket-c", "acme"));
  await post(node, event("Closed", "ticket-c"));
  await post(node, hold("Freed"));
  await hasJobs("ticket-a", "ticket-b");
  await node.kill("SIGTERM");

  const only = ["--data", `${node.data}.acme`, "--only-group", "acme"];
  const without = ["--data", `${node.data}.rest`, "--without-group", "acme"];
  for (const move of [[...only, "--dry-run"], only, without]) {
    const { status, stderr } = run("compact", node.data, ...move);
    assert.equal(status, 3, stderr);
    assert.match(stderr, /the rows of `opened`, `small` would change.*\n.*\n.*acme.* changes, n 2 → 1/);
    assert.ok(!existsSync(join(move[1], "log")));
  }
  const allowed = ["--may-change", "opened", "--may-change", "small"];
  for (const move of [only, without]) everview("compact", node.data, ...move, ...allowed);

  await serve(node, `${node.data}.acme`);
  await hasJobs("ticket-a");
  await serve(node, `${node.data}.rest`);
  await hasJobs("ticket-b");
});

test("a node on a replaced folder or on an archive says where the successor is", async (context) => {
  const node = await desk(context);
  const successor = `${node.data}.new`;
  const noticesOn = async (folder) => {
    await serve(node, folder);
    return [node.said, `${(await node.ask("/views")).notices}`].map((it) => /successor is in (\S+)\. /.exec(it)?.[1]);
  };
  await post(node, ...finished("ticket-1"));
  const { archive } = await compact(node);
  await node.kill();
  everview("compact", node.data, "--data", successor, "--before", "1 day");

  assert.deepEqual(await noticesOn(archive), [node.data, node.data]);
  assert.deepEqual(await noticesOn(node.data), [successor, successor]);
  assert.deepEqual(await noticesOn(successor), [undefined, undefined]);
});
