// The exports of the main entry point that belong to `Everview`.

export { type CommandInvalidError, isCommandInvalid } from "./app/command-invalid.js";
export type { Condition, Sql } from "./app/condition.js";
export type { Outdated } from "./app/outdated.js";
export type { FieldIssue } from "./app/schema.js";
export type { AppTypes, Cells, Checked, Found, RowOf, TypesOf } from "./app/typing.js";
export { Everview, type OpenOptions, type SendOptions, type SentCommand } from "./client.js";
export { setModule } from "./compile.js";
export type { Clause, Column, SqlView, TableView, Upcaster, Upcasters, Views } from "./definitions.js";
export type { EventInput } from "./events.js";
export type { Backend, BackendOptions, EventPage, PulledEvent, PushOutcome } from "./host/backend.js";
export type { History, Key, RowChange, StreamEvent } from "./host/inquiries.js";
export type { AddOptions, FollowOptions, ForgetOptions } from "./host/options.js";
export type { Keep } from "./keep/option.js";
export type { PendingCommand, RejectedCommand, StorageState, UndoState } from "./keep/state.js";
export type { LiveQuery } from "./live.js";
export type { Added, Connection, Expected } from "./messages/news.js";
export type { Nested } from "./query/cell.js";
export type { LeftOut } from "./query/change.js";
export type { LiveResult, SavedRows } from "./query/initial-rows.js";
export type { RowPage, RowQuery, SelectQuery } from "./query/query.js";
export type { ConnectionState } from "./query/source.js";
export { type SqlValue, sql } from "./sql.js";
