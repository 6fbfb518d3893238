// Compiled, never run. Wrappers that take any application. All compile with the package of d1677c93.

import {
  type AppTypes,
  type Cell,
  type EventInput,
  Everview,
  type Expected,
  type SendOptions,
  type TypesOf,
} from "everview";
import { type App, defineApp } from "everview/app";

const app = defineApp({ views: { sums: { key: "subject", on: { Added: { add: { n: "data.n" } } } } } });
type Own = TypesOf<typeof app>;

export async function withTypes<Types extends AppTypes>(
  db: Everview<Types>,
  events: EventInput[],
  options: SendOptions,
  name: string,
) {
  await db.add(events);
  await db.send(name as never, "a", {}, { ...options, expect: [] as Expected[], post: async () => 1 });
  db satisfies Everview;
  return db.query({ view: name, orderBy: name });
}

export async function withApp<Module extends App>(db: Everview<TypesOf<Module>>, event: EventInput) {
  await db.add(event);
  await withTypes(db, [event], {}, "sums");
}

export async function withMoreViews<Types extends Own>(db: Everview<Types>, event: EventInput) {
  await db.add(event);
}

export async function withOwn(db: Everview<Own>, options: SendOptions, ...added: Parameters<Everview["add"]>) {
  await db.add(...added);
  await db.send("Add", "a", {}, options);
  await db.aggregate({ view: "sums" }, { total: "SUM(n)" });
  db satisfies Everview<{ views: Own["views"]; commands: Own["commands"] }>;
  return (await db.query({ view: "sums" }))[0].n satisfies Cell;
}

export const withViews = <const Views extends App["views"]>(views: Views) => defineApp({ views });
export const withEvents = <Events extends App["events"]>(events: Events) => defineApp({ events, views: app.views });
export const withParts = (parts: Parameters<typeof defineApp>[0]) => defineApp(parts);
export const opened: Promise<Everview<Own>> = Everview.open({ app: withViews(app.views) });
export const partNames: Record<keyof Own, true> = { views: true, commands: true };

export interface Extended extends Own {}
export interface Tagged extends EventInput {
  tag: string;
}
export interface OfApp<Module extends App> extends TypesOf<Module> {}
