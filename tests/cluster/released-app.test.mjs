// Opens what an application of an earlier release left on nodes and devices. No node gets `--app`, so its rules, slices
// and reactions have to come from the disk.

import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { everview } from "./cluster.mjs";
import { until } from "./machine.mjs";
import { isSignedBy, releasedDisks } from "./released-disks.mjs";

const { Everview } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.node.js")).href);
const disks = releasedDisks("19b6db7", 28_619);
const { expected, network, at, keyOf, ask, read, send, withNode, startPostgres, compare } = disks;

/** The commands by their names in `expected.json`: user, type, stream, data and idempotency key. */
const COMMANDS = {
  "a command again": ["ann", "Deposit", "a-1", { cents: 500 }, "deposit-1"],
  "a rejected command again": ["ann", "Withdraw", "a-1", { cents: 600 }, "too-much"],
  "an overdraft": ["ann", "Withdraw", "a-1", { cents: 9999 }, "new-1"],
  "a taken name": ["bob", "Open", "a-8", { team: "blue", name: "name-1" }, "new-2"],
  "invalid data": ["ann", "Deposit", "a-1", { cents: "many" }, "new-3"],
  "a removed member": ["bob", "Deposit", "a-1", { cents: 1 }, "new-4"],
  "a command for a-5": ["admin", "Withdraw", "a-5", { cents: 9999 }, "new-5"],
};

/** The other steps by their names in `expected.json`. Every further name is an address to read, maybe after a user. */
const STEPS = {
  // The waiting deadline is moved into the past, and the failed post is tried again. No finished work may come with them.
  async posts() {
    await send("ann", "Hold", "a-2", { until: "2001-01-01T00:00:00Z" }, "new-6");
    await ask("admin", "/reactions/retry", { method: "POST" });
    await disks.untilRetried("the work is done", async () =>
      (await read("/reactions")).reactions.every(({ work }) => !work.length),
    );
    await until("the hold is released", async () => (await read("/views/holds")).rows.length === 0);
    const { secret } = await read("/reactions/secret");
    return network.posts.map((post) => ({
      id: post.headers["webhook-id"],
      body: JSON.parse(post.body),
      isSigned: isSignedBy(secret, post),
    }));
  },
  "rows after the work": async () => (await read("/views/accounts")).rows,
  async "the first rules again"() {
    await ask("admin", "/definitions", { method: "PUT", body: JSON.stringify(await read("/definitions/versions/1")) });
    await until("they are in use", async () => (await read("/definitions/versions")).in_use === 3);
    return send("ann", "Withdraw", "a-1", { cents: 9999 }, "new-7");
  },
};

function answerTo(name) {
  if (name in STEPS) return STEPS[name]();
  if (name in COMMANDS) return send(...COMMANDS[name]);
  return name.startsWith("/") ? ask("admin", name) : ask(...name.split(": "));
}

function opens(disk, ...options) {
  return withNode(options, async () => {
    await until("the reactions have begun", async () => compare(disk, "/reactions", await answerTo("/reactions")));
    for (const name of Object.keys(expected[disk])) compare(disk, name, await answerTo(name));
  });
}

for (const disk of ["plain", "encrypted"]) {
  const keys = () => (disk === "plain" ? [] : ["--log-keys", at("log.keys")]);

  test(`the ${disk} data folder has its module, slices, work, boards and versions`, () =>
    opens(disk, "--data", disk, ...keys()));

  test(`the ${disk} backup has them after it is restored`, () => {
    everview("verify", at(`${disk}.backup`), ...keys());
    everview("restore", at(`${disk}.backup`), "--data", at("restored"));
    const held = disks.withHeldJobs(`${disk} backup`, "/reactions", ([, { reactions }]) => reactions);
    return opens(held, "--data", "restored", ...keys());
  });
}

for (const [disk, data] of Object.entries({ shared: "new", "shared with a copy": "member" })) {
  test(`the shared log has them on a ${data} node`, async (context) => {
    const { url } = await startPostgres(context, "shared.sql");
    if (data === "member") everview("verify", at(data), "--log-keys", at("shared.keys"));

    await opens(disk, "--data", data, "--name", "A", "--log", url, "--log-keys", "shared.keys");
  });
}

async function visit(user) {
  network.isOnline = false;
  const db = await Everview.open({ keep: { user, folder: at("kept") } });
  const has = async (name) =>
    compare("kept", name, {
      rows: await db.query({ view: "accounts", orderBy: "subject" }),
      storage: db.storage.status,
      pending: db.pending,
      rejected: db.rejected.toSorted((one, other) => one.key.localeCompare(other.key)),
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

test("devices show what they have kept, then send their commands and load nothing again", () =>
  withNode(["--data", "plain"], async () => {
    await visit("ann");
    await visit("clerk");
    compare("kept", "the node's rows", (await read("/views/accounts")).rows);
  }));
