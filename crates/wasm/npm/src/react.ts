import { useEffect, useMemo, useRef, useState, useSyncExternalStore } from "react";
import type { AnyRow, AppTypes, Checked, Found, Unknown } from "./app/typing.js";
import type { Everview } from "./client.js";
import type { PendingCommand, RejectedCommand, UndoState } from "./messages/offline-state.js";
import type { OptionalQuery } from "./messages/table.js";
import { standingIn } from "./query/changing-query.js";
import { type LiveResult, rowsOfResult } from "./query/initial-rows.js";
import type { SelectQuery } from "./query/query.js";
import { Rendering } from "./query/rendering.js";
import type { Shared } from "./query/shared.js";
import { CONNECTING, type ConnectionState, connectionOf, requireSource, type Source } from "./query/source.js";
import { NO_UNDO, undoStateOf } from "./query/undo-state.js";
import type { Rows } from "./rows/index.js";
import type { Timeline } from "./timeline.js";

/** Returns the rows of a `SELECT`. */
export function useLive<Row extends object = AnyRow>(
  source: Everview,
  query: SelectQuery<Row> | null | undefined,
): readonly Row[];
/** Returns the rows of a query, and renders again when they have changed. Its errors, and `row-stale`, are thrown during rendering. */
export function useLive<
  Row extends object = AnyRow,
  Name extends string = string,
  Dates extends string = string,
  Order extends string = string,
  Types extends AppTypes = Unknown,
>(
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
export function useLiveQuery<
  Row extends object = AnyRow,
  Name extends string = string,
  Dates extends string = string,
  Order extends string = string,
  Types extends AppTypes = Unknown,
>(
  source: Everview<Types> | Rows<Types>,
  query: Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row> | null | undefined,
): LiveResult<Found<Types, Row, Name, Dates>>;
export function useLiveQuery(source: Source, query: OptionalQuery): LiveResult<unknown> {
  const { shown, isWaiting } = useShown(source, query);
  const result = useSyncExternalStore(shown.subscribe, shown.result, shown.rendered);
  return useMemo(() => (isWaiting ? standingIn(result) : result), [isWaiting, result]);
}

/** Returns the live query to show: after a change, the last one until the next has its rows. */
function useShown(source: Source, query: OptionalQuery): { shown: Shared; isWaiting: boolean } {
  const committed = useRef<Rendering>(undefined);
  const rendering = new Rendering(source, query, committed.current);
  const standIn = useSyncExternalStore(rendering.next.subscribe, rendering.standIn, () => undefined);
  useEffect(() => {
    committed.current = rendering.commit(standIn);
  });
  return { shown: standIn ?? rendering.next, isWaiting: standIn !== undefined && !rendering.isRestless };
}

/** Returns `canUndo` and `canRedo` of a local application. */
export function useUndo(everview: Everview): UndoState {
  requireSource(everview);
  return useSyncExternalStore(
    everview.subscribe,
    () => undoStateOf(everview),
    () => NO_UNDO,
  );
}

/** The commands that a server renders. */
const NO_COMMANDS: readonly never[] = Object.freeze([]);

/** Returns the commands that wait for the server, as in `pending`. */
export function usePending(everview: Everview): readonly PendingCommand[] {
  requireSource(everview);
  return useSyncExternalStore(
    everview.subscribe,
    () => everview.pending,
    () => NO_COMMANDS,
  );
}

/** Returns the commands that have failed while no `send` waited, as in `rejected`. */
export function useRejected(everview: Everview): readonly RejectedCommand[] {
  requireSource(everview);
  return useSyncExternalStore(
    everview.subscribe,
    () => everview.rejected,
    () => NO_COMMANDS,
  );
}

/**
 * Binds an input to a row: spread the result into it. It shows the typed text until `save` has ended and the row has
 * that too, so the caret stays.
 */
export function useDraft(
  value: string,
  save: (text: string) => PromiseLike<unknown>,
): { value: string; onChange(event: { currentTarget: { value: string } }): void } {
  const [draft, setDraft] = useState<{ text: string }>();
  return {
    value: draft?.text ?? value,
    onChange(event) {
      const typed = { text: event.currentTarget.value };
      setDraft(typed);
      // A failure stays an unhandled rejection, unless `save` catches it.
      void Promise.resolve(save(typed.text)).finally(() =>
        setDraft((latest) => (latest === typed ? undefined : latest)),
      );
    },
  };
}

/** Returns the state of the connection, and the number of pending commands. */
export function useConnection(source: Everview | Rows): ConnectionState {
  requireSource(source);
  return useSyncExternalStore(
    source.subscribe,
    () => connectionOf(source),
    () => CONNECTING,
  );
}

/** Returns the position that the rows show, the last one, and whether the rows follow new events. */
export function useTimeline(everview: Everview): Timeline {
  requireSource(everview);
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
