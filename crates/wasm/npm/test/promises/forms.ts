// Compiled, never run: ordinary forms of TypeScript that compiled with a release. Do not change one to suit new types.

import type { Cell, Checked, Condition, Found, LiveQuery, LiveResult, RowQuery, SelectQuery, TypesOf } from "everview";
import { type AppTypes, type ConnectionState, type DecideContext, Everview, sql } from "everview";
import { type App, defineApp } from "everview/app";
import * as react from "everview/react";
import { fetchRows, type Rows } from "everview/rows";
import * as svelte from "everview/svelte";
import * as vue from "everview/vue";
import * as v from "valibot";
import { toValue } from "vue";

const views = { orders: { key: "subject", on: { Placed: { set: { cents: "data.cents" } } } } } as const;
const app = defineApp({ views, commands: { Place: v.object({ cents: v.number() }) } });
type Types = TypesOf<typeof app>;
type Shop = Everview<Types>;
type Order = { subject: string; cents: number };

declare const db: Everview;
declare const shop: Shop;
declare const node: Rows<Types>;
declare const orders: Order[];
declare const canned: Record<string, never>;

// Since 19b6db7: results with an expected type.

export const annotated: Everview<TypesOf<typeof app>> = await Everview.open({ app });
export const returned = (): Promise<Everview<TypesOf<typeof app>>> => Everview.open({ app, keep: "ann" });
export const satisfied = (await Everview.open({ app })) satisfies Shop;
export const ofServer: Shop = await Everview.open();
export const ofAnyApp = async <Given extends App>(app: Given) =>
  (await Everview.open({ app })) as Everview<TypesOf<Given>>;
export const ownRows: Promise<Order[]> = shop.query({ view: "orders" });

// Since 19b6db7: stand-ins.

export const untyped: Pick<Everview, "query" | "queryAt" | "live"> = {
  query: async (query) => canned[query.view],
  queryAt: async (position, { view }) => canned[view + position],
  live: (query) => canned[query.view],
};
export const typed: Partial<Shop> = {
  async query(query) {
    return canned[query.view];
  },
};
export const ownParameters: Pick<Shop, "query" | "live"> = {
  query: async (query: { view: string }) => canned[query.view],
  live: (query: RowQuery<never, Condition>) => canned[query.view],
};
export const fetched: typeof fetchRows = async (_, queries) => queries.map(({ view }) => canned[view]);
export const hooks: [typeof react.useLive, typeof vue.useLive, typeof svelte.useLive] = [
  (_, query) => canned[query.view],
  (_, query) => canned[toValue(query).view],
  (_, query) => canned[query.view],
];
export const queryHooks: [typeof react.useLiveQuery, typeof vue.useLiveQuery, typeof svelte.useLiveQuery] = [
  (_, query) => canned[query.view],
  (_, query) => canned[toValue(query).view],
  (_, query) => canned[query.view],
];
export const ownHook: typeof react.useLive = (_: unknown, query: { view: string }) => canned[query.view];

// Since 19b6db7: wrappers.

export const wrapper: Pick<Shop, "query" | "queryAt" | "live"> = {
  query: (query) => shop.query(query),
  queryAt: (...all) => shop.queryAt(...all),
  live: (query) => shop.live(query),
};
export const limited: Everview["live"] = (query) => db.live({ ...query, limit: 10 });
export const open: typeof Everview.open = (options) => Everview.open(options);
export const define: typeof defineApp = (given) => defineApp(given);
export const wrappedHooks: typeof hooks = [
  (source, query) => react.useLive(source, query),
  (source, query) => vue.useLive(source, query),
  (source, query) => svelte.useLive(source, query),
];
export const wrappedQueryHooks: typeof queryHooks = [
  (...all) => react.useLiveQuery(...all),
  (...all) => vue.useLiveQuery(...all),
  (...all) => svelte.useLiveQuery(...all),
];
export const generic = <Own extends AppTypes, Row extends object, Name extends string>(
  source: Everview<Own>,
  query: Checked<Own, Row, Name, string, string>,
): LiveQuery<Found<Own, Row, Name, string>> => source.live(query);

// Since 19b6db7: types that are read from functions, and objects for interfaces.

export const parts: Parameters<typeof defineApp>[0] = { views };
export const viewOf = (query: Parameters<Shop["query"]>[0] | Parameters<typeof react.useLive>[1]): string => query.view;
export const rowsOf = (live: ReturnType<typeof db.live<Order>>): readonly Order[] => live.rows;
export const bound: (query: RowQuery<Order>) => Promise<Order[]> = db.query.bind(db);
export const nodeAsShop: Pick<Shop, "live" | "subscribe" | "connection"> = node;
export const ofEither = (source: Shop | Rows<Types>): Cell => source.live({ view: "orders" }).rows[0].cents;
export const result: LiveResult<Order> = { rows: [], isLoading: false, isCurrent: true };
export const live: LiveQuery<Order> = { ...result, isReady: true, subscribe: () => () => {}, close() {} };
export const store: svelte.Readable<number> = { subscribe: () => () => {} };
export const state: ConnectionState = { status: "live", problem: undefined, node: undefined, pending: 0 };
export const context: DecideContext = { user: { id: "" }, time: "", stream: "", reaction: "", row: () => undefined };

// Since c269da46: a `SELECT` in place of a view, stores of queries, and stand-ins with fixed rows.

declare const select: SelectQuery<Order>;
declare const selects: svelte.Readable<SelectQuery<Order>>;
declare const queries: svelte.Readable<{ view: "orders" }>;

export const anyColumn: Cell = shop.live(sql`SELECT 1 AS one`).rows[0].one;
export const named: Promise<Order[]> = shop.queryAt<Order>(1, { sql: "SELECT * FROM orders", limit: 1 });
export const inferred = (await shop.query(select))[0].cents.toFixed();
export const boundSelect: (query: SelectQuery<Order>) => Promise<Order[]> = db.query.bind(db);
export const either = (query: SelectQuery | RowQuery) => (query.view === undefined ? db.live(query) : db.live(query));
export const mixed = (all: (SelectQuery | RowQuery)[]) => fetchRows("/everview", all);
export const fixed: Pick<Shop, "query"> = { query: async () => orders };
export const forBoth: Everview["query"] = async (query: RowQuery<Order, Condition> | SelectQuery) =>
  canned[query.view ?? "sql"];
react.useLive(shop, select)[0].cents.toFixed();
react.useLiveQuery(shop, select).rows[0].cents.toFixed();
vue.useLive(shop, () => select).value[0].cents.toFixed();
svelte.useLive(shop, selects).subscribe(([order]) => order.cents.toFixed());
svelte.useLiveQuery(shop, queries).subscribe(({ rows }) => rows[0].subject.length);

const withEvents = defineApp({
  events: { Placed: v.object({ to: v.object({ city: v.string() }) }) },
  views: { orders: { key: "subject", on: { Placed: { set: { city: "data.to.city" } } } } },
});
const cities: Everview<TypesOf<typeof withEvents>> = await Everview.open({ app: withEvents });
export const city: string = cities.live({ view: "orders" }).rows[0].city;

// Mistakes that the overloads still refuse.

// @ts-expect-error
shop.live({ view: "ordres" });
// @ts-expect-error
shop.live({ view: "orders", sql: "SELECT 1" });
// @ts-expect-error
shop.query({ sql: "SELECT 1", limt: 1 });
// @ts-expect-error
react.useLive(node, select);
// @ts-expect-error
svelte.useLive(shop, queries).subscribe(([order]) => order.cnets);
