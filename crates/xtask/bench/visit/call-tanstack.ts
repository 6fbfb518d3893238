// The orders of `calls.ts` in TanStack DB. It is bundled into one file, so that it starts as it does in a page.

import { BTreeIndex, createCollection, createLiveQueryCollection, like, type SyncConfig, sum } from "@tanstack/db";

import { type Backend, type Item, type Live, type Order, OrderFold, SHOWN, type Store } from "./call-orders.js";

const LEXICAL = { stringSort: "lexical" } as const;

export function open(backend: Backend | undefined): Store {
  let source: Parameters<SyncConfig<Order, string>["sync"]>[0];
  const fold: OrderFold = new OrderFold(backend, (changes) => {
    source.begin();
    for (const [key, isNew] of changes) {
      source.write({ type: isNew ? "insert" : "update", value: fold.orders.get(key) as Order });
    }
    source.commit();
    source.markReady();
  });
  const orders = createCollection<Order, string>({
    getKey: (order) => order.subject,
    gcTime: 0,
    startSync: true,
    sync: {
      sync(given) {
        source = given;
      },
    },
    async onUpdate({ transaction }) {
      const [{ key, metadata }] = transaction.mutations;
      const [subject, data] = [String(key), metadata as Item];
      if (!backend) return fold.add([{ type: "ItemAdded", subject, data }]);
      await backend.push({ stream: subject, data });
      await fold.pull();
    },
  });
  orders.createIndex((order) => order.cents, { indexType: BTreeIndex });

  const revenue = () =>
    createLiveQueryCollection({
      startSync: true,
      query: (query) =>
        query
          .from({ order: orders })
          .groupBy(({ order }) => order.region)
          .select(({ order }) => ({ region: order.region, cents: sum(order.cents) }))
          .orderBy(({ order }) => order.region, LEXICAL),
    });
  const dearest = (search: string | undefined) =>
    createLiveQueryCollection({
      startSync: true,
      query(query) {
        const all = query.from({ order: orders });
        return (search ? all.where(({ order }) => like(order.title, `%${search}%`)) : all)
          .orderBy(({ order }) => order.cents, "desc")
          .orderBy(({ order }) => order.subject, LEXICAL)
          .limit(SHOWN);
      },
    });

  return {
    live(query): Live {
      const live = query === "revenue" ? revenue() : dearest(query.search);
      return {
        rows: () => live.toArray,
        isReady: () => live.isReady(),
        subscribe(listener) {
          live.onFirstReady(listener);
          const subscription = live.subscribeChanges(listener);
          return () => subscription.unsubscribe();
        },
        close: () => live.cleanup(),
      };
    },
    sync: () => fold.sync(),
    add: (events) => fold.add(events),
    send: (subject, item) =>
      orders.update(subject, { metadata: item }, (order) => {
        order.cents += item.cents;
      }).isPersisted.promise,
  };
}
