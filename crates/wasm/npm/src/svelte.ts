import type { Everview, RowQuery } from "./client.js";
import type { Condition } from "./condition.js";
import { type Timeline, timelineOf } from "./timeline.js";
import type { AnyRow, AppTypes, Checked, Found } from "./typing.js";

/** A store of Svelte: `$rows` has its value. */
export interface Readable<Value> {
  subscribe(run: (value: Value) => void): () => void;
}

/** Returns a store with the rows of a query. */
export function useLive<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string, Types extends AppTypes = any>(
  everview: Everview<Types>,
  query: Checked<Types, Row, Name, Dates, Order>,
): Readable<readonly Found<Types, Row, Name, Dates>[]>;
export function useLive(
  everview: Everview,
  query: RowQuery<any, Condition>,
): Readable<readonly unknown[]> {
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
