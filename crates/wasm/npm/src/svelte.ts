import type { Everview, RowQuery } from "./client.js";
import type { Cell } from "./exports.js";
import { type Timeline, timelineOf } from "./timeline.js";

/** A store of Svelte: `$rows` has its value. */
export interface Readable<Value> {
  subscribe(run: (value: Value) => void): () => void;
}

/** Returns a store with the rows of a query. */
export function useLive<Row extends object = Record<string, Cell>>(
  everview: Everview,
  query: RowQuery<Row>,
): Readable<readonly Row[]> {
  return {
    subscribe(run) {
      const live = everview.live(query);
      live.subscribe(() => run(live.rows));
      run(live.rows);
      return live.close;
    },
  };
}

/** Returns a store with the position that the rows show, the last one, and whether the rows follow new events. */
export function useTimeline(everview: Everview): Readable<Timeline> {
  return {
    subscribe(run) {
      const stop = everview.subscribe(() => run(timelineOf(everview)));
      run(timelineOf(everview));
      return stop;
    },
  };
}
