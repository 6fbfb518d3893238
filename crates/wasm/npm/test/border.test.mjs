// Calls every function of both modules with arguments that no type allows. Each call must throw an
// `Error` with a code, and the module must go on working.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import { pathToFileURL } from "node:url";

const folder = join(process.env.CONSUMER, "node_modules/everview");
const load = (path) => import(pathToFileURL(join(folder, path)).href);
const everview = { ...(await load("index.js")), ...(await load("connect.js")) };
const simulator = await load("simulator/index.js");
const { Engine, Reader } = everview;
const { Simulation, Study } = simulator;

const definitions = `
  [views.orders]
  key = "subject"
  on."*".set = { type = "type" }
`;
const event = { specversion: "1.0", id: "1", source: "/s", type: "OrderPlaced", subject: "o-1", data: {} };
const bytes = new TextEncoder().encode(JSON.stringify(event));

function engine() {
  const made = new Engine(definitions);
  made.read(bytes);
  return made;
}

// The constructor takes seconds, because it measures failovers.
let study;

const make = {
  Engine: engine,
  Reader: () => new Reader(),
  Simulation: () => new Simulation("until 1 s"),
  Study: () => (study ??= new Study(1)),
};

/** Valid arguments for every function: the required ones, and the optional ones. */
const calls = {
  connect: [["http://127.0.0.1:4300"], [{}]],
  guessMapping: [[bytes]],
  transcript: [["until 1 s"]],
  Engine: {
    constructor: [[], [definitions]],
    accepted: [["k", [1]]],
    addIndex: [[{ view: "orders", columns: ["type"] }]],
    aggregate: [[{ view: "orders" }, "COUNT(*)"], [1]],
    atTime: [["2026-01-01"]],
    beginDefine: [[definitions]],
    bisect: [["orders", "TRUE", 0, 1]],
    build: [[], [1]],
    buildPast: [[], [1]],
    columnTypes: [["orders"]],
    countStale: [["orders"]],
    define: [[definitions]],
    deltas: [["orders"]],
    diff: [["orders", 0, 1]],
    diffWith: [["orders", 0, () => engine(), 1]],
    dispatch: [[{ type: "T", stream: "s", data: "{}" }, 1]],
    event: [[1]],
    explain: [[{ view: "orders" }]],
    finish: [[() => new Reader()]],
    fork: [[[]]],
    forkWith: [[1, { type: "T", stream: "s", data: "{}" }, 1]],
    history: [["orders", ["o-1"]], [1]],
    insert: [[0, bytes], [{}]],
    limitMemory: [[1], [{ read: () => 0, write: () => 0 }]],
    nextChange: [["orders", 0, 1], [["o-1"]]],
    nextEvent: [["TRUE", 0, 1]],
    outlineModule: [[definitions]],
    poll: [[1], [1]],
    pollChanged: [[1]],
    query: [[{ view: "orders" }], [1]],
    queryAt: [[1, { view: "orders" }], [1]],
    read: [[bytes], [{}]],
    readChunk: [[() => new Reader(), bytes]],
    readStored: [[bytes]],
    refused: [["k"]],
    register: [["types", { key: ["type"], columns: [], events: "*", project() {} }]],
    registerDecider: [[{ source: "/s", initial() {}, evolve() {}, decide: {} }]],
    rehearse: [[definitions]],
    restore: [[bytes, definitions]],
    resume: [[bytes]],
    rewind: [[1]],
    row: [["orders", ["o-1"]]],
    rows: [["orders"], [0, 1]],
    seek: [[1]],
    setViewBudget: [[2 ** 30]],
    store: [[], [0]],
    streamEvents: [["o-1"], [0, 1]],
    subscribe: [[{ view: "orders" }]],
    unsubscribe: [[1]],
    violations: [["orders"]],
    errors: [["orders"]],
    why: [["orders", ["o-1"], "type"], [1]],
  },
  Reader: { constructor: [[], [{}]] },
  Simulation: {
    constructor: [["until 1 s"]],
    advance: [[1]],
    define: [[definitions]],
    drainChanges: [[], [0]],
    inject: [["kill leader"]],
  },
  Study: { constructor: [[1], [1, "99.99"]], run: [[1]] },
};

const wrong = [undefined, null, NaN, true, 7, "text", 7n, Symbol("s"), {}, [], () => {}, new Uint8Array(2)];

function kind(value) {
  if (value === null || Number.isNaN(value)) return String(value);
  return Array.isArray(value) || ArrayBuffer.isView(value) ? "list" : typeof value;
}

/** The names of members that the bindings use themselves, or that every class has. */
const own = /^(__.*|constructor|free|length|name|prototype)$/;

const members = (holder) => Object.getOwnPropertyNames(holder).filter((name) => !own.test(name));

/** Returns the functions of a class, and the methods of one object of it. */
function functionsOf(name, bound) {
  const made = make[name]();
  const get = (member) => Object.getOwnPropertyDescriptor(bound.prototype, member).get;
  return {
    constructor: (...values) => new bound(...values),
    ...Object.fromEntries(members(bound).map((member) => [member, (...values) => bound[member](...values)])),
    ...Object.fromEntries(
      members(bound.prototype).map((member) => [member, (...values) => (get(member) ? made[member] : made[member](...values))]),
    ),
  };
}

/** Returns the code of the error that a call throws. */
function code(call) {
  try {
    call();
  } catch (error) {
    return error instanceof Error ? (error.code ?? error.stack) : `threw ${String(error)}`;
  }
  return "threw nothing";
}

