// Compiled, never run: the calls that have got type parameters still fit the types that the first release gave them.

import type { SendOptions, SentCommand } from "everview";
import { type Cell, Everview, type LiveQuery, type OpenOptions, type Outcome, type RowQuery } from "everview";
import { useLive as inReact } from "everview/react";
import { useLive as inSvelte } from "everview/svelte";
import { useLive as inVue } from "everview/vue";
import type { MaybeRefOrGetter } from "vue";

type Cells = Record<string, Cell>;

export const open = (options?: OpenOptions): Promise<Everview> => Everview.open(options);

export const live = <Row extends object = Cells>(shop: Everview, query: RowQuery<Row>): LiveQuery<Row> =>
  shop.live<Row>(query);
export const inferred = <Row extends object>(shop: Everview, query: RowQuery<Row>): LiveQuery<Row> => shop.live(query);
export const rows = <Row extends object = Cells>(shop: Everview, query: RowQuery<Row>): Promise<Row[]> =>
  shop.query<Row>(query);
export const where = (query: RowQuery): string | undefined => query.where;

export const send = (shop: Everview, type: string, data?: unknown, options?: SendOptions): Promise<Outcome> =>
  shop.send(type, "o-1", data, options);
export const post = <Answer>(shop: Everview, type: string, data: unknown, post: (it: SentCommand) => Promise<Answer>) =>
  shop.send<Answer>(type, "o-1", data, { post }) satisfies Promise<Answer>;

export const react = <Row extends object>(shop: Everview, query: RowQuery<Row>): readonly Row[] => inReact(shop, query);
export const vue = <Row extends object>(shop: Everview, query: MaybeRefOrGetter<RowQuery<Row>>): readonly Row[] =>
  inVue<Row>(shop, query).value;
export const svelte = <Row extends object>(
  shop: Everview,
  query: RowQuery<Row>,
  show: (rows: readonly Row[]) => void,
) => inSvelte<Row>(shop, query).subscribe(show);
