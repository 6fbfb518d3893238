/// <reference path="./package.d.ts" />

import { Everview } from "everview";

import app, { counts } from "./visits.js";

declare global {
  /** Sends commands, and resolves when all are kept. */
  var fill: (orders: string[]) => Promise<void>;
  /** Resolves to the figures when all are done. */
  var drain: () => Promise<Record<string, number>>;
}

const db = await Everview.open({ app, keep: "ann" });
const latest = db.live({ view: "visits", orderBy: "at DESC", limit: 50 });
const draw = () => document.body.replaceChildren(`${db.pending.length} to send: ${JSON.stringify(latest.rows)}`);
await db.follow("/node", { token: () => document.body.dataset.token });
db.subscribe(draw);
latest.subscribe(draw);
const sent: Promise<unknown>[] = [];

globalThis.fill = async (orders) => {
  for (const order of orders) sent.push(db.send("Visit", crypto.randomUUID(), { order, note: "The meter is read" }));
  await new Promise<void>((resolve) => db.subscribe(() => db.pending[orders.length - 1]?.isKept && resolve()));
};

globalThis.drain = async () => {
  const begun = performance.now();
  let last = begun;
  let longest = 0;
  // The gap between two ticks is at least as long as each task in it.
  const ticks = setInterval(() => {
    longest = Math.max(longest, performance.now() - last);
    last = performance.now();
  });
  dispatchEvent(new Event("online"));
  await Promise.all(sent);
  clearInterval(ticks);
  return { "queue-time": performance.now() - begun, "queue-task": longest, "queue-decisions": counts.decisions };
};
