/// <reference path="./package.d.ts" />

import { Everview } from "everview";

import { onClick, SHOWN, show } from "./page.js";

const db = await Everview.open({ keep: "ann" });
const orders = db.live({ view: "orders", orderBy: "subject", limit: SHOWN });
orders.subscribe(() => show(orders.rows));
show(orders.rows);
await db.follow("/node", { token: () => document.body.dataset.token });
// With a server, the engine has taken over when it is live. Without one, when it has the kept events.
if (location.hash !== "#offline") {
  await new Promise<void>((resolve) => {
    orders.subscribe(() => orders.isCurrent && resolve());
    if (orders.isCurrent) resolve();
  });
}
times.engine = performance.now() - times.start;
globalThis.isStored = true;

onClick(({ subject }) => {
  const data = { sku: "tea", quantity: 1, price_cents: 1 };
  void db.send("AddItem", subject, data, { expect: { type: "ItemAdded", data } });
});
