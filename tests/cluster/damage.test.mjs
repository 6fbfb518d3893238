// Each file of a data folder is damaged, cut, emptied and removed. The node then has all data, or says what is wrong.
// SEED chooses other places, and ROUNDS more of them.

import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { random } from "./faults.mjs";
import { Folder } from "./folder.mjs";
import { until } from "./machine.mjs";
import { Disk, JetStream } from "./stores.mjs";

const IS_FULL = Boolean(process.env.EVERVIEW_FULL);
const SEED = Number(process.env.SEED ?? 1);
const ROUNDS = Number(process.env.ROUNDS ?? (IS_FULL ? 10 : 1));
const TOLD = /damaged|has lost data|is a log of format/;

const HARMS = {
  removed: (file) => rmSync(file, { recursive: true }),
  emptied: (file) => truncateSync(file),
  cut: (file, next) => truncateSync(file, next(statSync(file).size)),
  flipped(file, next) {
    const bytes = readFileSync(file);
    // Most zeros are unused.
    const used = [...bytes.keys()].filter((at) => bytes[at] !== 0);
    bytes[used[next(used.length)]] ^= 1 << next(8);
    writeFileSync(file, bytes);
  },
};

/** Returns all that the node knows, with the stored answer to a command and a new one. */
async function observe(folder) {
  await until("the views are folded", async () => !/views are at/.test((await folder.node.ask("/readyz")).text));
  const found = await folder.read();
  for (const [name, key] of Object.entries({ repeated: "early", decided: crypto.randomUUID() })) {
    const { status, reason, text } = await folder.count(key);
    found[name] = { status, text: reason ?? text };
  }
  return found;
}

/** Starts the node on a harmed folder. Returns "whole", "told" or "refused", and fails at anything else. */
async function outcome(folder, expected) {
  const { node } = folder;
  const refusal = await node.start().catch((error) => error.message);
  if (refusal) {
    assert.match(refusal, TOLD);
    assert.match(refusal, /restore|remove this file|update Everview/i);
  } else {
    const found = await observe(folder);
    const readiness = await node.ask("/readyz");
    await node.kill();
    const wrong = Object.keys(expected).filter((name) => !isDeepStrictEqual(found[name], expected[name]));
    if (wrong.length === 0) return "whole";
    for (const name of wrong) {
      const isTold = TOLD.test(readiness.text) || (found[name].status >= 500 && TOLD.test(found[name].text));
      assert.ok(isTold, `${name}: ${found[name].text.slice(0, 300)}\n${readiness.text}\n${node.said}`);
    }
  }
  const { code, said } = await folder.run("verify", ...folder.keys);
  assert.equal(code, 1, said);
  return refusal ? "refused" : "told";
}

/** Ends the node, and tries each harm on each of its files. Returns the outcomes, by file and harm. */
async function harmEach(folder, { signal, files = /./, harms = Object.keys(HARMS) }) {
  const expected = await observe(folder);
  assert.match(expected.decided.text, /^it has \d+$/);
  assert.equal(JSON.parse(expected["/views/sums"].text).length, 3);
  await folder.node.kill(signal);
  const whole = `${folder.path}.whole`;
  cpSync(folder.path, whole, { recursive: true });
  const next = random(SEED);
  const outcomes = {};
  const names = readdirSync(whole, { recursive: true }).filter((name) => files.test(name));
  for (const name of names.sort()) {
    const about = statSync(join(whole, name));
    const more = Array.from({ length: ROUNDS - 1 }, () => ["cut", "flipped"]).flat();
    for (const harm of about.isFile() && about.size > 0 ? [...harms, ...more] : ["removed"]) {
      rmSync(folder.path, { recursive: true });
      cpSync(whole, folder.path, { recursive: true });
      HARMS[harm](join(folder.path, name), next);
      outcomes[`${name} ${harm}`] = await outcome(folder, expected).catch((cause) => {
        throw new Error(`${name} ${harm}, with SEED=${SEED}: ${cause.message}`, { cause });
      });
    }
  }
  return outcomes;
}

async function write(folder) {
  await folder.count("early");
  for (let group = 0; group < 5; group += 1) assert.equal((await folder.add(6)).status, 201);
  await folder.saveBoard();
}

describe("a harmed folder", { concurrency: 2 }, () => {
  for (const isEncrypted of [false, true]) {
    for (const signal of IS_FULL ? ["SIGTERM", "SIGKILL"] : [isEncrypted ? "SIGTERM" : "SIGKILL"]) {
      const how = `after ${signal}${isEncrypted ? ", encrypted" : ""}`;

      test(`has all data or a true message ${how}`, async (context) => {
        const folder = await Folder.start(context, new Disk(), { isEncrypted });
        await write(folder);
        // A restore puts the index into the file, where only a long log has it otherwise.
        await folder.node.kill();
        assert.equal((await folder.run("restore", join(folder.path, "log/log.sqlite"), "--replace")).code, 0);
        rmSync(join(folder.path, "log.1"), { recursive: true });
        await folder.node.start();
        await write(folder);

        const outcomes = await harmEach(folder, { signal });

        assert.equal(outcomes["log/log.sqlite-wal removed"], signal === "SIGKILL" ? "refused" : "whole");
        for (const harm of ["watermark removed", "views.toml cut"]) assert.equal(outcomes[harm], "whole", harm);
      });

      if (!isEncrypted && !IS_FULL) continue;
      test(`of a cluster's node has all data ${how}`, async (context) => {
        const folder = await Folder.start(context, new JetStream({ servers: 1 }), { isEncrypted });
        await write(folder);

        const outcomes = await harmEach(folder, { signal, files: IS_FULL ? /./ : /(sqlite|subjects)$/ });

        for (const harm of ["removed", "emptied", "cut"])
          assert.equal(outcomes[`copy/log/log.sqlite ${harm}`], "whole");
      });
    }

    if (isEncrypted && !IS_FULL) continue;
    test(`makes its snapshots and outline anew${isEncrypted ? ", encrypted" : ""}`, async (context) => {
      const folder = await Folder.start(context, new Disk(), { isEncrypted });
      await folder.add(20_000);

      const harms = IS_FULL ? undefined : ["flipped"];
      const outcomes = await harmEach(folder, { signal: "SIGTERM", files: /^views\.\w+\//, harms });

      assert.match(Object.keys(outcomes).join(), /outline.*snapshots/);
      assert.deepEqual(new Set(Object.values(outcomes)), new Set(["whole"]));
    });
  }

  test("is refused by every command, until its loss is accepted as the message says", async (context) => {
    const folder = await Folder.start(context, new Disk());
    await folder.add(3);
    const before = await folder.read();
    await folder.node.kill("SIGTERM");
    await folder.node.start();
    await folder.add(4);
    await folder.node.kill();
    rmSync(join(folder.path, "log/log.sqlite-wal"));

    for (const words of [
      ["verify"],
      ["backup", `${folder.path}.backup`],
      ["serve", "--check", "--listen=127.0.0.1:0"],
    ]) {
      const { code, said } = await folder.run(...words);
      assert.match(said, /expected 7 events, found 3/);
      assert.equal(code, 1);
    }
    await assert.rejects(folder.node.start(), /expected 7 events, found 3/);
    const [, left] = /name (\S+) as BACKUP/.exec(folder.node.said);
    assert.equal((await folder.run("restore", left, "--replace")).code, 0);

    await folder.node.start();
    assert.deepEqual(await folder.read(), before);
    assert.equal((await folder.add(1)).status, 201);
  });
});
