import { useSyncExternalStore } from "react";

import type { Everview, RowQuery } from "./client.js";
import type { Cell } from "./exports.js";
import { shared } from "./shared.js";
import type { Timeline } from "./timeline.js";

/** Returns the rows of a query, and renders again when they have changed. Its errors are thrown during rendering. */
export function useLive<Row extends object = Record<string, Cell>>(
  everview: Everview,
  query: RowQuery<Row>,
): readonly Row[] {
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
