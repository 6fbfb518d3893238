import type { Cell, Engine, Query } from "./exports.js";
import { type Change, changeOf } from "./change.js";

/** The error of a query. */
export type Failure = { code: string | undefined; message: string };

/** A change of the answer to a query, or its error. */
export type Watch = Change | Failure;

/** A query whose answer is followed. */
export class Watched {
  #query: Query;
  #engine: Engine | undefined;
  #subscription = 0;
  #rows: Cell[][] | undefined;
  #columns = "";
  #problem: string | undefined;

  constructor(query: Query) {
    this.#query = query;
  }

  /** Returns the change since the last call, if there is one. `explain` returns the error to tell, if any. */
  changed(engine: Engine, explain: (error: Failure) => Failure | undefined): Watch | undefined {
    try {
      const change = this.#change(engine);
      if (change) this.#problem = undefined;
      return change;
    } catch (error) {
      const { code, message } = error as Error & { code?: string };
      const told = explain({ code, message });
      const isKnown = told?.message === this.#problem;
      // Once the views have changed, it may have an answer.
      [this.#engine, this.#rows, this.#problem] = [undefined, undefined, told?.message];
      return isKnown ? undefined : told;
    }
  }

  end(engine: Engine): void {
    if (engine === this.#engine) engine.unsubscribe(this.#subscription);
  }

  #change(engine: Engine): Change | undefined {
    const isNew = engine !== this.#engine;
    if (isNew) this.#subscription = engine.subscribe(this.#query);
    this.#engine = engine;
    if (!engine.pollChanged(this.#subscription) && !isNew) return undefined;
    const { columns, rows } = engine.query(this.#query);
    const hasSameColumns = columns.join("\0") === this.#columns;
    const before = hasSameColumns && this.#rows;
    const change = changeOf(before || [], rows, columns);
    const isFirst = !before;
    [this.#rows, this.#columns] = [rows, columns.join("\0")];
    return change ?? (isFirst ? { columns, places: new Int32Array(), added: [] } : undefined);
  }
}
