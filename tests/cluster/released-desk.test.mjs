// Opens what commit d1677c93 left in files, on nodes and on devices: compacted and restored logs, an archive, stored
// requests of reactions, and events in blocks. No node gets `--app`, so the application has to come from the disk.

import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { isSignedBy, releasedDisks } from "./released-disks.mjs";

const inPackage = (file) => pathToFileURL(join(process.env.PACKAGE, file)).href;
const { Engine, Everview, init } = await import(inPackage("everview.node.js"));
const disks = releasedDisks("d1677c93", 28_167, ["--reaction-secrets", "secrets.toml"]);
const { expected, network, at, keyOf, ask, read, send, withNode, startPostgres, compare } = disks;

const full = { skip: !process.env.EVERVIEW_FULL && "only with --full" };
const VISITOR = undefined;

const keys = () => ["--log-keys", at("log.keys")];
const asText = (value) => JSON.stringify(value, (_, part) => (typeof part === "bigint" ? `${part}n` : part));
const sortedBy = (list, key) => list.toSorted((one, other) => (key(one) > key(other)) - (key(one) < key(other)));
const statusOf = async (response) => (await response)[0];
const statusesOf = (user, paths) => Promise.all(paths.map((path) => statusOf(ask(user, path))));
const rowsFor = async (user, view) => sortedBy((await ask(user, `/views/${view}`))[1].rows, asText);
const rowsOf = (view) => rowsFor("admin", view);
const erase = (stream) => statusOf(ask("admin", `/streams/${stream}`, { method: "DELETE" }));
const exitCodeOf = (...words) => spawnSync(process.env.EVERVIEW, words).status;
const STREAMS = ["draft-1", "draft-2", "ticket-1"].map((stream) => `/streams/${stream}/events`);
const annReadsIssue = () => statusOf(ask("ann", "/streams/issues%2F1/events"));

async function history() {
  const events = (await read("/events?after=0")).map((line) => line.event ?? line);
  return events.filter(({ subject }) => subject !== "$audit");
}

const changes = async () => (await history()).map(({ type, subject }) => `${type} ${subject}`);

async function jobs() {
  const { reactions } = await read("/reactions");
  return Object.fromEntries(reactions.map((it) => [it.name, { ...it, work: sortedBy(it.work, ({ id }) => id) }]));
}

/** Lets an operator act on the reactions, and returns the posts that follow. */
async function postsAfter(action, count, reactions = []) {
  await ask("admin", `/reactions/${action}`, { method: "POST" });
  // The first attempt at the charge is days old, and its definition has no window.
  if (reactions.includes("charge")) await until("it waits", async () => (await jobs()).charge.failed === 1);
  const queries = reactions.map((name) => `&reaction=${name}`);
  await disks.untilRetried("the posts have come", () => network.posts.length >= count, queries);
  const { secret } = await read("/reactions/secret");
  return sortedBy(network.posts.splice(0), ({ path, body }) => path + body).map((post) => ({
    ...post,
    id: post.headers["webhook-id"],
    authorization: post.headers.authorization,
    is_signed: isSignedBy(secret, post),
  }));
}

/** The steps by their names in `expected.json`, which also has their order. */
const STEPS = {
  "the view tickets": () => rowsOf("tickets"),
  "the view drafts": () => rowsOf("drafts"),
  "the view bills": () => rowsOf("bills"),
  "the view slices.owned": () => rowsOf("slices.owned"),
  "the events": history,
  "a visitor's posts": () => rowsFor(VISITOR, "posts"),
  "a visitor reads drafts, and the past": () => statusesOf(VISITOR, ["/views/drafts", "/views/posts?at=1"]),
  "ann reads draft-1, draft-2 and ticket-1": () => statusesOf("ann", STREAMS),
  "bob reads draft-1, draft-2 and ticket-1": () => statusesOf("bob", STREAMS),
  async "a read before the cut"() {
    const [status, { code, complete_since }] = await ask("admin", "/views/tickets?at=2020-06-01T00:00:00Z");
    return [status, code ?? null, complete_since ?? null];
  },
  "the versions": () => read("/definitions/versions"),
  "the jobs": jobs,
  "erased data": async () => asText([await history(), await rowsOf("tickets"), await jobs()]).match(/forget-me/g) ?? [],
  "posts before an operator acts": () => network.posts,
  "a command again": () => send("ann", "Draft", "draft-1", { text: "Hello" }, "draft-1"),
  "a command for another's draft": () => statusOf(send("ann", "Draft", "draft-2", { text: "Mine" }, "new-1")),
  "a command for the erased stream": () =>
    statusOf(send("admin", "Open", "ticket-9", { team: "red", title: "Back" }, "new-2")),
  "a new draft": () => statusOf(send("bob", "Draft", "draft-5", { text: "New" }, "new-3")),
  // The rows have changed since the first attempts. Only the stored requests have the amounts that were sent.
  "posts after the pause": () => postsAfter("resume", 2, ["bell", "charge"]),
  "tickets after the charge": () => rowsOf("tickets"),
  "the refund beyond its window": async () => (await jobs()).refund.work[0].state,
  "the refund, when an operator allows it": async () => postsAfter(`retry?work=${(await jobs()).refund.work[0].id}`, 1),
  "the erasures of a dropped and an unknown stream": async () => [await erase("ticket-7"), await erase("ticket-0")],
  rows: async () => ({
    issues: await rowsOf("issues"),
    urgent: await rowsOf("urgent"),
    members: await rowsOf("members"),
  }),
  events: changes,
  "a visitor's rows": () => rowsFor(VISITOR, "urgent"),
  "by priority": async () => (await read("/views/issues?order=priority")).rows.map(({ priority }) => priority),
};

