// What the dashboard may read of an `Everview`.

import { exactJson } from "../app/exact-json.js";
import type { App } from "../app.js";
import { coded } from "../border.js";
import type { Everview } from "../client.js";
import { newId } from "../events.js";
import type { PendingCommand } from "../messages/offline-state.js";
import { withTexts } from "../messages/table.js";
import type { ClientParts } from "../page/client-parts.js";
import type { EngineLink } from "../page/engine-link.js";
import type { LiveQueries } from "../query/live-queries.js";
import { Interceptor } from "./interceptor.js";
import type { PageCommand, PageMessage } from "./messages.js";
import { PagePlayhead } from "./playhead.js";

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
  readonly playhead: PagePlayhead;
  #queries: LiveQueries["all"];
  #interceptor = new Interceptor();
  /** The commands whose `send` has thrown. `db.rejected` has only those for which nobody waited. */
  #failures: (Command & { reason: string })[] = [];
  #status: string | undefined;
  #sinceMs: number | undefined;
  #unsubscribe: () => void;

  constructor(db: Everview) {
    const parts: ClientParts | undefined = Object(db)["~parts"];
    if (!parts) throw coded("argument-invalid", `expected the awaited result of \`Everview.open\`, found ${db}`);
    this.db = db;
    this.engine = parts.link;
    this.app = parts.options.app;
    this.#queries = parts.state.queries.all;
    this.#status = db.connection?.status;
    this.#unsubscribe = db.subscribe(() => {
      if (this.#status !== db.connection?.status) this.#sinceMs = Date.now();
      this.#status = db.connection?.status;
    });
    this.#watchFailures(parts);
    this.playhead = new PagePlayhead(db, parts, this.#interceptor);
  }

  /** Returns all that is not in the log. */
  state({ confirmed, predicted }: LogEnd): PageMessage {
    const { isLive, position, connection, pending, rejected } = this.db;
    const events: { id: string; type: string }[] = predicted.map((line) => JSON.parse(line));
    const prediction = (key: string) => {
      const isOwn = ({ id }: { id: string }) => COMMAND_EVENT_ID.exec(id)?.[1] === key;
      const first = events.findIndex(isOwn);
      return {
        position: first < 0 ? undefined : confirmed + first + 1,
        shownAs: events.filter(isOwn).map(({ type }) => type),
      };
    };
    const failures = this.#failures.filter(({ key }) => !rejected.some((command) => command.key === key));
    return {
      type: "state",
      confirmed,
      position: isLive ? undefined : position,
      moves: this.playhead.moves,
      connection: connection && {
        status: connection.status,
        node: connection.node,
        problem: connection.problem,
        sinceMs: this.#sinceMs,
      },
      pending: pending.map((command) => ({ ...described(command, command.rejection), ...prediction(command.key) })),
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
    this.#interceptor.close();
    this.#unsubscribe();
  }

  #watchFailures({ commands }: ClientParts): void {
    this.#interceptor.wrap(commands, "send", (send) => async (type, stream, data, options) => {
      const key = options.key ?? newId();
      const time = Date.now();
      try {
        return await send(type, stream, data, { ...options, key });
      } catch (error) {
        const { code, reason, message } = Object(error);
        const failure = { key, type, stream, data, time, reason: String(reason ?? message ?? error) };
        const others = this.#failures.filter((command) => command.key !== key);
        if (code !== "aborted") this.#failures = [...others, failure].slice(-MAX_FAILURES);
        throw error;
      }
    });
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
