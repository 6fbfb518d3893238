import { type MaybeRefOrGetter, type ShallowRef, onScopeDispose, shallowRef, toValue, watchEffect } from "vue";

import type { Everview, RowQuery } from "./client.js";
import type { Condition } from "./condition.js";
import { type Timeline, timelineOf } from "./timeline.js";
import type { AnyRow, AppTypes, Checked, Found } from "./typing.js";

/** Returns a ref with the rows of a query. The query may be a ref or a getter. */
export function useLive<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string, Types extends AppTypes = any>(
  everview: Everview<Types>,
  query: MaybeRefOrGetter<Checked<Types, Row, Name, Dates, Order>>,
): Readonly<ShallowRef<readonly Found<Types, Row, Name, Dates>[]>>;
export function useLive(
  everview: Everview,
  query: MaybeRefOrGetter<RowQuery<any, Condition>>,
): Readonly<ShallowRef<readonly unknown[]>> {
  const rows = shallowRef<readonly unknown[]>([]);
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