/** The steps whose results a node has only after some time. */
const AWAITED = ["the jobs", "tickets after the charge", "the refund beyond its window"];

const reaches = (disk, name, find) => until(`${name} holds`, async () => compare(disk, name, await find()));

/** Starts a node on a disk, and takes all its steps but those that are checked `elsewhere`. */
function opens(disk, options, elsewhere = []) {
  return withNode(options, async () => {
    for (const name of Object.keys(expected[disk]).filter((name) => !elsewhere.includes(name))) {
      if (AWAITED.includes(name)) await reaches(disk, name, STEPS[name]);
      else compare(disk, name, await STEPS[name]());
    }
  });
}

const INCIDENTS = "the first incidents";

/** Nodes forget incidents after 30 days, so this one gets a clock that begins on the day after the disks were made. */
function hasIncidents(disk, options) {
  const preload = execFileSync("faketime", ["-m", "-f", "+0", "printenv", "LD_PRELOAD"], { encoding: "utf8" }).trim();
  const clock = { LD_PRELOAD: preload, FAKETIME: "@2027-01-03 12:00:00", FAKETIME_DONT_FAKE_MONOTONIC: "1" };
  const oldest = async () => {
    const { incidents } = await read("/status/history");
    return sortedBy(incidents, ({ at_ms }) => at_ms).slice(0, expected[disk][INCIDENTS].length);
  };
  return withNode(options, () => reaches(disk, INCIDENTS, oldest), clock);
}

test("stored events and their capsule give the same events and rows", async () => {
  const has = (name, found) => compare("stored events", name, JSON.parse(asText(found)));
  await init();
  const engine = new Engine(readFileSync(at("meters.toml"), "utf8"));
  for (const part of ["first", "later"]) engine.readStored(readFileSync(at(`${part}.evstored`)));
  const rows = () => ["kinds", "meters", "total"].map((view) => sortedBy(engine.rows(view).rows, String));
  const events = Array.from({ length: engine.head }, (_, index) => {
    const { epoch, version, id, source, type, subject, time, data } = engine.event(index + 1);
    return [epoch, version, id, source, type, subject, time, data];
  });

  has("head", engine.head);
  has("the last events", events.slice(-14));
  has("all events", createHash("sha256").update(asText(events)).digest("hex").slice(0, 32));
  has("rows", rows());
  engine.seek(2_000);
  has("rows at 2,000", rows());
  has("the capsule", exitCodeOf("capsule", at("meters.everview")));
});

test("the compacted log has its views, owners and stored requests", () => {
  compare("compacted log", "verify", exitCodeOf("verify", at("single"), ...keys()));
  return opens("compacted log", ["--data", "single", ...keys()], ["verify"]);
});

test("the node knows its incidents", full, () => hasIncidents("observations", ["--data", "single", ...keys()]));

test("the archive has the dropped streams, until they are erased in the log", async () => {
  const erasure = "the erasure of a dropped stream";
  const afterwards = "the archive's titles afterwards";
  cpSync(at("single/archives/1"), at("moved"), { recursive: true });
  // A copy of a log needs secrets of its own, or the log would refuse to erase.
  for (const end of ["keys", "keys.subjects"]) cpSync(at(`log.${end}`), at(`moved.${end}`), { recursive: true });
  await opens("archive", ["--data", "moved", "--log-keys", "moved.keys"], [erasure, afterwards]);

  compare("archive", erasure, await withNode(["--data", "single", ...keys()], () => erase("ticket-7")));

  const events = await withNode(["--data", "single/archives/1", ...keys()], history);
  const titles = events.map(({ data }) => data?.title).filter((title) => title?.startsWith("Dropped"));
  compare("archive", afterwards, titles);
});

