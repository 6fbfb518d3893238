// Writes the first events of a file in another form, which gives the same rows: node untidy.mjs EVENTS COUNT FORM FILE

import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";

type Members = Record<string, unknown>;
type Order = { subject: string; data: Members };

const WORDS = 'please leave the parcel at the back door für Müller "urgent" call first\n thanks'.split(" ");
const OPTIONAL = ["coupon", "campaign", "referrer", "device", "locale", "gift", "channel", "agent", "store", "trial"];

let seed = 1;

/** Returns a seeded random integer from 0 to `end`, without `end`. */
function below(end: number) {
  seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0;
  return Math.floor((seed / 2 ** 32) * end);
}

const times = <T,>(count: number, make: (at: number) => T) => Array.from({ length: count }, (_, at) => make(at));
const fields = (count: number, prefix: string, make: (at: number) => unknown): Members =>
  Object.fromEntries(times(count, (at) => [`${prefix}_${at}`, make(at)]));
const plainWord = () => WORDS[below(8)];
const tree = (depth: number): unknown => (depth === 0 ? below(1_000) : fields(4, "part", () => tree(depth - 1)));
const withData = (event: Order, more: Members) => JSON.stringify({ ...event, data: { ...event.data, ...more } });

function shuffled(object: Members) {
  const ranked = Object.entries(object).map((member) => ({ rank: below(1 << 30), member }));
  return Object.fromEntries(ranked.sort((a, b) => a.rank - b.rank).map(({ member }) => member));
}

function withOptional(event: Order, count: number) {
  const present = OPTIONAL.slice(0, count).filter(() => below(2));
  return withData(event, Object.fromEntries(present.map((name) => [name, plainWord()])));
}

/** Writes JSON with a space after each comma and colon. */
function spaced(value: unknown): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const members = Object.entries(value).map(([key, member]) => `${JSON.stringify(key)}: ${spaced(member)}`);
  return `{${members.join(", ")}}`;
}

const inAscii = (json: string) =>
  json.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

let webhooks: unknown[] | undefined;

/** Returns one of the payloads that GitHub publishes as examples of its webhooks. They have 10 KB on average. */
function realWebhook() {
  const file = "crates/xtask/bench/peers/node_modules/@octokit/webhooks-examples/api.github.com/index.json";
  webhooks ??= JSON.parse(readFileSync(file, "utf8")).flatMap(
    (it: { examples: unknown[] }) => it.examples,
  ) as unknown[];
  return webhooks[below(webhooks.length)];
}

const FORMS: Record<string, (event: Order, at: number) => string> = {
  tidy: (event) => JSON.stringify(event),
  sequence: (event, at) => JSON.stringify({ ...event, sequence: String(at + 1) }),
  sources: (event) =>
    JSON.stringify({ ...event, source: `/shop/${Number.parseInt(event.subject.slice(-6), 16) % 1_000}` }),
  optional5: (event) => withOptional(event, 5),
  optional10: (event) => withOptional(event, 10),
  "data-order": (event) => JSON.stringify({ ...event, data: shuffled(event.data) }),
  order: (event) => JSON.stringify(shuffled({ ...event, data: shuffled(event.data) })),
  arrays: (event) =>
    withData(event, {
      tags: times(below(4), plainWord),
      lines: times(1 + below(4), () => ({ sku: plainWord(), quantity: 1 + below(9), price: below(10_000) / 100 })),
    }),
  text: (event) => withData(event, { note: times(50 + below(200), () => WORDS[below(WORDS.length)]).join(" ") }),
  deep: (event) => withData(event, { context: tree(3) }),
  wide: (event) =>
    withData(
      event,
      fields(70, "field", (at) => (at % 2 ? plainWord() : below(1_000))),
    ),
  // As Python's `json.dumps` writes, which also escapes all but ASCII.
  spaced: (event) => inAscii(spaced(event)),
  // As PHP's `json_encode` writes.
  escaped: (event) => inAscii(JSON.stringify(event)).replaceAll("/", "\\/"),
  nulls: (event) =>
    withData(
      event,
      fields(8, "reading", () => (below(4) ? below(1_000) : null)),
    ),
  "numeric-ids": (event, at) => JSON.stringify({ ...event, id: at + 1 }),
  "data-keys": (event, at) => withData(event, { stock: fields(1 + below(3), `lot_${at}`, () => below(1_000)) }),
  webhooks: (event) => withData(event, { webhook: realWebhook() }),
};

const [events, count, form, path] = process.argv.slice(2);
const bytes = readFileSync(events);
const file = openSync(path, "w");
let lines = "";
for (let at = 0, start = 0; at < Number(count); at += 1) {
  const end = bytes.indexOf("\n", start) + 1;
  lines += `${FORMS[form](JSON.parse(bytes.toString("utf8", start, end)), at)}\n`;
  start = end;
  if (lines.length > 1 << 20) {
    writeFileSync(file, lines);
    lines = "";
  }
}
writeFileSync(file, lines);
closeSync(file);
