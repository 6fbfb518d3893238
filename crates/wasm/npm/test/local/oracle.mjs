// Lets two writers use one local log at random, and compares its records with what their callers were told.

import assert from "node:assert/strict";

import { Everview } from "./folder.mjs";
import { app, randomOf, rowsOf } from "./names.mjs";

export const SEEDS = process.env.EVERVIEW_FULL ? [1, 2, 3, 4, 5, 6] : [1];

const KINDS = ["take", "take", "take", "send", "add", "undo", "undo", "redo", "redo"];

/**
 * Returns the calls with their results. A writer has `start()`, `perform(call)`, which resolves to `unknown` if it is
 * killed meanwhile, and `kill()`.
 */
export async function runWriters(writers, { seed, lives, callsPerLife }) {
  const calls = [];
  const run = async (writer, index) => {
    const random = randomOf(2 * seed + index);
    const next = async () => {
      // The writers compete for the same few names at any time.
      const name = `name-${Math.floor(calls.length / 8) + random(2)}`;
      const call = { kind: KINDS[random(KINDS.length)], id: `call-${calls.length}`, name, isFull: random(12) === 0 };
      calls.push(call);
      call.result = await writer.perform(call);
      return call.result;
    };
    for (let life = 1; life <= lives; life++) {
      await writer.start();
      for (let count = 0; count < callsPerLife; count++) await next();
      if (life === lives) return;
      // The delay chooses the point of a write at which the writer dies.
      const killed = new Promise((resolve) => setTimeout(resolve, random(30))).then(() => writer.kill());
      while ((await next()) !== "unknown");
      await killed;
    }
  };
  await Promise.all(writers.map(run));
  return calls;
}

const parseLines = (text) =>
  text
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));

/** Returns the events that remain after all records, and checks the rules at each. */
function replay(records) {
  const done = [];
  let undone = [];
  for (const [{ kind }, ...events] of records) {
    if (kind === "undo") undone.push(done.pop() ?? assert.fail("nothing to undo"));
    else done.push(events);
    if (kind === "redo") assert.deepEqual(events, undone.pop());
    if (kind === "step") undone = [];
    const names = done.flat().flatMap(({ data }) => data.name ?? []);
    assert.equal(new Set(names).size, names.length, "a name is taken twice");
  }
  return done.flat();
}

/** Checks the decrypted records, and the export and rows of each writer. */
export async function checkLog(calls, texts, writerStates) {
  const records = texts.map(parseLines);
  const results = new Set(calls.map(({ result }) => result));
  assert.deepEqual([...results].sort(), ["command-rejected", "recorded", "storage-failed", "unchanged", "unknown"]);

  // A step is known by its stream. Undos and redos can only be counted.
  const labelOf = ({ kind, id }) => (kind === "undo" || kind === "redo" ? kind : id);
  const labels = records.map(([{ kind }, event]) => labelOf({ kind, id: event?.subject }));
  for (const label of new Set([...labels, ...calls.map(labelOf)])) {
    const count = (result) => calls.filter((call) => labelOf(call) === label && call.result === result).length;
    const extra = labels.filter((other) => other === label).length - count("recorded");
    assert.ok(0 <= extra && extra <= count("unknown"), `${label} has ${extra} more records than resolved calls`);
  }

  const events = replay(records);
  for (const { file, rows } of writerStates) {
    assert.deepEqual(parseLines(file), events);
    const copy = await Everview.open({ app, local: true });
    await copy.add(new Blob([file]));
    assert.deepEqual(await rowsOf(copy), rows);
    copy.close();
  }
}
