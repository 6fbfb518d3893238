// Decides which rows one rendering of a React component shows, given its query and the rendering before it.
//
// The rows of a query arrive later, and cause another rendering. If the query has a value such as `new Date()`, that
// rendering asks for another query, and so on. Such a query is restless. Its latest rows then count as loaded, and
// those of the next query cause a rendering only if they differ.

import { coded } from "../border.js";
import type { OptionalQuery } from "../messages/table.js";
import { shapeOf } from "./changing-query.js";
import { type Shared, shared } from "./shared.js";
import type { Source } from "./source.js";

/** A user may change a query just as its rows arrive, but hardly so many times in a row. */
const RESTLESS_CHANGES = 3;

/** After so many renderings that only their own rows have caused, a component is in an endless loop. */
const MAX_TURNS = 50;

export class Rendering {
  /** The query that this rendering asks for. */
  readonly next: Shared;
  readonly isRestless: boolean;
  #source: Source;
  #shape: string;
  #position: number | undefined;
  /** The latest earlier query that has rows of the same shape. */
  #earlier: Shared | undefined;
  #shown: Shared | undefined;
  #wasLoading: boolean;
  /** The number of times in a row that the query has changed as soon as it had its rows. */
  #changes = 0;
  /** The same, but only while these rows have differed each time, and no event explains that. */
  #turns = 0;

  /** Throws `argument-invalid` for a wrong argument, and `query-unstable` in an endless loop. */
  constructor(source: Source, query: OptionalQuery, last: Rendering | undefined) {
    this.next = shared(source, query);
    this.#source = source;
    this.#shape = shapeOf(query);
    this.#position = source.position;
    this.#wasLoading = !this.next.isReady();
    if (last) this.#continue(last);
    this.isRestless = this.#changes >= RESTLESS_CHANGES;
    if (!this.#wasLoading) this.#earlier = undefined;
  }

  /** Returns the earlier query, while its rows show in place of those of `next`. */
  readonly standIn = (): Shared | undefined => {
    const earlier = this.#earlier;
    const isReplaced = earlier && this.next.isReady() && !(this.isRestless && isSame(earlier, this.next));
    return isReplaced ? undefined : earlier;
  };

  /** Notes what the page has got to see. */
  commit(standIn: Shared | undefined): this {
    this.#shown = standIn;
    return this;
  }

  #continue(last: Rendering): void {
    if (last.#source === this.#source && last.#shape === this.#shape)
      this.#earlier = [last.next, last.#shown].find((query) => query !== this.next && query?.isReady());
    if (last.next === this.next) return;
    const hasArrived = last.#wasLoading && last.next.isReady();
    this.#changes = last.#changes + Number(hasArrived);
    if (!hasArrived || this.#changes < RESTLESS_CHANGES || last.#position !== this.#position) return;
    if (last.#shown && isSame(last.#shown, last.next)) return;
    this.#turns = last.#turns + 1;
    if (this.#turns < MAX_TURNS) return;
    const advice = "keep a client, a time or a random value in state";
    throw coded("query-unstable", `the arguments of a hook and their rows change at every rendering: ${advice}`);
  }
}

function isSame(one: Shared, other: Shared): boolean {
  const textOf = (query: Shared) =>
    JSON.stringify(query.result(), (_, value) => (typeof value === "bigint" ? `${value}` : value));
  return textOf(one) === textOf(other);
}
