// Runs the handlers of a view over a batch of events, and returns which rows each event changes.
//
// The engine passes one text for a batch and gets one text back, so nothing crosses for a single
// event. Rows that handlers read are fetched once for a batch, and are then kept here as the
// handlers left them.

/** The texts of an event, in this order. The time is empty if there is none. */
const [ID, SOURCE, TYPE, SUBJECT, TIME, DATA, TEXTS] = [0, 1, 2, 3, 4, 5, 6];

/** The numbers of an event, in this order. */
const [POSITION, EPOCH, VERSION, NUMBERS] = [0, 1, 2, 3];

/** The most decimal places of an exact decimal. */
const MOST_DECIMALS = 18;

/** The length at which the message of an exception is cut. */
const LONGEST_MESSAGE = 1000;

/** The beginning of the type of an event that brings a row. */
const ROW_TYPE = "everview.rows.";

/** Folds such an event. `core/src/log/rows.rs` describes its data. */
function putRow({ key, row, set, mayInsert }, rows, columns) {
  if (!row && !set) return rows.delete(key);
  const before = set && rows.get(key);
  if (set && !before && !mayInsert) return;
  const fields = { ...before, ...(row ?? set) };
  rows.set(key, Object.fromEntries(columns.map((column) => [column, fields[column]])));
}

/** Only numbers, booleans and texts that begin like a number have other spellings. */
const MAY_HAVE_SPELLINGS = /[[,](?:"?[-\d]|[tf])/;

/** Returns a function that gives the same text for the JSON of all equal keys, such as 42 and "42". */
function identities(common) {
  const known = new Map();
  return (name) => {
    if (!MAY_HAVE_SPELLINGS.test(name)) return name;
    if (!known.has(name)) known.set(name, common(name) ?? name);
    return known.get(name);
  };
}

/** An event. A field is cut out of the batch's text only when a handler reads it. */
class Event {
  #batch;
  #index;
  #data;

  constructor(batch, index) {
    this.#batch = batch;
    this.#index = index;
  }

  #text(field) {
    const { text, ends } = this.#batch;
    const at = this.#index * TEXTS + field;
    return text.slice(at === 0 ? 0 : ends[at - 1], ends[at]);
  }

  #number(field) {
    return this.#batch.numbers[this.#index * NUMBERS + field];
  }

  get position() {
    return this.#number(POSITION);
  }

  get epoch() {
    return this.#number(EPOCH);
  }

  get version() {
    return this.#number(VERSION);
  }

  get id() {
    return this.#text(ID);
  }

  get source() {
    return this.#text(SOURCE);
  }

  get type() {
    return this.#text(TYPE);
  }

  get subject() {
    return this.#text(SUBJECT);
  }

  get time() {
    return this.#text(TIME) || undefined;
  }

  get data() {
    return (this.#data ??= { value: this.#batch.parse(this.#text(DATA)) }).value;
  }
}

/** The rows of a view as handlers see them during one batch. */
class Rows {
  #find;
  #identityOf;
  #key;
  #columns;
  /** Rows by the identities of their keys, with all columns; null for a row that does not exist. */
  #rows = new Map();
  /** The rows that the current event changed, each with the JSON of its key; undefined while no handler runs. */
  #changed;

  constructor(key, columns, find, identityOf) {
    this.#identityOf = identityOf;
    this.#key = key;
    this.#columns = columns;
    this.#find = find;
  }

  /** Returns the object that handlers use. */
  view() {
    return Object.freeze({
      get: (key) => this.#get(key),
      set: (key, row) => this.#set(key, row),
      delete: (key) => this.#change(this.#named(key), null),
    });
  }

  begin() {
    this.#changed = new Map();
  }

  /** Ends an event and returns its changes as JSON. */
  keep() {
    const changes = [];
    for (const [identity, { name, row }] of this.#changed) {
      this.#rows.set(identity, row);
      const values = row?.slice(this.#key.length).map(written).join();
      changes.push(row ? `[${name},[${values}]]` : `[${name},null]`);
    }
    this.#changed = undefined;
    return `[${changes.join()}]`;
  }

  /** Ends an event and discards its changes. */
  drop() {
    this.#changed = undefined;
  }

  #open() {
    if (!this.#changed) {
      throw new Error("a view can be used only while its handler runs");
    }
    return this.#changed;
  }

  #named(key) {
    if (!Array.isArray(key) || key.length !== this.#key.length) {
      throw new TypeError(`expected a list with a value for each of: ${this.#key.join(", ")}`);
    }
    return `[${key.map(written).join()}]`;
  }

  #row(name) {
    const changes = this.#open();
    const identity = this.#identityOf(name);
    if (changes.has(identity)) {
      return changes.get(identity).row;
    }
    let row = this.#rows.get(identity);
    if (row === undefined) {
      row = read(this.#find(name));
      this.#rows.set(identity, row);
    }
    return row;
  }

  #get(key) {
    const row = this.#row(this.#named(key));
    const columns = [...this.#key, ...this.#columns];
    // The spelling that is known here depends on where the batch began, so a handler gets its own.
    const cell = (at) => (at < key.length && written(key[at]) !== written(row[at]) ? key[at] : row[at]);
    return row ? Object.fromEntries(columns.map((column, at) => [column, cell(at)])) : undefined;
  }

  #set(key, row) {
    const name = this.#named(key);
    if (row === null || typeof row !== "object") {
      throw new TypeError("expected a row: an object of columns");
    }
    for (const column of Object.keys(row)) {
      const at = this.#key.indexOf(column);
      if (at === -1 && !this.#columns.includes(column)) {
        const known = this.#columns.join(", ");
        throw new TypeError(`no column \`${column}\`; there are ${known || "none"}`);
      }
      if (at !== -1 && written(row[column]) !== written(key[at])) {
        throw new TypeError(`\`${column}\` is a part of the key and has another value there`);
      }
    }
    const values = this.#columns.map((column) => (Object.hasOwn(row, column) ? row[column] : null));
    values.forEach(written);
    this.#change(name, [...key, ...values]);
  }

  #change(name, row) {
    this.#open().set(this.#identityOf(name), { name, row: row?.map((value) => value ?? null) ?? null });
  }
}

