// Uses the package as a page does, and returns what it has seen. The result is the same in every set-up.

import { Engine, Everview, init } from "everview";

const orders = { key: "subject", on: { OrderPlaced: { set: { cents: "data.cents" } } } };

export async function exercise() {
  const shop = await Everview.open({ views: { orders } });
  const top = shop.live({ view: "orders", orderBy: "cents DESC", limit: 1 });
  await shop.add([900, 1000].map((cents, at) => ({ type: "OrderPlaced", subject: `o-${at}`, data: { cents } })));
  const now = top.rows;
  await shop.seek(1);
  const before = top.rows;
  shop.close();
  await init();
  const engine = new Engine(JSON.stringify({ views: { orders } }));
  return { now, before, views: engine.views().length };
}
