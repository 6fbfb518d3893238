// `everview/app`: describes an application. It has no engine, so pages, workers and servers can import the same module.

import type { TypedRows } from "./app/column-types.js";
import { decidersOf } from "./app/deciders.js";
import { APP_PARTS, checkDeclarations } from "./app/declarations.js";
import type { Reaction } from "./app/reactions.js";
import type { OwnedSlices, Slices } from "./app/slices.js";
import type { EventTable, SourceTable, WithTables } from "./app/source-tables.js";
import type { WithKnownNames } from "./app/strict.js";
import type { AnyRow, DataOf, Fixed, IsGiven, RowsOf, Schema, Unknown } from "./app/typing.js";
import type { Conversions } from "./app/versions.js";
import { coded, requireOptions } from "./border.js";
import type { Upcasters, Views } from "./definitions.js";
import type { ContextDecider, DecideContext, DecidedEvent, RowKey } from "./exports.js";

export { type Projection, projection } from "./app/projection.js";
export type { Reaction, Webhook } from "./app/reactions.js";
export type { OwnedSlices, Slices } from "./app/slices.js";
export { type Table, table } from "./app/table.js";
export type { EventsOf } from "./app/typed-events.js";
export type { AppTypes, Cells, Schema, TypesOf } from "./app/typing.js";
export type { DecideContext, DecidedEvent } from "./exports.js";
export type { Condition, Sql } from "./messages/condition.js";
export { type SqlValue, sql } from "./sql.js";

