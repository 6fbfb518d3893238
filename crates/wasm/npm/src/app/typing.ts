// The types that follow from definitions, and the checks of calls against them.

import type { Cell } from "../exports.js";
import type { Nested } from "../messages/cell.js";
import type { Condition } from "../messages/condition.js";
import type { RowQuery } from "../messages/row-query.js";
import type { TypedRows } from "./column-types.js";
import type { Projection } from "./projection.js";
import type { WithTables } from "./source-tables.js";
import type { StrictTypes } from "./strict.js";
import type { Table } from "./table.js";

/** The rows of an application's views and the data of its commands, by their names. `any` allows every name. */
export interface AppTypes {
  views: object;
  commands: object;
}

// biome-ignore lint/suspicious/noExplicitAny: only `any` lets typed and untyped programs mix
export type Unknown = any;

/** A row whose columns are not known. */
export type AnyRow = Record<string, Cell>;

/** The cells of a column, by its type. Integers beyond 2^53 are bigints. */
export interface Cells {
  boolean: boolean | null;
  integer: number | bigint | null;
  decimal: number | bigint | null;
  text: string | null;
  time: string | null;
  json: Nested;
}

/** True for a part of an application that is given. Without `strictNullChecks`, `undefined` extends `object` too. */
export type IsGiven<Part> = [Part] extends [object] ? ([Part] extends [undefined] ? IsAny<Part> : true) : false;
export type IsAny<Type> = 0 extends 1 & Type ? true : false;

/** Keeps the compiler from inferring a type here, as `NoInfer` does from TypeScript 5.4. */
export type Fixed<Type> = [Type][Type extends unknown ? 0 : never];

export type Flat<Fields> = { [Name in keyof Fields]: Fields[Name] } & {};
export type Each<OneOrList> = OneOrList extends readonly (infer One)[] ? One : OneOrList;
export type Trimmed<Text> = Text extends `${" " | "\n"}${infer Rest}` | `${infer Rest}${" " | "\n"}`
  ? Trimmed<Rest>
  : Text;
type Punctuation = " " | "\n" | "(" | "[" | "'" | '"' | "+" | "-" | "*" | "/" | "%" | "|" | "=" | "<" | ">" | ":";
export type IsPath<Text> = Text extends "" | `${string}${Punctuation}${string}` | `${number}` ? false : true;
export type LastField<Path> = Path extends `${string}.${infer Rest}` ? LastField<Rest> : Path;
type Unindexed<Path> = Path extends `${infer Start}[${number}].${infer Rest}` ? Unindexed<`${Start}.${Rest}`> : Path;

/** The column of a part of a key: the field that it reads, or else `Unnamed`. */
type KeyColumn<Part, Unnamed> = string extends Part
  ? string
  : Part extends `${infer Start}."${infer Field}"`
    ? IsPath<Start> extends true
      ? Field
      : Unnamed
    : IsPath<Part> extends true
      ? LastField<Part>
      : Unnamed;

type PartColumns<Parts, Counted extends unknown[] = [0]> = Parts extends readonly [infer Part, ...infer Rest]
  ? KeyColumn<Unindexed<Trimmed<Part>>, `key${Counted["length"]}`> | PartColumns<Rest, [...Counted, 0]>
  : Parts extends readonly []
    ? never
    : string;

type KeyColumns<Key> = Key extends string | readonly [string]
  ? KeyColumn<Unindexed<Trimmed<Each<Key>>>, "key">
  : PartColumns<Key>;

export type Keys<Fields> = Fields extends object ? keyof Fields : never;
type Changed<Clause> = Clause extends object
  ? Keys<Clause[keyof Clause & ("set" | "add" | "max" | "min" | "append")]>
  : never;

type CellOf<View, Column> = View extends {
  columns: { [Name in Column & string]: { type: infer Type extends keyof Cells } };
}
  ? Cells[Type]
  : Cell;

