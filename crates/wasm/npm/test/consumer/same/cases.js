// The events and commands that every place gets.

const record = (subject, type, data) =>
  `{"specversion":"1.0","id":"${subject}","source":"/same","type":"${type}","subject":"${subject}",` +
  `"time":"2026-03-29T02:30:00+02:00","data":${data}}`;

/** They are text, so that their numbers are exact. */
export const EVENTS = [
  record("old", "Opened.v1", '{"name":"zoë","cents":9007199254740993,"rate":0.1}'),
  record("new", "Opened", '{"owner":"zoë","cents":5,"rate":0.333333333333333333}'),
];

const [site, mail] = ["https://bücher.example:443/a b?c#d", "ann@example.com"];

/** The type and data of each command, by its stream. */
const CASES = {
  dates: [
    "Dates",
    ["2026-01-31", "2026-03-29T02:30:00+02:00", "1969-12-31T23:59:59.999-09:30", "2024-02-29T24:00:00Z"],
  ],
  "no date": ["Dates", ["2026-13-01T00:00:00Z"]],
  numbers: ["Numbers", [0.1, 1.005, 2.5, -2.5, 0.125, 1e21, 1e-7, 5e-324, 123456789.125]],
  sorting: ["Sort", ["b", "a", "Z", "ä", "10", "9", "😀", "～", "", ..."the quick brown fox jumps over it"]],
  unicode: ["Unicode", ["straße", "İı", "ΟΔΟΣ", "é", "👩‍👧", "\u2028\0"]],
  integers: ["Integers", ["9007199254740993", "-9223372036854775808"]],
  old: ["History", {}],
  "big cell": ["Row", { view: "accounts", key: "old" }],
  "long cell": ["Row", { view: "accounts", key: ["new"] }],
  group: ["Row", { view: "owners", key: "zoë" }],
  "no row": ["Row", { view: "accounts", key: "none" }],
  copy: ["Copy", "old"],
  copied: ["Row", { view: "copies", key: "copy" }],
  zod: ["Zod", { site, mail, at: "2026-01-02T03:04:05+01:00" }],
  "zod other": ["Zod", { site, mail, other: 1 }],
  "zod site": ["Zod", { site: "http://", mail }],
  "zod mail": ["Zod", { site, mail: "ann@" }],
  valibot: ["Valibot", { site, mail: ` ${mail} ` }],
  "valibot site": ["Valibot", { site: "no address", mail }],
  "valibot mail": ["Valibot", { site, mail: "ann" }],
};

/** Sends the commands, and returns the last event or the error of each. */
export async function outcomes(db, options) {
  const all = {};
  for (const [stream, [type, data]] of Object.entries(CASES)) {
    const last = async () => (await db.events(stream)).map(({ type, data }) => ({ type, data })).at(-1);
    const failure = ({ code, field, message }) => ({ code, field, message });
    all[stream] = await db.send(type, stream, data, options).then(last, failure);
  }
  db.close();
  return JSON.parse(JSON.stringify(all, (_, part) => (typeof part === "bigint" ? `${part}n` : part)));
}

/** Returns the outcomes that an `Everview` without a server predicts. */
export async function predicted(db) {
  await db.add(new TextEncoder().encode(EVENTS.join("\n")));
  return outcomes(db, { post: async () => undefined });
}