/** An application. Each part may be left out. */
export interface App {
  /** By default, those of the server that is followed. */
  views?: Views | undefined;
  /**
   * The conversions of old events.
   *
   * An event also counts as old if it lacks a field listed in `default`, provided that no upcaster of its type uses
   * `compute` or `split`. The server derives the condition for old events when you deploy the app, and stores it as
   * `version` in its definitions.
   */
  upcasters?: Upcasters | undefined;
  slices?: Slices | undefined;
  /**
   * The tables of the node's database that become views.
   *
   * - A whole `numeric` or float divides as an integer if it has more than 15 digits. Write `price / 2.0` there.
   * - Generated columns cannot be in `key` or `columns`.
   * - The server rejects a plain table whose updates would fail once it is published: one with a missing or deferrable
   *   primary key or, from PostgreSQL 18, a generated column in its replica identity.
   */
  tables?: Readonly<Record<string, SourceTable>> | undefined;
  /**
   * The tables of that database whose rows are events.
   *
   * - If the stream or type of an event table's event collides with a plain table's, its stream gets the prefix
   *   `NAME/`. A colliding type also gets the prefix `NAME.`.
   * - A notice reports events that were flagged as skipped later. The search covers up to 5,000 rows every 2 to 20 s.
   */
  eventTables?: Readonly<Record<string, EventTable>> | undefined;
  /**
   * A schema for the data of each command. Data is checked before it is sent, and deciders get the output.
   *
   * - The server reports at most 100 issues or 16 KiB. The error's own `field` and `reason` are those of the first
   *   issue, but in `db.rejected`, `reason` is the full message. `defineApp` rejects an asynchronous valibot schema,
   *   yup is called synchronously, and other asynchronous schemas cause `command-undecided`. `GET /commands` shows a
   *   schema as `{}` unless it implements Standard JSON Schema, as zod does, or uses valibot's common types and checks.
   */
  commands?: Readonly<Record<string, Schema>> | undefined;
  /** Functions that convert the commands of earlier pages. `"Spend.v1"` turns the first data of `Spend` into the second. */
  conversions?: Conversions | undefined;
  /**
   * A schema for the data of each event. They type deciders and rows, and no decider can write any other event.
   *
   * - In the data of an event or a command, only a number without a point or an exponent counts as an integer.
   * - A cell from 10^21 on is a `number` if that prints the same digits, as for `6.02e23`, or if it has more than 38
   *   digits. Compare such cells as text, or write such identifiers as strings.
   */
  events?: Readonly<Record<string, Schema>> | undefined;
  /**
   * The rules, which the server and pages run.
   *
   * - After a command takes 30 ms or more, commands of its type slow down for 2 s, to let other writes through.
   * - If an overloaded machine has not finished a decider after 5 s (0.65 s in a cluster), the command gets 503 and can
   *   be retried.
   * - A loop over slow built-in calls, such as `indexOf` on a huge array, cannot be interrupted at once. While two such
   *   loops run for a command type, that type gets 503. With six in total, all of the app's commands do.
   * - While a cluster node builds new views, commands are checked against the old ones. One that would break a changed
   *   view waits for the new ones. So do users' commands, since only the new views can show the stream's group.
   * - Dates print as with `toUTCString()`. Functions such as `Math.sin` may differ in the last digit between machines.
   *   The tests cover lodash, effect, valibot, zod and yup, and in UTC also date-fns, dayjs and luxon.
   * - The server caches the states of up to 10,000 streams. `decide` sees objects of more than about 128 values through
   *   a proxy, so they are not `===` to your constants. A state is computed again: if a `decide` function mutates it,
   *   throws, iterates over a large map or set, or reads more than 256 objects of a large state; if it contains
   *   functions, instances of your own classes, or large objects inside frozen ones; after an erasure, a failover, or a
   *   change of deciders or upcasters; with two regions, after an event of the other region that belongs before others
   *   of its stream.
   * - In a page: `row` reads current data, including unconfirmed changes, even during time travel. In `forkWith`, it
   *   reads at the fork's position. `rows` scans the whole view.
   * - In a page: the clock and time zone are the device's, whereas the server uses UTC. Use the `UTC` methods of
   *   `Date`, or your library's UTC mode.
   * - In a page: `user.id` is `$anonymous` if the client has never synced. With persistence, the user is also known
   *   offline, once `follow` has resolved.
   *
   * A page caches the states of its 1,000 latest streams, and `evolve` and `decide` may mutate them. A state with
   * functions, getters, or instances of classes other than `Array`, `Map`, `Set` and `Date` may be folded again for
   * each command.
   *
   * In a page, each command checks all of its state for changes, except for the entries of a `Map` or `Set` that is
   * changed in place. Of these, it checks only the ones that the decider reads. So keep many items in those, and
   * neither in a list nor in a plain object. `delete` copies the keys and values, and going through them checks them
   * all.
   */
  deciders?: readonly (ContextDecider & { alsoFromUsers?: readonly string[] | undefined })[] | undefined;
  reactions?: Readonly<Record<string, Reaction>> | undefined;
  /**
   * The commands whose events may name other streams: those of the sender's groups, or of any group.
   *
   * No command can write to a stream that is reserved, erased, read-only for the sender, or outside their `streams`
   * list.
   *
   * In the response, `positions` covers all events. `version` and `If-Match` refer only to the command's own stream.
   */
  writes?: Readonly<Record<string, "own-groups" | "any-group">> | undefined;
  /**
   * The derived views in which no command may cause an error, beside those that slices and reactions read.
   *
   * The inputs of a critical view are critical too. For an error in a derived view, the `column` of
   * `command-breaks-view` is null.
   *
   * An error from a server has the `column` and the `value`, unless these could show a user other people's data. Only
   * the errors that the command itself would cause count. To be checked, a command whose events a view reads waits
   * until the server has applied all earlier events. If the views lag for 10 s, it gets 503 and can be retried.
   */
  critical?: readonly string[] | undefined;
}

/**
 * The sender of a command. Only a server knows more than `id`, so a rule that reads more is not predicted.
 *
 * If you put the whole object into an event's data, only its `id` is stored.
 */
export interface Sender {
  /** The name of their key or token, or `$anonymous`. */
  readonly id: string;
  /** Their role, such as `user` or `admin`. A reaction has none, nor has anybody on a node without keys. */
  readonly role: string | undefined;
  /** The groups of a `user` before the command. */
  readonly groups: readonly string[];
  /** The claims of their token that the access file names. */
  readonly claims: Readonly<Record<string, unknown>>;
}

