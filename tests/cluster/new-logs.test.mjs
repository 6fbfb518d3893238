// The manual's procedures that give a cluster a new log: a compaction, and the move of a group of tenants.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";

import { listen } from "../../crates/wasm/npm/test/network.mjs";
import { Cluster, everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { Disk, JetStream, Postgres, publish } from "./stores.mjs";
import { token, writeAccess } from "./users.mjs";

const { connect, init } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.js")).href);
await init();

const STORES = { JetStream: () => new JetStream({ servers: 1 }), PostgreSQL: () => new Postgres() };
const OLD = "2020-01-01T00:00:00Z";

const application = (post, edition) => ({
  views: {
    members: { key: ["subject", "data.user"], on: { Joined: {} } },
    tickets: {
      key: "subject",
      group: "team",
      on: { Opened: { set: { team: "data.team", due: "data.due", edition } }, Closed: { delete: true } },
    },
    counts: { sql: "SELECT team, COUNT(*) AS n FROM tickets GROUP BY team", group: "team" },
    shares: { key: ["subject", "data.team"], on: { Shared: {} } },
    listed: { key: "subject", on: { Listed: {} } },
  },
  slices: {
    members: "SELECT user, subject FROM members",
    streams: "SELECT subject, team FROM tickets UNION SELECT subject, subject AS team FROM members",
    readers: "SELECT subject, team FROM shares",
    everyone: "SELECT subject FROM listed",
  },
  deciders: [{ source: "/desk", initial() {}, evolve() {}, decide: { Open: (_, data) => [{ type: "Opened", data }] } }],
  reactions: { remind: { view: "tickets", at: "due", post } },
});

const ticket = (team) => ({ team, due: "2999-01-01T00:00:00Z" });
const as = (user) => ({ authorization: `Bearer ${token(user)}` });
const open = (node, user, stream, team) =>
  node.ask(`/commands/Open?stream=${stream}`, {
    body: ticket(team),
    headers: { ...as(user), "idempotency-key": stream },
  });

/** Appends old events. Each is a type, a stream and data. */
async function write(node, ...events) {
  const body = events.map(([type, subject, data]) => ({
    id: randomUUID(),
    source: "/",
    type,
    subject,
    data,
    time: OLD,
  }));
  const { status, text, positions } = await node.ask("/events", {
    body,
    headers: { "content-type": "application/json" },
  });
  assert.equal(status, 201, text);
  return positions.at(-1);
}

/** Waits until a node has so many open jobs, and returns them by their streams. */
function jobsOf(node, count) {
  return until(`there are ${count} jobs`, async () => {
    const [{ work }] = (await node.ask("/reactions")).reactions;
    assert.equal(work.length, count, JSON.stringify(work));
    return Object.fromEntries(work.map(({ row, id, state }) => [row.subject, { id, state }]));
  });
}

async function streamsOf(node) {
  const lines = (await node.ask("/events")).text.trim().split("\n");
  return [...new Set(lines.map((line) => JSON.parse(line).subject))].filter((name) => name[0] !== "$").sort();
}

/** Returns the events and rows of a user's slice, and the rows that the node gives that user. */
async function seenBy(user, node) {
  const live = await connect(node.url, { token: token(user) });
  try {
    const events = Array.from({ length: live.head }, (_, at) => live.event(at + 1));
    const served = async (view) => (await node.ask(`/views/${view}`, { headers: as(user) })).rows;
    return {
      events: events.map(({ id, subject, data, version }) => ({ id, subject, data, version })),
      rows: Object.keys(application().views).map((view) => live.rows(view).rows),
      served: [await served("tickets"), await served("counts")],
    };
  } finally {
    live.free();
  }
}

class Desk extends Cluster {
  /** Starts two nodes. Their file has the first edition, and a release has brought the second. */
  async open(context, store, isEncrypted) {
    const [receiver, close] = await listen((_, response) => response.end());
    context.after(() => this.end().finally(close));
    const module = (edition) => `export default (${application})("${receiver}", "${edition}")`;
    const app = join(this.folder, "app.js");
    writeFileSync(app, module(1));
    this.keys = isEncrypted ? ["--log-keys", join(this.folder, "keys")] : [];
    if (isEncrypted) everview("log-key", this.keys[1]);
    const options = ["--app", app, "--access", writeAccess(this.folder), "--allow-webhook", new URL(receiver).host];
    const headers = { authorization: `Bearer ${token("root", { role: "admin" })}` };
    await this.start(store, { count: 2, rate: 0, options: [...options, ...this.keys], headers });
    const [first] = this.nodes;
    assert.equal((await first.ask("/app", { method: "PUT", body: module(2) })).status, 202);
    await write(first, ["Joined", "acme", { user: "ann" }], ["Joined", "bolt", { user: "bob" }]);
    assert.equal((await open(first, "ann", "ticket-a", "acme")).status, 200);
    await until("it is released", async () => (await first.ask("/views/tickets")).rows[0].edition === 2);
    await this.agree();
    return this;
  }

  /** Runs a line of the shell in the cluster's folder, with the manual's variables. */
  shell(line, variables) {
    const { store, folder, keys } = this;
    const urls = { OLD: store.url(store.ports), NEW: store.urlOf("next"), ACME: store.urlOf("acme") };
    const script = `everview() { "$EVERVIEW" "$@" ${keys.join(" ")}; }\n${line}`;
    const options = { cwd: folder, timeout: 120_000, env: { ...process.env, ...urls, ...variables } };
    return new Promise((resolve) => {
      execFile("sh", ["-ec", script], options, (error, _, stderr) => resolve({ code: error?.code ?? 0, stderr }));
    });
  }

  async expect(expected, pattern, ...command) {
    const { code, stderr } = await this.shell(...command);
    assert.equal(code, expected, stderr);
    assert.match(stderr, pattern);
    return stderr;
  }

  /** Starts a stopped node on another log and folder. */
  async serve(node, log, folder) {
    node.command[node.command.indexOf("--log") + 1] = this.store.urlOf(log);
    node.command[node.command.indexOf("--data") + 1] = join(this.folder, folder);
    await node.start();
    await until(`${node.name} is ready`, async () => (await node.ask("/readyz")).status === 200);
  }
}

/** Returns the commands with `--to-log` of a page of the manual, for the folder of the second node. */
function documented(page) {
  const text = readFileSync(join(import.meta.dirname, "../../docs/operate", page), "utf8");
  return text
    .match(/^everview compact .*--to-log.*/gm)
    .join("\n")
    .replaceAll("compact data ", "compact B ");
}

/** Empties the store of a replaced log. It has to keep its fence, and the log in use has to be refused. */
async function retire(desk) {
  const { store } = desk;
  const entries = async () =>
    store instanceof Postgres
      ? Number(store.sql(0, "SELECT count(*) FROM everview_log"))
      : (await publish(store.ports[0], "$JS.API.STREAM.INFO.everview")).state.messages;
  await desk.expect(1, /found one without a fence/, 'everview retire --log "$NEW"');
  assert.ok((await entries()) > 1);

  await desk.expect(0, /still refuses all nodes/, 'everview retire --log "$OLD"');

  assert.equal(await entries(), 1);
  await desk.expect(1, /a compaction has replaced it/, 'everview serve --log "$OLD" --data D --listen 127.0.0.1:0');
}

async function compactCluster(context, store, isEncrypted) {
  const desk = await new Desk().open(context, store, isEncrypted);
  const [first, second] = desk.nodes;
  const command = documented("compaction.md");
  await write(first, ...Array.from({ length: 50 }, (_, at) => ["Closed", `ticket-${at}`]), ["Noted", "secret"]);
  if (isEncrypted) assert.equal((await first.ask("/streams/secret", { method: "DELETE" })).status, 200);
  // The journal has this job, so the reaction has seen the events before it.
  await open(first, "bob", "ticket-b", "bolt");
  await jobsOf(second, 2);
  const follower = await connect(first.url, { token: token("eve", { role: "viewer" }) });
  context.after(() => follower.free());

  await desk.expect(4, /stop all nodes/, command);
  await second.kill();
  const receipt = await write(first, ["Opened", "ticket-late", ticket("acme")]);
  const jobs = await jobsOf(first, 3);
  const before = await seenBy("ann", first);
  await first.kill("SIGTERM");
  await desk.expect(2, /may lack the last entries/, 'everview compact B --data alone --before "1 day"');
  await desk.expect(2, /is in use/, command, { NEW: store.url(store.ports) });
  await desk.expect(0, /drops 50 whole streams/, command);
  // These copies are behind the fence, at it, and empty.
  for (const folder of ["A", "B", "C"]) {
    await desk.expect(
      1,
      /a compaction has replaced it/,
      `everview serve --log "$OLD" --data ${folder} --listen 127.0.0.1:0`,
    );
  }
  await retire(desk);
  await Promise.all([desk.serve(first, "next", "empty"), desk.serve(second, "next", "data.new")]);

  for (const node of desk.nodes) {
    assert.deepEqual(await seenBy("ann", node), before);
    assert.deepEqual(await jobsOf(node, 3), jobs);
    assert.equal((await open(node, "ann", "ticket-a", "acme")).version, 1);
    assert.equal((await node.ask(`/views/tickets?after=${receipt}`)).rows.length, 3);
    assert.equal((await node.ask(`/views/tickets?at=${OLD}`)).status, 410);
    assert.equal((await node.ask("/events?after=1")).code, "cursor-required");
  }
  const after = await write(first, ["Closed", "ticket-late"]);
  assert.equal((await second.ask(`/views/tickets?after=${after}`)).rows.length, 2);
  await desk.agree([follower]);
  if (!isEncrypted) return;
  assert.equal((await first.append("secret", "again", {})).status, 410);
  assert.equal((await first.ask("/streams/ticket-b", { method: "DELETE" })).status, 200);
  assert.deepEqual(await streamsOf(second), ["acme", "bolt", "ticket-a", "ticket-late"]);
}

async function eraseInArchive(context, store) {
  const desk = await new Desk().open(context, store, true);
  const [first, second] = desk.nodes;
  const erase = async (name) => (await first.ask(`/streams/ticket-${name}`, { method: "DELETE" })).status;
  const stop = async () => {
    await desk.agree();
    await Promise.all(desk.nodes.map((node) => node.kill("SIGTERM")));
  };
  const dropped = ["reused", "early", "late", "last", "left"].map((name) => ["Closed", `ticket-${name}`]);
  await write(first, ["Opened", "ticket-kept", ticket("acme")], ...dropped);
  await jobsOf(second, 2);
  await stop();
  const said = await desk.expect(0, /drops 5 whole streams/, documented("compaction.md"));
  assert.match(said, /erasures do not reach the secrets in the old store.*--secrets data.new.copy.subjects/s);
  everview("backup", join(desk.folder, "archive"), "--data", join(desk.folder, "B"));
  for (const old of ["A", "B"]) rmSync(join(desk.folder, old), { recursive: true });
  await Promise.all([desk.serve(first, "next", "empty"), desk.serve(second, "next", "data.new")]);

  // A new stream must not get the slot of a dropped one. A returning one gets its own, out of order.
  await write(first, ["Opened", "ticket-new", ticket("acme")], ["Opened", "ticket-reused", ticket("acme")]);
  assert.deepEqual([await erase("early"), await erase("new"), await erase("unknown")], [200, 200, 404]);
  await stop();
  await desk.expect(
    0,
    /start the nodes/,
    'everview compact empty --log "$NEW" --data third --to-log "$ACME" --before "1 day"',
  );
  await Promise.all([desk.serve(first, "acme", "third"), desk.serve(second, "acme", "fourth")]);
  assert.deepEqual(await Promise.all(["early", "late", "reused", "kept"].map(erase)), [410, 200, 200, 200]);
  assert.equal((await second.append("ticket-early", "again", {})).status, 410);
  await stop();

  const oldKeys = desk.keys[1];
  const newKeys = `${oldKeys}.new`;
  everview("log-key", newKeys, "--retire", oldKeys);
  const rekey = `"$EVERVIEW" import fourth --from-keys keys --log-keys keys.new --log '${store.urlOf("rekeyed")}'`;
  await desk.expect(0, /events/, rekey);
  first.command[first.command.indexOf(oldKeys)] = newKeys;
  await desk.serve(first, "rekeyed", "fifth");
  assert.deepEqual([await erase("late"), await erase("last")], [410, 200]);
  await first.kill("SIGTERM");

  await desk.expect(
    0,
    /events/,
    "everview import archive --secrets fifth/copy/subjects --data past --log-subjects past.subjects",
  );
  const past = new Cluster();
  context.after(() => past.end());
  renameSync(join(desk.folder, "past"), join(past.folder, "A"));
  const options = [...desk.keys, "--log-subjects", join(desk.folder, "past.subjects")];
  await past.start(new Disk(), { count: 1, rate: 0, options });
  assert.deepEqual(await streamsOf(past.nodes[0]), ["acme", "bolt", "ticket-a", "ticket-left"]);
}

async function moveGroup(context, store, isEncrypted) {
  const desk = await new Desk().open(context, store, isEncrypted);
  const [first, second] = desk.nodes;
  await open(first, "bob", "ticket-b", "bolt");
  await write(
    first,
    ["Opened", "ticket-shared", ticket("bolt")],
    ["Shared", "ticket-shared", { team: "acme" }],
    ["Listed", "prices"],
    ["Noted", "no-group"],
  );
  const jobs = await jobsOf(first, 3);
  const before = [await seenBy("ann", first), await seenBy("bob", first)];
  assert.deepEqual(
    before.map(({ events }) => events.length),
    [5, 5],
  );
  await Promise.all(desk.nodes.map((node) => node.kill("SIGTERM")));

  await desk.expect(2, /no stream of the group `acne`/, "everview compact A --dry-run --only-group acne");
  await desk.expect(0, /start the nodes/, documented("tenants.md"));
  await Promise.all([desk.serve(first, "acme", "data.acme"), desk.serve(second, "next", "data.new")]);

  assert.deepEqual([await seenBy("ann", first), await seenBy("bob", second)], before);
  assert.deepEqual(await streamsOf(first), ["acme", "prices", "ticket-a", "ticket-shared"]);
  assert.deepEqual(await streamsOf(second), ["bolt", "no-group", "prices", "ticket-b", "ticket-shared"]);
  const { "ticket-a": moved, ...others } = jobs;
  assert.deepEqual([await jobsOf(first, 1), await jobsOf(second, 2)], [{ "ticket-a": moved }, others]);
  assert.equal((await open(first, "ann", "ticket-a", "acme")).version, 1);
  assert.equal((await open(second, "bob", "ticket-b", "bolt")).version, 1);
  assert.equal((await first.ask(`/views/tickets?at=${OLD}`)).status, 200);
}

describe("new logs", { concurrency: 3 }, () => {
  for (const [index, [name, createStore]] of Object.entries(STORES).entries()) {
    test(`${name}: erasures reach the archive, also after a second compaction and new keys`, (context) =>
      eraseInArchive(context, createStore()));
    // The quick form has each procedure on both stores, and encrypted on one of them.
    for (const isEncrypted of [false, true]) {
      const title = `${name}, ${isEncrypted ? "encrypted" : "plain"}`;
      const compacts = isEncrypted === (index === 0);
      if (compacts || process.env.EVERVIEW_FULL) {
        test(`${title}: the compaction of a copy that is behind loses nothing, and is no restore`, (context) =>
          compactCluster(context, createStore(), isEncrypted));
      }
      if (!compacts || process.env.EVERVIEW_FULL) {
        test(`${title}: after the move of a group, each user has the same slice and rows`, (context) =>
          moveGroup(context, createStore(), isEncrypted));
      }
    }
  }

  test("a node that was frozen during a compaction takes no write, and an import is the way back", async (context) => {
    const desk = await new Desk().open(context, STORES.PostgreSQL(), false);
    const [first, second] = desk.nodes;
    await second.kill("SIGTERM");
    process.kill(first.pid, "SIGSTOP");
    await desk
      .expect(0, /start the nodes/, documented("compaction.md"))
      .finally(() => process.kill(first.pid, "SIGCONT"));

    assert.ok(500 <= (await first.append("late", "late", {})).status);
    await until("it says why", async () => /a compaction has replaced it/.test((await first.ask("/readyz")).text));

    await first.kill();
    await desk.expect(0, /events/, 'everview import B --log "$ACME"');
    await desk.serve(first, "acme", "back");
    await write(first, ["Noted", "again"]);
    assert.deepEqual(await streamsOf(first), ["acme", "again", "bolt", "ticket-a"]);
  });

  test("the manual's forwarding of Kafka records stores each one once", async (context) => {
    const [node] = (await new Desk().open(context, STORES.JetStream(), false)).nodes;
    const page = readFileSync(join(import.meta.dirname, "../../docs/operate/tenants.md"), "utf8");
    const recipe = new Function("urlOf", "writerKey", `return ${page.match(/^async function forward.*?^}/ms)[0]}`);
    const forward = recipe((tenant) => ({ acme: node.url })[tenant], token("kafka", { role: "writer" }));
    // This stands in for a consumer library. Those for Node.js give keys and values as buffers.
    const value = Buffer.from(JSON.stringify({ tenant: "acme", type: "Opened", data: ticket("acme") }));
    const record = (offset, key) => ({ topic: "desk", partition: 0, offset, key: Buffer.from(key), value });

    for (const offset of ["0", "1", "0", "1", "2"]) await forward(record(offset, "ticket-k"));

    const { text } = await node.ask("/streams/ticket-k/events");
    assert.deepEqual(text.match(/desk\/0\/\d/g), ["desk/0/0", "desk/0/1", "desk/0/2"]);
    await assert.rejects(forward(record("3", "$audit")), /\$audit/);
  });

  test("a write to the old log after an interrupted run is not lost in silence", async (context) => {
    const store = STORES.JetStream();
    const desk = await new Desk().open(context, store, false);
    const [first, second] = desk.nodes;
    const command = documented("compaction.md");
    await Promise.all([first.kill(), second.kill()]);
    // A file in the place of the new copy ends the run after the compaction, and before the import.
    await desk.expect(1, /the new log keeps/, `mkdir data.new; touch data.new/copy; ${command}`);
    renameSync(join(desk.folder, "data.new/copy"), join(desk.folder, "obstacle"));
    await first.start();
    await write(first, ["Noted", "late"]);
    await first.kill();

    await desk.expect(1, /entries that the new one lacks/, command);
  });
});
