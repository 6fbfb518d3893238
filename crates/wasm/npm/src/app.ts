// `everview/app`: describes an application. It has no engine, so pages, workers and servers can import the same module.

import type { TypedRows } from "./app/column-types.js";
import { decidersOf } from "./app/deciders.js";
import { APP_PARTS, checkDeclarations } from "./app/declarations.js";
import type { EventTable, SourceTable, WithTables } from "./app/source-tables.js";
import type { WithKnownNames } from "./app/strict.js";
import type { AnyRow, DataOf, Fixed, IsGiven, RowsOf, Schema, Unknown } from "./app/typing.js";
import type { Conversions } from "./app/versions.js";
import { coded, requireOptions } from "./border.js";
import type { Upcasters, Views } from "./definitions.js";
import type { ContextDecider, DecideContext, DecidedEvent, RowKey } from "./exports.js";

export { type Projection, projection } from "./app/projection.js";
export { type Table, table } from "./app/table.js";
export type { EventsOf } from "./app/typed-events.js";
export type { AppTypes, Cells, Schema, TypesOf } from "./app/typing.js";
export type { DecideContext, DecidedEvent } from "./exports.js";
export type { Condition, Sql } from "./messages/condition.js";
export { type SqlValue, sql } from "./sql.js";

/** The queries that give streams and users their groups. Only a server uses them. */
export interface Slices {
  /** A `SELECT` of two columns: a stream and its group. */
  streams: string;
  /** A `SELECT` of two columns: a user and one of their groups. */
  members?: string | undefined;
  /** A `SELECT` of two columns: a stream and a group that may read it. This allows no commands. */
  readers?: string | undefined;
  /** A `SELECT` of one column: the streams that all users may read. This allows no commands. */
  everyone?: string | undefined;
  /** See `OwnedSlices`, which needs no `streams`. */
  owned?: readonly string[] | undefined;
}

/** Slices in which some streams belong to single users. */
export interface OwnedSlices extends Omit<Slices, "streams"> {
  /** The streams that belong to the user who caused their first event: names, or beginnings before a `*`. */
  owned: readonly string[];
  /** A `SELECT` of two columns: a stream and its group. It has no effect on a stream with an owner. */
  streams?: string | undefined;
}

/** A request for each row. Its texts may have `{{row.COLUMN}}` and `{{id}}`; URL and headers also `{{secrets.NAME}}`. */
type Webhook<Column, Command> = {
  /** The URL. Pages get this module too, so name a secret in place of any token. */
  post: string;
  method?: "POST" | "PUT" | "PATCH" | "DELETE" | "GET" | undefined;
  headers?: Readonly<Record<string, string>> | undefined;
  /** By default `{ type, timestamp, data }`. The header `content-type` chooses its encoding. */
  body?: string | object | undefined;
  /** The name of the secret that signs for this receiver. */
  signing_key?: string | undefined;
  /** The most requests a second. */
  rate?: number | undefined;
  /** The most requests a second to each URL, where `post` has values of the row. */
  url_rate?: number | undefined;
  /** How long the receiver recognises `{{id}}`; `24 hours` by default. A later repeat waits for an operator. */
  idempotency_window?: string | undefined;
  /** False lets requests about one stream overtake each other. */
  ordered?: boolean | undefined;
  /** The command that gets `{ row, status, body }` after a success. */
  on_response?: Command | undefined;
  /** The command that gets `{ row, status, body, reason }` after a final failure. */
  on_failure?: Command | undefined;
  /** The column with the stream that the row is about; `subject` by default. */
  stream?: Column | undefined;
  command?: undefined;
};

/** Work for each row that appears in a view. Only a server does it. */
export type Reaction<View = string, Column = string, Command = string> = {
  view: View;
  /** The column with the time at which the work is due. By default, it is due at once. */
  at?: Column | undefined;
  /** True to work through the rows that are there already, too. */
  old?: boolean | undefined;
  /** The columns by which a row stays the same when it gets another key. By default, a `LEFT JOIN` has one job for each left row. */
  identity?: Column | readonly Column[] | undefined;
  /** The number of failures after which the work has failed; 20 by default. */
  attempts?: number | undefined;
} & (
  | Webhook<Column, Command>
  | {
      /** The type of the command whose data is the row. */
      command: Command;
      /** The column with the stream of the command; `subject` by default. */
      stream?: Column | undefined;
      post?: undefined;
    }
);

/** An application. Each part may be left out. */
export interface App {
  /** By default, those of the server that is followed. */
  views?: Views | undefined;
  upcasters?: Upcasters | undefined;
  slices?: Slices | undefined;
  /** The tables of the node's database that become views. */
  tables?: Readonly<Record<string, SourceTable>> | undefined;
  /** The tables of that database whose rows are events. */
  eventTables?: Readonly<Record<string, EventTable>> | undefined;
  /** A schema for the data of each command. Data is checked before it is sent, and deciders get the output. */
  commands?: Readonly<Record<string, Schema>> | undefined;
  /** Functions that convert the commands of earlier pages. `"Spend.v1"` turns the first data of `Spend` into the second. */
  conversions?: Conversions | undefined;
  /** A schema for the data of each event. They type deciders and rows, and no decider can write any other event. */
  events?: Readonly<Record<string, Schema>> | undefined;
  deciders?: readonly (ContextDecider & { alsoFromUsers?: readonly string[] | undefined })[] | undefined;
  reactions?: Readonly<Record<string, Reaction>> | undefined;
  /** The commands whose events may name other streams: those of the sender's groups, or of any group. */
  writes?: Readonly<Record<string, "own-groups" | "any-group">> | undefined;
  /** The derived views in which no command may cause an error, beside those that slices and reactions read. */
  critical?: readonly string[] | undefined;
}

/** The sender of a command. Only a server knows more than `id`, so a rule that reads more is not predicted. */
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

/** Comparisons of columns with values. One of the columns must be the first of the view's key, or of an index. */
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

/** A decider for some of an application's commands. */
interface DeciderOf<First, Given, Commands, Events> {
  /** The `source` of its events, such as `/shop`. */
  source: string;
  /** Returns the state of a stream without events. */
  initial: () => First;
  /** Returns the state after an event, which is upcast. It gets events of unknown types too. */
  evolve: (state: Fixed<State<First>>, event: RecordedOf<Events>) => Fixed<State<First>>;
  /** For each type of command, a function that returns its events, or why it is rejected. */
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
