// Answers the queries of a page, live or once, from whichever engine has the rows.

import { findRows } from "../engine/bindings.js";
import type { HostedEngine } from "../engine/hosted-engine.js";
import type { ProjectionStates } from "../engine/projection.js";
import { QueryNotices } from "../engine/query-notices.js";
import { Watched } from "../engine/watched.js";
import type { News } from "../messages/news.js";
import { type Asked, type Table, withTexts } from "../messages/table.js";

export class QueryAnswers {
  readonly notices = new QueryNotices();
  #live = new Map<number, Watched>();
  #states: ProjectionStates;

  constructor(states: ProjectionStates) {
    this.#states = states;
  }

  get hasLive(): boolean {
    return this.#live.size > 0;
  }

  watch(number: number, query: Asked): void {
    this.#live.set(number, new Watched(number, query));
  }

  unwatch(engine: HostedEngine, number: number): void {
    this.#live.get(number)?.end(engine);
    this.#live.delete(number);
  }

  /** Has an engine forget what it has answered, so that its next answers replace all rows. */
  restart(engine: HostedEngine): void {
    for (const watched of this.#live.values()) watched.end(engine);
  }

  /** Returns the rows of a query, or aggregates over them, now or at a position. */
  find(engine: HostedEngine, asked: Asked, position?: number, aggregates?: string): Table {
    const query = withTexts(asked);
    const table = findRows(engine, query, position, aggregates);
    this.notices.note(query);
    this.#states.attachTo(table);
    return table;
  }

  /** Returns the changes of the live queries. One that fails is tried again if `loadPast` finds more events. */
  changes(source: { engine: HostedEngine; loadPast?(): boolean }): News["queries"] {
    const { engine } = source;
    const changes: News["queries"] = [];
    for (const [number, watched] of this.#live) {
      let change = watched.changed(engine);
      // A query with `changes(view)` needs the events behind cached tables.
      if (change && "message" in change && source.loadPast?.()) change = watched.changed(engine) ?? change;
      if (!change) continue;
      if ("rows" in change) {
        this.notices.note(watched.query);
        this.#states.attachTo(change);
      }
      changes.push([number, change]);
    }
    return changes;
  }
}
