// Opens what commit c269da46 left on nodes and devices: transfers between streams, paused reactions, a watermark and the
// state of a source. No node gets `--app`, so its rules, slices and reactions have to come from the disk.

import assert from "node:assert/strict";
import { copyFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { isSignedBy, releasedDisks } from "./released-disks.mjs";

const inPackage = (file) => pathToFileURL(join(process.env.PACKAGE, file)).href;
const { Everview } = await import(inPackage("everview.node.js"));
const disks = releasedDisks("c269da46", 28_269, ["--reaction-secrets", "secrets.toml"]);
const { expected, network, at, keyOf, ask, read, send, withNode, startPostgres, compare } = disks;

const full = { skip: !process.env.EVERVIEW_FULL && "only with --full" };

const keys = () => ["--log-keys", at("log.keys")];
const rowsOf = async (view) => (await read(`/views/${view}`)).rows;
const statusOf = async (response) => (await response)[0];
const eventsOf = (stream, user = "admin") => ask(user, `/streams/${stream}/events`);
const wholeLog = async () => JSON.stringify(await read("/events?after=0"));
const sortedBy = (list, text) => list.toSorted((one, other) => text(one).localeCompare(text(other)));
const accessOf = (user) => Promise.all(["a-1", "a-2", "rates"].map((stream) => statusOf(eventsOf(stream, user))));

/** Returns the types and streams of all events but the node's own. */
async function history() {
  const events = (await read("/events?after=0")).map((line) => line.event ?? line);
  return events.filter(({ subject }) => !subject.startsWith("$")).map(({ type, subject }) => `${type} ${subject}`);
}

async function tables() {
  return { issues: await rowsOf("issues"), projects: await rowsOf("projects"), orders: await rowsOf("orders") };
}

/** Returns the posts so far, each with the secret that has signed it. */
async function signedPosts() {
  const secrets = {
    node: (await read("/reactions/secret")).secret,
    own: readFileSync(at("secrets.toml"), "utf8").match(/whsec_[^"]+/)[0],
  };
  return network.posts.map((post) => ({
    path: post.path,
    id: post.headers["webhook-id"],
    body: post.body,
    signer: Object.keys(secrets).find((name) => isSignedBy(secrets[name], post)),
    authorization: post.headers.authorization,
  }));
}

/** Lets the paused, failed and skipped work be done, as an operator would. */
async function resumeWork() {
  const actions = [
    "resume?reaction=parcel",
    "resume?reaction=bell",
    "retry?reaction=letter",
    "retry?reaction=welcome&skipped=true",
    "resume?reaction=charge",
  ];
  for (const action of actions) await ask("admin", `/reactions/${action}`, { method: "POST" });
  // The deadline of `expire` is centuries away.
  const isDone = ({ name, work }) => name === "expire" || work.length === 0;
  await disks.untilRetried("the posts have come", () => network.posts.length >= 9);
  await until("the work is done", async () => (await read("/reactions")).reactions.every(isDone));
  await until("the bill is settled", async () => (await rowsOf("bills")).length === 0);
}

const isLetter = ({ path }) => path === "/hook/letter";

/** The steps by their names in `expected.json`, which also has their order. */
const STEPS = {
  members: async () => sortedBy((await read("/status")).nodes, ({ node }) => node),
  "the view accounts": () => rowsOf("accounts"),
  "the view totals": () => rowsOf("totals"),
  "the view members": () => rowsOf("members"),
  "the view guests": () => rowsOf("guests"),
  "the events of a-1": () => eventsOf("a-1"),
  "the events of a-2": () => eventsOf("a-2"),
  "the end of each transfer": async () => (await eventsOf("a-2"))[1].map((it) => [it.type, it.everviewmore === true]),
  "erased streams in the log": async () => new Set((await wholeLog()).match(/\$erased-\d+/g)).size,
  "erased data in the log": async () => (await wholeLog()).match(/forget-me-\d/g) ?? [],
  "ann reads a-1, a-2 and the rates": () => accessOf("ann"),
  "bob reads a-1, a-2 and the rates": () => accessOf("bob"),
  "the boards": () => read("/boards"),
  async "the tiles"() {
    const [{ tiles }] = (await read("/boards")).boards;
    const range = { period: "year", clock_ms: Date.UTC(2026, 11, 31, 12) };
    return ask("admin", "/boards/tiles", { method: "POST", body: JSON.stringify({ read: { range, tiles } }) });
  },
  "the versions": () => read("/definitions/versions"),
  "the commands": () => read("/commands"),
  "the signing key": () => read("/reactions/secret"),
  "the reactions": () => read("/reactions"),
  "posts before an operator acts": () => network.posts,
  "a transfer again": () => send("ann", "Transfer", "a-1", { to: "a-2", cents: 150 }, "transfer-1"),
  "a first-version command again": () => send("ann", "Deposit", "a-1", { euros: 5 }, "deposit-1"),
  "an overdraft": () => send("ann", "Transfer", "a-1", { to: "a-2", cents: 99_999 }, "new-1"),
  "an unknown field": () => send("ann", "Deposit.v2", "a-1", { cents: 1, euros: 1 }, "new-2"),
  "a command for the erased a-7": () => statusOf(send("admin", "Deposit.v2", "a-7", { cents: 1 }, "new-a-7")),
  "a command for the erased a-8": () => statusOf(send("admin", "Deposit.v2", "a-8", { cents: 1 }, "new-a-8")),
  "a command for the erased a-9": () => statusOf(send("admin", "Deposit.v2", "a-9", { cents: 1 }, "new-a-9")),
  "a new transfer": () => statusOf(send("ann", "Transfer", "a-1", { to: "a-2", cents: 7 }, "new-3")),
  "a new first-version command": () => statusOf(send("ann", "Deposit", "a-1", { euros: 1 }, "new-4")),
  async "letters, as they came"() {
    await resumeWork();
    return (await signedPosts()).filter(isLetter);
  },
  // Only the letters of one stream have an order.
  async "other posts"() {
    const others = (await signedPosts()).filter((post) => !isLetter(post));
    return sortedBy(others, ({ path, body }) => path + body);
  },
  "rows after the work": () => rowsOf("accounts"),
  rows: tables,
  events: history,
  "rows after the first copy": () => rowsOf("issues?at=5"),
};

/** The steps whose results a node has only some time after it is ready. */
const AWAITED = ["members", "the reactions"];

function opens(disk, ...options) {
  return withNode(options, async () => {
    for (const name of Object.keys(expected[disk])) {
      const holds = async () => compare(disk, name, await STEPS[name]());
      await (AWAITED.includes(name) ? until(`${name} are as they were`, holds) : holds());
    }
  });
}

test("the data folder has its transfers, erasures, boards and paused work", () =>
  opens("single", "--data", "single", ...keys()));

test("the backup has them after it is restored", () => {
  everview("restore", at("single.backup"), "--data", at("restored"), ...keys());
  const held = disks.withHeldJobs(expected.backup, "the reactions", ({ reactions }) => reactions);
  return opens(held, "--data", "restored", ...keys());
});

test("secrets from before an erasure bring no erased data back", () => {
  copyFileSync(at("older.subjects"), at("log.keys.subjects"));
  everview("restore", at("single.backup"), "--data", at("restored"), ...keys());
  return opens("backup with older secrets", "--data", "restored", ...keys());
});

test("the watermark tells that the log has lost its end", () => {
  const [, [wanted, found]] = expected.watermark["a log without its end"];
  rmSync(at("single/log/log.sqlite-wal"));

  const verify = () => everview("verify", at("single"), ...keys());
  assert.throws(verify, new RegExp(`expected ${wanted} events, found ${found}`));
});

test("the whole log reaches its watermark", () => {
  assert.doesNotThrow(() => everview("verify", at("single"), ...keys()));
});

test("the shared log has them too, and its members", full, async (context) => {
  const { url } = await startPostgres(context, "shared.sql");

  await opens("shared log", "--data", "member", "--name", "A", "--log", url, "--log-keys", "shared.keys");
});

test("the log of a source has its tables without the database", () =>
  opens("source without its database", "--data", "source"));

test("the state of a source tells another database from the one that was read", full, async (context) => {
  const disk = "source with another database";
  const { store, url } = await startPostgres(context, "source.sql", "wal_level=logical");
  store.sql(0, "UPDATE issues SET points = 21 WHERE id = 2");
  const options = ["--data", "source", "--source", url];
  const source = async () => (await read("/status")).source;

  const { problem, before } = await withNode(options, async () => {
    await until("the source has stopped", async () => compare(disk, "the first start", await source()));
    return { problem: (await source()).problem, before: await history() };
  });
  const [, gap] = problem.match(/--source-accept-gap[ =](\w+\/\w+)/);
  await withNode([...options, "--source-accept-gap", gap], async () => {
    await until("the source is followed", async () => (await source()).phase === "following");
    store.sql(0, "INSERT INTO issues VALUES (9, 'app', 'After the move', 1, NULL)");
    await until("the row has come", async () => compare(disk, "new events", (await history()).slice(before.length)));
    compare(disk, "rows", await tables());
  });
});

async function visit(user, app) {
  network.isOnline = false;
  const db = await Everview.open({ app, keep: { user, folder: at("kept") } });
  const has = async (name) =>
    compare("kept", name, {
      rows: await db.query({ view: "accounts", orderBy: "subject" }),
      storage: db.storage.status,
      pending: db.pending,
      rejected: sortedBy(db.rejected, ({ key }) => key),
      reloads: db.reloads,
    });
  try {
    await db.follow(network.url, { token: keyOf(user) });
    await until(`${user} has what was kept`, () => has(`${user} offline`));
    network.isOnline = true;
    await until(`${user} has caught up`, () => db.connection.status === "live" && has(`${user} online`));
  } finally {
    await db.close();
  }
}

test("devices show what they have kept, then send the commands of both versions", async () => {
  // The package is not installed in the folder of the disks.
  const source = readFileSync(at("bank-2.mjs"), "utf8").replace("everview/app", inPackage("app.js"));
  writeFileSync(at("bank.mjs"), source);
  const { default: app } = await import(pathToFileURL(at("bank.mjs")).href);

  await withNode(["--data", "single", ...keys()], async () => {
    await visit("ann", app);
    await visit("bob", app);
    compare("kept", "the node's rows", await rowsOf("accounts"));
  });
});
