// The part that `Everview` and `Rows` have in common, as the hooks use it.

import { requireKind } from "../border.js";
import type { LiveQuery, LiveRows } from "../live.js";
import type { Connection } from "../messages/news.js";
import { shareValue } from "../messages/share-value.js";
import type { OptionalQuery } from "../messages/table.js";

export interface Source {
  readonly connection: Connection | undefined;
  readonly pending?: readonly unknown[];
  readonly position?: number;
  subscribe(listener: () => void): () => void;
  live(query: never): LiveQuery<unknown>;
}

/** The state of a connection, as `useConnection` returns it. */
export interface ConnectionState {
  /**
   * `connecting` until there is a connection or a problem. `stale` means that the server has been silent for too long.
   * A local app has nothing to wait for, and is `live`.
   */
  readonly status: Connection["status"] | "connecting";
  /** The cause of a wait, or what else is wrong. */
  readonly problem: string | undefined;
  readonly node: string | undefined;
  /** Present while the client catches up. */
  readonly progress?: NonNullable<Connection["progress"]>;
  /** Present while the rows come from a snapshot, and the events before it are loaded. */
  readonly past?: NonNullable<Connection["past"]>;
  /** Present if the node runs another version of something that this page uses. */
  readonly outdated?: NonNullable<Connection["outdated"]>;
  /** The number of commands that wait for the server. */
  readonly pending: number;
}

/** The state that a server renders. */
export const CONNECTING: ConnectionState = Object.freeze({
  status: "connecting",
  problem: undefined,
  node: undefined,
  pending: 0,
});

const states = new WeakMap<Source, ConnectionState>();

/** Returns the same object until something has changed. */
export function connectionOf(source: Source): ConnectionState {
  const unconnected = Object(source)["~isLocal"] ? "live" : "connecting";
  const { status = unconnected, problem, node, progress, past, outdated } = source.connection ?? {};
  const before = states.get(source) ?? CONNECTING;
  const isFirst = before.status === "connecting" && status === "reconnecting" && problem === undefined;
  const now: ConnectionState = {
    status: isFirst ? before.status : status,
    problem,
    node,
    ...(progress && { progress }),
    ...(past && { past }),
    ...(outdated && { outdated }),
    pending: source.pending?.length ?? 0,
  };
  if (JSON.stringify(before) === JSON.stringify(now)) return before;
  states.set(source, shareValue(now));
  return now;
}

/** Throws `argument-invalid` unless the first argument of a hook is a client. A missing `await` gives a promise. */
export function requireSource(source: Pick<Source, "subscribe">): void {
  requireKind(source, "object", "db");
  requireKind(source.subscribe, "function", "db.subscribe");
}

export function liveOf<Row>(source: Source, query: OptionalQuery): LiveRows<Row> {
  return source.live(query as never) as LiveRows<Row>;
}
