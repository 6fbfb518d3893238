// Tests that deciders keep their states, and decide as if they did not.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

const { Engine, init } = await import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview/everview.js")));
await init();

let last = 0;
function next() {
  last += 1;
  return last;
}
const line = (subject, n) =>
  JSON.stringify({ specversion: "1.0", id: `${next()}`, source: "/s", type: "Added", subject, data: { n } });
const bytes = (...lines) => Buffer.from(lines.join("\n"));
const add = (engine, stream, n) =>
  engine.dispatch({ type: "Add", stream, data: JSON.stringify({ n }), key: `k${next()}` }, 0);

test("an arriving event costs calls for the pending commands, not for their stream", () => {
  let calls = 0;
  const engine = new Engine();
  const evolve = (state, { data }) => {
    calls += 1;
    state.sum += data.n;
    return state;
  };
  engine.registerDecider({
    source: "/s",
    initial: () => ({ sum: 0 }),
    evolve,
    decide: { Add: ({ sum }, { n }) => [{ type: "Added", data: { n, sum } }] },
  });
  engine.read(bytes(...Array.from({ length: 2_000 }, () => line("a", 1))));
  for (let count = 0; count < 50; count += 1) add(engine, "a", 2);
  assert.equal(calls, 2_049);

  for (const stream of ["a", "b", "a"]) {
    calls = 0;
    engine.read(bytes(line(stream, 7)));
    assert.ok(calls <= 2 * 50, `${calls} calls`);
  }
  assert.equal(JSON.parse(engine.event(engine.head).data).sum, 2_000 + 14 + 98);
});

class Hidden {
  #all = [];
  push = (n) => this.#all.push(n);
  list = () => this.#all;
}
/** Returns a state after the change that its second argument has made. */
const changed = (state, _change) => state;
const FIRST = { name: "first" };

/** States by their kind: the first one, the one after a number, and the numbers in one. */
const STATES = {
  "new lists": [() => [], (all, n) => [...all, n], (all) => all],
  "a list that deciding empties": [() => [], (all, n) => changed(all, all.push(n)), (all) => all.splice(0)],
  "a map in a cycle": [
    () => {
      const state = { map: new Map() };
      return Object.assign(state, { state });
    },
    (it, n) => changed(it, it.state.map.set(it.map.size, { n })),
    (it) => [...it.map.values()].map(({ n }) => n),
  ],
  "fields and a constant": [
    () => ({ mark: FIRST, all: {} }),
    (it, n) => changed(it, Reflect.set(it.all, `at${Object.keys(it.all).length}`, n)),
    (it) => it.mark === FIRST && Object.values(it.all),
  ],
  "lists that are frozen late": [() => [], (all, n) => [...Object.freeze(changed(all, all.push(n)))], (all) => all],
  "private fields": [() => new Hidden(), (it, n) => changed(it, it.push(n)), (it) => it.list()],
};

for (const [kind, [initial, after, numbers]] of Object.entries(STATES)) {
  test(`a state of ${kind} is that of the log, whatever happens to it`, () => {
    let seed = 7;
    const below = (count) => {
      seed = (seed * 48_271) % 2_147_483_647;
      return seed % count;
    };
    const engine = new Engine();
    const evolve = (state, { data }) => after(state, data.n);
    engine.registerDecider({
      source: "/s",
      initial,
      evolve,
      decide: { Add: (state, { n }) => [{ type: "Added", data: { n, saw: numbers(state) } }] },
    });
    const stream = () => ["a", "b"][below(2)];
    const changes = [
      () => add(engine, stream(), below(3)),
      () => add(engine, stream(), below(3)),
      () => engine.read(bytes(line(stream(), below(3)), line(stream(), below(3)))),
      () => engine.refused(engine.pending()[0]?.command.key ?? "none"),
      // Erasures and streams that leave a slice arrive as a rewind, and streams that enter as late events.
      () => engine.rewind(Math.max(0, engine.confirmed - below(4))),
      () => engine.insert(below(engine.confirmed + 1), bytes(line(stream(), below(3)))),
    ];
    let checked = 0;
    for (let step = 0; step < 120; step += 1) {
      changes[below(changes.length)]();
      const before = { a: [], b: [] };
      for (let position = 1; position <= engine.head; position += 1) {
        const { subject, data } = engine.event(position);
        const { n, saw } = JSON.parse(data);
        if (position > engine.confirmed) assert.deepEqual(saw, before[subject], `step ${step}`);
        before[subject].push(n);
      }
      checked += engine.pending().length;
      assert.equal(engine.head - engine.confirmed, engine.pending().length);
    }
    assert.ok(checked > 100);
  });
}
