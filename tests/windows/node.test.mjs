// The life of a node, with the command for Windows in EVERVIEW. WINE names the program that runs it elsewhere.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { after, test } from "node:test";

const MODULE = `export default {
  views: { sums: { key: "subject", on: { Added: { add: { n: "data.n" } } } } },
  deciders: [{ source: "/app", initial: () => 0, evolve: () => 0, decide: {
    Add: (_, { n }) => [{ type: "Added", data: { n } }],
  } }],
};`;

// A node warns of a variable with its prefix that is none of its options.
delete process.env.EVERVIEW_FULL;

const KEYS = ["--log-keys", "log.keys"];
const [program, ...prefix] = [process.env.WINE, resolve(process.env.EVERVIEW)].filter(Boolean);
const folder = mkdtempSync(join(tmpdir(), "everview-windows-"));
const running = new Set();

after(async () => {
  for (const node of running) await node.kill();
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

/** Runs a subcommand, and returns what it has printed. */
function everview(words, expectedStatus = 0) {
  const options = { cwd: folder, encoding: "utf8", timeout: 120_000 };
  const { status, stdout, stderr } = spawnSync(program, [...prefix, ...words], options);
  assert.equal(status, expectedStatus, `${words.join(" ")}: ${stderr}`);
  return stdout + stderr;
}

const serving = (data) => ["serve", "--data", data, ...KEYS, "--app", "app.js", "--listen", "127.0.0.1:0"];

async function serve(data) {
  const child = spawn(program, [...prefix, ...serving(data), "--log-format", "json"], { cwd: folder });
  const closed = once(child, "close");
  const node = {
    warnings: [],
    async kill() {
      running.delete(node);
      child.kill("SIGKILL");
      await closed;
    },
    add: (stream, n) => fetch(`${node.url}/commands/Add?stream=${stream}`, { method: "POST", body: `{"n":${n}}` }),
    async sums() {
      const { rows } = await (await fetch(`${node.url}/views/sums`)).json();
      const kept = rows.filter(({ subject }) => !subject.startsWith("$erased-"));
      return Object.fromEntries(kept.map(({ subject, n }) => [subject, n]));
    },
  };
  running.add(node);
  node.url = await new Promise((started, failed) => {
    createInterface({ input: child.stderr }).on("line", (text) => {
      const line = text.startsWith("{") ? JSON.parse(text) : {};
      if (line.message === "the node has started") started(`http://${line.address}`);
      if (["WARN", "ERROR"].includes(line.level)) node.warnings.push(line.message);
    });
    closed.then(([status]) => failed(new Error(`the node has ended with ${status}: ${node.warnings}`)));
  });
  return node;
}

test("a node writes, is killed, erases, and is restored", { timeout: 600_000 }, async () => {
  writeFileSync(join(folder, "app.js"), MODULE);
  everview(["log-key", "log.keys"]);
  const first = await serve("data");
  // More streams than the first block of secrets has slots.
  const expected = Object.fromEntries(Array.from({ length: 100 }, (_, n) => [`s-${n}`, n]));
  for (const [stream, n] of Object.entries(expected)) assert.ok((await first.add(stream, n)).ok);
  assert.match(everview(serving("data"), 1), /data is used by another Everview node/);
  assert.deepEqual(first.warnings, []);

  await first.kill();
  const second = await serve("data");
  assert.deepEqual(await second.sums(), expected);

  everview(["backup", "before.sqlite", "--data", "data"]);
  cpSync(join(folder, "log.keys.subjects"), join(folder, "before.subjects"));
  assert.match(everview(["erase", "s-7", "--node", second.url]), /erased 1 event/);
  delete expected["s-7"];
  assert.deepEqual(await second.sums(), expected);
  assert.equal((await second.add("s-7", 1)).status, 410);
  const [before, now] = ["before.subjects", "log.keys.subjects"].map((file) => readFileSync(join(folder, file)));
  assert.deepEqual(
    [before, now].map((secrets) => secrets.includes("this subject is erased")),
    [false, true],
  );

  // The running node owns the secrets, so a copy of its log cannot destroy them.
  everview(["restore", "before.sqlite", "--data", "copy", ...KEYS]);
  const copy = await serve("copy");
  assert.match(everview(["erase", "s-8", "--node", copy.url], 1), /belongs to the log in .*data\./);
  await copy.kill();

  assert.ok((await second.add("after-the-backup", 1)).ok);
  await second.kill();
  everview(["restore", "before.sqlite", "--data", "data", "--replace", ...KEYS]);
  const restored = await serve("data");
  assert.deepEqual(await restored.sums(), expected);
  assert.ok((await restored.add("s-1", 5)).ok);
  everview(["verify", "data", ...KEYS]);
  assert.deepEqual(restored.warnings, []);
});
