import type { LiveResult } from "./query/initial-rows.js";
import type { LiveRows } from "./live.js";
import { type Source, liveOf } from "./query/source.js";
import type { OptionalQuery } from "./messages/table.js";

const all = new WeakMap<Source, Map<string, Shared<any>>>();

/** The time for which a query stays open for a component that is rendered, but may never be shown, in milliseconds. */
const UNUSED_MS = 5_000;

/**
 * Returns a live query for components: equal queries are one object, which costs nothing once nobody listens to it.
 */
export function shared<Row>(source: Source, query: OptionalQuery): Shared<Row> {
  const known = all.get(source) ?? new Map<string, Shared<any>>();
  all.set(source, known);
  const key = JSON.stringify(query);
  const found =
    known.get(key) ??
    new Shared<Row>(
      () => liveOf(source, query),
      () => known.delete(key),
    );
  known.set(key, found);
  return found;
}

export class Shared<Row> {
  #open: () => LiveRows<Row>;
  #ended: () => void;
  #live: LiveRows<Row>;
  #listeners = 0;
  #isOpen: boolean;

  constructor(open: () => LiveRows<Row>, ended: () => void) {
    [this.#open, this.#ended, this.#live] = [open, ended, open()];
    // A server renders without ever listening.
    this.#isOpen = globalThis.document !== undefined;
    if (this.#isOpen) (setTimeout(() => this.#rest(), UNUSED_MS) as { unref?(): void }).unref?.();
    else this.#live.close();
  }

  readonly isReady = (): boolean => this.#live.isReady;
  readonly rows = (): readonly Row[] => this.#live.certainRows;
  readonly result = (): LiveResult<Row> => this.#live.result;
  readonly rendered = (): LiveResult<Row> => this.#live.rendered;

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
