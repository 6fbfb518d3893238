// The exports of the main entry point that belong to `Everview`.

export type { BackendUser, DecideOptions, Decision, EventToStore, StoredEvent } from "./app/backend-decision.js";
export { type CommandInvalidError, isCommandInvalid } from "./app/command-invalid.js";
export type { AppTypes, Cells, Checked, Found, RowOf, TypesOf } from "./app/typing.js";
export { Everview, type OpenOptions, type SendOptions, type SentCommand } from "./client.js";
export { setModule } from "./compile.js";
export type { Clause, Column, SqlView, TableView, Upcaster, Upcasters, Views } from "./definitions.js";
export type { EventInput } from "./events.js";
export type { LiveQuery } from "./live.js";
export type { AdoptedEvent, Adoption } from "./messages/backend.js";
export type { Nested } from "./messages/cell.js";
export type { LeftOut } from "./messages/change.js";
export type { Condition, Sql } from "./messages/condition.js";
export type { FieldIssue } from "./messages/field-issue.js";
export type { AddOptions } from "./messages/input.js";
export type { History, Key, RowChange, StreamEvent } from "./messages/inquiries.js";
export type { Keep } from "./messages/keep-option.js";
export type { Added, Connection, Expected, ExpectedRow, Outdated } from "./messages/news.js";
export type { PendingCommand, RejectedCommand, StorageState, UndoState } from "./messages/offline-state.js";
export type {
  Backend,
  BackendMapping,
  BackendOptions,
  CursorPage,
  EventPage,
  Expired,
  PulledEvent,
  PulledResponse,
  PullResult,
  PushOutcome,
  RowChanges,
  StartState,
  TableBackend,
  TableFunction,
} from "./page/backend.js";
export type { FollowOptions, ForgetOptions } from "./page/options.js";
export type { LiveResult, SavedRows } from "./query/initial-rows.js";
export type { RowPage, RowQuery, SelectQuery } from "./query/query.js";
export type { ConnectionState } from "./query/source.js";
export { type SqlValue, sql } from "./sql.js";
