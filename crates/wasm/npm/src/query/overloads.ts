// Lets a function take more than an earlier release did, and keeps the stand-ins and wrappers of that release compiling.
//
// In `const query: Everview["query"] = (query) => …`, TypeScript types the parameter only if all overloads have the same
// type parameters, and then as the union of theirs. Such a stand-in reads `query.view`, which a `SELECT` lacks, or passes
// the query on. So these functions have three overloads with the same type parameters:
//
// 1. One for the new kind of query, which only calls can see: `OnlyInCalls`.
// 2. One for the union that a wrapper passes on: `Forwarded`. It also takes each query of a view.
// 3. The signature of the earlier release, since `Parameters` and `ReturnType` read the last one.
//
// The hooks of Vue need no `Forwarded`. Those of Svelte also hide a store of queries, behind a type parameter of its own.

import type { AppTypes, Checked } from "../app/typing.js";
import type { SelectQuery } from "./query.js";

/** The default of a type parameter that opens `OnlyInCalls`. No view has this name. */
export type Called = "";

/**
 * `Query` if `Key` has its default `Called`, as in a call. In a stand-in, `Key` is any string, and this type is empty, since
 * `view` or `subscribe` conflicts. When TypeScript compares overloads, `Key` is `any`, and so is this type.
 */
export type OnlyInCalls<Query, Key extends string> = Query &
  (Record<Called, unknown> & Record<string, Uninferred<Key> & { view: string; subscribe: undefined }>)[Key];

/** No query yet. Only calls can see it, by a type parameter of its own. */
export type NoQuery<Key extends string> = OnlyInCalls<null | undefined, Key>;

type Uninferred<Key> = [Key][Key extends unknown ? 0 : never];

/** The query of a stand-in or a wrapper. */
export type Forwarded<Types extends AppTypes, Row, Name extends string, Dates, Order> =
  Checked<Types, Row, Name, Dates, Order> | OnlyInCalls<SelectQuery<Row>, Name>;
