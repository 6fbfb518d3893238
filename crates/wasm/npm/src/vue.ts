import { type MaybeRefOrGetter, type ShallowRef, onScopeDispose, shallowRef, toValue, watchEffect } from "vue";

import type { Everview, RowQuery } from "./client.js";
import type { Cell } from "./exports.js";
import { type Timeline, timelineOf } from "./timeline.js";

/** Returns a ref with the rows of a query. The query may be a ref or a getter. */
export function useLive<Row extends object = Record<string, Cell>>(
  everview: Everview,
  query: MaybeRefOrGetter<RowQuery<Row>>,
): Readonly<ShallowRef<readonly Row[]>> {
  const rows = shallowRef<readonly Row[]>([]);
  watchEffect((onCleanup) => {
    const live = everview.live(toValue(query));
    const take = () => (rows.value = live.rows);
    live.subscribe(take);
    onCleanup(live.close);
    take();
  });
  return rows;
}

/** Returns a ref with the position that the rows show, the last one, and whether the rows follow new events. */
export function useTimeline(everview: Everview): Readonly<ShallowRef<Timeline>> {
  const timeline = shallowRef(timelineOf(everview));
  onScopeDispose(everview.subscribe(() => (timeline.value = timelineOf(everview))));
  return timeline;
}
