// Programs with tables, states and typed events. Each line that must not compile says so.

import { type AppTypes, type Backend, Everview, type PullResult, type TableBackend } from "everview";
import { defineApp, type EventsOf, projection, type Schema, table } from "everview/app";

interface Spending {
  id: number;
  cents: number;
  note?: string;
}

declare const get: <Result>(path: string) => Promise<Result>;

export async function withTables(): Promise<string | undefined> {
  const db = await Everview.open({ views: { spendings: table<Spending>({ key: "id", columns: ["cents"] }) } });
  // @ts-expect-error
  table<Spending>({ key: "id", columns: ["euros"] });
  const api = { name: "api", tables: { spendings: () => get<Spending[]>("/spendings") } } satisfies TableBackend;
  await db.follow(api);
  await db.follow({ name: "api", tables: { spendings: (signal) => fetch("/spendings", { signal }) } });
  await db.send("Edit", "1", {}, { expect: { table: "spendings", set: { cents: 1 } } });
  await db.send("Delete", "1", {}, { expect: [{ table: "spendings", key: 1, delete: true }] });
  // @ts-expect-error
  await db.send("Edit", "1", {}, { expect: { table: "spendings", set: { euros: 1 } } });
  // @ts-expect-error
  await db.send("Edit", "1", {}, { expect: { table: "spending", set: { cents: 1 } } });
  return (await db.query({ view: "spendings", orderBy: "cents" }))[0].note;
}

export const feed = {
  name: "bank",
  start: async () => ({ cursor: 7, rows: { accounts: await get<Spending[]>("/state") } }),
  pull: (after = 0) =>
    after < 3 ? { expired: true } : { events: [{ id: "1", type: "Spent", meta: 1 }], cursor: 8, hasMore: false },
} satisfies Backend<number, PullResult<number>>;

declare const events: { Spent: Schema<{ cents: number; tags?: string[]; kind?: "cash" }>; Closed: Schema<object> };

const sums = projection({
  key: (event) => event.subject,
  initial: () => 0,
  evolve(sum: number, event: EventsOf<typeof events>) {
    // @ts-expect-error
    if (event.type === "Spent") void event.data.euros;
    return event.type === "Spent" ? sum + event.data.cents : sum;
  },
});

export async function withEvents(type: string): Promise<void> {
  const db = await Everview.open({ app: defineApp({ events, views: { sums } }) });
  await db.add([{ type: "Spent", data: { cents: 1, tags: ["a"], kind: "cash" }, note: 1 }, { type: "Closed" }]);
  await db.add([{ type: "Spent.v1", data: { euros: 1 } }], { undo: false });
  await db.add({ type, data: 1 });
  // @ts-expect-error
  await db.add({ type: "Spent", data: { euros: 1 } });
  // @ts-expect-error
  await db.add([{ type: "Closed" }, { type: "Spent", data: { cents: "1" } }]);
  // @ts-expect-error
  await db.add({ type: "Spent", data: { cents: 1, tag: [] } });
  await db.send("Spend", "a", {}, { expect: { type: "Spent", data: { cents: 1 } }, undo: "typing" });
  // @ts-expect-error
  await db.send("Spend", "a", {}, { expect: { type: "Spent", data: { euros: 1 } } });
}

export async function withBoth(): Promise<Spending> {
  const db = await Everview.open({ app: defineApp({ events, views: { spendings: table<Spending>({ key: "id" }) } }) });
  void db.rejected[0].details?.field;
  // @ts-expect-error
  await db.send("Edit", "1", {}, { expect: { table: "spendings", set: { cents: "1" } } });
  return (await db.query({ view: "spendings" }))[0];
}

export async function generic<Types extends AppTypes>(db: Everview<Types>): Promise<void> {
  await db.add({ type: "Any", data: { euros: 1 } });
}
