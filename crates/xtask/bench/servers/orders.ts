// The rules of `everview_core::orders` in TypeScript, with the same checks of the data.

interface Order {
  status: string;
  totalCents: number;
  lines: number;
}

type Data = Record<string, string> & { quantity: number; price_cents: number };

const STATUS: Record<string, string> = {
  OrderPlaced: "placed",
  OrderPaid: "paid",
  OrderShipped: "shipped",
  OrderCancelled: "cancelled",
};

/** Returns a Standard Schema for an object with these texts and integers. */
function fields(texts: string[], integers: string[] = []) {
  const validate = (value: Data) => {
    const wrong =
      texts.find((name) => typeof value[name] !== "string") ?? integers.find((name) => !Number.isInteger(value[name]));
    return wrong ? { issues: [{ message: "it has the wrong type", path: [wrong] }] } : { value };
  };
  return { "~standard": { version: 1, vendor: "bench", validate } };
}

const unless = ({ status }: Order, ...wanted: string[]) =>
  !wanted.includes(status) && { rejected: `expected the order to be ${wanted.join(" or ")}, found it ${status}` };
const empty = (field: string, text: string) => !text.trim() && { rejected: `expected a ${field}, found an empty text` };
const outside = (field: string, found: number, least: number, most: number) =>
  (found < least || found > most) && { rejected: `expected a ${field} from ${least} to ${most}, found ${found}` };

export default {
  commands: {
    PlaceOrder: fields(["customer", "region"]),
    AddItem: fields(["sku"], ["quantity", "price_cents"]),
    PayOrder: fields(["method"]),
    ShipOrder: fields(["carrier"]),
    CancelOrder: fields(["reason"]),
  },
  deciders: [
    {
      source: "/shop",
      initial: (): Order => ({ status: "unknown", totalCents: 0, lines: 0 }),
      evolve: (order: Order, { type, data }: { type: string; data: Data }): Order =>
        type === "ItemAdded"
          ? { ...order, lines: order.lines + 1, totalCents: order.totalCents + data.quantity * data.price_cents }
          : { ...order, status: STATUS[type] ?? order.status },
      decide: {
        PlaceOrder: (order: Order, data: Data) =>
          unless(order, "unknown") ||
          empty("customer", data.customer) ||
          empty("region", data.region) || [{ type: "OrderPlaced", data }],
        AddItem: (order: Order, data: Data) =>
          unless(order, "placed") ||
          outside("quantity", data.quantity, 1, 1_000) ||
          outside("price", data.price_cents, 0, 100_000_000) ||
          empty("sku", data.sku) || [{ type: "ItemAdded", data }],
        PayOrder: (order: Order, { method }: Data) =>
          unless(order, "placed") ||
          (order.lines === 0 && { rejected: "an order without items cannot be paid" }) ||
          empty("method", method) || [{ type: "OrderPaid", data: { method, amount_cents: order.totalCents } }],
        ShipOrder: (order: Order, data: Data) =>
          unless(order, "paid") || empty("carrier", data.carrier) || [{ type: "OrderShipped", data }],
        CancelOrder: (order: Order, data: Data) =>
          unless(order, "placed", "paid") || [{ type: "OrderCancelled", data }],
      },
    },
  ],
};