/** Returns a value as the engine reads it: as JSON, with integers of up to 38 digits. */
function written(value) {
  switch (typeof value) {
    case "string":
      if (/\p{Surrogate}/u.test(value)) {
        throw new RangeError("a text with half of a surrogate pair is no Unicode");
      }
      return JSON.stringify(value);
    case "number":
      return writtenNumber(value);
    case "bigint":
      if ((value < 0n ? -value : value) >= 10n ** 38n) {
        throw new RangeError(`${value} has more than 38 digits`);
      }
      return String(value);
    case "boolean":
      return String(value);
    default:
      if (value === null || value === undefined) {
        return "null";
      }
      throw new TypeError(`expected null, a boolean, a number, a bigint or a string, found ${typeof value}: for lists, objects and Dates, use \`projection\` of "everview/app"`);
  }
}

/** Returns a number with the digits that it is printed with. */
function writtenNumber(value) {
  if (!Number.isFinite(value)) {
    throw new RangeError(`${value} is no number that a row can hold`);
  }
  if (Number.isInteger(value)) {
    if (!Number.isSafeInteger(value)) {
      throw new RangeError(`${value} is not exact: use a bigint`);
    }
    return String(value);
  }
  const [, decimals = "", exponent = "0"] = /^-?\d+(?:\.(\d+))?(?:e-(\d+))?$/.exec(String(value));
  if (decimals.length + Number(exponent) > MOST_DECIMALS) {
    throw new RangeError(`${value} has more than ${MOST_DECIMALS} digits after the point`);
  }
  return String(value);
}

/** Reads a row from its text. An integer that is not exact as a number is inside an object. */
function read(text) {
  if (text === undefined) {
    return null;
  }
  return JSON.parse(text).map((value) => (value?.integer ? BigInt(value.integer) : value));
}

/** Returns the text of an exception. */
function message(error) {
  let text;
  try {
    text = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
  } catch {
    text = "an exception that has no text";
  }
  return text.slice(0, LONGEST_MESSAGE).replace(/\p{Surrogate}/gu, "\u{fffd}");
}

function names(list, what) {
  const isName = (name) => typeof name === "string" && name !== "";
  if (!Array.isArray(list) || !list.every(isName)) {
    throw new TypeError(`expected \`${what}\` to be a list of names`);
  }
  return [...list];
}

/** The projector of a program, checked. */
export class Projector {
  #handlers = new Map();
  #every;
  #parse;

  constructor(definition) {
    if (definition === null || typeof definition !== "object") {
      throw new TypeError("expected a projector: an object with `key`, `columns` and handlers");
    }
    if (definition["~reducer"]) throw new TypeError("expected a projector, found a `projection`, which only `Everview.open` takes");
    const { key, columns, events, project, on, "~run": run, "~json": json } = definition;
    this.#parse = json?.parseExact ?? JSON.parse;
    this.keepsStates = run !== undefined;
    if (run) {
      this.run = (text, ends, numbers, find, common) =>
        run({ text, ends: ends.slice(), numbers: numbers.slice() }, { find, identityOf: identities(common) }, message);
    }
    this.key = names(key, "key");
    this.columns = names(columns, "columns");
    if (this.key.length === 0) {
      throw new TypeError("expected `key` to name at least one column");
    }
    const all = [...this.key, ...this.columns];
    const twice = all.find((name, at) => all.indexOf(name) !== at);
    if (twice !== undefined) {
      throw new TypeError(`the column \`${twice}\` is there twice`);
    }
    if ((project === undefined) === (on === undefined)) {
      throw new TypeError("expected either `events` and `project`, or `on`");
    }
    const handlers = on ?? Object.fromEntries(
      (events === "*" ? ["*"] : names(events, "events")).map((type) => [type, project]),
    );
    for (const [type, handler] of Object.entries(handlers)) {
      if (typeof handler !== "function") {
        throw new TypeError(`expected a function for the events \`${type}\``);
      }
      this.#handlers.set(type, handler);
    }
    this.#every = this.#handlers.get("*");
  }

  reads(type) {
    return this.#every !== undefined || this.#handlers.has(type);
  }

  /** Folds a batch of events. Returns for each the text of its changes, or of why it is refused. */
  run(text, ends, numbers, find, common) {
    // These are views of memory that moves when it grows.
    const batch = { text, ends: ends.slice(), numbers: numbers.slice(), parse: this.#parse };
    const rows = new Rows(this.key, this.columns, find, identities(common));
    const view = rows.view();
    const refused = new Set();
    const answers = [];
    for (let index = 0; index * TEXTS < batch.ends.length; index += 1) {
      const event = new Event(batch, index);
      const { subject } = event;
      if (refused.has(subject)) {
        answers.push("[]");
        continue;
      }
      try {
        rows.begin();
        const handler = this.#handlers.get(event.type) ?? this.#every;
        if (event.type.startsWith(ROW_TYPE)) putRow(event.data, view, this.columns);
        else if (typeof handler(event, view)?.then === "function") {
          throw new TypeError("a handler must not be asynchronous");
        }
        answers.push(rows.keep());
      } catch (error) {
        rows.drop();
        refused.add(subject);
        answers.push(JSON.stringify(message(error)));
      }
    }
    return `[${answers.join()}]`;
  }
}
