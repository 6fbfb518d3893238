import { useSyncExternalStore } from "react";

import type { Everview } from "./client.js";
import type { LiveResult } from "./first.js";
import type { Rows } from "./rows/index.js";
import { shared } from "./shared.js";
import { CONNECTING, type ConnectionState, type Source, connectionOf } from "./source.js";
import type { Asked } from "./table.js";
import type { Timeline } from "./timeline.js";
import type { AnyRow, AppTypes, Checked, Found } from "./typing.js";

/** Returns the rows of a query, and renders again when they have changed. Its errors are thrown during rendering. */
export function useLive<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string, Types extends AppTypes = any>(
  source: Everview<Types> | Rows<Types>,
  query: Checked<Types, Row, Name, Dates, Order>,
): readonly Found<Types, Row, Name, Dates>[];
export function useLive(source: Source, query: Asked): readonly unknown[] {
  const { subscribe, rows, rendered } = shared(source, query);
  return useSyncExternalStore(subscribe, rows, () => rendered().rows);
}

/** Returns the rows of a query with `isLoading` and `isCurrent`. Its errors are thrown during rendering. */
export function useLiveQuery<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string, Types extends AppTypes = any>(
  source: Everview<Types> | Rows<Types>,
  query: Checked<Types, Row, Name, Dates, Order>,
): LiveResult<Found<Types, Row, Name, Dates>>;
export function useLiveQuery(source: Source, query: Asked): LiveResult<unknown> {
  const { subscribe, result, rendered } = shared(source, query);
  return useSyncExternalStore(subscribe, result, rendered);
}

/** Returns the state of the connection, and the number of pending commands. */
export function useConnection(source: Everview | Rows): ConnectionState {
  return useSyncExternalStore(
    source.subscribe,
    () => connectionOf(source),
    () => CONNECTING,
  );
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
