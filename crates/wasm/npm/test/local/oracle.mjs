// Lets tabs use one local log at random, and kills them, against a model that knows only the manual.
//
// In each round, all tabs make a few calls at once. The model then looks for an order of these calls that explains every
// result, all rows that a tab has shown, and the export at the end. That order has to keep the order of each tab.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";

import { randomOf } from "./names.mjs";
import { deathOf, RemoteTab, waitOf } from "./remote-tab.mjs";

const KINDS = [
  "take",
  "take",
  "take",
  "send",
  "send",
  "add",
  "import",
  "import",
  "import",
  "undo",
  "undo",
  "undo",
  "redo",
  "redo",
];

/** An array of this length reaches the engine in several parts. */
const LONG_EVENTS = 2_100;

const added = (subject, n, id) => ({ id, source: "/file", type: "Added", subject, data: { n } });

function callOf(random, id, round) {
  const call = { id, kind: KINDS[random(KINDS.length)], wait: waitOf(random) };
  // The tabs compete for the same few names and streams at any time.
  const topic = Math.floor(round / 3) + random(2);
  if (call.kind === "take") return { ...call, name: `name-${topic}`, events: [{ subject: id, name: `name-${topic}` }] };
  if (call.kind === "send") return { ...call, events: [added(id, 1), added(id, 2)] };
  if (call.kind === "add") {
    const length = random(12) === 0 ? LONG_EVENTS : 1;
    return { ...call, events: Array.from({ length }, () => ({ type: "Added", subject: id, data: { n: 5 } })) };
  }
  if (call.kind !== "import") return call;
  // These files come from devices that have the first event of a stream in common.
  const shared = [[10], [10, 100], [10, 1_000]][random(3)].map((n) => added(`file-${topic}`, n, `${topic}-${n}`));
  const events = random(4) === 0 ? shared : [added(id, 7, id), ...shared];
  const isBroken = random(5) === 0;
  return {
    ...call,
    events,
    isBroken,
    lines: [...events.map((event) => JSON.stringify(event)), ...(isBroken ? ["{"] : [])],
  };
}

/** Returns the result of a call, and the log after it. A log has the steps that are `done`, and those that are `undone`. */
function apply(log, { kind, name, events, isBroken }) {
  const { done, undone } = log;
  const same = (result) => ({ result, log });
  const next = (done, undone) => ({ result: "recorded", log: { done, undone } });
  if (kind === "undo") return done.length > 0 ? next(done.slice(0, -1), [...undone, done.at(-1)]) : same("unchanged");
  if (kind === "redo")
    return undone.length > 0 ? next([...done, undone.at(-1)], undone.slice(0, -1)) : same("unchanged");
  if (kind === "take" && done.some(([event]) => event.name === name)) return same("command-rejected");
  if (kind !== "import") return next([...done, events], []);
  if (isBroken) return same("event-invalid");
  const idsOf = (all) => all.filter(({ subject }) => subject === events.at(-1).subject).map(({ id }) => id);
  const [here, there] = [idsOf(done.flat()), idsOf(events)];
  if (here.some((id, at) => at < there.length && id !== there[at])) return same("streams-diverged");
  const fresh = events.filter(({ id }) => !here.includes(id));
  return fresh.length > 0 ? next([...done, fresh], []) : same("unchanged");
}

/** Returns the sum of each stream, as the view `streams` has it. */
export function sumsOf(events) {
  const sums = {};
  for (const { subject, data } of events) sums[subject] = (sums[subject] ?? 0) + (data?.n ?? 1);
  return sums;
}

const textOf = (events) => events.map(({ subject, data }) => `${subject}:${data?.n ?? 1}`).join(" ");
const keyOf = ({ done, undone }) =>
  JSON.stringify([done, undone].map((steps) => steps.map((step) => [textOf(step.slice(0, 3)), step.length])));

/** Returns the ways in which a tab's next call may have gone. After one that a kill has cut off, none has an effect. */
function* optionsOf(log, call, { isFull, isCut }) {
  const { result, log: after } = apply(log, call);
  const hasFailed = call.result === "storage-failed";
  if (hasFailed && !isFull) return;
  const mayApply = call.result === undefined || call.isOutcomeUnknown || call.result === result;
  if (mayApply && !(isCut && after !== log)) yield { log: after, isCut };
  if (hasFailed || call.result === undefined) yield { log, isCut: isCut || !isFull };
}

