// Lets tabs send commands to a faulty backend, withdraw some, and be killed. The backend is the model: it decides each
// key once, in plain code, and all that the tabs were told and have shown is compared with its log.
//
// Its `shape` says how the tabs read it: all its `events`, a `state` and a trimmed feed with two partitions, or `tables`.

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

import { randomOf } from "../local/names.mjs";
import { sumsOf } from "../local/oracle.mjs";
import { deathOf, PATIENCE_MS, RemoteTab, waitOf } from "../local/remote-tab.mjs";

/** The sum of a stream that has the events of its command once. */
const SUMS = { take: 1, send: 3 };

class FaultyBackend {
  log = [];
  /** Each key's command with its outcome, in the order of the decisions. */
  decisions = new Map();
  tabs = new Set();
  hasFaults = true;
  #random;
  #late = [];
  #adoptions = new Map();
  /** The number of events that the feed has lost. */
  #trimmed = 0;

  constructor(random, shape) {
    this.#random = random;
    this.shape = shape;
  }

  get owners() {
    return Object.fromEntries(this.log.flatMap(({ subject, data }) => (data.name ? [[data.name, subject]] : [])));
  }

  async serve(method, argument) {
    const pull = this.shape === "state" ? this.#pullPartitions : this.#pull;
    const run = () => ({ pull, push: this.#push, start: this.#start, list: this.#list })[method].call(this, argument);
    const fault = this.hasFaults ? this.#random(30) : undefined;
    if (fault === 0) throw new Error("the request was lost");
    if (fault === 1) return "<!doctype html><title>Bad gateway</title>";
    if (fault === 2) {
      // The request arrives after the client has given it up.
      this.#late.push(pause(this.#random(400)).then(run));
      throw new Error("the gateway has timed out");
    }
    if (fault === 3 || fault === 4) await pause(this.#random(80));
    if (fault === 5) this.#append(`other-${this.log.length}`, "Added", { n: 9 });
    if (fault === 9 || fault === 10) this.#trimmed = this.log.length - (fault - 9) * this.#random(4);
    const result = run();
    if (fault === 6) throw new Error("the response was lost");
    if (fault === 7 || fault === 8) await pause(this.#random(80));
    return result;
  }

  async mend() {
    this.hasFaults = false;
    await Promise.all(this.#late);
  }

  #pull(after = 0) {
    const events = this.log.slice(after, after + 2 + this.#random(12));
    return { events, hasMore: after + events.length < this.log.length };
  }

  /** The events of one command are in one partition. */
  get #partitions() {
    const partitionOf = ({ subject }) => subject.charCodeAt(subject.length - 1) % 2;
    return [0, 1].map((number) => this.log.filter((event) => partitionOf(event) === number));
  }

  #pullPartitions(after) {
    const counts = after.split(",").map(Number);
    const rests = this.#partitions.map((partition, at) => partition.slice(counts[at]));
    if (rests.flat().some(({ cursor }) => cursor <= this.#trimmed)) return { expired: true };
    const pages = rests.map((rest) => rest.slice(0, 1 + this.#random(6)));
    const cursor = pages.map((page, at) => counts[at] + page.length).join();
    const events = pages.flat().map(({ cursor: _, ...event }) => event);
    return { events, cursor, hasMore: events.length < rests.flat().length };
  }

  #rowsOf(view, events) {
    if (view === "names") return Object.entries(this.owners).map(([name, owner]) => ({ name, owner, times: 1 }));
    const sums = sumsOf(this.log.filter(({ type }) => view === "streams" || type === "Added"));
    const changed = new Set(events.map(({ subject }) => subject));
    return Object.entries(sums).flatMap(([subject, n]) => (changed.has(subject) ? [{ subject, n }] : []));
  }

  #start() {
    const rows = ["names", "sums", "streams"].map((view) => [view, this.#rowsOf(view, this.log)]);
    return { cursor: this.#partitions.map(({ length }) => length).join(), rows: Object.fromEntries(rows) };
  }

  /** One table is read by its changes, and the others whole. */
  #list({ view, cursor = 0 }) {
    if (view !== "streams") return this.#rowsOf(view, this.log);
    const { events, hasMore } = this.#pull(cursor);
    return { rows: this.#rowsOf(view, events), cursor: cursor + events.length, hasMore };
  }

  /** It rejects some parts, and appends the others without looking for their ids. */
  #adopt({ data, key }) {
    if (!this.#adoptions.has(key)) {
      this.#adoptions.set(key, this.hasFaults && this.#random(4) === 0 ? "not now" : undefined);
      if (!this.#adoptions.get(key))
        for (const {
          id,
          subject,
          type,
          data: { n },
        } of data.events)
          this.#append(subject, type, { n }, key, id);
    }
    return { rejected: this.#adoptions.get(key) };
  }

  #push(command) {
    const { type, stream, data, key } = command;
    if (type === "everview.Adopt") return this.#adopt(command);
    if (!this.decisions.has(key)) {
      const rejected = type === "Take" && data.name in this.owners ? "taken" : undefined;
      this.decisions.set(key, { stream, rejected, attempts: [], time: performance.now() });
      if (type === "Add") for (const n of data.all) this.#append(stream, "Added", { n }, key);
      else if (!rejected) this.#append(stream, "Taken", data, key);
    }
    const { attempts, rejected } = this.decisions.get(key);
    attempts.push(command);
    return { rejected };
  }

  #append(subject, type, data, commandKey, id = `event-${this.log.length}`) {
    this.log.push({ id, cursor: this.log.length + 1, type, subject, data, commandKey });
    for (const tab of this.tabs) if (this.#random(5) > 0) tab.link.post({ kind: "changed" });
  }
}

/** Runs the lives of one tab. The last one goes on. */
async function runLives(backend, launch, { name, random, count }) {
  const lives = [];
  for (let number = 0; number <= count; number++) {
    // A tab may start during an outage, with only what it has stored.
    let failures = number > 0 ? 3 * random(2) : 0;
    const serve = (...request) => (failures-- > 0 ? Promise.reject(new Error("offline")) : backend.serve(...request));
    const tab = new RemoteTab(launch, serve);
    const life = { tab, calls: [] };
    backend.tabs.add(tab);
    lives.push(life);
    await tab.opened();
    life.firstRows = (await tab.state()).rows;
    if (number === count) break;
    for (const isLast of [false, true]) {
      const calls = Array.from({ length: 3 + random(6) }, (_, at) => {
        const id = `${name}.${number}.${life.calls.length + at}`;
        const kind = ["take", "take", "send", "send", "send", at > 0 ? "withdraw" : "send"][random(6)];
        const target = `${name}.${number}.${life.calls.length + at - 1}`;
        // Rows have no keys of commands, so only an expected row cannot show twice.
        const expect = backend.shape === "events" ? undefined : { table: "streams", set: { n: SUMS[kind] } };
        return { id, kind, expect, wait: waitOf(random), name: `name-${2 * number + random(3)}`, target };
      });
      for (const [at, call] of calls.entries()) call.isTarget = calls[at + 1]?.kind === "withdraw";
      life.calls.push(...calls);
      await tab.run(calls, isLast ? deathOf(random, 2 * calls.length) : {});
    }
    life.diedAt = performance.now();
  }
  return lives;
}

/** Checks what one tab was told and has shown in all its lives. `listed` has the streams of its last `db.rejected`. */
function checkLives(lives, backend, listed) {
  const decisions = [...backend.decisions.values()];
  const places = [];
  for (const [number, { tab, calls, diedAt }] of lives.entries()) {
    let missing;
    for (const { id, kind, result, message, isQueued, isTarget } of calls.filter(({ kind }) => kind !== "withdraw")) {
      const [decision, ...others] = decisions.filter(({ stream }) => stream === id);
      assert.deepEqual(others, [], `${id} was pushed with several keys`);
      for (const attempt of decision?.attempts ?? []) {
        assert.deepEqual(attempt, decision.attempts[0], `the attempts of ${id} differ`);
        if (kind === "send") assert.deepEqual(attempt.data, { all: [1, 2] }, `${id} has lost its data`);
      }
      if (result === "aborted" && isTarget) assert.equal(message, "the command was withdrawn");
      else if (result)
        assert.equal(result, decision && (decision.rejected ? "command-rejected" : "recorded"), `${id}: ${message}`);
      const sums = tab.shown.map((rows) => rows[id]);
      assert.ok(
        sums.every((sum) => sum === undefined || sum === SUMS[kind]),
        `${id} has shown the sums ${sums}`,
      );
      if (isTarget) continue;

      const firstShown = sums.indexOf(SUMS[kind]);
      assert.ok(decision || (firstShown < 0 && !isQueued), `${id} has shown or was queued, and was lost in a kill`);
      assert.ok(!decision || !missing, `${id} has run, but not ${missing} before it`);
      if (decision) places.push({ id, place: decisions.indexOf(decision) });
      else missing ??= id;
      if (decision?.rejected && decision.time > diedAt)
        assert.ok(listed.includes(id), `nobody is told that ${id} was rejected`);
      // A name shows only while no other command seems to have taken it.
      if (kind !== "send" || firstShown < 0) continue;
      assert.ok(!sums.includes(undefined, firstShown), `${id} has vanished for a while: ${sums}`);
      assert.equal(lives[number + 1].firstRows[id], SUMS.send, `${id} has shown, and is missing after the kill`);
    }
  }
  assert.deepEqual(
    places,
    places.toSorted((one, other) => one.place - other.place),
    "the commands have lost their order",
  );
  for (const id of listed)
    assert.ok(decisions.find(({ stream }) => stream === id)?.rejected, `${id} is listed as rejected`);
}

/** Runs a tab for each function in `launchers`, and kills each `kills` times. Tabs may share their storage. Returns the log. */
export async function runBackendTabs(context, launchers, { seed, kills, shape = "events" }) {
  const backend = new FaultyBackend(randomOf(seed), shape);
  const optionsOf = (at) => ({ name: `tab${at}`, random: randomOf(launchers.length * seed + at + 1), count: kills });
  const running = launchers.map((launch, at) => runLives(backend, launch, optionsOf(at)));
  try {
    const all = await Promise.all(running);
    const tabs = all.map((lives) => lives.at(-1).tab);
    await backend.mend();
    let states;
    const found = () =>
      states.map(({ rows, owners, pending, status, isAdopting }) => ({ rows, owners, pending, status, isAdopting }));
    const expected = () =>
      tabs.map(() => ({
        rows: sumsOf(backend.log),
        owners: backend.owners,
        pending: 0,
        status: "live",
        isAdopting: false,
      }));
    const deadline = performance.now() + PATIENCE_MS;
    do {
      await pause(50);
      states = await Promise.all(tabs.map((tab) => tab.state()));
    } while (!isDeepStrictEqual(found(), expected()) && performance.now() < deadline);
    assert.deepEqual(found(), expected());
    for (const tab of tabs)
      await tab.shows("the backend's rows", (rows) => isDeepStrictEqual(rows, sumsOf(backend.log)));
    const listed = states.flatMap(({ rejected }) => rejected);
    for (const lives of all) checkLives(lives, backend, listed);
    const results = {};
    for (const { result = "killed" } of all.flat().flatMap(({ calls }) => calls))
      results[result] = (results[result] ?? 0) + 1;
    context.diagnostic(`seed ${seed}: ${JSON.stringify(results)}`);
    return backend.log;
  } finally {
    await Promise.allSettled(running);
    await Promise.allSettled([...backend.tabs].map((tab) => tab.kill()));
  }
}
