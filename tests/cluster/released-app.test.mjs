// Opens what an application of an earlier release left on nodes and devices. No node gets `--app`, so its rules, slices
// and reactions have to come from the disk.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { chmodSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, beforeEach, test } from "node:test";
import { pathToFileURL } from "node:url";

import { known, parsed } from "./answers.mjs";
import { everview } from "./cluster.mjs";
import { freePort, Machine, until } from "./machine.mjs";
import { Postgres } from "./stores.mjs";

const { Everview } = await import(pathToFileURL(join(process.env.PACKAGE, "everview.node.js")).href);
const fixtures = join(import.meta.dirname, "../fixtures/released/19b6db7");
const expected = JSON.parse(readFileSync(join(fixtures, "expected.json"), "utf8"));

// The disks name this port: a reaction posts to it, and `keep` files its records under the address that it follows.
const PORT = 28_619;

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

const root = mkdtempSync(join(tmpdir(), "everview-released-"));
let folder;
let nodeUrl;
let posts;
let isOnline;

const at = (name) => join(folder, name);
const keyOf = (user) => readFileSync(at(`keys/${user}`), "utf8").trim();

/** Receives the posts of reactions, and is the network between devices and the node. */
const proxy = createServer(async (asked, answer) => {
  if (asked.url === "/hook") {
    posts.push({ headers: asked.headers, body: await text(asked) });
    return answer.end();
  }
  if (!isOnline) return answer.destroy();
  const passed = request(nodeUrl + asked.url, { method: asked.method, headers: asked.headers }, (from) => {
    answer.writeHead(from.statusCode, from.headers).flushHeaders();
    from.on("error", () => answer.destroy()).pipe(answer);
  });
  answer.on("close", () => passed.destroy());
  asked.pipe(passed.on("error", () => answer.destroy()));
});

before(() => until(`port ${PORT} is free`, () => once(proxy.listen(PORT, "127.0.0.1"), "listening"), 300_000));

beforeEach(() => {
  posts = [];
  folder = mkdtempSync(join(root, "disks-"));
  for (const path of [root, folder]) chmodSync(path, 0o711);
  execFileSync("tar", ["-xzf", join(fixtures, "disks.tar.gz"), "-C", folder]);
});

after(() => {
  proxy.close().closeAllConnections();
  rmSync(root, { recursive: true });
});

async function ask(user, path, { headers, ...options } = {}) {
  const all = { authorization: `Bearer ${keyOf(user)}`, "content-type": "application/json", ...headers };
  const answer = await fetch(nodeUrl + path, { ...options, headers: all });
  const body = await answer.text();
  return [answer.status, body && parsed(body)];
}

const read = async (path) => (await ask("admin", path))[1];

function send(user, type, stream, data, key) {
  const options = { method: "POST", body: JSON.stringify(data), headers: { "idempotency-key": key } };
  return ask(user, `/commands/${type}?stream=${stream}`, options);
}

async function withNode(options, use) {
  const address = `127.0.0.1:${await freePort()}`;
  const rights = ["--access", "access.toml", "--allow-webhook", `127.0.0.1:${PORT}`];
  const command = [process.env.EVERVIEW, "serve", "--listen", address, ...rights, ...options];
  const node = new Machine(command, /everview: http:/, { cwd: folder });
  nodeUrl = `http://${address}`;
  await node.start();
  try {
    await until("the node is ready", async () => (await fetch(`${nodeUrl}/readyz`)).ok);
    await use();
  } finally {
    await node.kill("SIGTERM");
  }
}

/** The other steps by their names in `expected.json`. Every further name is an address to read, maybe after a user. */
const STEPS = {
  // The waiting deadline is moved into the past, and the failed post is tried again. No finished work may come with them.
  async posts() {
    await send("ann", "Hold", "a-2", { until: "2001-01-01T00:00:00Z" }, "new-6");
    await ask("admin", "/reactions/retry", { method: "POST" });
    await until("the work is done", async () => (await read("/reactions")).reactions.every(({ work }) => !work.length));
    await until("the hold is released", async () => (await read("/views/holds")).rows.length === 0);
    const secret = Buffer.from((await read("/reactions/secret")).secret.replace("whsec_", ""), "base64");
    return posts.map(({ headers, body }) => {
      const id = headers["webhook-id"];
      const signature = createHmac("sha256", secret).update(`${id}.${headers["webhook-timestamp"]}.${body}`);
      return {
        id,
        body: JSON.parse(body),
        isSigned: headers["webhook-signature"].includes(signature.digest("base64")),
      };
    });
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

function compare(disk, name, found) {
  const wanted = expected[disk][name];
  assert.deepEqual({ [name]: known(found, wanted) }, { [name]: wanted });
  return true;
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
    return opens(`${disk} backup`, "--data", "restored", ...keys());
  });
}

for (const [disk, data] of Object.entries({ shared: "new", "shared with a copy": "member" })) {
  test(`the shared log has them on a ${data} node`, async (context) => {
    const store = new Postgres();
    await store.start(folder);
    context.after(() => store.end());
    const url = store.url([store.ports[0]]);
    store.run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", at("shared.sql"), url);
    if (data === "member") everview("verify", at(data), "--log-keys", at("shared.keys"));

    await opens(disk, "--data", data, "--name", "A", "--log", url, "--log-keys", "shared.keys");
  });
}

async function visit(user) {
  isOnline = false;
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
    await db.follow(`http://127.0.0.1:${PORT}`, { token: keyOf(user) });
    await until(`${user} has what was kept`, () => has(`${user} offline`));
    isOnline = true;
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
