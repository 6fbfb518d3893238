// Compiled, never run: a query that may be missing keeps the types of its rows, and a form needs no cast.

import { type Everview, isCommandInvalid, type SelectQuery, sql } from "everview";
import { defineApp } from "everview/app";
import * as react from "everview/react";
import type { Rows } from "everview/rows";
import * as svelte from "everview/svelte";
import * as vue from "everview/vue";

type Types = { views: { orders: { cents: number } }; commands: { Pay: object } };
declare const db: Everview<Types>;
declare const node: Rows<Types>;
declare const id: string | undefined;
declare const select: SelectQuery<{ cents: number }> | null;
declare const queries: svelte.Readable<{ view: "orders" } | null>;

export const cents: number[] = [
  db.live(id ? { view: "orders", where: sql`subject = ${id}` } : null).rows[0].cents,
  db.live(select).rows[0].cents,
  node.live(id ? { view: "orders" } : undefined).rows[0].cents,
  react.useLive(node, id ? { view: "orders" } : null)[0].cents,
  react.useLiveQuery(db, id ? { view: "orders" } : null).rows[0].cents,
  react.useLive(db, select)[0].cents,
  vue.useLive(db, () => (id ? { view: "orders" } : null)).value[0].cents,
  vue.useLiveQuery(db, () => select).value.rows[0].cents,
];
svelte.useLive(db, queries).subscribe(([order]) => order.cents.toFixed());
svelte.useLiveQuery(node, id ? { view: "orders" } : null).subscribe(({ rows }) => rows[0].cents.toFixed());
db.live(null);

// @ts-expect-error
db.live(id ? { view: "ordres" } : null);
// @ts-expect-error
react.useLive(db, id ? { view: "orders" } : null)[0].cnets;
// @ts-expect-error
db.query(null);

try {
  await db.send("Pay", "order-1", {}, { onQueued() {} });
} catch (error) {
  if (isCommandInvalid(error)) error.issues.map(({ field, reason }) => field + reason);
}

defineApp({ slices: { owned: ["draft-*"] } });
// @ts-expect-error
defineApp({ slices: { members: "SELECT user, team FROM members" } });
