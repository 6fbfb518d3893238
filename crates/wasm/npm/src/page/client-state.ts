// The state of an `Everview`, as the news of its engine has told it.

import { Listeners } from "../listeners.js";
import type { News } from "../messages/news.js";
import type { OfflineState } from "../messages/offline-state.js";
import { type EngineState, type LiveQueries, NO_EVENTS } from "../query/live-queries.js";

export class ClientState {
  told = NO_EVENTS;
  keeping: OfflineState = { pending: [], queued: [], rejected: [], storage: undefined, unsent: 0, removals: 0 };
  readonly listeners = new Listeners();
  readonly queries: LiveQueries;

  constructor(queries: LiveQueries) {
    this.queries = queries;
  }

  /** Updates the state and all queries, and only then calls the listeners of what has changed. */
  take(told: EngineState, changes: News["queries"], keeping?: OfflineState): void {
    const before = this.told;
    // Hooks compare it by identity.
    if (JSON.stringify(before.connection) === JSON.stringify(told.connection)) told.connection = before.connection;
    this.told = told;
    this.keeping = keeping ?? this.keeping;
    const tellQueries = this.queries.take(changes, told);
    const isSame =
      before.position === told.position &&
      before.head === told.head &&
      before.earliest === told.earliest &&
      before.reloads === told.reloads &&
      before.connection === told.connection;
    if (!isSame || keeping) this.listeners.call();
    tellQueries();
  }
}
