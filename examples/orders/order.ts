// The rules of an order. They know nothing of Everview.

import type { Event } from "@event-driven-io/emmett";

export const PRICES = { Coffee: 320, Tea: 280, Cake: 450 };

export type Line = { product: string; cents: number };
export type Order = { customer: string; lines: Line[]; cents: number; status: "open" | "confirmed" };

export type OrderEvent =
  | Event<"OrderOpened", { customer: string }>
  | Event<"LineAdded", Line>
  | Event<"OrderConfirmed", Record<string, never>>;

export type Decision = OrderEvent[] | { rejected: string };

export const initialState = (): Order | null => null;

export function evolve(order: Order | null, { type, data }: OrderEvent): Order | null {
  switch (type) {
    case "OrderOpened":
      return { customer: data.customer, lines: [], cents: 0, status: "open" };
    case "LineAdded":
      return order && { ...order, lines: [...order.lines, data], cents: order.cents + data.cents };
    case "OrderConfirmed":
      return order && { ...order, status: "confirmed" };
  }
}

export const decide = {
  OpenOrder(order: Order | null, { customer }: { customer?: unknown }): Decision {
    if (order) return { rejected: "The order exists already." };
    if (typeof customer !== "string" || !customer.trim()) return { rejected: "The order needs a customer." };
    return [{ type: "OrderOpened", data: { customer } }];
  },
  AddLine(order: Order | null, data: { product?: unknown }): Decision {
    if (order?.status !== "open") return { rejected: "The order is not open." };
    const offer = Object.entries(PRICES).find(([product]) => product === data.product);
    if (!offer) return { rejected: "There is no such product." };
    const [product, cents] = offer;
    return [{ type: "LineAdded", data: { product, cents } }];
  },
  ConfirmOrder(order: Order | null): Decision {
    if (order?.status !== "open") return { rejected: "The order is not open." };
    if (order.lines.length === 0) return { rejected: "The order is empty." };
    return [{ type: "OrderConfirmed", data: {} }];
  },
};
