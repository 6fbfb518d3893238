export * from "./index.js";
export { Everview, type OpenOptions, type RowQuery, type SendOptions, type SentCommand } from "./client.js";
export type { Clause, Column, SqlView, TableView, Views } from "./definitions.js";
export type { EventInput } from "./events.js";
export type { Added, Connection, Expected } from "./host.js";
export type { LiveQuery } from "./live.js";
export type { Condition, Sql } from "./condition.js";
export { type SqlValue, sql } from "./sql.js";
