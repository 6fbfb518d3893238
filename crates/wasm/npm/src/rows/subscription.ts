// Streams the rows of one query, with failover between nodes and exponential backoff with jitter.

import { coded } from "../border.js";
import { ConnectionLimit } from "../browser/connection-limit.js";
import { watchPage } from "../browser/page.js";
import type { PageChange } from "../messages/calls.js";
import type { Watch } from "../messages/change.js";
import { type Change, summaryOf } from "../messages/change.js";
import type { Connection } from "../messages/news.js";
import { type Asked, fromJson } from "../messages/table.js";
import { currentToken, HEARTBEAT_MS, type RequestFailure, type RowsEvent, streamRows, type Token } from "./request.js";

/** The silence after which rows are not current. */
const STALE_MS = 3 * HEARTBEAT_MS;

/** The first timeout of a silent node, the first backoff after all nodes have failed, and the limit to which both double. */
const [TIMEOUT_MS, BACKOFF_MS, MAX_DELAY_MS] = [5_000, 500, 30_000];

/** The interval between two requests of a query that polls. */
const POLL_MS = 1_000;

export interface SubscriptionOptions {
  nodes: readonly string[];
  token: Token | undefined;
  /** Is called with each change of the rows, and without one if only `connection` has changed. */
  changed(watch?: Watch): void;
}

export class RowSubscription {
  /** Undefined until the first request has delivered rows, failed, or been silent for `STALE_MS`. */
  connection: Connection | undefined;
  #query: Asked;
  #options: SubscriptionOptions;
  #position: number;
  #columns: readonly string[] = [];
  /** The attempts that have failed since the rows last came steadily, and the refusals in a row. */
  #failures = 0;
  #refusals = 0;
  /** The time at which each node's `Retry-After` ends. */
  #retryAt = new Map<string, number>();
  #isClosed = false;
  /** Ends the request or the sleep. */
  #interrupt: (() => void) | undefined;
  /** Ends a backoff early, since the network may be back. */
  #wake: (() => void) | undefined;
  #isAway = false;
  #connectionLimit = new ConnectionLimit();
  #unwatchPage = watchPage((change) => this.#notePage(change));

  constructor(query: Asked, position: number, options: SubscriptionOptions) {
    this.#query = query;
    this.#position = position;
    this.#options = options;
    // A server that renders a page closes its queries before this.
    queueMicrotask(() => void this.#run());
  }

  close(): void {
    this.#isClosed = true;
    this.#unwatchPage();
    this.#connectionLimit.leave();
    this.#interrupt?.();
  }

  #notePage(change: PageChange): void {
    if (change !== "wake") this.#isAway = change === "leave";
    if (this.#isAway) {
      this.#connectionLimit.leave();
      this.#interrupt?.();
    } else {
      this.#connectionLimit.noteUse();
      this.#wake?.();
    }
  }

