import { useSyncExternalStore } from "react";

import type { Everview, RowQuery } from "./client.js";
import type { Condition } from "./condition.js";
import { shared } from "./shared.js";
import type { Timeline } from "./timeline.js";
import type { AnyRow, AppTypes, Checked, Found } from "./typing.js";

/** Returns the rows of a query, and renders again when they have changed. Its errors are thrown during rendering. */
export function useLive<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string, Types extends AppTypes = any>(
  everview: Everview<Types>,
  query: Checked<Types, Row, Name, Dates, Order>,
): readonly Found<Types, Row, Name, Dates>[];
export function useLive(
  everview: Everview,
  query: RowQuery<any, Condition>,
): readonly unknown[] {
  const { subscribe, rows } = shared(everview, query);
  return useSyncExternalStore(subscribe, rows, rows);
}

/** Returns the position that the rows show, the last one, and whether the rows follow new events. */
export function useTimeline(everview: Everview): Timeline {
  const position = useSyncExternalStore(
    everview.subscribe,
    () => everview.position,
    () => everview.position,
  );
  const head = useSyncExternalStore(
    everview.subscribe,
    () => everview.head,
    () => everview.head,
  );
  return { position, head, isLive: position === head };
}
