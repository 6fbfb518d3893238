// Compiled, never run: names and types follow from the definitions.
// biome-ignore-all lint/correctness/useHookAtTopLevel: only their types are used

import { type Cell, Everview, type LiveQuery, type RowQuery, sql } from "everview";
import { defineApp, type Schema } from "everview/app";
import { useLive } from "everview/react";
import { useLive as useStore } from "everview/svelte";
import { useLive as useRef } from "everview/vue";
import { serve } from "everview/worker";

type Same<One, Other> = (<T>() => T extends One ? 1 : 2) extends <T>() => T extends Other ? 1 : 2 ? true : false;
declare function same<One, Other>(...isSo: Same<One, Other> extends true ? [] : [never]): void;
declare const assign: Schema<{ to: string; note?: string }>;
declare const close: Schema<{ note?: string }>;

const app = defineApp({
  views: {
    issues: {
      key: "subject",
      group: "title",
      columns: { points: { type: "integer" } },
      on: {
        Created: { set: { title: "data.title", at: "time" } },
        Scored: [{ add: { points: "1" } }, { max: { best: "1" } }],
        Gone: { delete: true },
      },
    },
    members: { key: ["subject", "data.users[0].id", "lower(data.role)", 'data."odd name"'], on: { Added: {} } },
    days: { key: "date(time)", on: { "*": { append: { last: { value: "id", limit: 3 } } } } },
    counts: { sql: "SELECT COUNT(*) AS n FROM issues" },
    seen: { key: ["stream"], columns: ["n"], on: { Created: ({ subject }, rows) => rows.set([subject], {}) } },
  },
  commands: { Assign: assign, Close: close },
  deciders: [
    {
      source: "/t",
      initial: () => 0,
      evolve: (n) => n + 1,
      decide: { Assign: (_, { to }) => ({ rejected: to.trim() }) },
    },
  ],
});
serve(app);
const db = await Everview.open({ app });

const [issue] = await db.query({
  view: "issues",
  where: sql`title IN ${["a"]}`,
  orderBy: "points DESC, title",
  dates: ["at"],
});
same<typeof issue, { subject: string; title: Cell; at: Date | null; points: number | bigint | null; best: Cell }>();
const [members, days, seen] = [db.live({ view: "members" }), db.live({ view: "days" }), db.live({ view: "seen" })];
same<keyof (typeof members.rows)[0], "subject" | "id" | "key3" | "odd name">();
same<keyof (typeof days.rows)[0], "key" | "last">();
same<keyof (typeof seen.rows)[0], "stream" | "n">();
db.live({ view: "counts", orderBy: "n" }).rows[0].n;
useLive(db, { view: "issues", where: sql`best > ${1}` })[0].title;
useRef(db, () => ({ view: "issues" })).value[0].title;
useStore(db, { view: "issues" }).subscribe((rows) => rows[0].title);
(await db.aggregate({ view: "issues" }, { n: "COUNT(*)", points: "SUM(points)" })).points;
await db.why("issues", "a", "points");
await db.send("Close", "a");
const answer: number = await db.send("Assign", "a", { to: "ann" }, { post: async ({ key }) => key.length });

// @ts-expect-error: a view
db.live({ view: "isues" });
// @ts-expect-error: a view
db.query({ view: "isues" });
// @ts-expect-error: a view
db.queryAt(1, { view: "isues" });
// @ts-expect-error: a view
db.history("isues", "a");
// @ts-expect-error: a view
db.diff("isues", 1);
// @ts-expect-error: a view
db.aggregate({ view: "isues" }, { n: "COUNT(*)" });
// @ts-expect-error: a view
useLive(db, { view: "isues" });
// @ts-expect-error: a view
useRef(db, () => ({ view: "isues" }));
// @ts-expect-error: a view
useStore(db, { view: "isues" });
// @ts-expect-error: a column
useLive(db, { view: "issues" })[0].titel;
// @ts-expect-error: a column
db.live({ view: "issues", dates: ["ta"] });
// @ts-expect-error: a column
db.live({ view: "issues", orderBy: "title, pionts DESC" });
// @ts-expect-error: a column
db.why("issues", "a", "pionts");
// @ts-expect-error: a column
db.aggregate({ view: "issues" }, { n: "SUM(pionts)" });
// @ts-expect-error: a column
(await db.history("issues", "a")).changes[0].after?.titel;
// @ts-expect-error: a column
(await db.diff("issues", 1))[0].before?.titel;
// @ts-expect-error: a command
db.send("Asign", "a", { to: "ann" });
// @ts-expect-error: a field
db.send("Assign", "a", { to: "ann", ntoe: "" });
// @ts-expect-error: a field
db.send("Assign", "a", { too: "ann" }, { post: async () => 1 });
// @ts-expect-error: the data is needed
db.send("Assign", "a");
defineApp({
  commands: { Assign: assign },
  // @ts-expect-error: a command
  deciders: [{ source: "/t", initial: () => 0, evolve: (n) => n, decide: { Asign: () => [] } }],
});
defineApp({
  commands: { Assign: assign },
  // @ts-expect-error: a field
  deciders: [{ source: "/t", initial: () => 0, evolve: (n) => n, decide: { Assign: (_, { too }) => too } }],
});
// @ts-expect-error: no value
sql`title = ${undefined}`;

const plain = await Everview.open({
  views: { orders: { key: "subject", on: { Placed: { set: { cents: "data.cents" } } } } },
});
await plain.send("Any", "a", 1);
// @ts-expect-error: a column
plain.live({ view: "orders" }).rows[0].cnets;
// @ts-expect-error: the view is gone
(await plain.define({ views: { other: { sql: "SELECT 1" } } })).live({ view: "orders" });

// Programs with types of their own, or with none.
interface Order {
  subject: string;
  cents: number;
}
declare const name: string;
const untyped: Everview[] = [
  db,
  plain,
  await Everview.open(),
  await Everview.open({ views: name }),
  await Everview.open({ app: defineApp({}) }),
];
const expected: LiveQuery<Order> = plain.live({ view: "orders" });
const orders: Order[] = await plain.query({ view: "orders" });
const wrapped = <Row extends object>(query: RowQuery<Row>): LiveQuery<Row>[] => [
  plain.live(query),
  plain.live<Row>(query),
  untyped[0].live(query),
];
plain.live<Order>({ view: name }).rows[0].cents.toFixed();
plain.live({ view: name, orderBy: name }).rows[0].any;
(await Everview.open({ views: name })).live({ view: "any", orderBy: "any" }).rows[0].any;
await untyped[0].send("Any", "a");
await db.send<number>(name, "a", {}, { post: async () => answer });
const loose = { orders: { key: "subject", on: { Placed: { set: { cents: "data.cents" } } } } };
(await Everview.open({ views: loose })).live({ view: "orders" }).rows[0].subject;

export { expected, orders, wrapped };
