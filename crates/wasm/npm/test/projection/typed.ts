// What the compiler infers from reducers, and what it refuses with `strict`.

import { createSlice, type PayloadAction } from "@reduxjs/toolkit";
import { type AppTypes, Everview, type TypesOf } from "everview";
import { type App, defineApp, projection } from "everview/app";
import { useLive } from "everview/react";
import * as v from "valibot";

import type { Types } from "./everview-types.js";

type Order = { region: string; total: number; at: Date; lines: { price: number }[] };
type OrderEvent =
  | { type: "Placed"; data: { region: string }; metadata: { order: string } }
  | { type: "Paid"; data: { total: number }; metadata: { order: string } };
type Cart = { status: "empty" } | { status: "open"; count: number; items: Map<string, number> };

const evolve = (order: Order | null, _event: OrderEvent) => order;
const evolveCart = (cart: Cart, _event: OrderEvent) => cart;
const key = (event: { subject: string }) => event.subject;
const notes = createSlice({
  name: "notes",
  initialState: [] as string[],
  reducers: { noted: (list, { payload }: PayloadAction<string>) => void list.push(payload) },
});

const orders = projection({ key: (event) => event.metadata.order, evolve, columns: ["region", "total"] });
const events = {
  Placed: v.object({ to: v.optional(v.object({ city: v.string() })) }),
  Paid: v.object({ total: v.number() }),
};

const app = defineApp({
  strict: true,
  events,
  views: {
    orders,
    carts: projection({ key, evolve: evolveCart, initial: (): Cart => ({ status: "empty" }), columns: ["count"] }),
    notes: projection({ key: (action) => action.position, evolve: notes.reducer, initial: notes.getInitialState }),
    counts: projection({ key: (event) => event.subject, initial: () => ({ n: 0 }), evolve: ({ n }) => ({ n: n + 1 }) }),
    regions: { sql: "SELECT region, COUNT(*) AS n FROM orders GROUP BY region" },
    cities: {
      key: "subject",
      on: { "Placed, Paid": { set: { city: "data.to.city", twice: "data.total * 2" } }, "*": {} },
    },
  },
  deciders: [
    {
      source: "/shop",
      initial: () => 0,
      evolve: (count) => count,
      decide: { Pay: (_, __, { row }) => [{ type: "Paid", data: { total: row("orders", "a")?.lines[0].price ?? 0 } }] },
    },
  ],
});
export default app;

export function useOrders(db: Everview<TypesOf<typeof app>>) {
  useLive(db, { view: "orders", orderBy: "total" }) satisfies readonly (Order & { id: string })[];
  // @ts-expect-error: there is no such field
  useLive(db, { view: "orders" })[0].totl;
}

export async function inferred() {
  const db = await Everview.open({ app });
  (await db.history("orders", "a")).changes[0].after?.at.getTime();
  (await db.query({ view: "carts", orderBy: "count DESC" })) satisfies Cart[];
  (await db.query({ view: "notes" })) satisfies { id: number; value: string[] }[];
  (await db.query({ view: "regions" })) satisfies { region: string; n: number }[];
  // @ts-expect-error: it is a number
  (await db.query({ view: "counts" }))[0].n.length;
  // @ts-expect-error: the field is not among `columns`
  db.live({ view: "orders", orderBy: "at" });

  await db.add([{ type: "Placed" }, { type: "Paid.v1", metadata: {} }]);
  await db.send("Pay", "a", {}, { expect: { type: "Paid" } });
  // @ts-expect-error: there is no such event
  await db.add({ type: "Plcaed" });
  // @ts-expect-error: there is no such event
  await db.send("Pay", "a", {}, { expect: [{ type: "Piad" }] });
  // @ts-expect-error: there is no such event
  await db.send("Pay", "a", {}, { expect: { type: "Piad" }, post: async () => 1 });
  db satisfies Everview;

  const withoutSchemas = await Everview.open({ app: defineApp({ strict: true, views: { orders } }) });
  await withoutSchemas.add({ type: "Paid" });
  // @ts-expect-error: no view reads it
  await withoutSchemas.add({ type: "Piad" });
}

export async function generated(db: Everview<Types>) {
  (await db.query({ view: "orders", orderBy: "total" })) satisfies Order[];
  // @ts-expect-error: there is no such event
  await db.add({ type: "Plcaed" });
}

export function mistakes() {
  // @ts-expect-error: there is no such column
  projection({ key, evolve, columns: ["totl"] });
  // @ts-expect-error: there is no such attribute
  projection({ key: (event) => event.subjct, evolve });
  // @ts-expect-error: there is no such event
  projection({ key, evolve, events: ["Plcaed"] });
  // @ts-expect-error: it takes no null, so it needs `initial`
  projection({ key, evolve: evolveCart });
  // @ts-expect-error: that is no cart
  projection({ key, evolve: evolveCart, initial: () => ({ count: 1 }) });
  // @ts-expect-error: there is no such event
  defineApp({ strict: true, events, views: { a: { key: "subject", on: { "Paid, Plcaed": {} } } } });
  // @ts-expect-error: there is no such field
  defineApp({ strict: true, events, views: { a: { key: "subject", on: { Paid: { add: { n: "data.totl" } } } } } });
  // @ts-expect-error: there is no such field
  defineApp({ strict: true, events, views: { a: { key: "data.to.ctiy", on: { Placed: {} } } } });
}

export async function withoutStrict<Given extends AppTypes, Module extends App>(db: Everview<Given>, module: Module) {
  const lax = defineApp({ events, views: { a: { key: "data.totl", on: { Plcaed: {} } } } });
  await (await Everview.open({ app: lax })).add({ type: "Any" });
  await (await Everview.open({ app: module })).add({ type: "Any" });
  await db.add({ type: "Any" });
}
