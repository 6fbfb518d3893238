// Tests the cached states of long streams, which deciders change in place.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { isDeepStrictEqual, types } from "node:util";

const { Engine, init } = await import(pathToFileURL(join(process.env.CONSUMER, "node_modules/everview/everview.js")));
await init();

const CARDS = 520;
const STEPS = process.env.EVERVIEW_FULL ? 300 : 60;
const [OPEN, DONE] = [{ name: "open" }, { name: "done" }];
const cardOf = (id) => ({ id, status: OPEN, tags: [], since: new Date(0) });
const toggled = (card) => ({ ...card, status: card.status === OPEN ? DONE : OPEN });

function edit(card) {
  if (!card) return;
  Object.assign(card, toggled(card));
  card.tags.push(card.tags.length);
  card.since.setTime(card.tags.length);
}

function freeze(value) {
  if (typeof value !== "object" || Object.isFrozen(value) || value === OPEN || value === DONE) return value;
  for (const child of Object.values(value)) freeze(child);
  return Object.freeze(value);
}

const inPlace = (initial, changes) => ({
  initial: () => ({ cards: initial() }),
  evolve(board, { change, id }) {
    changes[change](board.cards, id);
    return board;
  },
});

const LIST = inPlace(Array, {
  add: (cards, id) => cards.push(cardOf(id)),
  edit: (cards, id) => edit(cards[id]),
  remove: (cards, id) => (id % 2 ? cards.splice(id, 1) : cards.pop()),
  move: (cards, id) => (id % 2 ? cards.reverse() : cards.unshift(cards.pop())),
});

const NEW_LISTS = {
  add: (cards, id) => [...cards, cardOf(id)],
  edit: (cards, id) => cards.map((card) => (card.id === id ? toggled(card) : card)),
  remove: (cards, id) => cards.filter((card) => card.id !== id),
  move: (cards) => cards,
};
const withNewList = (board, { change, id }) => ({ ...board, cards: NEW_LISTS[change](board.cards, id) });

/** Returns a decider that first runs `wrap` on the changes after the first cards, which keeps the test quick. */
const later = (wrap) => ({
  initial: LIST.initial,
  evolve: (board, data) => (data.isFirst ? LIST.evolve(board, data) : wrap(board, data)),
});

const BOARDS = {
  "a list": LIST,
  "new lists": later(withNewList),
  "frozen lists": later((board, data) => freeze(withNewList(board, data))),
  "cloned lists": later((board, data) => LIST.evolve(structuredClone(board), data)),
  "a record": inPlace(Object, {
    add: (cards, id) => Reflect.set(cards, `c${id}`, cardOf(id)),
    edit: (cards, id) => edit(cards[`c${id}`]),
    remove: (cards, id) => delete cards[`c${id}`],
    move: (cards) => edit(Object.values(cards)[0]),
  }),
  "a map": inPlace(() => new Map(), {
    add: (cards, id) => cards.set(id, cardOf(id)),
    edit: (cards, id) => edit(cards.get(id)),
    remove: (cards, id) => cards.delete(id),
    move: (cards, id) => cards.forEach((card, key) => void (key % 500 === id % 500 && edit(card))),
  }),
  "a set": inPlace(() => new Set(), {
    add: (cards, id) => cards.add(cardOf(id)),
    edit: (cards) => edit(cards.values().next().value),
    remove: (cards) => cards.delete(cards.keys().next().value),
    move: (cards) => edit(cards.entries().next().value[1]),
  }),
  "maps in a map": inPlace(() => new Map(), {
    add: (columns, id) => columns.getOrInsertComputed(id % 4, () => new Map()).set(id, cardOf(id)),
    edit: (columns, id) => edit(columns.get(id % 4).get(id)),
    remove: (columns, id) => (id % 9 ? columns.get(id % 4).delete(id) : columns.get(id % 4).clear()),
    move: (columns, id) => edit(columns.get(id % 4).getOrInsert(id + 1, cardOf(id))),
  }),
  "cards that name their board": {
    initial: LIST.initial,
    evolve(board, data) {
      LIST.evolve(board, data);
      if (data.change === "add") board.cards.at(-1).board = board;
      else edit(board.cards[0].board.cards[data.id + 1]);
      return board;
    },
  },
  "cards with a closure": {
    initial: LIST.initial,
    evolve(board, data) {
      LIST.evolve(board, data);
      let calls = 0;
      if (data.change === "add") board.cards.at(-1).count = () => (calls += 1);
      else if (data.id % 5 === 0) board.cards[0].id = board.cards[0].count();
      return board;
    },
  },
};

function digestOf({ cards }) {
  const plain = (key, value) => (key === "board" ? undefined : value instanceof Map ? [...value] : value);
  return createHash("md5")
    .update(JSON.stringify(Symbol.iterator in cards ? [...cards] : cards, plain))
    .digest("hex");
}

