// Decides commands with the functions of a program, from the events of a stream.
//
// The package and the server both run this file, so it uses nothing but the language. A host makes one `Decider` for
// each decider of a program. For a command it calls `folded`, and then `decide` with the events after that version.
// When a version no longer names the same events, it calls `forget`, or it gives both calls `markAt`.

/** The most streams whose states a decider keeps. */
const MOST_STREAMS = 1_000;

/** A stream of this length keeps so many of its latest states, for undos and for commands that are repeated. */
const [LONG_STREAM, LONG_STREAM_STATES] = [500, 8];

/** The most issues of a schema that a node reports. */
const MAX_ISSUES = 100;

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

/** The package and the server give a definition the functions of `exact-json.ts` as `~json`, in place of these. */
const PLAIN_JSON = { parseExact: JSON.parse, exactJson: JSON.stringify, dataJson: JSON.stringify };

const COMPARISONS = ["eq", "lt", "lte", "gt", "gte"];

/** Returns true if a range has nothing that JSON would drop or change, which would find other rows. */
function isRange({ limit: _, orderBy: __, ...comparisons }) {
  const isValue = (value) =>
    value === null || ["string", "boolean", "bigint"].includes(typeof value) || Number.isFinite(value instanceof Date ? +value : value);
  return Object.entries(comparisons).every(([name, part]) => COMPARISONS.includes(name) && isObject(part) && Object.values(part).every(isValue));
}

const needsServer = (message) => Object.assign(new Error(message), { needsServer: true });

/** Returns the sender. Only `id` is enumerable, so that a rule which stores `user` stores no claims. */
function userOf({ user: id, rights = id === "$anonymous" ? {} : undefined }) {
  if (id === undefined) throw needsServer("the user is not known until the server has answered once");
  const part = (name, usual) => ({
    get() {
      if (!rights) throw needsServer(`only the server knows \`user.${name}\``);
      return rights[name] ?? usual;
    },
  });
  return Object.defineProperties({ id }, { role: part("role"), groups: part("groups", []), claims: part("claims", {}) });
}

/** Returns the third argument of a decide function. */
function contextOf(asked, find, { exactJson, dataJson }) {
  const row = (view, key) => {
    const parts = Array.isArray(key) ? key : [key];
    if (typeof view !== "string" || parts.some((part) => Object(part) === part && !(part instanceof Date))) {
      throw new TypeError("expected the name of a view and a key for `row`: one value, or a list of values");
    }
    const isMissing = (part) => part === undefined || Number.isNaN(part);
    const found = find(view.toWellFormed(), dataJson(parts.map((part) => (isMissing(part) ? null : part))));
    // A missing value is written as null, and must not find the group of nulls.
    return parts.some(isMissing) ? undefined : found?.[0];
  };
  const rows = (view, range) => {
    const found = typeof view === "string" && isObject(range) && isRange(range) && find(view.toWellFormed(), exactJson(range));
    if (found) return found;
    throw new TypeError(`expected the name of a view and a range for \`rows\`: ${COMPARISONS.join(", ")} with a value for each column, orderBy and limit`);
  };
  const { time, stream, reaction } = asked;
  let user;
  return {
    get user() {
      return (user ??= userOf(asked));
    },
    time,
    stream,
    row,
    rows,
    reaction,
  };
}

