import type { AnyRow, AppTypes, Checked, Found, Unknown } from "./app/typing.js";
import type { Everview } from "./client.js";
import { Listeners } from "./listeners.js";
import type { PendingCommand, RejectedCommand, UndoState } from "./messages/offline-state.js";
import type { OptionalQuery } from "./messages/table.js";
import { ChangingQuery } from "./query/changing-query.js";
import { type LiveResult, LOADING } from "./query/initial-rows.js";
import type { SelectQuery } from "./query/query.js";
import { type ConnectionState, connectionOf, requireSource, type Source } from "./query/source.js";
import { undoStateOf } from "./query/undo-state.js";
import type { Rows } from "./rows/index.js";
import { type Timeline, timelineOf } from "./timeline.js";

/** A store of Svelte: `$rows` has its value. */
export interface Readable<Value> {
  subscribe(run: (value: Value) => void): () => void;
}

type MaybeReadable<Value> = Value | Readable<Value>;

/** Returns the rows of a `SELECT`. */
export function useLive<Row extends object = AnyRow>(
  source: Everview,
  query: MaybeReadable<SelectQuery<Row> | null | undefined>,
): Readable<readonly Row[]>;
/** Returns a store with the rows of a query. A query that changes is a store too. */
export function useLive<
  Row extends object = AnyRow,
  Name extends string = string,
  Dates extends string = string,
  Order extends string = string,
  Types extends AppTypes = Unknown,
>(
  source: Everview<Types> | Rows<Types>,
  query: MaybeReadable<Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row> | null | undefined>,
): Readable<readonly Found<Types, Row, Name, Dates>[]>;
export function useLive(source: Source, query: MaybeReadable<OptionalQuery>): Readable<readonly unknown[]> {
  return storeOf(source, query, ({ rows }) => rows, LOADING.rows);
}

/** Returns the rows of a `SELECT`, with `isLoading` and `isCurrent`. */
export function useLiveQuery<Row extends object = AnyRow>(
  source: Everview,
  query: MaybeReadable<SelectQuery<Row> | null | undefined>,
): Readable<LiveResult<Row>>;
/** Returns a store with the rows of a query, `isLoading` and `isCurrent`. */
export function useLiveQuery<
  Row extends object = AnyRow,
  Name extends string = string,
  Dates extends string = string,
  Order extends string = string,
  Types extends AppTypes = Unknown,
>(
  source: Everview<Types> | Rows<Types>,
  query: MaybeReadable<Checked<Types, Row, Name, Dates, Order> | SelectQuery<Row> | null | undefined>,
): Readable<LiveResult<Found<Types, Row, Name, Dates>>>;
export function useLiveQuery(source: Source, query: MaybeReadable<OptionalQuery>): Readable<LiveResult<unknown>> {
  return storeOf(source, query, ({ result }) => result);
}

/** Returns a store with `canUndo` and `canRedo` of a local application. */
export function useUndo(everview: Everview): Readable<UndoState> {
  requireSource(everview);
  return { subscribe: (run) => told(everview, () => undoStateOf(everview), run) };
}

/** Returns a store with the commands that wait for the server, as in `pending`. */
export function usePending(everview: Everview): Readable<readonly PendingCommand[]> {
  requireSource(everview);
  return { subscribe: (run) => told(everview, () => everview.pending, run) };
}

/** Returns a store with the commands that have failed while no `send` waited, as in `rejected`. */
export function useRejected(everview: Everview): Readable<readonly RejectedCommand[]> {
  requireSource(everview);
  return { subscribe: (run) => told(everview, () => everview.rejected, run) };
}

/** Returns the state of the connection, and the number of pending commands. */
export function useConnection(source: Everview | Rows): Readable<ConnectionState> {
  requireSource(source);
  return { subscribe: (run) => told(source, () => connectionOf(source), run) };
}

/** Returns a store with the position that the rows show, the last one, and whether the rows follow new events. */
export function useTimeline(everview: Everview): Readable<Timeline> {
  requireSource(everview);
  return {
    subscribe(run) {
      const stop = everview.subscribe(() => run(timelineOf(everview)));
      run(timelineOf(everview));
      return stop;
    },
  };
}

function storeOf<Value>(
  source: Source,
  query: MaybeReadable<OptionalQuery>,
  read: (live: ChangingQuery) => Value,
  failed?: Value,
): Readable<Value> {
  requireSource(source);
  const listeners = new Listeners();
  // The subscribers share one query, so that `get` finds the rows of the others.
  let open: { live: ChangingQuery; unfollow: (() => void) | undefined; stops: Set<() => void> } | undefined;
  return {
    subscribe(run) {
      if (!open) {
        const live = new ChangingQuery(source, () => listeners.call());
        const unfollow =
          query && typeof query === "object" && "subscribe" in query
            ? query.subscribe((next) => live.set(next))
            : void live.set(query);
        open = { live, unfollow, stops: new Set() };
      }
      const { live, unfollow, stops } = open;
      const stop = told({ subscribe: (listener) => listeners.add(listener) }, () => read(live), run, failed);
      stops.add(stop);
      return () => {
        stop();
        if (!stops.delete(stop) || stops.size > 0) return;
        open = undefined;
        unfollow?.();
        live.close();
      };
    },
  };
}

/** Passes a value on now, and whenever it is another one. Returns a function that ends this. */
function told<Value>(
  changing: Pick<Source, "subscribe">,
  read: () => Value,
  run: (value: Value) => void,
  failed?: Value,
): () => void {
  let value = read();
  const stop = changing.subscribe(() => {
    let next = failed ?? value;
    try {
      next = read();
    } finally {
      // Svelte does not see the error, and would go on showing the last rows.
      const hasChanged = next !== value;
      value = next;
      if (hasChanged) run(next);
    }
  });
  run(value);
  return stop;
}
