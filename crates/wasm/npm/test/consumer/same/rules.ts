// Rules that use the parts of JavaScript in which engines tend to differ.

import { defineApp } from "everview/app";
import * as v from "valibot";
import { z } from "zod";

const any = z.any();
const done = (data: unknown) => [{ type: "Done", data }];

export default defineApp({
  views: {
    accounts: {
      key: "subject",
      on: { Opened: { set: { owner: "data.owner", cents: "data.cents", rate: "data.rate" } } },
    },
    copies: { key: "subject", on: { Copied: { set: { cents: "data.cents" } } } },
    owners: { sql: "SELECT owner, COUNT(*) AS n FROM accounts GROUP BY owner" },
  },
  upcasters: { "Opened.v1": { to: "Opened", rename: { name: "owner" } } },
  commands: {
    Dates: any,
    Numbers: any,
    Sort: any,
    Unicode: any,
    Integers: any,
    History: any,
    Row: any,
    Copy: any,
    Zod: z.object({ site: z.url(), mail: z.email(), at: z.coerce.date().optional(), n: z.number().default(7) }),
    Valibot: v.object({ site: v.pipe(v.string(), v.url()), mail: v.pipe(v.string(), v.trim(), v.email()) }),
  },
  deciders: [
    {
      source: "/same",
      initial: () => [],
      evolve: (all, event) => [...all, event],
      decide: {
        Dates: (_, texts: string[]) =>
          done(
            texts.map((text) => {
              const date = new Date(text);
              const later = new Date(date);
              later.setUTCMonth(date.getUTCMonth() + 1);
              return [date.toJSON(), later.toJSON(), `${date.getTime()}`, `${date.getUTCDay()}`, date.toUTCString()];
            }),
          ),
        Numbers: (_, numbers: number[]) =>
          done(numbers.map((n) => [n * 3, `${n}`, n.toFixed(2), n.toPrecision(3), n.toExponential(), Math.round(n)])),
        Sort: (_, texts: string[]) =>
          done([[...texts].sort(), [...texts].sort((a, b) => a.length - b.length), Object.keys({ b: 1, 2: 1, a: 1 })]),
        Unicode: (_, texts: string[]) =>
          done(
            texts.map((it) => [it.toUpperCase(), it.toLowerCase(), it.normalize("NFD"), [...it], /^\p{L}+$/u.test(it)]),
          ),
        Integers: (_, texts: string[]) => done(texts.map((it) => [`${BigInt(it) ** 2n}`, Number(it), BigInt(it) % 7n])),
        History: (events, _, { user, stream, reaction }) => done({ events, user, stream, reaction }),
        Row: (_, { view, key }, { row }) => {
          const found = row(view, key);
          return found
            ? done(Object.entries(found).map(([name, cell]) => [name, typeof cell, `${cell}`]))
            : { rejected: "none" };
        },
        Copy: (_, from, { row }) => [{ type: "Copied", data: { cents: row("accounts", from)?.cents } }],
        Zod: (_, data) => done({ ...data, host: new URL(data.site).host }),
        Valibot: (_, data) => done(data),
      },
    },
  ],
});