/**
 * Comparisons of columns with values. One of the columns must be the first of the view's key, or of an index.
 *
 * - A command fails if a value in `rows` is `undefined`, a bound is `null`, or a bound compares a number with a
 *   non-numeric string. To avoid mixed types, read a table view with declared column types. Bounds are then parsed as
 *   the column's type, so the format of a timestamp does not matter, and a bound of another type fails. Beyond 8,192
 *   rows, a scan lets other commands go first, and then decides on the latest rows with the original `time`.
 * - A range read is blocked by any stale row that may match its `eq` values, regardless of its other bounds.
 *
 * `eq`, `lt`, `lte`, `gt` and `gte` compare as in SQL, except that `eq` also finds `null`. `orderBy` works as in a
 * query.
 *
 * The error `row-stale` names the `view` and the event's `position` (null for a PostgreSQL table), except to limited
 * keys and end users.
 */
export type RowRange<Column extends string = string> = {
  [Comparison in "eq" | "lt" | "lte" | "gt" | "gte"]?: {
    [Name in Column]?: string | number | bigint | boolean | Date | null;
  };
} & { orderBy?: string; limit?: number };

/** An event as a decider writes it. Its data may be left out if it needs no field. */
export type EventOf<Events> =
  IsGiven<Events> extends true
    ? {
        [Type in keyof DataOf<Events>]: { type: Type; stream?: string | undefined } & (Record<
          never,
          never
        > extends DataOf<Events>[Type]
          ? { data?: DataOf<Events>[Type] | Record<string, undefined> }
          : { data: DataOf<Events>[Type] });
      }[keyof DataOf<Events>]
    : { type: string; data?: unknown; stream?: string | undefined };

/** An event as `evolve` gets it. */
type RecordedOf<Events> =
  IsGiven<Events> extends true
    ? {
        [Type in keyof DataOf<Events>]: Omit<DecidedEvent, "type" | "data"> & {
          readonly type: Type;
          readonly data: DataOf<Events>[Type];
        };
      }[keyof DataOf<Events>]
    : DecidedEvent;

/** No event has this type. It makes the compiler keep the literals in a function without parameters. */
type LiteralHint = { type: ""; data: Literals; impossible: never };
type Literals = "" | 0 | true | Literals[] | { [field: string]: Literals };

type Decision<Events> = readonly (EventOf<Events> | LiteralHint)[] | { rejected: string; details?: unknown };

/** The rows of views by their names; any name if the views are a server's. */
type Rows<Given, Events = undefined> = [Given] extends [object]
  ? IsGiven<Events> extends true
    ? TypedRows<Given, DataOf<Events>>
    : RowsOf<Given>
  : Record<string, AnyRow>;

/** The context of a decider, with the application's views. */
type ContextOf<Tables> = Omit<DecideContext, "row" | "user"> & {
  readonly user: Sender;
  /**
   * Returns the row of a view with a key, after all events before the command. As with `=` in SQL, `42` also finds
   * `'42'`. A key that contains `undefined` finds nothing. The command fails if the view is unknown or the key has the
   * wrong number of parts.
   */
  readonly row: <Name extends keyof Tables & string>(view: Name, key: RowKey) => Tables[Name] | undefined;
  /** Returns the rows of a range, at most 1,000. */
  readonly rows: <Name extends keyof Tables & string>(
    view: Name,
    range: RowRange<keyof Tables[Name] & string>,
  ) => Tables[Name][];
};

/** The type of a state from its first value. `null`, `undefined` and `[]` do not tell what comes later. */
type State<First> = unknown extends First
  ? Unknown
  : [First] extends [null | undefined]
    ? Unknown
    : [First] extends [never[]]
      ? Unknown[]
      : [First] extends [Record<string, unknown>]
        ? [keyof First] extends [never]
          ? Unknown
          : { [Name in keyof First]: State<First[Name]> }
        : First extends boolean
          ? boolean
          : First;

type Output<Given> = Given extends Schema<unknown, infer Data> ? Data : unknown;

/**
 * A decider for some of an application's commands.
 *
 * A decider's state has the type that `initial` returns. A property that starts as `null`, `undefined`, `[]` or `{}`
 * accepts any value. To narrow it, write for example `null as string | null`.
 *
 * To annotate a decider, use `ContextDecider` if it takes a context, and `Decider` otherwise.
 */
