import { coded } from "./border.js";
import type { Cell } from "./exports.js";
import { Listeners } from "./listeners.js";
import { applied } from "./rows.js";
import type { Watch } from "./watched.js";

/** The rows of a query, which follow the events. */
export interface LiveQuery<Row = Record<string, Cell>> {
  /**
   * The rows now. It is the same array until something has changed, and rows that stayed are the same objects.
   *
   * Throws `view-unknown` and `query-invalid`.
   */
  readonly rows: readonly Row[];
  /** False until the first answer. */
  readonly isReady: boolean;
  /** Calls a function whenever `rows` has changed. Returns a function that ends this. */
  readonly subscribe: (listener: () => void) => () => void;
  /** Ends the query. Its rows stay as they are. */
  close(): void;
}

/** A live query, as the engine's changes make it. */
export class LiveRows<Row> implements LiveQuery<Row> {
  isReady = false;
  readonly close: () => void;
  #rows: readonly Row[] = [];
  #problem: Error | undefined;
  #listeners = new Listeners();
  #dates: ReadonlySet<string>;

  constructor(dates: readonly string[], close: () => void) {
    [this.#dates, this.close] = [new Set(dates), close];
  }

  get rows(): readonly Row[] {
    if (this.#problem) throw this.#problem;
    return this.#rows;
  }

  readonly subscribe = (listener: () => void): (() => void) => this.#listeners.add(listener);

  /** Takes over a change. Returns the function that tells the listeners. */
  take(watch: Watch): () => void {
    this.isReady = true;
    this.#problem = "message" in watch ? coded(watch.code ?? "failed", watch.message) : undefined;
    if (!("message" in watch)) this.#rows = applied(this.#rows, watch, this.#dates);
    return () => this.#listeners.call();
  }
}