test("the backup can be restored", () => {
  everview("restore", at("single.backup"), "--data", at("from-backup"), ...keys());
  return opens(disks.withHeldJobs("backup", "the jobs", Object.values), ["--data", "from-backup", ...keys()]);
});

test("a log that the release has restored opens", () => opens("restored log", ["--data", "restored", ...keys()]));

test("a log that it has restored without keys opens", () =>
  opens(expected["log restored without keys"], ["--data", "restored-without-keys", ...keys()]));

test("such a log can be restored again, which holds its jobs", () => {
  everview("restore", at("restored-without-keys/log/log.sqlite"), "--data", at("again"));
  return withNode(["--data", "again", ...keys()], () =>
    until("the deadline waits", async () => (await jobs()).expire.kinds.restored === 1),
  );
});

test("the fenced shared log is refused, and the compacted one opens", full, async (context) => {
  const fence = "the fenced log is refused, and unchanged";
  const { store, url } = await startPostgres(context, "shared.sql");
  const member = (schema) => ["--data", schema, "--name=A", `--log=${url}?schema=${schema}`, "--log-keys=shared.keys"];
  const entries = () => store.sql(0, "SELECT count(*) FROM fenced.everview_log");
  const before = entries();

  const refusal = await withNode(member("fenced"), () => "it starts").catch(({ message }) => message);

  compare("shared log", fence, [/compact/i.test(refusal), entries() === before]);
  await hasIncidents("shared log", member("compacted"));
  await opens("shared log", member("compacted"), [fence, INCIDENTS]);
});

test("the log of a source has its tables without the database", () =>
  opens("source without its database", ["--data", "source"]));

test("the state of a source has its renamed column and its stale table", full, async (context) => {
  const disk = "source with another database";
  const { store, url } = await startPostgres(context, "source.sql", "wal_level=logical");
  store.sql(0, "UPDATE issues SET headline = 'Repair the index' WHERE id = 1");
  const options = ["--data", "source", "--source", url];
  const source = async () => (await read("/status")).source;

  const { problem, before } = await withNode(options, async () => {
    await reaches(disk, "the first start", source);
    compare(disk, "the members are stale", (await read("/views/members")).stale > 0);
    compare(disk, "ann reads an issue", await annReadsIssue());
    const types = asText(await read("/definitions?types=true")).match(/\b(integer|boolean)\b/g);
    compare(disk, "the columns' types", [...new Set(types)].sort());
    return { problem: (await source()).problem, before: await changes() };
  });
  const [, gap] = problem.match(/--source-accept-gap[ =](\w+\/\w+)/);
  await withNode([...options, "--source-accept-gap", gap], async () => {
    await until("the source is followed", async () => (await source()).phase === "following");
    store.sql(0, "INSERT INTO issues VALUES (9, 'app', 'After the move', 'high', '{new}', false)");
    await reaches(disk, "new events", async () => (await changes()).slice(before.length).sort());
    await reaches(disk, "rows", STEPS.rows);
    await reaches(disk, "ann reads an issue after the repair", annReadsIssue);
  });
});

async function visit(disk, { user, view, app }) {
  network.isOnline = false;
  const db = await Everview.open({ app, keep: { user, folder: at("kept") } });
  const query = { view, orderBy: "subject" };
  const state = async () => ({
    rows: await db.query(query),
    "rows after 3 events": await db.queryAt(3, query),
    storage: db.storage.status,
    pending: db.pending,
    rejected: sortedBy(db.rejected, ({ key }) => key),
    reloads: db.reloads,
  });
  try {
    await db.follow(network.url, { token: keyOf(user) });
    await reaches(disk, `${user} offline`, state);
    network.isOnline = true;
    await until(`${user} is live`, () => db.connection.status === "live");
    await reaches(disk, `${user} online`, state);
  } finally {
    await db.close();
  }
}

test("devices show the slices that they have stored, then send their commands", async () => {
  // The package is not installed in the folder of the disks.
  writeFileSync(at("desk.mjs"), readFileSync(at("desk.mjs"), "utf8").replace("everview/app", inPackage("app.js")));
  const { default: app } = await import(pathToFileURL(at("desk.mjs")).href);

  await withNode(["--data", "single", ...keys()], async () => {
    await visit("kept slices", { user: "ann", view: "drafts", app });
    await visit("kept slices", { user: "bob", view: "drafts" });
    compare("kept slices", "the node's rows", await rowsOf("drafts"));
  });
});

test("a device shows the long log that it has stored in blocks", () =>
  withNode(["--data", "long"], () => visit("kept long log", { user: "admin", view: "meters" })));
