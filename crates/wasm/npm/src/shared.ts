import type { Everview, RowQuery } from "./client.js";
import type { Condition } from "./condition.js";
import type { LiveQuery } from "./live.js";

const all = new WeakMap<Everview, Map<string, Shared<any>>>();

/**
 * Returns a live query for components: equal queries are one object, which costs nothing once nobody listens to it.
 */
export function shared<Row extends object>(everview: Everview, query: RowQuery<Row, Condition>): Shared<Row> {
  const known = all.get(everview) ?? new Map<string, Shared<any>>();
  all.set(everview, known);
  const key = JSON.stringify(query);
  const found =
    known.get(key) ??
    new Shared<Row>(
      () => everview.live(query),
      () => known.delete(key),
    );
  known.set(key, found);
  return found;
}

export class Shared<Row> {
  #open: () => LiveQuery<Row>;
  #ended: () => void;
  #live: LiveQuery<Row>;
  #listeners = 0;
  #isOpen = true;

  constructor(open: () => LiveQuery<Row>, ended: () => void) {
    [this.#open, this.#ended, this.#live] = [open, ended, open()];
  }

  readonly rows = (): readonly Row[] => this.#live.rows;

  readonly subscribe = (listener: () => void): (() => void) => {
    if (!this.#isOpen) this.#live = this.#open();
    this.#isOpen = true;
    this.#listeners += 1;
    const stop = this.#live.subscribe(listener);
    return () => {
      stop();
      this.#listeners -= 1;
      // Frameworks may remove a listener only to add it again at once.
      queueMicrotask(() => this.#rest());
    };
  };

  #rest(): void {
    if (this.#listeners > 0 || !this.#isOpen) return;
    this.#isOpen = false;
    this.#live.close();
    this.#ended();
  }
}
