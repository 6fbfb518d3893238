// PGlite: PostgreSQL in WebAssembly, with materialized views that pg_ivm maintains.

import { importPackage, measureWithOrders, type Order, type Row } from "./contender.js";

const { PGlite } = await importPackage("@electric-sql/pglite");
const { pg_ivm } = await importPackage("@electric-sql/pglite-pg_ivm");
const database = await PGlite.create({ extensions: { pg_ivm } });
await database.exec(`
  CREATE EXTENSION pg_ivm;
  CREATE TABLE orders (
    id text COLLATE "C", customer text COLLATE "C", region text COLLATE "C", status text,
    placed_at text COLLATE "C", items integer, total integer)`);

const totalsBy = (column: string) => `
  SELECT ${column}, count(*) AS orders, sum(total) AS revenue
  FROM orders WHERE status IN ('paid', 'shipped') GROUP BY ${column}`;

const VIEWS = {
  regions: totalsBy("region"),
  customers: totalsBy("customer"),
  minutes: "SELECT substr(placed_at, 1, 16) AS minute, count(*) AS orders FROM orders GROUP BY 1",
};

const PUT = `
  INSERT INTO orders VALUES ($1, $2, $3, $4, $5, $6, $7)
  ON CONFLICT (id) DO UPDATE SET status = $4, items = $6, total = $7`;

function cells(id: string, { customer, region, status, time, items, total }: Order) {
  return [id, customer, region, status, time, items, total];
}

const rows = async (sql: string): Promise<Row[]> => (await database.query(sql, [], { rowMode: "array" })).rows;
const top = () => rows("SELECT customer, orders, revenue FROM customers ORDER BY revenue DESC, customer LIMIT 10");

await measureWithOrders({
  async load(orders) {
    const lines = Array.from(orders, ([id, order]) => `${cells(id, order).join("\t")}\n`);
    await database.query("COPY orders FROM '/dev/blob'", [], { blob: new Blob([lines.join("")]) });
    await database.exec("ALTER TABLE orders ADD PRIMARY KEY (id)");
    for (const view of Object.entries(VIEWS)) await database.query("SELECT pgivm.create_immv($1, $2)", view);
    await database.exec("CREATE INDEX ON customers (revenue DESC, customer)");
  },
  put: (id, order) => database.query(PUT, cells(id, order)),
  top,
  views: async () => ({
    orders: await rows("SELECT * FROM orders"),
    revenue_by_region: await rows("SELECT region, orders, revenue FROM regions"),
    top_customers: await top(),
    orders_per_minute: await rows("SELECT minute, orders FROM minutes"),
  }),
});
await database.close();
