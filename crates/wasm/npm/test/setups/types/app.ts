// Compiled, never run: a program that uses the types of the package.

import { type Cell, type Live, type LiveQuery, Engine, Everview, connect } from "everview";
import { useConnection, useLive as useLiveInReact, useLiveQuery } from "everview/react";
import { Rows, fetchRows } from "everview/rows";
import { Simulation } from "everview/simulator";
import { useLive as useLiveInSvelte } from "everview/svelte";
import { useLive as useLiveInVue } from "everview/vue";

interface Order {
  subject: string;
  cents: number;
  placed: Date;
}

const limit: number | undefined = undefined;
const shop = await Everview.open({
  views: {
    orders: { key: "subject", on: { OrderPlaced: { set: { cents: "data.cents", placed: "time" } } } },
    revenue: { sql: "SELECT SUM(cents) AS cents FROM orders" },
    customers: {
      key: ["customer"],
      columns: [],
      on: { OrderPlaced: ({ data }, rows) => rows.set([data.customer], {}) },
    },
  },
});
const top: LiveQuery<Order> = shop.live<Order>({ view: "orders", orderBy: "cents DESC", limit, dates: ["placed"] });
const cents: number | undefined = top.rows[0]?.cents;
const cell: Cell | undefined = shop.live({ view: "revenue" }).rows[0]?.["cents"];
const stop: () => void = top.subscribe(() => undefined);
const { accepted } = await shop.add({ type: "OrderPlaced", subject: "o-1", data: { cents: 900 }, time: new Date() });
await shop.seek("live");
const status: number = await shop.send("ShipOrder", "o-1", {}, { post: async ({ key }) => key.length });
const rows: readonly Order[] = useLiveInReact<Order>(shop, { view: "orders" });
useLiveInVue<Order>(shop, () => ({ view: "orders", limit })).value.map(({ cents }) => cents);
useLiveInSvelte<Order>(shop, { view: "orders" }).subscribe((rows) => rows.length)();

const first = await fetchRows("http://localhost:4300", [{ view: "orders", limit }]);
const node = new Rows<{ views: { orders: Order }; commands: object }>("http://localhost:4300", { rows: first });
useLiveQuery(node, { view: "orders" }).rows.map(({ cents }) => cents + useConnection(node).pending);
useLiveQuery(await Everview.open({ rows: first }), { view: "orders" }).isLoading satisfies boolean;
// @ts-expect-error: a view is one of the types'
useLiveQuery(node, { view: "odrers" });

const engine = new Engine();
engine.query({ view: "orders", limit });
const live: Promise<Live> = connect("http://localhost:4300");
const simulation = new Simulation("until 1 s");
[engine, simulation].forEach((held) => held[Symbol.dispose]());

// @ts-expect-error: an event has a type
await shop.add({ subject: "o-1" });

// @ts-expect-error: a column is one of the rows'
shop.live<Order>({ view: "orders", dates: ["plaecd"] });

// @ts-expect-error: a view has a key and clauses, or SQL
await Everview.open({ views: { orders: { key: "subject" } } });

export { accepted, cell, cents, live, rows, status, stop };
