// One local log, written in turns by a Rust program and by the npm package. The oracle is a list of steps.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { until } from "./machine.mjs";
import { startRust } from "./rust.mjs";
import { Dice } from "./together/dice.mjs";

const { Everview } = await import(`${process.env.PACKAGE}/everview.js`);

const decider = {
  source: "/",
  initial: () => null,
  evolve: () => null,
  decide: { Split: (_, { shares }) => [{ type: "Divided", data: { by: shares[0] } }] },
};

async function inNode(folder) {
  const db = await Everview.open({ deciders: [decider], local: true, keep: { user: "default", folder } });
  return {
    split: (by) => db.send("Split", "a", { shares: [by] }),
    undo: () => db.undo(),
    redo: () => db.redo(),
    export: async () => new Response(await db.export()).text(),
    import: async (lines) => (await db.add(new Blob([lines]))).accepted,
    close: async () => db.close(),
  };
}

async function inRust(folder) {
  const program = await startRust("local", folder);
  const post = async (path, body = "") => {
    const response = await fetch(`${program.url}/${path}`, {
      method: "POST",
      body,
      headers: { "content-type": "application/json" },
    });
    assert.ok(response.ok, await response.clone().text());
    return response.text();
  };
  return {
    split: async (by) => assert.equal(await post("split/a", JSON.stringify({ shares: [by] })), "accepted"),
    undo: async () => JSON.parse(await post("undo")),
    redo: async () => JSON.parse(await post("redo")),
    export: () => post("export"),
    import: async (lines) => Number(await post("import", lines)),
    close: () => program.kill(),
  };
}

const numbersIn = (lines) =>
  lines
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line).data.by);

test("Rust and the npm package share a log, its undo and its cache, and read each other's exports", async (context) => {
  const root = mkdtempSync(join(tmpdir(), "everview-local-"));
  const hosts = [inRust, inNode];
  const tabs = await Promise.all(hosts.map((open) => open(join(root, "shared"))));
  context.after(async () => {
    await Promise.all(tabs.map((tab) => tab.close()));
    rmSync(root, { recursive: true, force: true, maxRetries: 5 });
  });
  const dice = new Dice("local");
  const [done, undone] = [[], []];
  for (let step = 1; step <= 600; step += 1) {
    const at = dice.below(2);
    const action = dice.below(100);
    if (action < 65) {
      await tabs[at].split(step);
      done.push(step);
      undone.length = 0;
    } else if (action < 99) {
      const [name, from, to] = action < 85 ? ["undo", done, undone] : ["redo", undone, done];
      assert.equal(await tabs[at][name](), from.length > 0, `${name} at step ${step}`);
      to.push(...from.splice(-1));
    } else {
      await tabs[at].close();
      tabs[at] = await hosts[at](join(root, "shared"));
      assert.deepEqual(numbersIn(await tabs[at].export()), done, `after a start at step ${step}`);
    }
  }

  await Promise.all(tabs.flatMap((tab) => Array.from({ length: 20 }, () => tab.split(1_000))));
  done.push(...Array(40).fill(1_000));
  const exports = () => Promise.all(tabs.map((tab) => tab.export()));
  await until("both have all events", async () => new Set(await exports()).size === 1);
  const [lines] = await exports();
  assert.deepEqual(numbersIn(lines), done);
  for (const open of hosts) {
    const copy = await open(join(root, open.name));
    tabs.push(copy);
    assert.deepEqual(
      [await copy.import(lines), await copy.import(lines), await copy.export()],
      [done.length, 0, lines],
    );
  }
});
