// The installed package, and the application of these tests with its oracle.

import { copyFileSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { inThread } from "../thread.mjs";

export const folder = mkdtempSync(join(process.env.CONSUMER, "projection-"));
const urlOf = (file) => pathToFileURL(join(folder, file)).href;
copyFileSync(join(import.meta.dirname, "carts.mjs"), join(folder, "carts.mjs"));
writeFileSync(
  join(folder, "worker.mjs"),
  'import { serve } from "everview/worker"; import app from "./carts.mjs"; serve(app);',
);

export const inPackage = (file) => import(urlOf(`../node_modules/everview/${file}`));
export const { Everview, Engine, init } = await inPackage("everview.node.js");
export const { projection } = await inPackage("app.js");
export const { default: app, evolve } = await import(urlOf("carts.mjs"));

export const CARTS = { view: "carts" };
export const ownWorker = () => inThread(urlOf("worker.mjs"));
export const added = (subject, n) => ({ type: "Added", subject, data: { n } });

export async function open(context, options) {
  const db = await Everview.open(options);
  context.after(() => db.close());
  return db;
}

/** Returns the rows of a plain `reduce` over each stream. */
export function reduced(events) {
  const ids = [...new Set(events.map(({ subject }) => subject))].sort();
  return ids.flatMap((id) => {
    const state = events.filter(({ subject }) => subject === id).reduce(evolve, null);
    return state ? { ...state, id } : [];
  });
}
