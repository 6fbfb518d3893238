// What the dashboard may read of an `Everview`.

import { exactJson } from "../app/exact-json.js";
import type { App } from "../app.js";
import { coded } from "../border.js";
import type { Everview, SendOptions } from "../client.js";
import { newId } from "../events.js";
import type { PendingCommand } from "../messages/offline-state.js";
import { withTexts } from "../messages/table.js";
import type { EngineLink } from "../page/engine-link.js";
import type { LiveQueries } from "../query/live-queries.js";
import type { PageCommand, PageMessage } from "./messages.js";

type Parts = [engine: EngineLink, queries: LiveQueries["all"], app: App | undefined];

/** The position of the last confirmed event of a log, and the lines of the events after it. */
export interface LogEnd {
  confirmed: number;
  predicted: readonly string[];
}

type Command = Pick<PendingCommand, "key" | "type" | "stream" | "data" | "time">;

/** The number of failed calls of `send` that are listed. */
const MAX_FAILURES = 20;

/** The engine names the events of a command after its key, which may follow the tag of a user. */
const COMMAND_EVENT_ID = /^command\/(?:.*·)?(.*)\/\d+$/;

export class InspectedPage {
  readonly db: Everview;
  readonly engine: EngineLink;
  readonly app: App | undefined;
  #queries: LiveQueries["all"];
  /** The commands whose `send` has thrown. `db.rejected` has only those for which nobody waited. */
  #failures: (Command & { reason: string })[] = [];
  #status: string | undefined;
  #sinceMs: number | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(db: Everview) {
    const parts: Parts | undefined = Object(db)["~parts"];
    if (!parts) throw coded("argument-invalid", `expected the awaited result of \`Everview.open\`, found ${db}`);
    this.db = db;
    [this.engine, this.#queries, this.app] = parts;
    this.#status = db.connection?.status;
    this.#unsubscribe = db.subscribe(() => {
      if (this.#status !== db.connection?.status) this.#sinceMs = Date.now();
      this.#status = db.connection?.status;
    });
    this.#watchFailures();
  }

  /** Returns all that is not in the log. */
  state({ confirmed, predicted }: LogEnd): PageMessage {
    const { isLive, position, connection, pending, rejected } = this.db;
    const events: { id: string; type: string }[] = predicted.map((line) => JSON.parse(line));
    const shownAs = (key: string) =>
      events.filter(({ id }) => COMMAND_EVENT_ID.exec(id)?.[1] === key).map(({ type }) => type);
    const failures = this.#failures.filter(({ key }) => !rejected.some((command) => command.key === key));
    return {
      type: "state",
      confirmed,
      position: isLive ? undefined : position,
      connection: connection && {
        status: connection.status,
        node: connection.node,
        problem: connection.problem,
        sinceMs: this.#sinceMs,
      },
      pending: pending.map((command) => ({ ...described(command, command.rejection), shownAs: shownAs(command.key) })),
      rejected: [...rejected, ...failures]
        .sort((one, other) => one.time - other.time)
        .map((command) => described(command, command.reason)),
      queries: Array.from(this.#queries.values(), ({ asked, live }) => {
        const { view, sql, where, orderBy, offset, limit } = withTexts(asked);
        const query = { view, sql, where, orderBy, offset: asCount(offset), limit: asCount(limit) };
        try {
          return { ...query, rows: live.isReady ? live.rows.length : undefined };
        } catch (error) {
          return { ...query, error: (error as Error).message };
        }
      }),
    };
  }

  /** Withdraws a pending command, or dismisses a failed one. */
  async withdraw(key: string): Promise<void> {
    this.#failures = this.#failures.filter((command) => command.key !== key);
    if (this.db.rejected.some((command) => command.key === key)) await this.db.dismiss(key);
    else await this.db.withdraw(key);
  }

  close(): void {
    // A later `inspect` may have its own `send` there by now.
    if (this.#unsubscribe) Reflect.deleteProperty(this.db, "send");
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
  }

  /** Wraps `send` from outside, so that production bundles need no code for this. */
  #watchFailures(): void {
    const send = this.db.send.bind(this.db) as (...values: unknown[]) => Promise<unknown>;
    const value = (type: string, stream: string, data?: unknown, options: SendOptions = {}) => {
      const key = options.key ?? newId();
      const time = Date.now();
      return send(type, stream, data, { ...options, key }).catch((error) => {
        const failure = { key, type, stream, data, time, reason: String(error?.reason ?? error?.message ?? error) };
        const others = this.#failures.filter((command) => command.key !== key);
        if (error?.code !== "aborted") this.#failures = [...others, failure].slice(-MAX_FAILURES);
        throw error;
      });
    };
    Object.defineProperty(this.db, "send", { value, configurable: true, writable: true });
  }
}

function described({ key, type, stream, data, time }: Command, reason: string | undefined): PageCommand {
  // A command may have failed just because its parts are not what they should be.
  let json = "null";
  try {
    json = exactJson(data ?? {}) ?? json;
  } catch {}
  return { key: String(key), type: String(type), stream: String(stream), data: json, timeMs: Math.round(time), reason };
}

function asCount(value: number | undefined): number | undefined {
  return Number.isSafeInteger(value) && Number(value) >= 0 ? value : undefined;
}
