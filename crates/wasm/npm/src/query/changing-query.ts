// The query of a component, which may change. The last query stays open until the next has its rows, so a list neither
// empties nor shows rows that have gone meanwhile.

import type { LiveRows } from "../live.js";
import { textOf } from "../messages/condition.js";
import type { Asked, OptionalQuery } from "../messages/table.js";
import { type LiveResult, LOADING, rowsOfResult } from "./initial-rows.js";
import { requireQuery } from "./query.js";
import { liveOf, type Source } from "./source.js";

/** The values that `sql` puts into a text, and lists of them. */
const VALUES = /(?:(?:'[^']*'|\(-[\d.e+-]+\)|\b\d[\d.e+-]*|\b(?:TRUE|FALSE|NULL)\b)[\s,]*)+/g;

/** Quoted names, parentheses, and the words that begin clauses. */
const LANDMARKS = /"[^"]*"|[()]|(?<![.\w])(?:FROM|WHERE|GROUP|HAVING|QUALIFY|ORDER|LIMIT)\b/gi;

/** Returns a `SELECT` without its values, up to the end of its `FROM`. Later clauses change no column. */
function headOf(select: string): string {
  const text = select.replace(VALUES, "?");
  let depth = 0;
  let hasFrom = false;
  for (const { 0: found, index } of text.matchAll(LANDMARKS)) {
    if (found === "(") depth += 1;
    else if (found === ")") depth -= 1;
    else if (depth > 0 || found.startsWith('"')) continue;
    else if (/from/i.test(found)) hasFrom = true;
    else if (hasFrom) return text.slice(0, index).trim();
  }
  return text.trim();
}

/** Returns a text that is equal for queries whose rows have the same form. Only these stand in for each other. */
export function shapeOf(query: OptionalQuery): string {
  if (!query) return "";
  const { view, sql, dates = [] }: Asked & { dates?: readonly string[] } = query;
  const select = textOf(sql);
  return JSON.stringify([view, typeof select === "string" && headOf(select), dates]);
}

/** Returns the result of a query that still shows the rows of the last one. */
export function standingIn<Row>(last: LiveResult<Row>): LiveResult<Row> {
  return Object.freeze({ ...last, isLoading: true, isCurrent: false });
}

export class ChangingQuery {
  #source: Source;
  #changed: () => void;
  #shape: string | undefined;
  /** The query as JSON. */
  #text: string | undefined;
  /** The reason for which the query could not be opened. */
  #refusal: unknown;
  #next: LiveRows<unknown> | undefined;
  #last: LiveRows<unknown> | undefined;
  #standIn: { last: LiveResult<unknown>; shown: LiveResult<unknown> } | undefined;
  #failed: LiveResult<unknown> = LOADING;

  constructor(source: Source, changed: () => void) {
    this.#source = source;
    this.#changed = changed;
  }

  /** Throws the error of the query, and `row-stale`. */
  get rows(): readonly unknown[] {
    if (this.#last || this.#refusal) return rowsOfResult(this.#result());
    return this.#next?.certainRows ?? LOADING.rows;
  }

  /** The result, which has the error in place of throwing it. It is the same object until something has changed. */
  get result(): LiveResult<unknown> {
    try {
      return this.#result();
    } catch (error) {
      if (error !== this.#failed.error)
        this.#failed = Object.freeze({ ...LOADING, isLoading: false, error: error as Error });
      return this.#failed;
    }
  }

  #result(): LiveResult<unknown> {
    if (this.#refusal) throw this.#refusal;
    if (!this.#last) return this.#next?.result ?? LOADING;
    const { result } = this.#last;
    if (result !== this.#standIn?.last) this.#standIn = { last: result, shown: standingIn(result) };
    return this.#standIn.shown;
  }

  get rendered(): LiveResult<unknown> {
    return this.#next?.rendered ?? LOADING;
  }

  /** A wrong argument becomes the error of the result, since an exception would stop the framework's other updates. */
  set(given: OptionalQuery): void {
    try {
      const query = given ? requireQuery(given) : null;
      const text = JSON.stringify(query);
      // A parent makes a new object at each rendering, and may render whenever this is loading.
      if (text !== this.#text) this.#open(query);
      this.#text = text;
      this.#refusal = undefined;
    } catch (error) {
      this.#refusal = error;
    }
    this.#changed();
  }

  #open(query: OptionalQuery): void {
    const next = liveOf(this.#source, query);
    const shape = shapeOf(query);
    const candidate = this.#last ?? this.#next;
    const last = candidate?.isReady && !next.isReady && shape === this.#shape ? candidate : undefined;
    for (const live of [this.#last, this.#next]) if (live !== last) live?.close();
    this.#last = last;
    this.#next = next;
    this.#shape = shape;
    next.subscribe(() => {
      if (this.#next?.isReady) this.#closeLast();
      this.#changed();
    });
  }

  close(): void {
    this.#closeLast();
    this.#next?.close();
  }

  #closeLast(): void {
    this.#last?.close();
    this.#last = undefined;
  }
}
