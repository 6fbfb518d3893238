// The programs whose live lists `lists.ts` measures.

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { BTreeIndex, createCollection, createLiveQueryCollection, eq, type SyncConfig } from "@tanstack/db";

import { listening, folder as scratch } from "../servers/long-log.mjs";

export type Item = { subject: string; team: number; score: number };
export type List = "top" | "team";

export const TOP = 50;
export const TEAM = 7;

interface FollowedList {
  rows(): readonly Item[];
  /** Resolves when the list has changed, with its rows. */
  nextChange(): Promise<readonly Item[]>;
  close(): unknown;
}

export interface Program {
  write(item: Item): unknown;
  follow(list: List): Promise<FollowedList>;
}

/** The folder of the npm package, and the `everview` command. */
type Built = { folder: string; everview: string };

/** The part of the package's `LiveQuery` that is used here. */
type LiveQuery = { rows: readonly Item[]; isReady: boolean; subscribe(listener: () => void): unknown; close(): void };

const VIEWS = `[views.items]
key = "subject"
on.Scored.set = { team = "data.team", score = "data.score" }
`;
const QUERIES = {
  top: { view: "items", orderBy: "score DESC", limit: TOP },
  team: { view: "items", where: `team = ${TEAM}` },
};
/** The events that are written at once while a table is filled. */
const BATCH = 5_000;

function eventOf({ subject, ...data }: Item) {
  return { specversion: "1.0", id: crypto.randomUUID(), source: "/game", type: "Scored", subject, data };
}

function followed(rows: () => readonly Item[], subscribe: (listener: () => void) => unknown, close: () => unknown) {
  let changed: ((rows: readonly Item[]) => void) | undefined;
  subscribe(() => changed?.(rows()));
  return { rows, close, nextChange: () => new Promise<readonly Item[]>((resolve) => (changed = resolve)) };
}

/** Fills a table of Everview, whose lists come from `source`. */
async function filled(
  items: readonly Item[],
  add: (events: object[]) => Promise<unknown>,
  source: { live(query: object): LiveQuery },
): Promise<Program> {
  for (let at = 0; at < items.length; at += BATCH) await add(items.slice(at, at + BATCH).map(eventOf));
  return {
    write: (item) => add([eventOf(item)]),
    async follow(name) {
      const live = source.live(QUERIES[name]);
      const list = followed(
        () => live.rows,
        live.subscribe,
        () => live.close(),
      );
      while (!live.isReady) await list.nextChange();
      return list;
    },
  };
}

const imported = (folder: string, file: string) => import(pathToFileURL(join(folder, file)).href);

async function inPage(items: readonly Item[], { folder }: Built): Promise<Program> {
  const { Everview } = await imported(folder, "everview.node.js");
  const everview = await Everview.open({ views: VIEWS });
  return filled(items, (events) => everview.add(events), everview);
}

async function onNode(items: readonly Item[], { folder, everview }: Built): Promise<Program> {
  const options = ["serve", "--data", join(scratch, "data"), "--listen", "127.0.0.1:0"];
  const { address } = await listening(everview, options, /http:\/\/[\d.:]+/);
  const send = async (method: string, path: string, body: string, headers = {}) => {
    const response = await fetch(address + path, { method, body, headers });
    const text = await response.text();
    assert(response.ok, text);
  };
  await send("PUT", "/definitions", VIEWS);
  const { Rows } = await imported(folder, "rows/index.js");
  const headers = { "content-type": "application/cloudevents-batch+json" };
  return filled(items, (events) => send("POST", "/events", JSON.stringify(events), headers), new Rows(address));
}

/** Writes as a source of TanStack DB does, which is less work for it than an optimistic change. */
async function inTanStack(items: readonly Item[]): Promise<Program> {
  let source: Parameters<SyncConfig<Item, string>["sync"]>[0];
  const commit = (type: "insert" | "update", values: readonly Item[]) => {
    source.begin();
    for (const value of values) source.write({ type, value });
    source.commit();
  };
  const sync: SyncConfig<Item, string>["sync"] = (given) => {
    source = given;
    commit("insert", items);
    given.markReady();
  };
  const table = createCollection<Item, string>({ getKey: (item) => item.subject, sync: { sync }, gcTime: 0 });
  await table.preload();
  return {
    write: (item) => commit("update", [item]),
    async follow(name) {
      // It asks for this index, and takes seconds for each event without it.
      if (name === "top" && table.indexes.size === 0)
        table.createIndex((item) => item.score, { indexType: BTreeIndex });
      const live = createLiveQueryCollection((query) => {
        const all = query.from({ item: table });
        if (name === "team") return all.where(({ item }) => eq(item.team, TEAM));
        return all.orderBy(({ item }) => item.score, "desc").limit(TOP);
      });
      await live.preload();
      return followed(
        () => live.toArray,
        (listener) => live.subscribeChanges(listener),
        () => live.cleanup(),
      );
    },
  };
}

export const PROGRAMS: Record<string, (items: readonly Item[], built: Built) => Promise<Program>> = {
  everview: inPage,
  "everview-node": onNode,
  tanstack: inTanStack,
};
