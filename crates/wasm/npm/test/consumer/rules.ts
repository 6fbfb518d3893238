// Compiled, never run: deciders and reactions know the views, commands and states of their application.

import { type Cell, type Decider, Engine, Everview } from "everview";
import { defineApp } from "everview/app";
import * as v from "valibot";

import tracker from "./application.js";

type Same<One, Other> = (<T>() => T extends One ? 1 : 2) extends <T>() => T extends Other ? 1 : 2 ? true : false;
declare function same<One, Other>(...isSo: Same<One, Other> extends true ? [] : [never]): void;

const views = {
  members: { key: ["subject", "data.user"], on: { Added: { set: { until: "data.until" } } } },
  counts: { sql: "SELECT COUNT(*) AS n FROM members" },
} as const;
const commands = { Add: v.object({ n: v.pipe(v.string(), v.transform(Number)) }), End: v.object({}) };

const app = defineApp({
  views,
  commands,
  deciders: [
    {
      source: "/a",
      initial: () => ({ count: 0, owner: null, tags: [], isOpen: false, byName: {}, seen: new Set<string>() }),
      evolve: (state, { user, time }) => ({ ...state, owner: user?.id, tags: [time], isOpen: true, byName: { a: 1 } }),
      decide: {
        Add: (state, data, { user, time, stream, row, reaction }) => {
          same<[typeof state.count, typeof state.seen, typeof data], [number, Set<string>, { n: number }]>();
          same<[typeof user.id, typeof time, typeof reaction], [string, string, string | undefined]>();
          const member = row("members", [stream, user.id]);
          same<typeof member, { subject: string; user: NonNullable<Cell>; until: Cell } | undefined>();
          row("counts", [])?.n;
          // @ts-expect-error: a view
          row("membres", stream);
          // @ts-expect-error: a column
          member?.untli;
          // @ts-expect-error: a field of the state
          state.cuont;
          return [];
        },
      },
    },
    {
      source: "/b",
      initial: () => false,
      evolve: () => true,
      decide: { End: (isOver) => ((isOver satisfies boolean) ? [] : { rejected: "open" }) },
    },
  ],
  reactions: {
    end: { view: "members", at: "until", command: "End", stream: "user", old: true },
    tell: { view: "counts", post: "https://example.com/" },
  },
});
const db = await Everview.open({ app });
await db.send("Add", "a", { n: "1" });
// @ts-expect-error: the input of the schema is sent
await db.send("Add", "a", { n: 1 });
await (await Everview.open({ app: tracker })).send("Assign", "a", { to: "ann" });

// @ts-expect-error: a view
defineApp({ views, commands, reactions: { a: { view: "membres", post: "" } } });
// @ts-expect-error: a column
defineApp({ views, commands, reactions: { a: { view: "members", at: "untli", post: "" } } });
// @ts-expect-error: a column
defineApp({ views, commands, reactions: { a: { view: "members", command: "End", stream: "usr" } } });
// @ts-expect-error: a command
defineApp({ views, commands, reactions: { a: { view: "members", command: "Edn" } } });
// @ts-expect-error: one of the two
defineApp({ views, commands, reactions: { a: { view: "members", command: "End", post: "" } } });
const ends = { source: "/", initial: () => 0, evolve: () => 0, decide: { End: () => [] } };
defineApp({ commands, deciders: [{ ...ends, alsoFromUsers: ["End"] }] });
// @ts-expect-error: a command
defineApp({ commands, deciders: [{ ...ends, alsoFromUsers: ["Edn"] }] });
// @ts-expect-error: another state
defineApp({ deciders: [{ source: "/", initial: () => 0, evolve: () => "", decide: {} }] });

// Deciders with types of their own, without views and commands, and for an engine.
declare const own: Decider<{ by: string | null }>;
declare const several: Decider[];
defineApp({ views, commands, deciders: [own] });
defineApp({ deciders: several });
defineApp({
  deciders: [
    {
      source: "/",
      initial: () => null,
      evolve: () => 1,
      decide: { A: (_, d, { row }) => [{ type: "B", data: row("a", d)?.b }] },
    },
  ],
});
for (const decider of app.deciders ?? []) new Engine().registerDecider(decider);
new Engine().registerDecider({ ...own, decide: { A: (_, __, { user }) => ({ rejected: user.id }) } });
new Engine().registerDecider({ ...own, decide: { A: ({ by }, { to }) => ({ rejected: by + to }) } });
