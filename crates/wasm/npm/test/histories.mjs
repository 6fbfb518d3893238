// Random histories of an event type, each as an old log with upcasters and as the same log in the latest version.
//
// No upcaster is run here. Each change of the event writes one random value in its old and in its new form.

/** Returns a function that picks one of its arguments, by the generator mulberry32. */
function picker(seed) {
  let state = seed;
  return (...options) => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return options[((mixed ^ (mixed >>> 14)) >>> 0) % options.length];
  };
}

const ANY = [7, -0.25, "[1]", 'a "text"', true, false, null, [1, { a: [] }], { b: { c: null } }];

/** The changes of an event. `write` returns the old fields and the new ones, and `reads` are expressions for views. */
const CHANGES = [
  {
    rename: { note: "memo" },
    write: (pick) => ((value) => [{ note: value }, { memo: value }])(pick(...ANY)),
    reads: ["data.memo", "data.memo.b"],
  },
  {
    rename: { payer: "payee", payee: "payer" },
    isInPlace: true,
    write: (pick) =>
      ((name) => [
        { payer: name, payee: "cy" },
        { payee: name, payer: "cy" },
      ])(pick("ann", "bob")),
    reads: ["data.payer", "data.payee"],
  },
  {
    rename: { who: "name" },
    split: { name: { by: " ", into: ["first", "last"] } },
    write: (pick) => ((last) => [{ who: `Ada ${last}` }, { first: "Ada", last }])(pick("King", "de Morgan")),
    reads: ["data.first", "data.last"],
  },
  {
    compute: { kilos: "data.grams / 1000.0", is_heavy: "data.grams > 500" },
    remove: ["grams"],
    write: (pick) => ((grams) => [{ grams }, { kilos: grams / 1000, is_heavy: grams > 500 }])(pick(1, 250, 1234)),
    reads: ["data.kilos * 3", "NOT data.is_heavy"],
  },
  {
    compute: { label: "nullif(upper(data.code), '')" },
    remove: ["code"],
    write: (pick) => ((code) => [{ code }, { label: code.toUpperCase() || null }])(pick("", "a\\b", "{}", "12")),
    reads: ["data.label"],
  },
  {
    compute: { address: "json_object('city', data.city, 'known', data.city IS NOT NULL, 'zips', json(data.zips))" },
    remove: ["city", "zips"],
    write(pick) {
      const fields = { city: pick("Oslo", null), zips: pick([], [1, "2"]) };
      return [fields, { address: { city: fields.city, known: fields.city !== null, zips: fields.zips } }];
    },
    reads: ["data.address.city", "data.address.known", "data.address.zips[1]"],
  },
  {
    compute: { tags: "CASE WHEN data.tag IS NULL THEN json_array() ELSE json_array(data.tag) END" },
    remove: ["tag"],
    write: (pick) => ((tag) => [{ tag }, { tags: tag === null ? [] : [tag] }])(pick("food", 3, null)),
    reads: ["data.tags[0]", "json_array_length(data.tags)"],
  },
  {
    compute: { extra: "coalesce(data.inner.one, data.inner.other)", part: "data.inner -> 'other'" },
    remove: ["inner"],
    write(pick) {
      const inner = { one: pick(null, ...ANY), other: pick(...ANY) };
      return [{ inner }, { extra: inner.one ?? inner.other, part: inner.other }];
    },
    reads: ["data.extra", "data.extra[1].a", "data.part.b"],
  },
  {
    default: { currency: "'EUR'", shares: "json_array(1)" },
    write(pick) {
      const given = pick({}, { currency: null }, { currency: "NOK", shares: [2, 3] });
      return [given, { currency: given.currency ?? "EUR", shares: given.shares ?? [1] }];
    },
    reads: ["data.currency", "data.shares[0]"],
  },
  {
    remove: ["secret"],
    write: (pick) => [{ secret: pick(...ANY) }, {}],
    reads: [],
  },
];

/** The amount has another name and unit in each version, and is in cents in the last. */
const UNITS = ["euros", "dimes", "cents"];

/** The ways in which an event says its version: by its fields, by a number in its data or its type, or by another type. */
export const STYLES = ["fields", "number", "numbered type", "other type"];

