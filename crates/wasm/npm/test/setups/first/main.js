// A page with rows from its server. It tells what it shows before the engine has loaded, and afterwards.

import { Everview } from "everview";

const views = { orders: { key: "subject", on: { OrderPlaced: {} } } };
const rows = [{ query: '["orders",null,null,null]', position: 1, columns: ["subject"], rows: [["o-1"]] }];

async function visit() {
  const shop = await Everview.open({ views, rows });
  const orders = shop.live({ view: "orders" });
  const [first] = orders.rows;
  const events = ["o-1", "o-2"].map((subject) => ({ type: "OrderPlaced", subject }));
  const { code } = await shop.add(events).catch((error) => error);
  if (code) return { rows: orders.rows, code, status: shop.connection.status };
  const past = await shop.queryAt(1, { view: "orders" });
  return { first, isSame: orders.rows[0] === first, now: orders.rows.length, past: past.length };
}

globalThis.result = visit();
