// Shows the same rows with React, Vue and a store of Svelte.

import { Everview } from "everview";
import { useLive, useTimeline } from "everview/react";
import { useLive as storeOf } from "everview/svelte";
import { useLive as refOf, useTimeline as timelineRefOf } from "everview/vue";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { createApp, h, ref } from "vue";

const views = { orders: { key: "subject", on: { OrderPlaced: { set: { cents: "data.cents" } } } } };
const text = (rows) => rows.map(({ subject, cents }) => `${subject} ${cents}`).join();
const least = ref(0);

function Orders({ shop }) {
  const { position, head, isLive } = useTimeline(shop);
  const rows = useLive(shop, { view: "orders", orderBy: "cents DESC", limit: 2 });
  return `${text(rows)} at ${position} of ${head}${isLive ? ", live" : ""}`;
}

async function start() {
  const shop = await Everview.open({ views });
  const root = createRoot(document.querySelector("#react"));
  root.render(
    <StrictMode>
      <Orders shop={shop} />
    </StrictMode>,
  );
  const setup = () => {
    const rows = refOf(shop, () => ({ view: "orders", where: `cents > ${least.value}` }));
    const timeline = timelineRefOf(shop);
    return () => h("p", `${text(rows.value)} at ${timeline.value.position}`);
  };
  createApp({ setup }).mount("#vue");
  storeOf(shop, { view: "orders" }).subscribe((rows) => (document.querySelector("#svelte").textContent = text(rows)));
  return shop;
}

const placed = (subject, cents) => ({ type: "OrderPlaced", subject, data: { cents } });
const settled = () => new Promise((resolve) => setTimeout(resolve, 50));
const shown = async () => {
  await settled();
  return ["#react", "#vue", "#svelte"].map((id) => document.querySelector(id).textContent);
};

globalThis.result = (async () => {
  const shop = await start();
  await shop.add([placed("a", 1), placed("b", 2), placed("c", 3)]);
  const live = await shown();
  least.value = 1;
  await shop.seek(2);
  return { live, before: await shown() };
})();