/** Calls a function with each wrong type in the place of each argument, and with one too few. */
function tryWrong(name, call, [needed, more = []]) {
  const right = [...needed, ...more].map((value) => (typeof value === "function" ? value() : value));
  right.forEach((value, at) => {
    const isNeeded = at < needed.length;
    const others = wrong.filter((other) => kind(other) !== kind(value) && (isNeeded || (other ?? undefined) !== undefined));
    for (const other of others) {
      const found = code(() => call(...right.with(at, other)));
      assert.equal(found, "argument-invalid", `${name} with ${kind(other)} as argument ${at + 1}`);
    }
  });
  if (needed.length > 0) {
    assert.equal(code(() => call(...right.slice(0, needed.length - 1))), "argument-invalid", `${name} with one too few`);
  }
}

const exported = () => [...Object.entries(everview), ...Object.entries(simulator)].filter(([name]) => name !== "init");
const isClass = (bound) => bound.prototype?.free !== undefined;

before(() => Promise.all([everview.init(), simulator.init()]));

test("every function that is declared with parameters is tried here", () => {
  const declarations = ["exports.d.ts", "connect.d.ts", "simulator/exports.d.ts"].map((file) => readFileSync(join(folder, file), "utf8"));
  const exports = declarations.join("\n").replaceAll("export declare ", "export ").match(/^export (class [^]*?^\}|function .*)/gm).join("\n");
  const declared = [...exports.matchAll(/^(?:export function | +(?:static )?)(\w+)\([^)]/gm)];
  const tried = Object.entries(calls).flatMap(([name, call]) => (Array.isArray(call) ? name : Object.keys(call)));

  assert.deepEqual(declared.map(([, name]) => name).sort(), tried.sort());
});

test("programs get no declaration that is only for the package's own scripts", () => {
  const [own, internal] = ["exports.d.ts", "everview_bg.d.ts"].map((file) => readFileSync(join(folder, file), "utf8"));

  assert.doesNotMatch(own, /@internal|Follower/);
  assert.match(internal, /^export class Follower /m);
});

test("an argument of a wrong kind is refused by every function", () => {
  for (const [name, bound] of exported()) {
    const functions = isClass(bound) ? functionsOf(name, bound) : { "": bound };
    for (const [member, call] of Object.entries(functions)) {
      tryWrong(`${name} ${member}`, call, (isClass(bound) ? calls[name][member] : calls[name]) ?? [[]]);
    }
  }
  assert.deepEqual(engine().rows("orders").rows, [["o-1", "OrderPlaced"]]);
});

test("what was freed refuses everything, and can be freed again", () => {
  for (const [name, bound] of exported().filter(([, bound]) => isClass(bound))) {
    const made = make[name]();
    made.free();
    made.free();
    made[Symbol.dispose]?.();
    for (const member of members(bound.prototype)) {
      const { get, value } = Object.getOwnPropertyDescriptor(bound.prototype, member);
      const [needed] = calls[name][member] ?? [[]];
      assert.equal(code(() => (get ?? value).apply(made, needed)), "object-freed", `${name} ${member}`);
    }
  }
  const [made, reader] = [engine(), new Reader()];
  reader.free();
  assert.equal(code(() => made.readChunk(reader, bytes)), "object-freed");
  assert.equal(made.head, 1);
});

test("what is in use refuses to be used, and is as it was", () => {
  const made = engine();
  assert.equal(code(() => made.diffWith("orders", 0, made, 1)), "object-in-use");
  const codes = new Set();
  const project = () => [() => made.head, () => made.seek(0), () => made.free()].forEach((call) => codes.add(code(call)));
  made.register("types", { key: ["type"], columns: [], events: "*", project });
  assert.deepEqual([...codes], ["object-in-use"]);
  assert.deepEqual(made.rows("orders").rows, [["o-1", "OrderPlaced"]]);
});

test("a method that lost its object says so", () => {
  const { seek } = engine();
  assert.equal(code(() => seek(0)), "argument-invalid");
  assert.equal(code(() => Engine.prototype.head), "argument-invalid");
});

test("bytes are read from any view of them", () => {
  const read = (view) => {
    const [made, reader] = [new Engine(), new Reader()];
    made.readChunk(reader, view);
    made.finish(reader);
    return made.head;
  };
  const { buffer } = new Uint8Array([...bytes, 32, 32, 32, 32].slice(0, bytes.length + ((4 - (bytes.length % 4)) % 4)));
  assert.deepEqual([new DataView(buffer), new Uint32Array(buffer), Buffer.from(buffer)].map(read), [1, 1, 1]);
});

test("numbers out of range are the nearest in it", () => {
  const made = engine();
  made.seek(Infinity);
  assert.equal(made.position, 1);
  assert.equal(made.rows("orders", 0, Infinity).rows.length, 1);
  assert.equal(made.rows("orders", -1, 2 ** 32).rows.length, 1);
  assert.equal(made.rows("orders", 2 ** 32).rows.length, 0);
});

test("an object of a class is one, also of a class that somebody derives", () => {
  class Shop extends Engine {
    constructor() {
      super(definitions);
    }
  }
  const [shop, restored] = [new Shop(), Engine.restore(engine().snapshot(), definitions)];
  assert.ok(shop instanceof Shop && shop instanceof Engine && restored instanceof Engine);
  assert.equal(restored.constructor, Engine);
  assert.equal(restored.rows("orders").total, 1);
});
