// Measures one task of a page in a fresh process. `cargo xtask bench --only calls` runs it:
//
//   node calls.mjs PACKAGE PROGRAM TASK EVENTS
//
// It prints the task's figures in milliseconds, and a digest of the rows that it has seen, as JSON.

import { createHash } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { Backend, eventTexts, type Item, type Live, pause, type Store, WORDS } from "./call-orders.js";
import { openEverview, openJavaScript } from "./call-programs.js";

const [STEPS, SEARCHES, LONG_STREAM] = [60, 8, 5_000];

const [folder, program, task, count] = process.argv.slice(2);
const scratch = mkdtempSync(join(tmpdir(), "everview-calls-"));
const seen = createHash("sha256");

// The garbage of making the events would count against the program that is measured next.
const eventsFile = new URL(`.calls-${count}.ndjson`, import.meta.url);
if (!existsSync(eventsFile)) writeFileSync(eventsFile, eventTexts(Number(count)).join("\n"));
const texts = readFileSync(eventsFile, "latin1").split("\n");
const backend = new Backend(texts);

async function open(source: Backend | undefined, keep?: object): Promise<Store> {
  if (program === "everview") return openEverview(folder, source, keep);
  if (program === "javascript") return openJavaScript(source);
  return (await import(new URL(".call-tanstack.mjs", import.meta.url).href)).open(source);
}

/** Resolves to the time at which a listener first finds that the rows of a query pass a test. */
function until(live: Live, test = (_: ReturnType<Live["rows"]>) => true): Promise<number> {
  return new Promise((resolve) => {
    const passes = () => live.isReady() && test(live.rows());
    if (passes()) return resolve(performance.now());
    const end = live.subscribe(() => {
      if (!passes()) return;
      resolve(performance.now());
      queueMicrotask(() => end());
    });
  });
}

function note(live: Live): void {
  seen.update(JSON.stringify(live.rows().map(({ subject, region, cents }) => [subject ?? region, cents])));
}

async function processorTime(work: () => Promise<unknown>): Promise<number> {
  const start = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 1_000;
}

/** Returns the median time from a change of the row at an index until a listener has it at the top. */
async function latency(top: Live, change: (subject: string, item: Item) => unknown, index = -1, steps = STEPS) {
  const times: number[] = [];
  for (let step = 0; step < steps; step += 1) {
    const { subject = "", cents = 0 } = top.rows().at(index) ?? {};
    const best = (top.rows()[0].cents ?? 0) + 1;
    const shown = until(top, (rows) => rows[0].cents === best);
    const start = performance.now();
    const done = change(subject, { sku: "tea", cents: best - cents });
    times.push((await shown) - start);
    await done;
    await pause(0);
  }
  note(top);
  const warm = times.slice(steps >> 2).sort((one, other) => one - other);
  return warm[warm.length >> 1];
}

async function visit() {
  const time = await processorTime(async () => {
    const store = await open(backend);
    const lives = [store.live({}), store.live("revenue")];
    await Promise.all([store.sync(), ...lives.map((live) => until(live))]);
    lives.forEach(note);
  });
  return { time };
}

async function loaded(source: Backend | undefined, keep?: object) {
  const store = await open(source, keep);
  await (source ? store.sync() : store.add(texts.map((text) => JSON.parse(text))));
  const top = store.live({});
  await until(top);
  // Everview builds the history of a load meanwhile.
  await pause(Number(count) / 200);
  return { store, top };
}

async function sends(source: Backend | undefined, keep?: object, index?: number) {
  const { store, top } = await loaded(source, keep);
  const first = await processorTime(() => latency(top, store.send, index, 1));
  return { first, time: await latency(top, store.send, index) };
}

const TASKS: Record<string, () => Promise<Record<string, number>>> = {
  visit,
  bytes() {
    if (program === "everview") backend.pull = async (after) => backend.bytesAfter(after);
    return visit();
  },
  send: () => sends(backend),
  keep: () => sends(backend, { user: "ann", folder: scratch }),
  local: () => sends(undefined),
  long() {
    const { subject } = JSON.parse(texts[0]);
    for (let at = 0; at < LONG_STREAM; at += 1) backend.write(subject, { sku: "tea", cents: 100 });
    return sends(undefined, undefined, 0);
  },
  async event() {
    const { top } = await loaded(backend);
    return { time: await latency(top, (subject, item) => backend.write(subject, item)) };
  },
  async search() {
    const { store } = await loaded(backend);
    const time = await processorTime(async () => {
      for (let step = 0; step < SEARCHES; step += 1) {
        const found = store.live({
          search: `${WORDS[step >> 2]} and ${WORDS[step >> 1]}`.slice(0, 2 + 3 * (step % 4)),
        });
        await until(found);
        note(found);
        found.close();
      }
    });
    return { time: time / SEARCHES };
  },
};

const figures = await TASKS[task]();
console.log(JSON.stringify({ ...figures, rows: seen.digest().readUInt32LE() }));
rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
// TanStack DB leaves timers behind.
process.exit(0);
