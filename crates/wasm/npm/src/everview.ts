/** @module everview */
export * from "./index.js";
export { connect } from "./connect.js";
export type { LeftOut } from "./change.js";
export type { RowPage, RowQuery, SelectQuery } from "./query.js";
export { Everview, type OpenOptions, type SendOptions, type SentCommand } from "./client.js";
export type { Clause, Column, SqlView, TableView, Upcaster, Upcasters, Views } from "./definitions.js";
export type { EventInput } from "./events.js";
export type { Added, Connection, Expected } from "./host.js";
export type { Keep } from "./keep/option.js";
export type { PendingCommand, RejectedCommand, StorageState } from "./keep/state.js";
export type { LiveResult, SavedRows } from "./first.js";
export type { ConnectionState } from "./source.js";
export type { LiveQuery } from "./live.js";
export type { Condition, Sql } from "./condition.js";
export { type SqlValue, sql } from "./sql.js";
export type { History, Key, RowChange, StreamEvent } from "./inquiries.js";
export type { Nested } from "./cell.js";
export type { AppTypes, Cells, Checked, Found, RowOf, TypesOf } from "./typing.js";
