// The tables of a PostgreSQL database that an application reads.

import type { Each } from "./typing.js";

type Names = string | readonly string[];

/**
 * A table whose rows become a view of the same name.
 *
 * The time of its events is that of the commit, or of the copy for existing rows. Changing a key produces a delete and
 * an insert, and updating only unlisted columns produces nothing. A row that starts or stops matching `where` is
 * inserted or deleted. The condition is in Everview's SQL, and is rejected if a column's type would change its meaning.
 *
 * If a deleted key is used again, the new row has the same stream. A slice has that stream only from its last insert
 * on, so its users see nothing of the earlier row. A comparison after a lost slot cannot tell such a row from a changed
 * one, and records an update.
 *
 * A table's own `key` may be `citext` or `char(n)`. For such a `group`, select the expression in a SQL view. If the
 * database did not answer at the deployment, or a migration has changed the type since, the views keep running, and a
 * notice and `--check` name them.
 */
export interface SourceTable {
  /** The columns of its primary key. */
  key: Names;
  /** The other columns that are read. Followers get each of their values, also earlier ones. */
  columns: readonly string[];
  /** Its name in the database, such as `billing.invoices`, if that is another one. */
  table?: string | undefined;
  /** The columns whose arrays and JSON reach programs as values, and not as strings. */
  json?: readonly string[] | undefined;
  /**
   * The labels of each enum column, in their order. Without them, the server supplies those of PostgreSQL.
   *
   * It writes a line such as `enums.priority = ["low", "high"]` into each release, and publishes a version of its own
   * after a migration changes the labels. Your file stays as it is. A page takes the order from the server, and
   * computes the table again if its app lacks it. Copy the line into the app to spare that work, and to have the order
   * in tests.
   */
  enums?: Readonly<Record<string, readonly string[]>> | undefined;
  /** The name of a further column with each row's stream, for permissions. */
  stream?: string | undefined;
  /**
   * A condition in SQL on the listed columns. Other rows do not reach the log.
   *
   * A change of it needs a new copy, for which a release waits up to 2 s. Until it is made, the whole table is stale,
   * and public views hide its rows. Rows that the old `where` left out count as copied, however recent they are.
   */
  where?: string | undefined;
  /**
   * A span such as "5 minutes". While the server lags behind the database for longer, its rows are stale. The default
   * is a minute if permissions read the table, and otherwise no limit.
   */
  max_lag?: string | undefined;
  indexes?: readonly Names[] | undefined;
  /** The column with the group that may read a row. */
  group?: string | undefined;
  /** True lets anybody read and follow its current rows, without a token. */
  public?: boolean | undefined;
}

/**
 * A table whose rows are events.
 *
 * A string that contains a JSON object is parsed.
 */
export interface EventTable {
  /** As for a plain table. Its views are then stale. */
  max_lag?: string | undefined;
  /**
   * The library that has made the table, which gives the defaults for the other fields.
   *
   * | `layout` | id, type, stream, data, time | `order` | `tenant` |
   * |---|---|---|---|
   * | `emmett` | `message_id`, `message_type`, `stream_id`, `message_data`, `created` | `global_position` | `partition`, unless default |
   * | `marten` | `id`, `type`, `stream_id`, `data`, `timestamp` | `seq_id` | `tenant_id`, unless default |
   * | `message-db` | `id`, `type`, `stream_name`, `data`, `time` | `global_position` | |
   * | `outbox` | `id`, `type`, `aggregateid`, `payload` | | `aggregatetype`, unless `map` has `subject` |
   *
   * `emmett` ignores stored commands and rows with `is_archived`, and `marten` ignores rows with `is_archived` or
   * `is_skipped`.
   */
  layout?: "emmett" | "marten" | "message-db" | "outbox" | undefined;
  /** The column for each part of an event, or a path into one. */
  map?: { [Part in "id" | "type" | "subject" | "time" | "data"]?: string } | undefined;
  /** The columns that are the data, if `map` names none. */
  columns?: readonly string[] | undefined;
  /** The columns by which the existing events are sorted. */
  order?: Names | undefined;
  /** The column whose value goes before the name of each stream. */
  tenant?: string | undefined;
  /** Its name in the database, if that is another one. */
  table?: string | undefined;
}

/** Views, and those that tables become, as far as the types of rows need them. */
export type WithTables<Views, Tables> = [Tables] extends [undefined]
  ? Views
  : [Tables] extends [Readonly<Record<string, SourceTable>>]
    ? ([Views] extends [object] ? Views : unknown) & {
        [Name in keyof Tables]: {
          key: readonly Each<Tables[Name]["key"]>[];
          columns: Tables[Name] extends { stream: infer Stream extends string }
            ? readonly [...Tables[Name]["columns"], Stream]
            : Tables[Name]["columns"];
        };
      }
    : Views;

/** An event of a row, as a test gives it. */
export type RowEvent<Module> = Module extends { tables: infer Tables }
  ? { type: `${keyof Tables & string}.${"inserted" | "updated" | "deleted"}`; stream: string; data: object }
  : never;

/** Returns true for the types of the events that the rows of these tables become. They need no schema. */
export function isRowEvent(type: string, tables: object = {}): boolean {
  const table = type.match(/^(.+)\.(?:inserted|updated|deleted)$/)?.[1];
  return table !== undefined && Object.hasOwn(tables, table);
}