export const STREAMS = ["a", "b", "c"];

/** Returns the settings of both applications for {@link wallet}, and both logs. */
export function history(seed, style) {
  const pick = picker(seed);
  const units = UNITS.slice(pick(0, 0, 1));
  const last = units.length - 1;
  const all = CHANGES.filter(({ isInPlace }) => !isInPlace || style !== "fields");
  const stepOf = all.map(() => pick(0, last - 1));
  const nameOf = (version) =>
    version === last ? "Spent" : style === "other type" ? ["Cost", "Expense"][version] : `Spent.v${version + 1}`;

  const upcasters = {};
  for (let step = 0; step < last; step += 1) {
    const changes = all.filter((_, index) => stepOf[index] === step);
    const merged = (part) => Object.assign({}, ...changes.map((change) => change[part]));
    upcasters[nameOf(step)] = {
      to: nameOf(step + 1),
      version: { number: "data.version", "numbered type": "NULL" }[style],
      rename: { ...merged("rename"), ...(step === 0 && { flat: "home" }) },
      split: merged("split"),
      default: merged("default"),
      compute: { ...merged("compute"), [units[step + 1]]: `data.${units[step]} * 10` },
      remove: [units[step], "version", ...changes.flatMap((change) => change.remove ?? [])].filter(
        (field) => field !== "version" || (style === "number" && step === last - 1),
      ),
    };
  }

  const logs = { old: [], latest: [] };
  for (let id = 0; id < 40; id += 1) {
    const subject = pick(...STREAMS);
    const envelope = { specversion: "1.0", id: `${id}`, source: pick("/wallet", "history.csv"), subject };
    const cents = pick(1, 50, 1250, 9000);
    const forms = all.map((change) => change.write(pick));
    const dataIn = (version) => ({
      ...Object.assign({}, ...forms.map(([before, after], index) => (version <= stepOf[index] ? before : after))),
      [units[version]]: cents / 10 ** (last - version),
      [version === 0 ? "flat" : "home"]: subject === "c" ? "other" : "flat",
      ...(style === "number" && version < last && { version: version + 1 }),
    });
    const version = pick(...units.keys());
    logs.old.push({ ...envelope, type: style.endsWith("type") ? nameOf(version) : "Spent", data: dataIn(version) });
    logs.latest.push({ ...envelope, type: "Spent", data: dataIn(last) });
  }
  const reads = all.flatMap((change) => change.reads);
  return { logs, settings: { old: { reads, upcasters }, latest: { reads } } };
}

/** Returns an application that shows all it gets of its events. Its text goes to the node, so it uses nothing outside. */
export function wallet({ reads, upcasters }) {
  const sorted = (value) =>
    Object(value) !== value
      ? value
      : Array.isArray(value)
        ? value.map(sorted)
        : Object.keys(value)
            .sort()
            .map((name) => [name, sorted(value[name])]);
  const columns = Object.fromEntries(reads.map((expression, index) => [`c${index}`, expression]));
  const set = { ...columns, stream: "subject", kind: "type", cents: "data.cents", home: "data.home" };
  return {
    upcasters,
    views: {
      spent: { key: "id", on: { Spent: { set } } },
      sums: { key: "subject", on: { Spent: { add: { cents: "data.cents" } } } },
      states: { key: "subject", on: { Told: { set: { state: "data.state" } } } },
      receipts: { key: "data.id", on: { Receipted: { set: { row: "data.row" } } } },
    },
    slices: { streams: "SELECT DISTINCT stream, home FROM spent" },
    reactions: { receipt: { view: "spent", command: "Receipt", stream: "stream", old: true } },
    deciders: [
      {
        source: "/wallet",
        initial: () => [],
        evolve: (seen, { type, data }) => (["Told", "Receipted"].includes(type) ? seen : [...seen, [type, data]]),
        decide: {
          Tell: (seen) => [{ type: "Told", data: { state: JSON.stringify(sorted(seen)) } }],
          Receipt: (_, row) => [{ type: "Receipted", data: { id: row.id, row: JSON.stringify(sorted(row)) } }],
        },
      },
    ],
  };
}

export const moduleOf = (settings) => `export default (${wallet})(${JSON.stringify(settings)});`;