interface DeciderOf<First, Given, Commands, Events> {
  /** The `source` of its events, such as `/shop`. */
  source: string;
  /** Returns the state of a stream without events. */
  initial: () => First;
  /** Returns the state after an event, which is upcast. It gets events of unknown types too. */
  evolve: (state: Fixed<State<First>>, event: RecordedOf<Events>) => Fixed<State<First>>;
  /**
   * For each type of command, a function that returns its events, or why it is rejected.
   *
   * An event may have `type`, `data` and `stream`. Any other field fails the command, and so does a value that JSON
   * would lose.
   */
  decide: { [Name in NamesOf<Commands> & string]?: Decide<First, DataFor<Commands, Name>, Given, Events> };
  /** The commands that users may send although a reaction sends them. A server refuses them the others. */
  alsoFromUsers?: readonly (NamesOf<Commands> & string)[] | undefined;
}

type NamesOf<Commands> = [Commands] extends [object] ? keyof Commands : string;
type DataFor<Commands, Name> = [Commands] extends [object] ? Output<Commands[Name & keyof Commands]> : Unknown;

type Decide<First, Data, Given, Events> = (
  state: State<First>,
  data: Data,
  context: ContextOf<Rows<Given, Events>>,
) => Decision<Events>;

type FieldOf<Data, Name> = Data extends object ? (Name extends keyof Data ? Data[Name] : never) : never;

/** The paths of written fields that a schema lacks, five deep. The compiler itself allows them in what a function returns. */
type UnknownFields<Written, Data, Path extends string = ""> = unknown extends Written | Data
  ? never
  : Path extends `${string}.${string}.${string}.${string}.${string}.`
    ? never
    : Written extends readonly (infer Item)[]
      ? UnknownFields<Item, FieldOf<Data, number>, `${Path}0.`>
      : Written extends Record<string, unknown>
        ? {
            [Name in keyof Written & string]: Written[Name] extends undefined
              ? never
              : [FieldOf<Data, Name>] extends [never]
                ? `${Path}${Name}`
                : UnknownFields<Written[Name], FieldOf<Data, Name>, `${Path}${Name}.`>;
          }[keyof Written & string]
        : never;

type MistakesOfEvent<Event, Data> = Event extends { type: infer Type extends keyof Data & string; data: infer Written }
  ? `the event ${Type} has no field ${UnknownFields<Written, Data[Type]> | Exclude<keyof Event & string, "type" | "data" | "stream">}`
  : never;

type WrittenBy<Decide> = Decide extends (...all: never) => infer Decided
  ? Decided extends readonly (infer Event)[]
    ? Event
    : never
  : never;

type MistakesOfDecider<Decider, Data> = Decider extends { decide: infer Functions }
  ? MistakesOfEvent<WrittenBy<Functions[keyof Functions]>, Data>
  : never;

/**
 * Demands a member for each unknown field, so that the compiler's message names it. The first branch is never taken:
 * it lets the compiler infer the whole application.
 */
type WithKnownFields<Whole> = [Whole] extends [never]
  ? Whole
  : [Whole] extends [{ events: infer Events extends object; deciders: readonly (infer Decider)[] }]
    ? Record<MistakesOfDecider<Decider, DataOf<Events>>, never>
    : unknown;

/** A reaction to one of an application's views. */
type ReactionOf<Given, Commands> = {
  [Name in keyof Rows<Given> & string]: Reaction<
    Name,
    keyof Rows<Given>[Name] & string,
    [Commands] extends [object] ? keyof Commands & string : string
  >;
}[keyof Rows<Given> & string];

/** The engine checks their kinds. */
const DECIDER_MEMBERS = { source: "any", initial: "any", evolve: "any", decide: "any", alsoFromUsers: "any" };

