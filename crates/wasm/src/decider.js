// Decides commands with the functions of a program, from the events of a stream.
//
// The engine passes the events that a kept state lacks as one text, and gets one text back.

/** The most streams whose states a decider keeps. */
const MOST_STREAMS = 1_000;

/** The prototypes of objects whose whole content can be read and put back. */
const OPEN = new Set([null, ...[Object, Array, Map, Set, Date].map(({ prototype }) => prototype)]);

/**
 * Returns a function that undoes all later changes to a state, or undefined if a part of it may hide some.
 * A copy would not do, since deciders may compare objects by identity.
 */
function undoOf(state) {
  const [objects, steps] = [new Set(), []];
  const reach = (value) => Object(value) === value && objects.add(value);
  reach(state);
  for (const object of objects) {
    if (typeof object === "function" || !OPEN.has(Object.getPrototypeOf(object))) return undefined;
    const keys = Reflect.ownKeys(object);
    const fields = keys.map((key) => Object.getOwnPropertyDescriptor(object, key));
    if (fields.some((field) => !("value" in field))) return undefined;
    const entries = object instanceof Map || object instanceof Set ? [...object.entries()] : undefined;
    const time = object instanceof Date ? object.getTime() : undefined;
    for (const { value } of fields) reach(value);
    for (const entry of entries ?? []) entry.forEach(reach);
    steps.push(() => {
      if (entries) object.clear();
      for (const [key, value] of entries ?? []) object instanceof Map ? object.set(key, value) : object.add(key);
      if (time !== undefined) object.setTime(time);
      const now = Reflect.ownKeys(object);
      const isAsBefore = (key, at) => key === keys[at] && Object.is(object[key], fields[at].value);
      if (now.length === keys.length && now.every(isAsBefore)) return true;
      // All fields go, so that they come back in their order.
      for (const key of now) Reflect.deleteProperty(object, key);
      const isPutBack = keys.every((key, at) => Reflect.defineProperty(object, key, fields[at]));
      return isPutBack && Reflect.ownKeys(object).length === keys.length;
    });
  }
  // It fails for an object that was changed and then frozen.
  return () => steps.every((step) => step());
}

/** Returns true for an object that is not a list. */
function isObject(value) {
  return value !== null && typeof value === "object" && !Array.isArray(value);
}

/** The decider of a program, checked. */
export class Decider {
  #initial;
  #evolve;
  #decide;
  /** For each stream, the states after its confirmed events and after all. The stream that was used last is last. */
  #kept = new Map();

  constructor(definition) {
    if (!isObject(definition)) {
      throw new TypeError("expected a decider: an object with `source`, `initial`, `evolve` and `decide`");
    }
    const { source, initial, evolve, decide } = definition;
    if (typeof source !== "string" || source === "") {
      throw new TypeError("expected `source` to be a name such as `/shop`");
    }
    if (typeof initial !== "function" || typeof evolve !== "function") {
      throw new TypeError("expected functions for `initial` and `evolve`");
    }
    if (!isObject(decide) || !Object.values(decide).every((each) => typeof each === "function")) {
      throw new TypeError("expected `decide` to have a function for each type of command");
    }
    this.source = source;
    this.#initial = initial;
    this.#evolve = evolve;
    this.#decide = new Map(Object.entries(decide));
  }

  get types() {
    return [...this.#decide.keys()];
  }

  /** Drops the states that no longer fit a stream, and returns the number of events in the latest one. */
  folded(stream, digests) {
    const kept = this.#kept.get(stream) ?? [];
    while (kept.length > 0 && !(kept.at(-1).digest === digests[kept.at(-1).count] && kept.at(-1).undo())) kept.pop();
    return kept.at(-1)?.count ?? 0;
  }

  /** Returns the state after the events that `folded` has left to do, and keeps it. */
  #fold(stream, digests, confirmed, events) {
    // The digests are in the module's memory, which may move while the program runs.
    const ends = [confirmed, digests.length - 1].map((count) => [count, digests[count]]);
    const kept = this.#kept.get(stream) ?? [];
    let { state, count } = kept.at(-1) ?? { state: this.#initial(), count: 0 };
    const first = count;
    for (const [end, digest] of ends) {
      if (end <= count) continue;
      for (; count < end; count += 1) state = this.#evolve(state, events[count - first]);
      const undo = undoOf(state);
      if (undo) kept.push({ state, count, digest, undo });
    }
    const base = kept.findLast((one) => one.count <= confirmed);
    this.#kept.delete(stream);
    this.#kept.set(stream, kept.filter((one) => one === base || one === kept.at(-1)));
    if (this.#kept.size > MOST_STREAMS) this.#kept.delete(this.#kept.keys().next().value);
    return state;
  }

  /** Returns the events of a command as JSON, each as type and data, or why it is rejected. */
  decide(stream, digests, confirmed, events, type, data) {
    const state = this.#fold(stream, digests, confirmed, JSON.parse(events));
    const decided = this.#decide.get(type)(state, JSON.parse(data));
    if (isObject(decided) && typeof decided.rejected === "string") {
      return JSON.stringify(decided.rejected.toWellFormed());
    }
    if (!Array.isArray(decided) || !decided.every((event) => typeof event?.type === "string")) {
      throw new TypeError("expected a list of events, each with a `type`, or `{ rejected: reason }`");
    }
    return JSON.stringify(decided.map((event) => [event.type.toWellFormed(), event.data ?? {}]));
  }
}
