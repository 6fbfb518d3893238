import { coded } from "./border.js";
import type { Cell } from "./exports.js";
import { type InitialRows, LOADING, type LiveResult, rowsOfResult } from "./query/initial-rows.js";
import { Listeners } from "./listeners.js";
import { type Change, type LeftOut, type Summary, type Watch, appliedShared, edited, diffRows, summaryOf } from "./messages/change.js";
import { shareValue } from "./messages/share-value.js";
import type { Table } from "./messages/table.js";

/** The rows of a query, which follow the events. */
export interface LiveQuery<Row = Record<string, Cell>> extends Summary {
  /**
   * The rows now, deeply frozen. It is the same array until something has changed, and rows that stayed are the same objects.
   *
   * Throws `view-unknown` and `query-invalid`.
   */
  readonly rows: readonly Row[];
  /** False until the first answer. */
  readonly isReady: boolean;
  /** True while it is not known which rows there are. Otherwise an empty `rows` means that there are none. */
  readonly isLoading: boolean;
  /** False for rows that were kept or came with the page, while a followed server is not `live`, far ahead or has newer views, and with a `doubt`. */
  readonly isCurrent: boolean;
  /** Calls a function whenever one of the above has changed. Returns a function that ends this. */
  readonly subscribe: (listener: () => void) => () => void;
  /** Ends the query. Its rows stay as they are. */
  close(): void;
}

/** The progress of the source of a query's answers. */
export type Standing =
  /** Its answers are not shown yet. */
  | "held"
  /** They are shown, but lack events that are on their way. */
  | "partial"
  | "stale"
  | "current";

/** A live query, as the changes from an engine or a node make it. */
export class LiveRows<Row> implements LiveQuery<Row> {
  isReady: boolean;
  readonly close: () => void;
  /** The result that a server has rendered the page with. */
  readonly rendered: LiveResult<Row>;
  /** The last answer, which may not be shown yet. */
  answer: Table | undefined;
  #failure: Error | undefined;
  /** The change from the shown rows to the answer, if it is known. */
  #change: Change | undefined;
  #shown: Table | undefined;
  #result: LiveResult<Row> = LOADING;
  #problem: Error | undefined;
  #listeners = new Listeners();
  #dates: ReadonlySet<string>;

  constructor(dates: readonly string[], close: () => void, first?: InitialRows, rendered?: InitialRows) {
    [this.#dates, this.close] = [new Set(dates), close];
    this.rendered = rendered?.result(this.#dates) ?? LOADING;
    try {
      if (first) [this.#result, this.#shown] = [first.result(this.#dates), first.table];
    } catch {
      // Cached rows may not fit `dates`. The first answer throws if the present ones do not either.
    }
    this.isReady = this.#shown !== undefined;
  }

  /** With a tag of its own, Vue makes no proxy of it, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return "LiveQuery";
  }

  get rows(): readonly Row[] {
    if (this.#problem) throw this.#problem;
    return this.#result.rows;
  }

  get isLoading(): boolean {
    return this.#result.isLoading;
  }

  get isCurrent(): boolean {
    return this.#result.isCurrent;
  }

  get count(): number | undefined {
    return this.#result.count;
  }

  get leftOut(): LeftOut | undefined {
    return this.#result.leftOut;
  }

  get stale(): number | undefined {
    return this.#result.stale;
  }

  get doubt(): string | undefined {
    return this.#result.doubt;
  }

  /** The rows for a reader who gets nothing else. It throws as `rows` does, and `row-stale`. */
  get certainRows(): readonly Row[] {
    if (this.#problem) throw this.#problem;
    return rowsOfResult(this.#result);
  }

  /** The same object until something has changed. While it is loading, the views may still come, so nothing is thrown. */
  get result(): LiveResult<Row> {
    if (this.#problem && !this.isLoading) throw this.#problem;
    return this.#result;
  }

  readonly subscribe = (listener: () => void): (() => void) => this.#listeners.add(listener);

  /** Notes a change of the answer. */
  take(watch: Watch): void {
    this.#failure = "message" in watch ? coded(watch.code ?? "failed", watch.message) : undefined;
    if ("message" in watch) return;
    const before = this.answer;
    this.answer = { ...watch, rows: edited(before?.rows ?? [], watch.rows, (row) => row) };
    this.#change = before === this.#shown && !watch.rows.every(Array.isArray) ? watch : undefined;
  }

  /** Takes back first rows that are still shown, or else any rows. */
  forget(first?: InitialRows): void {
    if (!first || this.#shown === first.table) [this.#shown, this.isReady] = [undefined, false];
  }

  /** Shows the answer unless it is held. Returns the function that tells the listeners, if something has changed. */
  show(standing: Standing): (() => void) | undefined {
    const [before, problem, wasReady] = [this.#result, this.#problem, this.isReady];
    const isShown = standing !== "held" && (this.answer ?? this.#failure) !== undefined;
    let rows = this.#shown ? before.rows : LOADING.rows;
    if (isShown) {
      try {
        if (!this.#failure && this.answer && this.answer !== this.#shown) rows = this.#rowsOf(this.answer, rows);
      } catch (error) {
        this.#failure = error as Error;
      }
      [this.isReady, this.#problem] = [true, this.#failure];
    }
    const isLoading = !this.isReady || standing === "partial";
    const isCurrent = isShown && standing === "current" && !this.#problem && !this.#shown?.doubt;
    const isKnown = rows === before.rows && isLoading === before.isLoading && isCurrent === before.isCurrent;
    if (!isKnown || !isSameSummary(before, this.#shown)) {
      this.#result = shareValue({ rows, isLoading, isCurrent, ...summaryOf(this.#shown) });
    }
    const isSame = before === this.#result && problem === this.#problem && wasReady === this.isReady;
    return isSame ? undefined : () => this.#listeners.call();
  }

  #rowsOf(answer: Table, rows: readonly Row[]): readonly Row[] {
    const known = this.#shown?.columns.join("\0") === answer.columns.join("\0") ? this.#shown.rows : undefined;
    const change = this.#change ?? { ...answer, rows: diffRows(known ?? [], answer.rows) };
    const next = appliedShared(known ? rows : LOADING.rows, change, this.#dates);
    [this.#shown, this.#change] = [answer, undefined];
    return next;
  }
}

/** Returns the live query for `null`, which has no rows and stays loading. */
export function waitingQuery<Row>(): LiveRows<Row> {
  return new LiveRows([], () => {});
}

function isSameSummary({ count, leftOut, stale, doubt }: Summary, other: Summary = {}): boolean {
  const isSameLeftOut = leftOut?.rows === other.leftOut?.rows && leftOut?.reason === other.leftOut?.reason;
  return count === other.count && stale === other.stale && doubt === other.doubt && isSameLeftOut;
}
