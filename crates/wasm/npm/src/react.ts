import { useEffect, useMemo, useRef, useSyncExternalStore } from "react";

import { shapeOf, standingIn } from "./query/changing-query.js";
import type { Everview } from "./client.js";
import { type LiveResult, rowsOfResult } from "./query/initial-rows.js";
import type { SelectQuery } from "./query/query.js";
import type { Rows } from "./rows/index.js";
import { type Shared, shared } from "./shared.js";
import { CONNECTING, type ConnectionState, type Source, connectionOf } from "./query/source.js";
import type { UndoState } from "./messages/offline-state.js";
import { NO_UNDO, undoStateOf } from "./query/undo-state.js";
import type { OptionalQuery } from "./messages/table.js";
import type { Timeline } from "./timeline.js";
import type { AnyRow, AppTypes, Checked, Found } from "./app/typing.js";

/** Returns the rows of a `SELECT`. */
export function useLive<Row extends object = AnyRow>(
  source: Everview,
  query: SelectQuery<Row> | null | undefined,
): readonly Row[];
/** Returns the rows of a query, and renders again when they have changed. Its errors, and `row-stale`, are thrown during rendering. */
export function useLive<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string, Types extends AppTypes = any>(
  source: Everview<Types> | Rows<Types>,
  query: Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row> | null | undefined,
): readonly Found<Types, Row, Name, Dates>[];
export function useLive(source: Source, query: OptionalQuery): readonly unknown[] {
  const { subscribe, rows, rendered } = useShown(source, query).shown;
  return useSyncExternalStore(subscribe, rows, () => rowsOfResult(rendered()));
}

/** Returns the rows of a `SELECT`, with `isLoading` and `isCurrent`. */
export function useLiveQuery<Row extends object = AnyRow>(
  source: Everview,
  query: SelectQuery<Row> | null | undefined,
): LiveResult<Row>;
/** Returns the rows of a query with `isLoading` and `isCurrent`. Its errors are thrown during rendering. */
export function useLiveQuery<Row extends object = AnyRow, Name extends string = string, Dates extends string = string, Order extends string = string, Types extends AppTypes = any>(
  source: Everview<Types> | Rows<Types>,
  query: Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row> | null | undefined,
): LiveResult<Found<Types, Row, Name, Dates>>;
export function useLiveQuery(source: Source, query: OptionalQuery): LiveResult<unknown> {
  const { shown, isStandIn } = useShown(source, query);
  const result = useSyncExternalStore(shown.subscribe, shown.result, shown.rendered);
  return useMemo(() => (isStandIn ? standingIn(result) : result), [isStandIn, result]);
}

/** Returns the live query to show: after a change, the last one until the next has its rows. */
function useShown(source: Source, query: OptionalQuery): { shown: Shared<unknown>; isStandIn: boolean } {
  const next = shared(source, query);
  const shape = shapeOf(query);
  const committed = useRef({ source, shape, shown: next });
  const last = committed.current;
  const mayStandIn = last.shown !== next && last.source === source && last.shape === shape && last.shown.isReady();
  const isStandIn = useSyncExternalStore(next.subscribe, () => mayStandIn && !next.isReady(), () => false);
  const shown = isStandIn ? last.shown : next;
  useEffect(() => {
    committed.current = { source, shape, shown };
  });
  return { shown, isStandIn };
}

/** Returns `canUndo` and `canRedo` of a local application. */
export function useUndo(everview: Everview): UndoState {
  return useSyncExternalStore(everview.subscribe, () => undoStateOf(everview), () => NO_UNDO);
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
