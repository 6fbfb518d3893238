// The orders of `calls.ts` in Everview, and in hand-written JavaScript.

import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { type Backend, type Item, type Order, OrderFold, type Query, SHOWN, type Store } from "./call-orders.js";

const VIEWS = {
  orders: {
    key: "subject",
    on: {
      OrderPlaced: { set: { region: "data.region", title: "data.title", cents: "0" } },
      ItemAdded: { add: { cents: "data.cents" } },
    },
  },
};

const DECIDER = {
  source: "/orders",
  initial: () => 0,
  evolve: (count: number) => count + 1,
  decide: {
    AddItem: (count: number, data: Item) => (count ? [{ type: "ItemAdded", data }] : { rejected: "no order" }),
  },
};

/** Opens the package in a folder. Without a backend, it has a local log and a decider. */
export async function openEverview(folder: string, backend: Backend | undefined, keep?: object): Promise<Store> {
  const { Everview } = await import(pathToFileURL(join(folder, "everview.node.js")).href);
  const options = backend ? { views: VIEWS } : { app: { views: VIEWS, deciders: [DECIDER] }, local: true };
  const db = await Everview.open({ ...options, keep });
  const queryOf = (query: Query) => {
    if (query === "revenue")
      return { sql: "SELECT region, SUM(cents) AS cents FROM orders GROUP BY region ORDER BY region" };
    const where = query.search && `title LIKE '%${query.search}%'`;
    return { view: "orders", orderBy: "cents DESC, subject", where, limit: SHOWN };
  };
  return {
    live(query) {
      const live = db.live(queryOf(query));
      return {
        rows: () => live.rows,
        isReady: () => !live.isLoading,
        subscribe: live.subscribe,
        close: () => live.close(),
      };
    },
    sync: () => db.follow(backend),
    add: (events) => db.add(events),
    send: (subject, data) => db.send("AddItem", subject, data, backend ? { expect: { type: "ItemAdded", data } } : {}),
  };
}

const isDearer = (one: Order, other: Order) =>
  one.cents > other.cents || (one.cents === other.cents && one.subject < other.subject);

function run(orders: Iterable<Order>, query: Query): Partial<Order>[] {
  if (query === "revenue") {
    const sums = new Map<string, number>();
    for (const { region, cents } of orders) sums.set(region, (sums.get(region) ?? 0) + cents);
    return [...sums].sort().map(([region, cents]) => ({ region, cents }));
  }
  const found: Order[] = [];
  for (const order of orders) {
    if (query.search && !order.title.includes(query.search)) continue;
    let at = found.length;
    while (at > 0 && isDearer(order, found[at - 1])) at -= 1;
    if (at < SHOWN) found.splice(at, 0, order);
    if (found.length > SHOWN) found.pop();
  }
  return found;
}

/** Runs each query again after a change. It sends nothing to the backend, and has no rollback. */
export function openJavaScript(backend: Backend | undefined): Store {
  const updates = new Set<() => void>();
  let isReady = false;
  const fold = new OrderFold(backend, () => {
    isReady = true;
    for (const update of updates) update();
  });
  return {
    live(query) {
      let rows = run(fold.orders.values(), query);
      const listeners = new Set<() => void>();
      const update = () => {
        rows = run(fold.orders.values(), query);
        for (const listener of listeners) listener();
      };
      updates.add(update);
      return {
        rows: () => rows,
        isReady: () => isReady,
        subscribe(listener) {
          listeners.add(listener);
          return () => listeners.delete(listener);
        },
        close: () => updates.delete(update),
      };
    },
    sync: () => fold.sync(),
    add: (events) => fold.add(events),
    send: async (subject, data) => fold.add([{ type: "ItemAdded", subject, data }]),
  };
}