/** A row with these columns, which are not known if the compiler has only `string` for one of them. */
type RowWith<View, Key, Others> = string extends Key | Others
  ? AnyRow
  : Flat<{
      [Column in (Key | Others) & string]: Column extends Others
        ? CellOf<View, Column>
        : [Column, Column] extends ["subject", Each<View[keyof View & "key"]>]
          ? string
          : NonNullable<CellOf<View, Column>>;
    }>;

type RowOfView<View> = [IsAny<View>, View] extends [false, Projection<infer Row> | Table<infer Row>]
  ? Row
  : RowOfTable<View>;

type RowOfTable<View> = View extends { key: readonly (infer Key)[]; columns: readonly (infer Column)[] }
  ? string extends Key | Column
    ? AnyRow
    : { [Name in (Key | Column) & string]: Cell }
  : View extends { key: infer Key; on: infer On }
    ? RowWith<View, KeyColumns<Key>, Changed<Each<On[keyof On]>>>
    : AnyRow;

/** The rows of views that are written as objects. Those of a text are not known. */
export type RowsOf<Views> =
  IsGiven<Views> extends true ? { -readonly [Name in keyof Views]: RowOfView<Views[Name]> } : Unknown;

/** A schema of valibot, zod or another library that follows Standard Schema. */
export interface Schema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly version: number;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The data of commands or events, from their schemas. */
export type DataOf<Commands> =
  IsGiven<Commands> extends true
    ? { -readonly [Name in keyof Commands]: Commands[Name] extends Schema<infer Input, unknown> ? Input : unknown }
    : Unknown;

type TablesOf<App> = App extends { tables: infer Tables } ? Tables : undefined;

type ProjectionNames<Views> = {
  [Name in keyof Views]: "~reducer" extends Keys<Views[Name]>
    ? IsAny<Views[Name]> extends true
      ? never
      : Name
    : never;
}[keyof Views];

/** The checks of views with projections: the fields of each that SQL can name. */
type ProjectionTypes<Views> = [ProjectionNames<Views>] extends [never]
  ? unknown
  : { sqlColumns: { [Name in ProjectionNames<Views>]: "id" | Each<Views[Name][keyof Views[Name] & "columns"]> } };

/** The checks of an application with schemas for its events. */
type EventTypes<App> = [IsAny<App>, App] extends [false, { events: infer Events extends object }]
  ? { eventData: DataOf<Events>; unchecked: Record<never, never> }
  : unknown;

/**
 * Carries what the compiler checks beyond rows and commands. It goes into `views`, under symbols, which name no view.
 * `TypesOf` thus keeps exactly two members, and generic interfaces can still extend it.
 */
type WithChecks<Checks> = unknown extends Checks ? unknown : { [checks: symbol]: Checks };

export type ChecksOf<Types> = Types extends { views: infer Views }
  ? [IsAny<Views>, symbol] extends [false, keyof Views]
    ? Views[symbol & keyof Views]
    : unknown
  : unknown;

/** The types that can be inferred from the result of `defineApp`. */
export type TypesOf<App> = {
  views: (App extends { views: infer Views extends object; events: infer Events extends object }
    ? TypedRows<WithTables<Views, TablesOf<App>>, DataOf<Events>>
    : RowsOf<WithTables<App extends { views: infer Views } ? Views : undefined, TablesOf<App>>>) &
    WithChecks<
      StrictTypes<App> &
        EventTypes<App> &
        (App extends { views: infer Views extends object } ? ProjectionTypes<Views> : unknown)
    >;
  commands: DataOf<App extends { commands: infer Commands } ? Commands : undefined>;
};

/** The types of an opened `Everview`: those that were named, else those of its application or its views. */
export type Opened<Types, Views, App> = [Types] extends [never]
  ? [App] extends [object]
    ? TypesOf<App>
    : [Views] extends [object]
      ? { views: RowsOf<Views> & WithChecks<ProjectionTypes<Views>>; commands: Unknown }
      : Unknown
  : Types;

