// The disks that an application of a release left behind, and nodes that are started on them.
//
// The disks name one port: reactions post to it, and `keep` files its records under the address that it follows. So a
// proxy at that port receives the posts, and is the network between devices and the node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { chmodSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, beforeEach } from "node:test";

import { known, parsed } from "./answers.mjs";
import { freePort, Machine, until } from "./machine.mjs";
import { Postgres } from "./stores.mjs";

/** Gives each test of a file a new copy of the disks. Every node gets `nodeOptions`. */
export function releasedDisks(release, port, nodeOptions = []) {
  const fixtures = join(import.meta.dirname, "../fixtures/released", release);
  const expected = JSON.parse(readFileSync(join(fixtures, "expected.json"), "utf8"));
  const root = mkdtempSync(join(tmpdir(), "everview-released-"));
  const network = { url: `http://127.0.0.1:${port}`, posts: [], isOnline: false };
  let folder;
  let nodeUrl;

  const at = (name) => join(folder, name);
  const keyOf = (user) => readFileSync(at(`keys/${user}`), "utf8").trim();

  const proxy = createServer(async (asked, answer) => {
    if (asked.url.startsWith("/hook")) {
      network.posts.push({ path: asked.url, headers: asked.headers, body: await text(asked) });
      return answer.writeHead(200, { "content-type": "application/json" }).end('{"receipt":"r-1"}');
    }
    if (!network.isOnline) return answer.destroy();
    const passed = request(nodeUrl + asked.url, { method: asked.method, headers: asked.headers }, (from) => {
      answer.writeHead(from.statusCode, from.headers).flushHeaders();
      from.on("error", () => answer.destroy()).pipe(answer);
    });
    answer.on("close", () => passed.destroy());
    asked.pipe(passed.on("error", () => answer.destroy()));
  });

  before(() => until(`port ${port} is free`, () => once(proxy.listen(port, "127.0.0.1"), "listening"), 300_000));

  beforeEach(() => {
    network.posts = [];
    folder = mkdtempSync(join(root, "disks-"));
    for (const path of [root, folder]) chmodSync(path, 0o711);
    execFileSync("tar", ["-xzf", join(fixtures, "disks.tar.gz"), "-C", folder]);
  });

  after(() => {
    proxy.close().closeAllConnections();
    rmSync(root, { recursive: true });
  });

  async function ask(user, path, { headers, ...options } = {}) {
    const login = user && { authorization: `Bearer ${keyOf(user)}` };
    const all = { ...login, "content-type": "application/json", ...headers };
    const answer = await fetch(nodeUrl + path, { ...options, headers: all });
    const body = await answer.text();
    return [answer.status, body && parsed(body)];
  }

  const read = async (path) => (await ask("admin", path))[1];

  function send(user, type, stream, data, key) {
    const options = { method: "POST", body: JSON.stringify(data), headers: { "idempotency-key": key } };
    return ask(user, `/commands/${type}?stream=${stream}`, options);
  }

  async function withNode(options, use, variables = {}) {
    const address = `127.0.0.1:${await freePort()}`;
    const rights = ["--access", "access.toml", "--allow-webhook", `127.0.0.1:${port}`];
    const command = [process.env.EVERVIEW, "serve", "--listen", address, ...rights, ...nodeOptions, ...options];
    const node = new Machine(command, /everview: http:/, { cwd: folder, env: { ...process.env, ...variables } });
    nodeUrl = `http://${address}`;
    await node.start();
    try {
      await until("the node is ready", async () => (await fetch(`${nodeUrl}/readyz`)).ok);
      return await use();
    } finally {
      await node.kill("SIGTERM");
    }
  }

  /** Starts a PostgreSQL for one test, and loads a file of SQL into it. */
  async function startPostgres(context, file, ...settings) {
    const store = new Postgres(...settings);
    await store.start(folder);
    context.after(() => store.end());
    const url = store.url([store.ports[0]]);
    store.run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", at(file), url);
    return { store, url };
  }

  function compare(disk, name, found) {
    const wanted = expected[disk][name];
    assert.deepEqual({ [name]: known(found, wanted) }, { [name]: wanted });
    return true;
  }

  /**
   * Returns the name of the answers of a disk after this version has restored it: the jobs of the reactions in its answer
   * `name` then wait for an operator, and are otherwise as they were stored.
   */
  function withHeldJobs(disk, name, reactionsOf) {
    const answers = structuredClone(expected[disk]);
    for (const reaction of reactionsOf(answers[name])) {
      for (const job of reaction.work.filter(({ state }) => state !== "failed")) {
        reaction[job.state] -= 1;
        reaction.failed += 1;
        Object.assign(job, { state: "failed", kind: "restored" });
        delete job.reason;
      }
    }
    expected[`${disk}, held`] = answers;
    return `${disk}, held`;
  }

  /** Waits for a result of jobs, and retries those that a restore holds or whose requests are older than their window. */
  function untilRetried(what, isDone, queries = [""]) {
    return until(what, async () => {
      for (const query of queries) {
        for (const kind of ["restored", "expired"])
          await ask("admin", `/reactions/retry?kind=${kind}${query}`, { method: "POST" });
      }
      return isDone();
    });
  }

  return {
    withHeldJobs,
    untilRetried,
    expected,
    network,
    at,
    keyOf,
    ask,
    read,
    send,
    withNode,
    startPostgres,
    compare,
  };
}

/** Returns true if a post has a signature by this secret. */
export function isSignedBy(secret, { headers, body }) {
  const key = Buffer.from(secret.replace("whsec_", ""), "base64");
  const signature = createHmac("sha256", key).update(
    `${headers["webhook-id"]}.${headers["webhook-timestamp"]}.${body}`,
  );
  return headers["webhook-signature"].includes(signature.digest("base64"));
}
