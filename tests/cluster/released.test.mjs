// Opens what a node of an earlier release left on its disks, and asks what a client asked then.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

import { known, parsed } from "./answers.mjs";
import { everview } from "./cluster.mjs";
import { freePort, Machine, until } from "./machine.mjs";
import { Postgres } from "./stores.mjs";

const fixtures = join(import.meta.dirname, "../fixtures/released/34c20cb");
const expected = JSON.parse(readFileSync(join(fixtures, "expected.json"), "utf8"));
// A corrected answer: the release told a repeated event the present version of its stream, and not its own.
for (const answers of Object.values(expected)) answers["an event again"][1].version = 2;

const folder = mkdtempSync(join(tmpdir(), "everview-released-"));
chmodSync(folder, 0o711);
execFileSync("tar", ["-xzf", join(fixtures, "disks.tar.gz"), "-C", folder]);
after(() => rmSync(folder, { recursive: true }));

const COMMAND = "a command again";

// As text, since an event is the same only if its data is written in the same way.
const item = (fields, cents) =>
  `{"specversion":"1.0","source":"/till","type":"ItemAdded",${fields},"data":{"quantity": 2, "price_cents": ${cents}}}`;

/** The writes by their names in `expected.json`. Every other name there is an address to read. */
const writes = {
  "an event again": ["/events", item('"id":"e-10","subject":"o-3","time":"2026-01-01T00:10:00Z"', 110)],
  "an old version": ["/streams/o-1/events", item('"id":"late"', 104), { "if-match": '"1"' }],
  [COMMAND]: ["/commands/PlaceOrder?stream=o-900", '{"customer":"c-1","region":"north"}', { "idempotency-key": "k-1" }],
};

/** Starts a node, and compares its answers with those of the release. */
async function compare(answers, options, key) {
  const address = `127.0.0.1:${await freePort()}`;
  const command = [process.env.EVERVIEW, "serve", "--listen", address, ...options];
  const node = new Machine(command, /everview: http:/, { cwd: folder });
  await node.start();
  try {
    await until("the node is ready", async () => (await fetch(`http://${address}/readyz`)).ok);
    for (const [name, wanted] of Object.entries(answers)) {
      const [path, body, more] = writes[name] ?? [name];
      const headers = { "content-type": "application/json", ...(key && { authorization: `Bearer ${key}` }), ...more };
      const answer = await fetch(`http://${address}${path}`, { method: body ? "POST" : "GET", headers, body });
      assert.deepEqual({ [name]: known([answer.status, parsed(await answer.text())], wanted) }, { [name]: wanted });
    }
  } finally {
    await node.kill("SIGTERM");
  }
}

async function opens({ [COMMAND]: command, ...others }, options, key) {
  await compare(others, options, key);
  // The example decides commands, but it also adds orders of its own.
  await compare({ [COMMAND]: command }, [...options, "--example", "0.01"], key);
}

test("a data folder gives the answers of its release", () => opens(expected.plain, ["--data", "plain"]));

test("an encrypted data folder does so with its keys, and its erased subject stays erased", () => {
  const options = ["--data", "encrypted", "--log-keys", "log.keys", "--access", "access.toml"];
  return opens(expected.encrypted, options, readFileSync(join(folder, "admin"), "utf8").trim());
});

test("a backup does so after it is restored", () => {
  everview("restore", join(folder, "plain.backup"), "--data", join(folder, "restored"));
  return opens(expected.backup, ["--data", "restored", "--views", "views.toml"]);
});

test("data folders and a backup do so after an import, also to new keys", async () => {
  const at = (name) => join(folder, name);
  const fresh = at("fresh");
  mkdirSync(fresh);
  execFileSync("tar", ["-xzf", join(fixtures, "disks.tar.gz"), "-C", fresh]);
  everview("import", at("fresh/plain"), "--data", at("of-plain"));
  everview("import", at("fresh/plain.backup"), "--data", at("of-backup"));
  everview("log-key", at("new.keys"), "--retire", at("fresh/log.keys"));
  const keys = ["--log-keys", at("new.keys")];
  everview("import", at("fresh/encrypted"), "--from-keys", at("fresh/log.keys"), "--data", at("of-encrypted"), ...keys);

  await opens(expected.plain, ["--data", "of-plain"]);
  await opens(expected.backup, ["--data", "of-backup", "--views", "views.toml"]);
  const options = ["--data", "of-encrypted", ...keys, "--access", "access.toml"];
  await opens(expected.encrypted, options, readFileSync(at("admin"), "utf8").trim());
});

test("a shared log does so on a new node", async (context) => {
  const store = new Postgres();
  await store.start(folder);
  context.after(() => store.end());
  const url = store.url([store.ports[0]]);
  store.run("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", join(folder, "shared.sql"), url);

  await opens(expected.shared, ["--data", "copy", "--log", url]);
});
