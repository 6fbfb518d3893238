// Decides commands with the functions of a program, from the events of a stream.
//
// The package and the server both run this file, so it uses nothing but the language. A host makes one `Decider` for
// each decider of a program. For a command it calls `folded`, and then `decide` with the events after that version.

/** The most issues of a schema that a node reports. */
const MAX_ISSUES = 100;

/** Folds the whole stream for each command. The package gives a definition the class of `decider-states.ts` as `~states`. */
class NoStates {
  constructor(initial, evolve) {
    this.folded = () => 0;
    this.decide = ({ events }, decide) => decide(events.reduce((state, event) => evolve(state, event), initial()));
  }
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
  if (id === undefined) throw needsServer("the user is not known until the server has answered once, or the backend has a `user`");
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

function keepsFirstState({ initial, evolve }) {
  // Each use of it throws.
  const { proxy: event, revoke } = Proxy.revocable({}, {});
  revoke();
  const isEmpty = (state) => state?.constructor === Object && Object.keys(state).length === 0;
  try {
    const [first, next] = [initial(), evolve(initial(), event)];
    return Object(first) === first ? isEmpty(first) && isEmpty(next) : Object.is(first, next);
  } catch {
    return false;
  }
}

/** The decider of a program, checked. */
export class Decider {
  #states;
  #fold;
  #isStateless;
  /** For each type under which a command is sent: its plain type, its version and its function. */
  #commands = new Map();
  /** `check(type, data, version)` returns `{ value }` or `{ field, problem, issues }`. The package's `deciders.ts` makes it. */
  #check;
  #checkEvent;
  #json;
  /** The part `writes` of its application. */
  #writes;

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
    this.#fold = { initial, evolve };
    this.#states = new (definition["~states"] ?? NoStates)(initial, evolve);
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

  /** True if `evolve` reads no event and leaves the first state as it is. Such a decider needs no history. */
  get isStateless() {
    return (this.#isStateless ??= keepsFirstState(this.#fold));
  }

  /** Returns the version of the latest state that is cached for a stream, or 0. `markAt(version)` names its events. */
  folded(stream, markAt) {
    return this.#states.folded(stream, markAt);
  }

  /**
   * Decides a command, and throws what the program throws.
   *
   * - `command` is JSON: `{ type, stream, data, time, user?: NAME, rights?: { role, groups, claims }, reaction?: NAME }`.
   *   Without `user` or `rights`, these are not known.
   * - `events` is JSON: `[{ type, version, data, time?, user?: { id } }]`.
   * - `row(view, question)` gets JSON: a key as a list, or a range. It returns a list of objects with cells as a query
   *   has them, or undefined if it cannot read the question.
   * - `markAt` and `confirmed`, the version of the last event that is not predicted, are only for cached states.
   *
   * Returns JSON: a list of `[type, data, stream?]`, a rejection as its reason or `{ rejected, details }`, or `{ field, problem, issues }` for invalid data.
   */
  decide(command, events, row, markAt, confirmed) {
    const asked = this.#json.parseExact(command);
    const tail = { stream: asked.stream, events: this.#json.parseExact(events), markAt, confirmed };
    return this.#states.decide(tail, (state) => this.#decideFrom(state, asked, row));
  }

  #decideFrom(state, asked, row) {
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
      const reason = JSON.stringify(decided.rejected.toWellFormed());
      return decided.details === undefined ? reason : `{"rejected":${reason},"details":${this.#json.dataJson(decided.details)}}`;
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