/** The decider of a program, checked. */
export class Decider {
  #initial;
  #evolve;
  /** For each type under which a command is sent: its plain type, its version and its function. */
  #commands = new Map();
  /** `check(type, data, version)` returns `{ value }` or `{ field, problem, issues }`. The package's `deciders.ts` makes it. */
  #check;
  #checkEvent;
  #json;
  /** The part `writes` of its application. */
  #writes;
  /** For each stream, the state after its confirmed events, and the latest ones. The stream that was used last is last. */
  #kept = new Map();
  /** The stream whose latest state `folded` has put back, until the program gets that state. */
  #ready;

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
    for (const [type, run] of Object.entries(decide)) {
      for (const [at, sent] of (definition["~versions"]?.(type) ?? [type]).entries()) this.#commands.set(sent, { type, version: at + 1, run });
    }
    this.#checkEvent = definition["~checkEvent"];
    this.#check = definition["~check"] ?? ((_, value) => ({ value }));
    this.#json = definition["~json"] ?? PLAIN_JSON;
    this.#writes = definition["~writes"] ?? {};
  }

  get types() {
    return [...this.#commands.keys()];
  }

  /** Drops the kept states of a stream, or of all streams. */
  forget(stream) {
    if (stream === undefined) this.#kept.clear();
    else this.#kept.delete(stream);
  }

  /**
   * Returns the version of the latest state that is kept of a stream, or 0. With `markAt`, a state counts only while
   * `markAt(version)` is what it was when the state was kept.
   */
  folded(stream, markAt) {
    const kept = this.#kept.get(stream) ?? [];
    while (kept.length > 0 && !(kept.at(-1).mark === markAt?.(kept.at(-1).count) && kept.at(-1).undo())) kept.pop();
    this.#ready = stream;
    return kept.at(-1)?.count ?? 0;
  }

  /** Returns the state after the events, and keeps it. */
  #fold(stream, events, markAt, confirmed) {
    if (this.#ready !== stream) this.folded(stream, markAt);
    this.#ready = undefined;
    const kept = this.#kept.get(stream) ?? [];
    let { state, count = 0 } = kept.at(-1) ?? {};
    const before = events.length > 0 ? events[0].version - 1 : count;
    const last = before + events.length;
    if (before > count || last < count) {
      throw new Error(`expected the events after version ${count}, found those from ${before + 1} to ${last}`);
    }
    const firm = confirmed ?? last;
    if (kept.length === 0) state = this.#initial();
    for (const end of [firm, last]) {
      if (end <= count) continue;
      for (; count < end; count += 1) state = this.#evolve(state, events[count - before]);
      const undo = undoOf(state);
      if (undo) kept.push({ state, count, mark: markAt?.(end), undo });
    }
    const base = kept.findLast((one) => one.count <= firm);
    this.#kept.delete(stream);
    const first = kept.length - (count < LONG_STREAM ? 1 : LONG_STREAM_STATES);
    this.#kept.set(stream, kept.filter((one, at) => one === base || at >= first));
    if (this.#kept.size > MOST_STREAMS) this.#kept.delete(this.#kept.keys().next().value);
    return state;
  }

  /**
   * Decides a command, and throws what the program throws.
   *
   * - `command` is JSON: `{ type, stream, data, time, user?: NAME, rights?: { role, groups, claims }, reaction?: NAME }`.
   *   Without `user` or `rights`, these are not known.
   * - `events` is JSON: `[{ type, version, data, time?, user?: { id } }]`. They may begin before the kept version.
   * - `row(view, question)` gets JSON: a key as a list, or a range. It returns a list of objects with cells as a query
   *   has them, or undefined if it cannot read the question.
   * - `markAt` and `confirmed`, the version of the last event that is not predicted, may be left out.
   *
   * Returns JSON: a list of `[type, data, stream?]`, the reason of a rejection, or `{ field, problem, issues }` for invalid data.
   */
  decide(command, events, row, markAt, confirmed) {
    const asked = this.#json.parseExact(command);
    const state = this.#fold(asked.stream, this.#json.parseExact(events), markAt, confirmed);
    const { type, version, run } = this.#commands.get(asked.type);
    asked.type = type;
    // A reaction belongs to the module that runs, so its row needs no conversion.
    const { value, field, problem, issues = [] } = this.#check(type, asked.data, asked.reaction === undefined ? version : Infinity);
    if (problem !== undefined) {
      const wellFormed = (_, part) => (typeof part === "string" ? part.toWellFormed() : part);
      return JSON.stringify({ field, problem, issues: issues.slice(0, MAX_ISSUES) }, wellFormed);
    }
    const decided = run(state, value, contextOf(asked, row, this.#json));
    if (isObject(decided) && typeof decided.rejected === "string") {
      return JSON.stringify(decided.rejected.toWellFormed());
    }
    if (!Array.isArray(decided) || !decided.every((event) => typeof event?.type === "string")) {
      throw new TypeError("expected a list of events, each with a `type`, or `{ rejected: reason }`");
    }
    return `[${decided.map((event) => `[${this.#draftOf(event, asked)}]`)}]`;
  }

  /** Returns the JSON of the type, the data and, if it is another one, the stream. */
  #draftOf(event, command) {
    const unknown = Object.keys(event).find((name) => name !== "type" && name !== "data" && name !== "stream");
    if (unknown !== undefined) throw new TypeError(`expected only type, data and stream in an event, found \`${unknown}\`: move it into \`data\``);
    const draft = [JSON.stringify(event.type.toWellFormed()), this.#json.dataJson(event.data ?? {}) ?? "null"];
    this.#checkEvent?.(event.type, this.#json.parseExact(draft[1]));
    const { stream } = event;
    if (!("stream" in event) || stream === command.stream) return draft;
    if (!Object.hasOwn(this.#writes, command.type)) {
      if (stream === undefined || stream === null) return draft;
      throw new TypeError(`an event names another stream: add \`writes: { ${command.type}: "own-groups" }\` to the application`);
    }
    // Otherwise a missing recipient would put the event into the stream of the command.
    if (typeof stream !== "string") throw new TypeError(`expected a text as the \`stream\` of an event, found ${typeof stream}`);
    return [...draft, JSON.stringify(stream.toWellFormed())];
  }
}