/** Returns the logs that a round may have left, if it began with one of `logs`. */
function explain(logs, turns, exportedText) {
  const visited = new Set();
  const found = new Map();
  const visit = (log, before) => {
    const sums = sumsOf(log.done.flat());
    const places = before.map(({ seen, ...place }, tab) => {
      const unseen = turns[tab].shown.findIndex((rows, at) => at >= seen && !isDeepStrictEqual(rows, sums));
      return { ...place, seen: unseen < 0 ? turns[tab].shown.length : unseen };
    });
    const key = keyOf(log) + JSON.stringify(places);
    if (visited.has(key)) return;
    visited.add(key);
    const isOver = places.every(
      ({ made, seen }, tab) => made === turns[tab].calls.length && seen === turns[tab].shown.length,
    );
    if (isOver && textOf(log.done.flat()) === exportedText) found.set(keyOf(log), log);
    for (const [tab, place] of places.entries()) {
      const { calls, isFull } = turns[tab];
      if (place.made === calls.length) continue;
      for (const option of optionsOf(log, calls[place.made], { isFull, isCut: place.isCut }))
        visit(option.log, places.with(tab, { ...place, made: place.made + 1, isCut: option.isCut }));
    }
  };
  for (const log of logs)
    visit(
      log,
      turns.map(() => ({ made: 0, isCut: false, seen: 0 })),
    );
  return [...found.values()];
}

/** Tells a round that nothing explains. Rows are given by their difference from those before it. */
function describe(log, turns, after) {
  const before = sumsOf(log.done.flat());
  const change = (rows) =>
    Object.keys({ ...before, ...rows }).flatMap((stream) =>
      rows[stream] === before[stream] ? [] : `${stream}=${rows[stream] ?? 0}`,
    );
  const stepsOf = (steps) => steps.slice(-6).map((step) => `[${textOf(step.slice(0, 3))}]`);
  const lines = turns.flatMap(({ calls, shown, ...faults }, tab) => [
    `tab ${tab} ${JSON.stringify(faults)} has shown ${shown.map((rows) => `[${change(rows)}]`).join(" ")}`,
    ...calls.map(
      ({ kind, id, name, events = [], isBroken, wait, result, message }) =>
        `  ${id} ${kind} ${name ?? textOf(events.slice(0, 3))}${isBroken ? " {" : ""}, after ${wait}: ${result} ${message ?? ""}`,
    ),
  ]);
  const start = `done …${stepsOf(log.done).join(" ")}, undone ${stepsOf(log.undone).join(" ")}`;
  return [start, ...lines, `exported [${change(sumsOf(after))}], ending in ${textOf(after.slice(-8))}`].join("\n");
}

const parseLines = (text) =>
  text
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));

/** Runs a tab for each function in `launchers`, and kills one in every `killEvery` rounds. Returns the last export. */
export async function runLocalTabs(context, launchers, { seed, rounds, killEvery }) {
  const random = randomOf(seed);
  const tabs = launchers.map((launch) => new RemoteTab(launch));
  const results = {};
  let logs = [{ done: [], undone: [] }];
  let file;
  try {
    await Promise.all(tabs.map((tab) => tab.opened()));
    for (let round = 1; round <= rounds; round++) {
      const victim = round % killEvery === 0 ? random(tabs.length) : undefined;
      const turns = tabs.map((_, tab) => {
        const calls = Array.from({ length: 1 + random(5) }, (_, at) => callOf(random, `${round}.${tab}.${at}`, round));
        return { calls, isFull: random(10) === 0, ...(tab === victim && deathOf(random, calls.length + 1)) };
      });
      for (const tab of tabs) tab.shown = tab.shown.slice(-1);
      await Promise.all(tabs.map((tab, at) => tab.run(turns[at].calls, turns[at])));
      for (const [at, { shown }] of tabs.entries()) turns[at].shown = shown;
      if (victim !== undefined) tabs[victim] = new RemoteTab(launchers[victim]);
      await tabs[victim]?.opened();

      const states = await Promise.all(tabs.map((tab) => tab.state()));
      [{ file }] = states;
      const events = parseLines(file);
      const [before] = logs;
      logs = explain(logs, turns, textOf(events));
      if (logs.length === 0)
        assert.fail(`no order explains round ${round} of seed ${seed}\n${describe(before, turns, events)}`);
      const modelled = logs[0].done.flat();
      const owners = Object.fromEntries(modelled.flatMap(({ name, subject }) => (name ? [[name, subject]] : [])));
      const rows = sumsOf(modelled);
      for (const [at, state] of states.entries()) {
        assert.deepEqual(
          [state.rows, state.owners, state.file],
          [rows, owners, file],
          `tab ${at} differs after round ${round}`,
        );
        await tabs[at].shows(`the rows of round ${round}`, (shown) => isDeepStrictEqual(shown, rows));
      }
      for (const { result = "killed" } of turns.flatMap(({ calls }) => calls))
        results[result] = (results[result] ?? 0) + 1;
    }
  } finally {
    await Promise.allSettled(tabs.map((tab) => tab.kill()));
  }
  context.diagnostic(`seed ${seed}: ${JSON.stringify(results)}`);
  return file;
}

/** Checks that the decrypted records, read as docs/internals/formats.md describes them, give an export. */
export function checkRecords(texts, file) {
  const done = [];
  let undone = [];
  for (const [{ kind }, ...events] of texts.map(parseLines)) {
    if (kind === "undo") undone.push(done.pop() ?? assert.fail("nothing to undo"));
    else done.push(events);
    if (kind === "redo") assert.deepEqual(events, undone.pop());
    if (kind === "step") undone = [];
  }
  assert.deepEqual(done.flat(), parseLines(file));
}
