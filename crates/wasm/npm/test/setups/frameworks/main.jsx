// Shows the same rows with React, Vue and a store of Svelte.

import { Everview } from "everview";
import { useLive, useLiveQuery, useTimeline } from "everview/react";
import { useLiveQuery as resultStoreOf, useLive as storeOf } from "everview/svelte";
import { useLive as refOf, useLiveQuery as resultRefOf, useTimeline as timelineRefOf } from "everview/vue";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { createApp, h, ref, watchEffect } from "vue";

const views = {
  orders: { key: "subject", on: { OrderPlaced: { set: { cents: "data.cents" } } } },
  large: { sql: "SELECT subject FROM orders WHERE cents > 1" },
};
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

/** Changes a query twice, and returns all that each framework has shown. */
async function loadMore(shop) {
  const seen = { react: [], vue: [], svelte: [] };
  const note = (list, { rows, isLoading }) => {
    const words = `${rows.length}${isLoading ? " loading" : ""}`;
    if (list.at(-1) !== words) list.push(words);
  };
  const query = ref({ view: "orders", limit: 1 });
  const List = ({ asked }) => note(seen.react, useLiveQuery(shop, asked));
  const root = createRoot(document.createElement("div"));
  watchEffect(() =>
    root.render(
      <StrictMode>
        <List asked={query.value} />
      </StrictMode>,
    ),
  );
  const result = resultRefOf(shop, query);
  watchEffect(() => note(seen.vue, result.value));
  const store = { subscribe: (run) => watchEffect(() => run(query.value)) };
  resultStoreOf(shop, store).subscribe((value) => note(seen.svelte, value));
  const haveShown = async (words) => {
    while (!Object.values(seen).every((list) => list.at(-1) === words)) await settled();
  };
  await haveShown("1");
  query.value = { view: "orders", limit: 3 };
  await haveShown("3");
  query.value = { view: "large" };
  await haveShown("2");
  return seen;
}

globalThis.result = (async () => {
  const shop = await start();
  await shop.add([placed("a", 1), placed("b", 2), placed("c", 3)]);
  const live = await shown();
  least.value = 1;
  await shop.seek(2);
  const before = await shown();
  await shop.seek("live");
  return { live, before, changing: await loadMore(shop) };
})();
