// The live queries of an `Everview`. It decides when the engine's results replace their initial rows.

import { LiveRows, type Standing } from "../live.js";
import type { Watch } from "../messages/change.js";
import type { News } from "../messages/news.js";
import { type Asked, keyOf, type Table } from "../messages/table.js";
import type { InitialRows } from "./initial-rows.js";
import type { RowCache } from "./row-cache.js";

export type EngineState = Pick<
  News,
  | "position"
  | "head"
  | "earliest"
  | "confirmed"
  | "reloads"
  | "serverPosition"
  | "connection"
  | "hasOldViews"
  | "lacksLatest"
  | "outdatedViews"
  | "laterViews"
> & {
  /** Returns true if a query may read one of the outdated views. */
  isOutdated?(asked: Asked): boolean | undefined;
};

/** The state before an engine has told any. */
export const NO_EVENTS: EngineState = {
  position: 0,
  head: 0,
  earliest: 0,
  confirmed: 0,
  reloads: 0,
  serverPosition: undefined,
  connection: undefined,
};

interface OpenQuery {
  asked: Asked;
  key: string;
  live: LiveRows<unknown>;
  /** The initial rows, until the engine has taken over. */
  first: InitialRows | undefined;
  saved?: Table | undefined;
}

export class LiveQueries {
  readonly all = new Map<number, OpenQuery>();
  #rendered: Map<string, InitialRows>;
  #cache: RowCache | undefined;
  /** True if there may be initial rows. The results of an engine that still loads are then held back. */
  #holds: boolean;
  /** True if the engine has a whole log, if only that of the last visit. */
  #isLoaded: boolean;
  #wasLive = false;
  #hasFailed = false;
  #server = "";
  #follows = 0;
  #state = NO_EVENTS;
  /** A page that is hidden may never run again. */
  #leave = () => this.#cache?.flush();

  constructor(hasViews: boolean, rendered?: Map<string, InitialRows>, cache?: RowCache) {
    this.#holds = (rendered ?? cache) !== undefined;
    this.#isLoaded = hasViews && !this.#holds;
    this.#rendered = rendered ?? new Map();
    this.#cache = cache;
    if (cache) globalThis.addEventListener?.("visibilitychange", this.#leave);
  }

  open<Row>(number: number, asked: Asked, dates: readonly string[], unwatch: () => void): LiveRows<Row> {
    const key = keyOf(asked);
    const [rendered, cached] = [this.#rendered.get(key), this.#cache?.found.get(key)?.first];
    const newest = cached && cached.position >= (rendered?.position ?? 0) ? cached : rendered;
    const first = this.#wasLive || (this.#isLoaded && !this.#isBehind(newest)) ? undefined : newest;
    const close = () => {
      if (!this.all.delete(number)) return;
      // Later, these rows could be written after the engine has removed their events.
      this.#cache?.flush();
      unwatch();
    };
    const live = new LiveRows<Row>(dates, close, first, rendered);
    this.all.set(number, { asked, key, live, first });
    return live;
  }

  /** Applies an update from the engine. Returns a function that notifies the listeners. */
  take(changes: readonly (readonly [number, Watch])[], state: EngineState): () => void {
    const { head, confirmed, reloads, connection } = this.#state;
    this.#state = state;
    // A head start loses its rows when the user may no longer see some of them.
    if (connection?.past && head > 0 && state.head === 0) for (const { live } of this.all.values()) live.forget();
    for (const [number, watch] of changes) this.all.get(number)?.live.take(watch);
    // The head does not show that the log is loaded anew, since pending commands are predicted on the empty log too.
    const hasRestarted = reloads < state.reloads || (confirmed > 0 && state.confirmed === 0);
    if (this.#isLoaded && hasRestarted && (connection?.past || state.connection?.status === "reconnecting")) {
      this.#isLoaded = false;
    } else if ((this.#follows === 0 || state.connection?.past) && state.connection?.status === "live") {
      this.#isLoaded = true;
    }
    return this.#show();
  }

  /** Notes that the storage has dropped all rows, since events were removed. */
  saveAgain(): void {
    this.#cache?.found.clear();
    for (const query of this.all.values()) query.saved = undefined;
  }

  /** Counts the log as incomplete until the engine follows a server. */
  async follow(urls: string | string[], following: Promise<void>): Promise<void> {
    this.#server = [urls].flat().sort().join(" ");
    for (const [key, { first, server }] of this.#cache?.found ?? []) {
      if (server === this.#server) continue;
      this.#cache?.found.delete(key);
      for (const query of this.all.values()) query.live.forget(first);
    }
    this.#follows += 1;
    this.#isLoaded = false;
    this.#refresh();
    try {
      await following;
    } catch (error) {
      // The rows are those of another user than the token's.
      if ((error as { code?: string }).code === "user-changed") this.#forget();
      throw error;
    } finally {
      this.#follows -= 1;
    }
    this.loaded();
  }

  /** Notes that the engine has got its events. */
  loaded(): void {
    this.#isLoaded ||= this.#follows === 0;
    this.#refresh();
  }

  /** Passes on a mistake for which the engine has not started. If it only cannot be loaded, initial rows stay. */
  fail(number: number, { code, message }: Error & { code?: string }): void {
    const live = this.all.get(number)?.live;
    if (!live || (code !== "definitions-invalid" && code !== "argument-invalid")) return;
    this.#hasFailed = true;
    live.take({ code, message });
    this.#refresh();
  }

  stopKeeping(): void {
    globalThis.removeEventListener?.("visibilitychange", this.#leave);
    void this.#cache?.flush();
    this.#cache = undefined;
  }

  #forget(): void {
    this.#cache?.found.clear();
    for (const { live, first } of this.all.values()) if (first) live.forget(first);
    this.#refresh();
  }

  #refresh(): void {
    this.#show()();
  }

  /** Moves all queries to the same position before any listener runs. Returns a function that notifies the listeners. */
  #show(): () => void {
    const { position, head, serverPosition, connection } = this.#state;
    const isLive =
      this.#isLoaded && (connection === undefined || (connection.status === "live" && !connection.progress));
    this.#wasLive ||= isLive;
    const changed = Array.from(this.all.values(), (query) => {
      const standing = this.#standing(query, isLive);
      const notify = query.live.show(standing);
      const { answer } = query.live;
      if (standing === "held" || !answer) return notify;
      query.first = undefined;
      if (
        answer !== query.saved &&
        position === head &&
        serverPosition !== undefined &&
        connection?.status !== "closed" &&
        // Without cached events, nothing would remove these rows after an erasure.
        !connection?.past
      ) {
        this.#cache?.save(query.key, answer, serverPosition, this.#server);
        query.saved = answer;
      }
      return notify;
    });
    return () => {
      for (const notify of changed) notify?.();
    };
  }

  #standing({ asked, first }: OpenQuery, isLive: boolean): Standing {
    const { hasOldViews, lacksLatest, isOutdated } = this.#state;
    if (isLive && lacksLatest) return "stale";
    if (isLive) return hasOldViews || isOutdated?.(asked) ? "stale" : "current";
    if (this.#hasFailed) return "stale";
    if (!this.#isLoaded) return this.#holds ? "held" : "partial";
    return this.#isBehind(first) ? "held" : "stale";
  }

  /** Returns true while the engine lacks events that initial rows have. Offline, predictions and seeks are shown anyway. */
  #isBehind(first: InitialRows | undefined): boolean {
    const { position, confirmed, serverPosition = 0, connection } = this.#state;
    const isOnItsOwn = connection?.problem !== undefined && position !== confirmed;
    return first !== undefined && first.position > serverPosition && !isOnItsOwn;
  }
}