/**
 * Returns the application, with the types of its views and commands.
 *
 * Throws `argument-invalid` for an unknown part, an asynchronous schema, and a command that is decided but is not among `commands`.
 *
 * - Column names are checked in rows, `dates`, `orderBy`, `why` and single-column aggregates. Names in `where` and
 *   other expressions are checked only at run time.
 * - A view name is not checked if its type is `string`, or if you supply your own row type.
 * - Views in a separate variable need `as const`, or any column name compiles. Events created in `map` need it too:
 *   `type: "Spent" as const`.
 * - The compiler finds undeclared event fields up to five levels deep.
 * - Types that come from event schemas, inferred or generated, assume that every event fits its schema and has a time,
 *   and that every sum and product fits a `number`. At run time, an integer beyond 2^53 is a `bigint`.
 * - An erased event has no data, so its row has `null` where the type may not allow it. To keep such rows out, add a
 *   condition such as `when: "data.title IS NOT NULL"` to each clause that creates them.
 *
 * With `events`, the columns of views get these types:
 *
 * | column | inferred type |
 * |---|---|
 * | a field, a constant, or an attribute such as `time` | the type of that value |
 * | `+`, `-` or `*`, with spaces around the operator | the type of the operands |
 * | written by `add` | `number` |
 * | a column of a plain `SELECT` over one view, with upper-case keywords | the type of the original column |
 * | `COUNT`, `SUM`, `MIN` or `MAX` with `AS`, in such a `SELECT` | `number`, or the type of the original column |
 * | anything else | its `type` in `columns`, or `Cell` |
 *
 * Besides a `default`, restricting the other clauses to existing rows also rules out null, as in
 * `Closed: { when: "title IS NOT NULL", set: { state: "'closed'" } }`.
 *
 * Without event schemas, `add` and `expect` accept the types that your views and reducers read.
 */
export function defineApp<
  const Given extends App["views"],
  Commands extends App["commands"],
  Firsts extends readonly unknown[] = Unknown[],
  Events extends App["events"] = undefined,
  Whole = unknown,
  const Tables extends App["tables"] = undefined,
  Strict extends boolean = false,
>(
  app: Pick<App, "upcasters" | "writes" | "critical" | "conversions" | "eventTables"> & {
    slices?: Slices | OwnedSlices | undefined;
    /** True lets the compiler check the names of events in `on`, `add` and `expect`, and each plain `data.field`. */
    strict?: Strict;
    events?: Events;
    views?: Given;
    tables?: Tables;
    commands?: Commands;
    deciders?: {
      readonly [At in keyof Firsts]: DeciderOf<
        Firsts[At],
        Fixed<WithTables<Given, Tables>>,
        Fixed<Commands>,
        Fixed<Events>
      >;
    };
    reactions?: Readonly<Record<string, Fixed<ReactionOf<WithTables<Given, Tables>, Commands>>>>;
  } & WithKnownFields<Whole> &
    WithKnownNames<Strict, Given, Events, Tables>,
): Omit<App, "views" | "commands" | "events" | "tables"> & {
  views: Given;
  commands: Commands;
} & ([Tables] extends [object] ? { tables: Tables } : unknown) &
  ([Events] extends [object] ? { events: Events } : unknown) &
  ([Strict] extends [true] ? { strict: true } : unknown) {
  const refuse = (expected: string, found: unknown) => {
    throw coded("argument-invalid", `expected ${expected} for \`defineApp\`, found \`${found}\``);
  };
  requireOptions(app ?? null, APP_PARTS, "app");
  // The context of a decider has more than `ContextDecider` tells.
  const untyped = app as unknown as App;
  const { commands, deciders = [] } = untyped;
  for (const decider of deciders) {
    // The members with a tilde are those of an application that was defined before.
    const members = Object.entries(decider ?? {}).filter(([name]) => !name.startsWith("~"));
    if (decider?.constructor === Object) requireOptions(Object.fromEntries(members), DECIDER_MEMBERS, "deciders");
  }
  for (const [name, schema] of Object.entries(commands ?? {})) {
    if (!schema?.["~standard"]) refuse("a Standard Schema for each command", name);
    // Only valibot tells this before it has data.
    if ((schema as { async?: unknown }).async === true) refuse("no asynchronous schema", name);
  }
  for (const name of deciders.flatMap((decider) => Object.keys(decider?.decide ?? {}))) {
    if (commands && !Object.hasOwn(commands, name)) refuse(`deciders for ${Object.keys(commands).join(", ")}`, name);
  }
  checkDeclarations(untyped, refuse);
  return (app.deciders ? { ...app, deciders: decidersOf(untyped) } : app) as never;
}
