// The types that follow from the schemas of events. `testing.test.mjs` also builds and runs this module.

import type { TypesOf } from "everview";
import { defineApp } from "everview/app";
import * as v from "valibot";

const app = defineApp({
  events: {
    Spent: v.object({ cents: v.number(), by: v.string(), memo: v.optional(v.string()) }),
    Settled: v.object({ cents: v.number() }),
    Dropped: v.object({
      why: v.optional(v.picklist(["paid", "lost"])),
      notes: v.optional(v.array(v.object({ at: v.number(), text: v.optional(v.string()) }))),
    }),
  },
  views: {
    debts: {
      key: "subject",
      columns: { last: { default: "0" } },
      on: {
        Spent: { add: { cents: "data.cents" }, set: { memo: "data.memo", last: "data.cents * 2" } },
        Settled: { add: { cents: "-data.cents" }, set: { settled_at: "time" } },
        Dropped: { delete: true },
      },
    },
    payers: { key: "data.by", on: { Spent: { set: { cents: "data.cents", kind: "'spent'" } } } },
    sums: {
      sql: `SELECT memo, SUM(cents) AS cents, COUNT(*) AS n, ROUND(AVG(cents), 1) AS mean
        FROM debts GROUP BY memo`,
    },
    total: { sql: "SELECT SUM(cents) AS cents FROM sums" },
    all_debts: { sql: "SELECT * FROM debts" },
  },
  commands: { Spend: v.object({ cents: v.number(), more: v.optional(v.any()) }), Drop: v.object({}) },
  deciders: [
    {
      source: "/flat",
      initial: () => 0,
      evolve: (sum, { type, data }) => (type === "Spent" ? sum + data.cents : sum),
      decide: {
        Spend: (_, { cents, more }, { user, row }) => {
          if ((row("payers", user.id)?.cents ?? 0) / 100 > 50) return { rejected: "too much" };
          return [{ type: "Spent", data: { cents, by: String(user.claims.nick ?? user.id), ...(more as object) } }];
        },
        Drop: () => [{ type: "Dropped", data: { why: "lost", notes: [{ at: 1, text: "gone" }, { at: 2 }] } }],
      },
    },
  ],
});
export default app;

type Rows = TypesOf<typeof app>["views"];
type Same<One, Other> = [One, Other] extends [Other, One] ? true : One;
export const checks: [
  Same<Rows["debts"], { subject: string; cents: number; memo: string | null; last: number; settled_at: string | null }>,
  Same<Rows["payers"], { by: string; cents: number; kind: "spent" }>,
  Same<Omit<Rows["sums"], "mean">, { memo: string | null; cents: number; n: number }>,
  Same<Rows["total"], { cents: number | null }>,
  Same<keyof Rows["all_debts"], string>,
] = [true, true, true, true, true];
