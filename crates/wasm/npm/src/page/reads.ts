// The reads of an `Everview`: live queries, single queries, and inquiries about the past.

import { takeValue } from "../app/take-value.js";
import type { AnyRow } from "../app/typing.js";
import { requireKind, requireOptions } from "../border.js";
import type { Cell } from "../exports.js";
import { type LiveQuery, waitingQuery } from "../live.js";
import { applied, summaryOf } from "../messages/change.js";
import type { Condition } from "../messages/condition.js";
import type { Inquiries } from "../messages/inquiries.js";
import type { Asked } from "../messages/table.js";
import { type RowPage, type RowQuery, requireQuery, type SelectQuery } from "../query/query.js";
import type { ClientState } from "./client-state.js";
import type { EngineLink } from "./engine-link.js";

export type AnyQuery = RowQuery<AnyRow, Condition> | SelectQuery;

export class Reads {
  #link: EngineLink;
  #state: ClientState;

  constructor(link: EngineLink, state: ClientState) {
    this.#link = link;
    this.#state = state;
  }

  live(given: AnyQuery | null | undefined): LiveQuery<unknown> {
    if (!given) return waitingQuery();
    const { dates = [], ...query } = requireQuery(given);
    const { queries, usage } = this.#state;
    const number = this.#link.nextNumber();
    const live = queries.open(number, query, dates, () => this.#link.tell("unwatch", number));
    usage.noteQuery(query);
    // Its errors come with its rows.
    this.#link.call("watch", number, query).catch((error) => queries.fail(number, error));
    return live;
  }

  /** Returns the rows of a query that was checked, now or at a position. */
  async page({ dates = [], ...query }: AnyQuery, position?: number): Promise<RowPage<unknown>> {
    this.#state.usage.noteQuery(query);
    const { call } = this.#link;
    const table = await (position === undefined ? call("find", query) : call("findAt", query, position));
    return { rows: applied<unknown>([], table, new Set(dates)), ...summaryOf(table) } as RowPage<unknown>;
  }

  async aggregate(given: Asked, aggregates: Readonly<Record<string, string>>): Promise<Record<string, Cell>> {
    const query = requireQuery(given);
    this.#state.usage.noteQuery(query);
    requireKind(aggregates, "object", "aggregates");
    for (const [name, expression] of Object.entries(aggregates)) requireKind(expression, "string", name);
    return this.#link.call("aggregate", query, { ...aggregates });
  }

  /** The values of the named options follow the other values, which the engine checks. */
  async inquire<Result>(
    name: keyof Inquiries,
    values: unknown[],
    options?: Readonly<Record<string, number | undefined>>,
    kinds: Readonly<Record<string, "number">> = {},
  ): Promise<Result> {
    requireOptions(options, kinds);
    const optional = Object.keys(kinds).map((option) => options?.[option]);
    return this.#link.call("inquire", name, [...takeValue(values, name), ...optional]) as Promise<Result>;
  }
}
