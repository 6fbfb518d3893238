// The reads of an `Everview`: live queries, single queries, and inquiries about the past.

import type { AnyRow } from "../../app/typing.js";
import { counted, requireKind, requireOptions } from "../../border.js";
import type { Cell, Why } from "../../exports.js";
import { applied, certainRows, summaryOf } from "../../messages/change.js";
import type { Condition } from "../../messages/condition.js";
import type { History, Inquiries, Key, RowChange, StreamEvent } from "../../messages/inquiries.js";
import type { Asked } from "../../messages/table.js";
import type { RowPage, RowQuery, SelectQuery } from "../../query/query.js";
import type { LoadedClient } from "./loaded-client.js";

export type AnyQuery = RowQuery<AnyRow, Condition> | SelectQuery;

type Limit = { limit?: number | undefined };

export class Reads {
  #loaded: LoadedClient;

  constructor(loaded: LoadedClient) {
    this.#loaded = loaded;
  }

  watch(number: number, query: Asked): Promise<void> {
    this.#loaded.usage.noteQuery(query);
    return this.#loaded.call("watch", number, query);
  }

  /** Returns the rows of a query that was checked, now or at a position. */
  async page({ dates = [], ...query }: AnyQuery, position?: number): Promise<RowPage<unknown>> {
    this.#loaded.usage.noteQuery(query);
    const { call } = this.#loaded;
    const table = await (position === undefined ? call("find", query) : call("findAt", query, position));
    return { rows: applied<unknown>([], table, new Set(dates)), ...summaryOf(table) } as RowPage<unknown>;
  }

  async rows(query: AnyQuery): Promise<unknown[]> {
    return certainRows(await this.page(query));
  }

  async rowsAt(position: number, query: AnyQuery): Promise<unknown[]> {
    requireKind(position, "number", "position");
    return certainRows(await this.page(query, counted(position, "position")));
  }

  async aggregate(query: Asked, aggregates: Readonly<Record<string, string>>): Promise<Record<string, Cell>> {
    this.#loaded.usage.noteQuery(query);
    requireKind(aggregates, "object", "aggregates");
    for (const [name, expression] of Object.entries(aggregates)) requireKind(expression, "string", name);
    return this.#loaded.call("aggregate", query, aggregates);
  }

  async history(view: string, key: Key, options: Limit | undefined): Promise<History> {
    requireOptions(options, { limit: "number" });
    return this.#inquire("history", view, key, options?.limit);
  }

  async why(view: string, key: Key, column: string, options: Limit | undefined): Promise<Why> {
    requireOptions(options, { limit: "number" });
    requireKind(column, "string", "column");
    return this.#inquire("why", view, key, column, options?.limit);
  }

  async diff(view: string, from: number, to: number | undefined): Promise<RowChange[]> {
    requireKind(from, "number", "from");
    return this.#inquire("diff", view, from, counted(to, "to"));
  }

  async events(stream: string, options: (Limit & { after?: number | undefined }) | undefined): Promise<StreamEvent[]> {
    requireOptions(options, { after: "number", limit: "number" });
    return this.#inquire("events", stream, options?.after, options?.limit);
  }

  async serverPosition(position: number): Promise<number | undefined> {
    requireKind(position, "number", "position");
    return this.#loaded.call("serverPosition", position);
  }

  #inquire<Name extends keyof Inquiries>(
    name: Name,
    ...values: Parameters<Inquiries[Name]>
  ): Promise<ReturnType<Inquiries[Name]>> {
    requireKind(values[0], "string", name === "events" ? "stream" : "view");
    return this.#loaded.call("inquire", name, values) as Promise<ReturnType<Inquiries[Name]>>;
  }
}
