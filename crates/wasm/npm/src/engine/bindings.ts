// The bindings, for the folders after `engine`. Those reach the WebAssembly module only through this folder.
//
// `cargo xtask npm` generates their declarations. Results that Rust writes without a declared type get theirs here.

import * as bindings from "../everview_bg.js";
import type { Change } from "../messages/change.js";
import type { Added } from "../messages/news.js";
import type { Table } from "../messages/table.js";

export * from "../everview_bg.js";
export { Engine } from "../exports.js";

type Returning<Call extends (...values: never[]) => unknown, Result> = (...values: Parameters<Call>) => Result;

export const findRows = bindings.findRows as Returning<typeof bindings.findRows, Table>;
export const pollList = bindings.pollList as Returning<typeof bindings.pollList, Change | undefined>;
export const endInput = bindings.endInput as Returning<typeof bindings.endInput, Added>;
