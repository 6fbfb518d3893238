import type { MaybeRefOrGetter, ShallowRef } from "vue";
import { computed, getCurrentInstance, onMounted, shallowRef, toValue, watchEffect } from "vue";
import type { AnyRow, AppTypes, Checked, Found, Unknown } from "./app/typing.js";
import type { Everview } from "./client.js";
import type { PendingCommand, RejectedCommand, UndoState } from "./messages/offline-state.js";
import type { OptionalQuery } from "./messages/table.js";
import { ChangingQuery } from "./query/changing-query.js";
import { type LiveResult, LOADING, rowsOfResult } from "./query/initial-rows.js";
import type { SelectQuery } from "./query/query.js";
import { CONNECTING, type ConnectionState, connectionOf, requireSource, type Source } from "./query/source.js";
import { NO_UNDO, undoStateOf } from "./query/undo-state.js";
import type { Rows } from "./rows/index.js";
import { type Timeline, timelineOf } from "./timeline.js";

// A `SELECT` has no overload of its own: TypeScript widens the names in a getter for the first overload that it tries.
/** Returns a ref with the rows of a query. The query may be a ref or a getter. */
export function useLive<
  Row extends object = AnyRow,
  Name extends string = string,
  Dates extends string = string,
  Order extends string = string,
  Types extends AppTypes = Unknown,
>(
  source: Everview<Types> | Rows<Types>,
  query: MaybeRefOrGetter<Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row> | null | undefined>,
): Readonly<ShallowRef<readonly Found<Types, Row, Name, Dates>[]>>;
export function useLive(
  source: Source,
  query: MaybeRefOrGetter<OptionalQuery>,
): Readonly<ShallowRef<readonly unknown[]>> {
  return useQueryRef(source, query, rowsOfResult);
}

/** Returns a ref with the rows of a query, `isLoading` and `isCurrent`. */
export function useLiveQuery<
  Row extends object = AnyRow,
  Name extends string = string,
  Dates extends string = string,
  Order extends string = string,
  Types extends AppTypes = Unknown,
>(
  source: Everview<Types> | Rows<Types>,
  query: MaybeRefOrGetter<Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row> | null | undefined>,
): Readonly<ShallowRef<LiveResult<Found<Types, Row, Name, Dates>>>>;
export function useLiveQuery(
  source: Source,
  query: MaybeRefOrGetter<OptionalQuery>,
): Readonly<ShallowRef<LiveResult<unknown>>> {
  return useQueryRef(source, query, (result) => result);
}

/** Returns a ref with `canUndo` and `canRedo` of a local application. */
export function useUndo(everview: Everview): Readonly<ShallowRef<UndoState>> {
  return useState(everview, () => undoStateOf(everview), NO_UNDO);
}

/** Returns a ref with the commands that wait for the server, as in `pending`. */
export function usePending(everview: Everview): Readonly<ShallowRef<readonly PendingCommand[]>> {
  return useState(everview, () => everview.pending, []);
}

/** Returns a ref with the commands that have failed while no `send` waited, as in `rejected`. */
export function useRejected(everview: Everview): Readonly<ShallowRef<readonly RejectedCommand[]>> {
  return useState(everview, () => everview.rejected, []);
}

/** Returns the state of the connection, and the number of pending commands. */
export function useConnection(source: Everview | Rows): Readonly<ShallowRef<ConnectionState>> {
  return useState(source, () => connectionOf(source), CONNECTING);
}

/** Returns a ref with the position that the rows show, the last one, and whether the rows follow new events. */
export function useTimeline(everview: Everview): Readonly<ShallowRef<Timeline>> {
  requireSource(everview);
  const timeline = shallowRef(timelineOf(everview));
  onEnd(everview.subscribe(() => (timeline.value = timelineOf(everview))));
  return timeline;
}

/** `rendered` is the value that a server renders. */
function useState<Value>(source: Source, read: () => Value, rendered: Value): Readonly<ShallowRef<Value>> {
  requireSource(source);
  const [state, isHydrating] = [shallowRef(read()) as ShallowRef<Value>, useHydrating()];
  onEnd(source.subscribe(() => (state.value = read())));
  return computed(() => (isHydrating.value ? rendered : state.value));
}

function useQueryRef<Value>(
  source: Source,
  query: MaybeRefOrGetter<OptionalQuery>,
  read: (result: LiveResult<unknown>) => Value,
): Readonly<ShallowRef<Value>> {
  requireSource(source);
  const [value, isHydrating] = [shallowRef(read(LOADING)) as ShallowRef<Value>, useHydrating()];
  const failure = shallowRef<unknown>();
  const take = () => {
    const result = isHydrating.value ? live.rendered : live.result;
    try {
      value.value = read(result);
      failure.value = result.error;
    } catch (error) {
      value.value = read(LOADING);
      failure.value = error;
    }
  };
  const live = new ChangingQuery(source, take);
  watchEffect(() => live.set(toValue(query)));
  // Only errors in calls from Vue reach `onErrorCaptured` and `errorHandler`.
  watchEffect(() => {
    if (failure.value) throw failure.value;
  });
  onEnd(() => live.close());
  return value;
}

/** Unlike the end of a scope, that of an effect also comes on a server. */
function onEnd(end: () => void): void {
  watchEffect((onCleanup) => onCleanup(end));
}

/** Returns a ref that is true while a component must look as a server renders it. */
function useHydrating(): ShallowRef<boolean> {
  const instance = getCurrentInstance();
  // Only a component that is hydrated has an element before it is mounted.
  const isHydrating = shallowRef(Boolean(instance?.vnode.el && !instance.isMounted));
  if (isHydrating.value) onMounted(() => (isHydrating.value = false));
  return isHydrating;
}
