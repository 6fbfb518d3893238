// Detects that another release has changed a view or command that this page has used.

import { textOf } from "../messages/condition.js";
import type { Connection, News, Outdated } from "../messages/news.js";
import type { Asked } from "../messages/table.js";

type OutdatedNews = Pick<News, "connection" | "outdatedViews" | "laterViews">;

/** Comments, strings, quoted names and words. */
const SQL_TOKENS = /--.*|\/\*[\s\S]*?\*\/|'[^']*'|"[^"]*"|`[^`]*`|[\p{L}\p{N}_]+/gu;

/** Returns true if a query may read a view, also through a subquery. */
export function mayReadView({ view, sql, where }: Asked, name: string): boolean {
  const words: string[] = `${textOf(sql) ?? ""}\n${textOf(where) ?? ""}`.toLowerCase().match(SQL_TOKENS) ?? [];
  const isNamed = words.some((word) => word.replace(/["`]/g, "") === name.toLowerCase());
  return view === name || (isNamed && words.includes("select"));
}

/** The parts of its application that a page has used so far. */
export class AppUsage {
  #unread: Set<string>;
  #refused = new Set<string>();

  constructor(views: readonly string[]) {
    this.#unread = new Set(views);
  }

  noteQuery(query: Asked): void {
    for (const view of this.#unread) if (mayReadView(query, view)) this.#unread.delete(view);
  }

  noteRefusal(command: string): void {
    this.#refused.add(command);
  }

  /** Returns the parts that the page uses, of those that differ. */
  outdated(differing: readonly string[]): Outdated {
    return { views: differing.filter((view) => !this.#unread.has(view)), commands: [...this.#refused] };
  }
}

/** Returns a connection with `outdated`, unless that is empty. Only then has a local log one. */
export function withOutdated(news: OutdatedNews, usage: AppUsage): Connection | undefined {
  const { connection, outdatedViews = [], laterViews = [] } = news;
  const outdated = usage.outdated([...outdatedViews, ...laterViews]);
  const names = [...outdated.views, ...outdated.commands].join(", ");
  if (!names) return connection;
  const isOfNode = connection && laterViews.length === 0;
  const cause = isOfNode
    ? "the server has another version of"
    : "events fail their schema or are of a later release, for";
  const problem = connection?.problem ?? `${cause} ${names}: reload the page`;
  return { status: "live", ...connection, problem, outdated };
}