/** `Name` if it is among `Names` or is not known before the program runs; else `Names`, which the error then lists. */
export type Among<Name, Names> = string extends Names
  ? Name
  : string extends Name
    ? Name
    : Name extends Names
      ? Name
      : Names;

export type ViewName<Types extends AppTypes, Name> = Among<Name, keyof Types["views"] & string>;
export type CommandName<Types extends AppTypes, Name> = Among<Name, keyof Types["commands"] & string>;

/**
 * The `type` of an event for `add` and `expect`. Where `Types` is a type parameter, the compiler takes the keys of the
 * constraint, so generic functions may pass any string.
 */
export type EventName<Types> = keyof (ChecksOf<Types> extends {
  eventTypes: infer Known extends Record<string, unknown>;
}
  ? Known
  : Record<string, unknown>) &
  string;

type Entry<Entries, Name, Otherwise> = 0 extends 1 & Entries
  ? Otherwise
  : Name extends keyof Entries
    ? Entries[Name]
    : Otherwise;

/** A row of a view. */
export type RowOf<Types extends AppTypes, Name> = Entry<Types["views"], Name, AnyRow>;
export type ColumnName<Types extends AppTypes, Name, Column> = Among<Column, keyof RowOf<Types, Name> & string>;
export type CommandData<Types extends AppTypes, Name> = Entry<Types["commands"], Name, unknown>;

/** A row as far as sorting and aggregates can name its fields. */
export type SqlRowOf<Types extends AppTypes, Name> =
  ChecksOf<Types> extends { sqlColumns: Record<Name & string, infer Column extends string> }
    ? Record<Column, Cell>
    : RowOf<Types, Name>;

/** The last arguments of `send`. The data may be left out if it needs no field. */
export type Sent<Data, Options> =
  Record<never, never> extends Data ? [data?: Data, options?: Options] : [data: Data, options?: Options];

/** The word, if it is a plain name and no column. */
type Stranger<Word, Row> =
  IsPath<Word> extends true
    ? Lowercase<LastField<Word> & string> extends Lowercase<keyof Row & string>
      ? never
      : Word
    : never;

type SortedStrangers<Order, Row> = Order extends `${string}${"(" | '"'}${string}`
  ? never
  : Order extends `${infer First},${infer Rest}`
    ? SortedStrangers<First, Row> | SortedStrangers<Rest, Row>
    : Stranger<Trimmed<Order> extends `${infer Column} ${string}` ? Column : Trimmed<Order>, Row>;

type Without<Text, Strangers> = [Strangers] extends [never] ? Text : `no column ${Strangers & string}`;

/** Aggregates by the names of their results, such as `{ cents: "SUM(cents)" }`. */
export type Aggregates<Given, Row> = {
  [Name in keyof Given]: string extends keyof Row
    ? Given[Name]
    : Without<Given[Name], Given[Name] extends `${string}(${infer Column})` ? Stranger<Column, Row> : never>;
};

/** A query whose names are checked. With a type argument for its rows, they are not. */
export type Checked<Types extends AppTypes, Row, Name, Dates, Order> = RowQuery<Row, Condition> & {
  view: ViewName<Types, Name>;
  dates?: readonly ColumnName<Types, Name, Dates>[] | undefined;
  orderBy?:
    | (string extends Order | keyof RowOf<Types, Name>
        ? Order
        : Without<Order, SortedStrangers<Order, SqlRowOf<Types, Name>>>)
    | undefined;
};

type Dated<Row, Dates> = string extends Dates
  ? Row
  : Flat<{ [Column in keyof Row]: Column extends Dates ? Date | Extract<Row[Column], null> : Row[Column] }>;

/** A row of a result. It has the program's own type if the program names or expects one, and else the view's. */
export type Found<Types extends AppTypes, Row, Name, Dates> = string extends Name
  ? Row
  : string extends keyof SqlRowOf<Types, Name>
    ? Row
    : (AnyRow extends Row ? unknown : Row[keyof Row]) extends infer Own
      ? unknown extends Own
        ? Dated<RowOf<Types, Name>, Dates>
        : Row
      : never;
