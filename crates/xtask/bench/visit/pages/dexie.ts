import { Dexie, type EntityTable, liveQuery } from "dexie";

import { allOrders, type Order, onClick, SHOWN, show } from "./page.js";

const db = new Dexie("dexie") as Dexie & { orders: EntityTable<Order, "subject"> };
db.version(1).stores({ orders: "subject" });
liveQuery(() => db.orders.orderBy("subject").limit(SHOWN).toArray()).subscribe(show);
if (location.hash === "#first") await db.orders.bulkPut(await allOrders());
globalThis.isStored = true;

// Dexie shows a `put` before it is stored.
onClick((order) => void db.orders.put({ ...order, cents: order.cents + 1 }));