let last = 0;
function line(data) {
  last += 1;
  return `${JSON.stringify({ specversion: "1.0", id: `${last}`, source: "/s", type: "Changed", subject: "a", data })}\n`;
}

function send(engine, data) {
  last += 1;
  engine.dispatch({ type: "Change", stream: "a", data: JSON.stringify(data), key: `k${last}` }, 0);
}

function engineWith({ initial, evolve }, count, Change) {
  const engine = new Engine();
  engine.registerDecider({
    source: "/s",
    initial,
    evolve: (board, { data }) => evolve(board, data),
    decide: { Change },
  });
  const first = Array.from({ length: count }, (_, id) => line({ change: "add", id, isFirst: true }));
  engine.read(Buffer.from(first.join("")));
  return engine;
}

for (const [kind, board] of Object.entries(BOARDS)) {
  test(`a large state with ${kind} is that of a plain fold, whatever happens to it`, () => {
    let seed = 11;
    const below = (count) => {
      seed = (seed * 48_271) % 2_147_483_647;
      return seed % count;
    };
    const anyChange = () => ({ change: ["add", "edit", "remove", "move"][below(4)], id: below(CARDS + 20) });
    // Most commands read only what they change, and all of them spoil their state.
    const engine = engineWith(board, CARDS, (state, data) => {
      const saw = data.id % 3 === 0 ? digestOf(state) : undefined;
      board.evolve(state, data);
      return [{ type: "Changed", data: { ...data, saw } }];
    });
    const steps = [
      () => send(engine, anyChange()),
      () => send(engine, anyChange()),
      () => engine.read(Buffer.from(line(anyChange()) + line(anyChange()))),
      () => engine.refused(engine.pending()[0]?.command.key ?? "none"),
      () => engine.rewind(Math.max(CARDS, engine.confirmed - below(3))),
    ];
    const dataAt = (position) => JSON.parse(engine.event(position).data);
    const first = Array.from({ length: CARDS }, (_, at) => dataAt(at + 1));
    let checked = 0;
    for (let step = 0; step < STEPS; step += 1) {
      steps[engine.pending().length < 5 ? below(steps.length) : 3]();
      let state = first.reduce(board.evolve, board.initial());
      for (let position = CARDS + 1; position <= engine.head; position += 1) {
        const data = dataAt(position);
        if (data.saw) assert.equal(data.saw, digestOf(state), `step ${step}`);
        if (data.saw) checked += 1;
        state = board.evolve(state, data);
      }
      assert.equal(engine.head - engine.confirmed, engine.pending().length);
    }
    assert.ok(checked > 10, `${checked}`);
  });
}

test(`a command reads as many objects of a map in a stream ten times as long`, (context) => {
  const reads = context.mock.method(Object, "getOwnPropertyNames");
  const readsWith = (count) => {
    const engine = engineWith(BOARDS["a map"], count, (_, data) => [{ type: "Changed", data }]);
    const work = () => {
      for (const change of ["add", "edit"]) send(engine, { change, id: change === "add" ? count + last : 7 });
      engine.read(Buffer.from(line({ change: "edit", id: 8 })));
    };
    work();
    reads.mock.resetCalls();
    work();
    return reads.mock.callCount();
  };

  const short = readsWith(CARDS);
  assert.ok(short > 0);
  assert.equal(readsWith(10 * CARDS), short);
});

test("a large map is a map to all code, and a constant keeps its identity", () => {
  const PLAN = new Map(Array.from({ length: CARDS }, (_, seat) => [seat, { seat }]));
  const { initial, evolve } = BOARDS["a map"];
  const engine = engineWith({ initial: () => ({ ...initial(), plan: PLAN }), evolve }, CARDS, (board, data) => {
    const isSame = isDeepStrictEqual(structuredClone(board.cards), board.cards);
    return [{ type: "Changed", data: { ...data, saw: [types.isMap(board.cards), isSame, board.plan === PLAN] } }];
  });

  for (const id of [1, 2, 3]) send(engine, { change: "edit", id });

  assert.deepEqual(JSON.parse(engine.event(CARDS + 3).data).saw, [true, true, true]);
  assert.deepEqual(Reflect.ownKeys(PLAN), []);
});

test("a state that a decision has frozen can be changed again", () => {
  const engine = engineWith(LIST, 3, (board, data) => {
    if (data.change !== "freeze") return [{ type: "Changed", data }];
    freeze(board);
    return { rejected: "frozen" };
  });

  for (const change of ["edit", "freeze", "edit", "edit"]) send(engine, { change, id: 1 });

  assert.equal(engine.pending().length, 3);
});
