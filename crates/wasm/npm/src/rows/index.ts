// `everview/rows`: the live rows of a node, without an engine.

import type { AnyRow, AppTypes, Checked, Found } from "../app/typing.js";
import { coded, requireOptions } from "../border.js";
import { Listeners } from "../listeners.js";
import { type LiveQuery, LiveRows, waitingQuery } from "../live.js";
import type { Watch } from "../messages/change.js";
import type { Condition } from "../messages/condition.js";
import type { Connection } from "../messages/news.js";
import { shareValue } from "../messages/share-value.js";
import { keyOf } from "../messages/table.js";
import { type InitialRows, initialRowsOf, type SavedRows } from "../query/initial-rows.js";
import { type RowQuery, requireQuery } from "../query/query.js";
import { checkView, type Nodes, nodeUrls, type Token } from "./request.js";
import { RowSubscription } from "./subscription.js";

export type { LeftOut } from "../messages/change.js";
export type { LiveResult, SavedRows } from "../query/initial-rows.js";
export { sql } from "../sql.js";
export { fetchRows, serializeRows } from "./render.js";
export type { Connection, LiveQuery, RowQuery };

export interface RowsOptions {
  /** An API key or a signed token. A function is called before each request, so it can renew one. */
  token?: Token | undefined;
  /** The rows that came with the page, from `fetchRows`. */
  rows?: readonly SavedRows[] | undefined;
}

/**
 * The rows of a node's views, as they change. Each live query has a connection.
 *
 * A query reconnects with a new token if the old one is rejected. `connection` reports the worst status among the
 * queries. If every node rejects the query or the key, reading `rows` throws the error until a retry succeeds.
 */
// biome-ignore lint/suspicious/noExplicitAny: it allows every name, as for `Everview`
export class Rows<Types extends AppTypes = any> {
  #nodes: string[];
  #token: Token | undefined;
  #rendered: Map<string, InitialRows>;
  /** The queries whose rows from the page are outdated. */
  #refreshed = new Set<string>();
  #subscriptions = new Map<RowSubscription, Pick<LiveRows<unknown>, "show" | "close">>();
  #connection: Connection | undefined;
  #listeners = new Listeners();

  /** Throws `argument-invalid`. */
  constructor(nodes: Nodes, options: RowsOptions = {}) {
    requireOptions(options, { token: "string or function or null", rows: "array" });
    const { token, rows } = options;
    this.#nodes = nodeUrls(nodes);
    this.#token = token;
    this.#rendered = initialRowsOf(rows);
  }

  /** With a tag of its own, Vue makes no proxy of it, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return "Rows";
  }

  /** The state of the connections: `live` only if all are. Undefined without a query, and before the first update. */
  get connection(): Connection | undefined {
    return shareValue(this.#connection);
  }

  /** Calls a function when `connection` has changed. Returns a function that ends this. */
  readonly subscribe = (listener: () => void): (() => void) => this.#listeners.add(listener);

  /**
   * Returns the rows of a query, which follow the node until its `close` is called. For `null`, they stay loading.
   *
   * Throws `closed`, and `argument-invalid` for a `SELECT`.
   */
  live<
    Row extends object = AnyRow,
    Name extends string = string,
    Dates extends string = string,
    Order extends string = string,
  >(query: Checked<Types, Row, Name, Dates, Order> | null | undefined): LiveQuery<Found<Types, Row, Name, Dates>>;
  live<Row extends object>(given: RowQuery<Row, Condition> | null | undefined): LiveQuery<Row> {
    if (this.#connection?.status === "closed") throw coded("closed", "these Rows were closed");
    if (!given) return waitingQuery();
    const { dates = [], ...query } = requireQuery(given);
    checkView(query);
    const key = keyOf(query);
    const rendered = this.#rendered.get(key);
    const close = () => {
      subscription.close();
      if (this.#subscriptions.delete(subscription)) this.#update();
    };
    const live = new LiveRows<Row>(dates, close, this.#refreshed.has(key) ? undefined : rendered, rendered);
    const changed = (watch?: Watch) => {
      if (watch) live.take(watch);
      if (watch && rendered) this.#refreshed.add(key);
      const notify = live.show(
        subscription.connection?.status === "live" && !subscription.connection.problem ? "current" : "stale",
      );
      this.#update();
      notify?.();
    };
    const subscription = new RowSubscription(query, rendered?.position ?? 0, {
      nodes: this.#nodes,
      token: this.#token,
      changed,
    });
    this.#subscriptions.set(subscription, live);
    return live;
  }

  /** Ends all queries. Rows stay as they are. */
  close(): void {
    this.#connection = { status: "closed", problem: undefined };
    for (const live of [...this.#subscriptions.values()]) {
      live.close();
      live.show("stale")?.();
    }
    this.#listeners.call();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #update(): void {
    const all = Array.from(this.#subscriptions.keys(), (subscription) => subscription.connection);
    // A query that has just begun is loading, and says nothing about the connection yet.
    const worst = all.find((one) => one && one.status !== "live") ?? all.find((one) => one);
    if (this.#connection?.status === "closed" || JSON.stringify(worst) === JSON.stringify(this.#connection)) return;
    this.#connection = worst;
    this.#listeners.call();
  }
}
