// Perspective: a table of orders with an index, and pivoted views that follow its updates.

import { importPackage, measureWithOrders, type Order, type Row } from "./contender.js";

interface View {
  to_columns(window?: { start_row: number; end_row?: number }): Promise<Record<string, unknown[]>>;
}

const { default: perspective } = await importPackage("@perspective-dev/client");
const texts = { id: "string", customer: "string", region: "string", status: "string", time: "string" };
const table = await perspective.table({ ...texts, minute: "string", items: "float", total: "float" }, { index: "id" });
const views: Record<string, View> = {};

const record = (id: string, order: Order) => ({ id, ...order, minute: order.time.slice(0, 16) });

/** Returns the groups of a pivoted view. Its first row is the total of all groups. */
async function groups(view: View, columns: string[], count?: number): Promise<Row[]> {
  const found = await view.to_columns({ start_row: 1, end_row: count && count + 1 });
  const paths = found.__ROW_PATH__ as string[][];
  return paths.map(([name], at) => [name, ...columns.map((column) => found[column][at])]);
}

const top = () => groups(views.customers, ["status", "total"], 10);

await measureWithOrders({
  async load(orders) {
    await table.update(Array.from(orders, ([id, order]) => record(id, order)));
    const sold = {
      filter: [["status", "in", ["paid", "shipped"]]],
      columns: ["status", "total"],
      aggregates: { status: "count", total: "sum" },
    };
    views.regions = await table.view({ ...sold, group_by: ["region"] });
    views.customers = await table.view({ ...sold, group_by: ["customer"], sort: [["total", "desc"]] });
    views.minutes = await table.view({ group_by: ["minute"], columns: ["status"], aggregates: { status: "count" } });
  },
  put: (id, order) => table.update([record(id, order)]),
  top,
  async views() {
    const all = await table.view({ columns: [...Object.keys(texts), "items", "total"] });
    return {
      orders: (await all.to_json()).map(Object.values),
      revenue_by_region: await groups(views.regions, ["status", "total"]),
      top_customers: await top(),
      orders_per_minute: await groups(views.minutes, ["status"]),
    };
  },
});
