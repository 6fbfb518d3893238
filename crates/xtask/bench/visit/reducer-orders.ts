// Orders with a reducer, as an application has them before it uses any store.

import { randomUUID } from "node:crypto";

const EVENTS = 50_000;

interface Line {
  sku: string;
  quantity: number;
  price: number;
}

export interface Order {
  customer: string;
  region: string;
  createdAt: string;
  status: string;
  note: string;
  lines: Line[];
  total: number;
}

export type OrderEvent = { id: string; subject: string } & (
  | { type: "OrderCreated"; data: { customer: string; region: string; at: string } }
  | { type: "ItemAdded"; data: Line & { at: string } }
);

export function evolve(order: Order | null, { type, data }: OrderEvent): Order | null {
  if (type === "OrderCreated") {
    const { customer, region, at } = data;
    return { customer, region, createdAt: at, status: "open", note: "", lines: [], total: 0 };
  }
  if (!order) return null;
  const { sku, quantity, price } = data;
  return { ...order, lines: [...order.lines, { sku, quantity, price }], total: order.total + quantity * price };
}

/** For each shape of log, the order that the event with a number belongs to. */
const SHAPES: Record<string, (event: number) => number> = {
  adjacent: (event) => Math.floor(event / 5),
  scattered: (event) => event % (EVENTS / 5),
  long: (event) => event % (EVENTS / 200),
};

export function orderEvents(shape: string): OrderEvent[] {
  const created = new Set<number>();
  return Array.from({ length: EVENTS }, (_, number): OrderEvent => {
    const order = SHAPES[shape](number);
    const id = randomUUID();
    const subject = `order-${order}`;
    const at = new Date(1.7e12 + number * 1_000).toISOString();
    if (created.has(order)) {
      const data = { sku: `s${number % 97}`, quantity: 1 + (number % 3), price: (100 + (number % 900)) / 100, at };
      return { id, subject, type: "ItemAdded", data };
    }
    created.add(order);
    return { id, subject, type: "OrderCreated", data: { customer: `c${order % 500}`, region: `r${order % 4}`, at } };
  });
}

export function finalOrders(events: OrderEvent[]): (Order & { id: string })[] {
  const orders = new Map<string, Order | null>();
  for (const event of events) orders.set(event.subject, evolve(orders.get(event.subject) ?? null, event));
  return [...orders].flatMap(([id, order]) => (order ? { ...order, id } : []));
}
