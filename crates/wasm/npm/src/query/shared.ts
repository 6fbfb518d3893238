// The live queries of React's components.

import type { LiveRows } from "../live.js";
import type { OptionalQuery } from "../messages/table.js";
import { standingIn } from "./changing-query.js";
import { type LiveResult, rowsOfResult } from "./initial-rows.js";
import { requireQuery } from "./query.js";
import { liveOf, requireSource, type Source } from "./source.js";

/** The open queries of each source, by their JSON. */
const all = new WeakMap<Source, Map<string, Shared>>();

/** The time for which a query stays open for a component that is rendered, but may never be shown, in milliseconds. */
const UNUSED_MS = 5_000;

/**
 * Returns a live query for components: equal queries are one object, which costs nothing once nobody listens to it.
 */
export function shared(source: Source, given: OptionalQuery): Shared {
  requireSource(source);
  const query = given ? requireQuery(given) : null;
  const known = all.get(source) ?? new Map<string, Shared>();
  all.set(source, known);
  const key = JSON.stringify(query);
  return known.get(key) ?? new Shared(source, query, known, key);
}

export class Shared {
  #source: Source;
  #query: OptionalQuery;
  #known: Map<string, Shared>;
  #key: string;
  #live: LiveRows<unknown>;
  /**
   * The result from before a rest, until the query has its rows again. `Activity` ends the subscriptions of the
   * components that it hides, and an empty list would unmount their children when they show again.
   */
  #rested: LiveResult<unknown> | undefined;
  #listeners = 0;
  #isOpen: boolean;

  constructor(source: Source, query: OptionalQuery, known: Map<string, Shared>, key: string) {
    this.#source = source;
    this.#query = query;
    this.#known = known;
    this.#key = key;
    this.#live = liveOf(source, query);
    known.set(key, this);
    // A server renders without ever listening.
    this.#isOpen = globalThis.document !== undefined;
    if (this.#isOpen) (setTimeout(() => this.#rest(), UNUSED_MS) as { unref?(): void }).unref?.();
    else this.#live.close();
  }

  readonly isReady = (): boolean => this.#rested !== undefined || this.#live.isReady;
  readonly rows = (): readonly unknown[] => (this.#rested ? rowsOfResult(this.#rested) : this.#live.certainRows);
  readonly result = (): LiveResult<unknown> => this.#rested ?? this.#live.result;
  readonly rendered = (): LiveResult<unknown> => this.#live.rendered;

  readonly subscribe = (listener: () => void): (() => void) => {
    if (!this.#isOpen) this.#reopen();
    this.#listeners += 1;
    const stop = this.#live.subscribe(listener);
    return () => {
      stop();
      this.#listeners -= 1;
      // Frameworks may remove a listener only to add it again at once.
      queueMicrotask(() => this.#rest());
    };
  };

  #reopen(): void {
    const live = liveOf(this.#source, this.#query);
    this.#live = live;
    this.#isOpen = true;
    if (!this.#known.has(this.#key)) this.#known.set(this.#key, this);
    // After the end of a connection, no rows may come to replace them, and they may be those of another user.
    if (live.isReady || this.#source.connection?.status === "closed") this.#rested = undefined;
    live.subscribe(() => {
      if (live.isReady) this.#rested = undefined;
    });
  }

  #rest(): void {
    if (this.#listeners > 0 || !this.#isOpen) return;
    this.#isOpen = false;
    try {
      if (this.#live.isReady) this.#rested ??= standingIn(this.#live.result);
    } catch {
      // A query that has failed has no rows to keep.
    }
    this.#live.close();
    // A component that is new must not get old rows.
    if (this.#known.get(this.#key) === this) this.#known.delete(this.#key);
  }
}
