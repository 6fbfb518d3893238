import {
  BasicIndex,
  createCollection,
  createIndexedDB,
  createLiveQueryCollection,
  indexedDBCollectionOptions,
} from "@tanstack/db";

import { allOrders, type Order, onClick, SHOWN, show } from "./page.js";

const db = await createIndexedDB({ name: "tanstack", version: 1, stores: ["orders"] });
const orders = createCollection(
  indexedDBCollectionOptions<Order>({ db, name: "orders", getKey: (order) => order.subject }),
);
orders.createIndex((order) => order.subject, { indexType: BasicIndex });
const first = createLiveQueryCollection((query) =>
  query
    .from({ order: orders })
    .orderBy(({ order }) => order.subject, { stringSort: "lexical" })
    .limit(SHOWN),
);
first.subscribeChanges(() => show(first.toArray), { includeInitialState: true });
await first.preload();
if (location.hash === "#first") await orders.insert(await allOrders()).isPersisted.promise;
globalThis.isStored = true;

onClick(({ subject }) =>
  orders.update(subject, (order) => {
    order.cents += 1;
  }),
);