  /** Follows a node until that fails. A request that ends for a new token or for other pages is no failure. */
  async #follow(node: string): Promise<RequestFailure | undefined> {
    while (!this.#isClosed) {
      if (this.#isAway) this.#notify({ status: "reconnecting", problem: undefined });
      const end = this.#isAway ? MAX_DELAY_MS : await this.#attempt(node);
      if (typeof end === "number") await this.#sleep(end, true);
      else if (!this.#isAway) return end;
    }
  }

  async #run(): Promise<void> {
    const { nodes, token } = this.#options;
    for (let attempt = 0; !this.#isClosed; attempt += 1) {
      const node = nodes[attempt % nodes.length];
      const soonest = Math.min(...nodes.map((one) => this.#retryAt.get(one) ?? 0));
      if ((this.#retryAt.get(node) ?? 0) > Math.max(soonest, performance.now())) continue;
      if (soonest > performance.now()) await this.#sleep(soonest - performance.now(), false);
      const failure = await this.#follow(node);
      if (!failure || this.#isClosed) return;
      const { code, message, status = 0, retryAfterMs = 0 } = failure;
      const mayPass = status < 400 || status === 429 || status > 500 || (status === 401 && typeof token === "function");
      this.#failures += 1;
      this.#refusals = mayPass ? 0 : this.#refusals + 1;
      this.#retryAt.set(node, performance.now() + Math.min(retryAfterMs, 3_600_000));
      // A refused query is still retried, since definitions and permissions change.
      const watch = this.#refusals >= nodes.length ? { code, message } : undefined;
      this.#notify({ status: "reconnecting", problem: message }, watch);
      const isRound = this.#failures % nodes.length === 0;
      const backoff = isRound ? this.#doubled(BACKOFF_MS, this.#failures - 1) : BACKOFF_MS / 2;
      await this.#sleep(backoff * (0.5 + Math.random() / 2), true);
    }
  }

  #doubled(first: number, failures: number): number {
    return Math.min(first * 2 ** Math.floor(failures / this.#options.nodes.length), MAX_DELAY_MS);
  }

  #sleep(milliseconds: number, mayWake: boolean): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, this.#isClosed ? 0 : milliseconds);
      const end = () => resolve(clearTimeout(timer));
      this.#interrupt = end;
      if (mayWake) this.#wake = end;
    });
  }

  /** Makes a request. Returns its failure, or else the delay before the next one. */
  async #attempt(node: string): Promise<RequestFailure | number> {
    const request = new AbortController();
    const timeout = this.#doubled(TIMEOUT_MS, this.#failures);
    let timers: ReturnType<typeof setTimeout>[] = [];
    let [length, since] = [-1, 0];
    const expect = (problem?: string) => {
      timers.forEach(clearTimeout);
      if (!problem) return;
      const status = length < 0 ? "reconnecting" : "stale";
      timers = [setTimeout(() => this.#notify({ status, problem, node }), STALE_MS)];
      timers.push(setTimeout(() => request.abort(coded("server-unreachable", problem)), timeout));
    };
    const aborted = new Promise<never>((_, reject) => {
      request.signal.onabort = () => reject(request.signal.reason);
    });
    this.#interrupt = () => request.abort();
    try {
      expect("the function for the token has not answered");
      const token = await Promise.race([currentToken(this.#options.token), aborted]);
      expect(`${node} does not answer`);
      const sent = performance.now();
      let expiry = Infinity;
      const onExpiry = (left: number) => {
        expiry = sent + left - HEARTBEAT_MS;
      };
      let problem: string | undefined;
      const onSource = (isCurrent: boolean) => {
        problem = isCurrent ? undefined : "the node lacks the latest changes of its database";
      };
      for await (const list of streamRows(node, this.#query, {
        token,
        after: this.#position,
        signal: request.signal,
        onExpiry,
        onSource,
      })) {
        const change = list && this.#changeOf(list, length);
        if (change)
          length = change.rows.reduce((sum, part) => sum + (Array.isArray(part) ? 1 : part.to - part.from), 0);
        if (length >= 0) {
          since ||= performance.now();
          // A node that fails after each first list must not be asked ever faster.
          if (performance.now() - since > HEARTBEAT_MS / 2) this.#failures = 0;
          this.#refusals = 0;
          this.#notify({ status: "live", problem, node }, change);
          if (!request.signal.aborted && this.#connectionLimit.mustPoll(node)) return POLL_MS;
        }
        expect(`${node} is silent`);
      }
      if (length >= 0 && expiry <= performance.now()) return 0;
      throw coded("server-unreachable", `${node} has ended its answer`);
    } catch (error) {
      if (!request.signal.aborted) return error as RequestFailure;
      // The signals of React Native have no reason.
      return request.signal.reason ?? coded("server-unreachable", `${node} is silent`);
    } finally {
      expect();
      request.abort();
    }
  }

  /** Returns the change that a list makes to one with `length` rows; -1 stands for none. */
  #changeOf(list: RowsEvent, length: number): Change {
    const known = list.columns ? 0 : length;
    const wrong = () => coded("server-refused", "expected changes of the rows that were sent, found others");
    if (known < 0 || !Array.isArray(list.rows)) throw wrong();
    this.#columns = list.columns ?? this.#columns;
    const rows = list.rows.map((part) => {
      if (Array.isArray(part) && part.length === this.#columns.length) return fromJson(part);
      if (Array.isArray(part) || !(part?.from >= 0 && part.from <= part.to && part.to <= known)) throw wrong();
      return part;
    });
    this.#position = list.position;
    return { columns: this.#columns, rows, ...summaryOf(list) };
  }

  #notify(connection: Connection, watch?: Watch): void {
    const isSame = JSON.stringify(connection) === JSON.stringify(this.connection);
    if (this.#isClosed || (isSame && !watch)) return;
    this.connection = connection;
    this.#options.changed(watch);
  }
}
