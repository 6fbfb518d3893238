// Code that the contenders in TypeScript share.

// @ts-expect-error It is JavaScript.
import { eachEvent, measure } from "../measure.mjs";
// @ts-expect-error It is JavaScript.
import { fold, orders } from "./orders.mjs";

export type Row = unknown[];

export interface Order {
  customer: string;
  region: string;
  status: string;
  time: string;
  items: number;
  total: number;
}

/** A program that takes the rows of orders, and derives the other views from them. */
interface Contender {
  /** Takes all orders at once, and then creates the views. That is faster than maintaining them meanwhile. */
  load(orders: Map<string, Order>): Promise<void>;
  put(id: string, order: Order): Promise<unknown>;
  top(): Promise<Row[]>;
  views(): Promise<Record<string, Row[]>>;
}

/** Imports a package without its types, so that the lints need not install it. */
export const importPackage = (name: string) => import(name);

/** Measures a contender whose orders are folded by hand. */
export function measureWithOrders({ load, put, top, views }: Contender): Promise<void> {
  return measure({
    async replay(bytes: Uint8Array) {
      const events = eachEvent(bytes, (event: unknown) => fold(event, () => {}));
      await load(orders);
      return events;
    },
    apply(line: string) {
      const event = JSON.parse(line);
      fold(event, () => {});
      return put(event.subject, orders.get(event.subject));
    },
    top,
    views,
    memory: () => process.memoryUsage().rss,
  });
}
