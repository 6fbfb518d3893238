// The types of columns that follow from the schemas of events. Where the compiler cannot tell, a column stays a `Cell`.

import type { Cell } from "../exports.js";
import type { Projection } from "./projection.js";
import type { Table } from "./table.js";
import type { AnyRow, Each, Flat, IsPath, LastField, RowsOf, Trimmed } from "./typing.js";

/** The rows of views. `Events` has the data of each type of event. */
export type TypedRows<Views, Events> = { -readonly [Name in keyof Views]: TypedRow<Views, Events, Name> };

type TypedRow<Views, Events, Name> = Name extends keyof Views
  ? Views[Name] extends { sql: infer Sql }
    ? SelectRow<Words<Sql>, Omit<Views, Name>, Events>
    : TableRow<Views[Name], Events, RowsOf<{ it: Views[Name] }>["it"]>
  : AnyRow;

/**
 * The value at a path in the data of an event, as a cell. Objects and lists are their JSON.
 *
 * `Inner` ends the recursion where `Data` is still a type parameter, as when a call's result has an expected type.
 * Without it, TypeScript 7 expands `Data[First][First]…` until it gives up.
 */
type At<Data, Path> = Data extends object
  ? Path extends `${infer First extends keyof Data & string}.${infer Rest}`
    ? Data[First] extends infer Inner
      ? At<Inner, Rest>
      : never
    : Path extends keyof Data
      ? AsCell<Data[Path]>
      : null
  : Data extends null | undefined
    ? null
    : Cell;

type AsCell<Value> = Value extends string | number | boolean
  ? Value
  : Value extends null | undefined
    ? null
    : Value extends readonly unknown[] | Record<string, unknown>
      ? string
      : Cell;

interface Named {
  id: string;
  source: string;
  subject: string;
  type: string;
  time: string;
  caused_by: string | null;
  position: number;
  true: boolean;
  false: boolean;
  null: null;
}

/** The value of an expression over an event. */
type ValueOf<Text, Data> =
  Lowercase<Text & string> extends keyof Named
    ? Named[Lowercase<Text & string>]
    : Text extends `${number}`
      ? number
      : Text extends `'${infer Inner}'`
        ? Inner extends `${string}'${string}`
          ? Cell
          : Inner
        : [IsPath<Text>, Text] extends [true, `data.${infer Path}`]
          ? At<Data, Path>
          : Text extends `-${infer Operand}`
            ? Arithmetic<ValueOf<Operand, Data>>
            : Text extends `${infer Left} ${infer Operator} ${infer Right}`
              ? Operator extends "+" | "-" | "*"
                ? Arithmetic<ValueOf<Left, Data> | ValueOf<Right, Data>>
                : Cell
              : Cell;

type Arithmetic<Operands> = [Operands] extends [number | null] ? number | Extract<Operands, null> : Cell;

export type Listed<Types, Events> = Types extends `${infer First},${infer Rest}`
  ? Listed<First, Events> | Listed<Rest, Events>
  : Trimmed<Types> extends "*"
    ? keyof Events
    : Trimmed<Types>;

type DataFor<Types, Events> =
  Listed<Types, Events> extends infer Type ? (Type extends keyof Events ? Events[Type] : unknown) : never;

type Change<Clause, Kind, Column> = Kind extends keyof Clause ? Clause[Kind][Column & keyof Clause[Kind]] : never;

type Values<Texts, Data> = Texts extends string ? ValueOf<Trimmed<Texts>, Data> : Cell;

/** The values that a clause gives a column; `never` if it leaves that alone. */
type Written<Clause, Column, Data> = Clause extends object
  ?
      | Values<Change<Clause, "set" | "max" | "min" | "append", Column>, Data>
      | ([Change<Clause, "add", Column>] extends [never] ? never : number)
  : never;

/** The types of events after which a new row has a value in a column, or is gone. */
type Filling<On, Column, Events> = {
  [Types in keyof On]: Fills<Each<On[Types]>, Column> extends true ? Listed<Types, Events> : never;
}[keyof On];

type Fills<Clause, Column> = Clause extends { delete: true }
  ? true
  : [Written<Clause, Column, unknown>] extends [never]
    ? false
    : true;

type FirstValue<View, On, Column, Events> = View extends { columns: Record<Column & string, { default: infer Text }> }
  ? Values<Text, unknown>
  : Listed<keyof On, Events> extends Filling<On, Column, Events>
    ? never
    : null;

type KeyPart<Parts, Column> = Parts extends string ? (LastField<Parts> extends Column ? Parts : never) : never;

interface Declared {
  boolean: boolean;
  integer: number;
  decimal: number;
  text: string;
  time: string;
}

/** A declared type converts the values. */
type Converted<View, Column, Value> = View extends {
  columns: Record<Column & string, { type: infer Type extends keyof Declared }>;
}
  ? Declared[Type] | Extract<Value, null>
  : Value;

type ColumnOf<View, On, Column, Events> = {
  [Types in keyof On]: Written<Each<On[Types]>, Column, DataFor<Types, Events>>;
}[keyof On] extends infer Value
  ? [Value] extends [never]
    ? NonNullable<Values<OrCell<KeyPart<Each<View[keyof View & "key"]>, Column>>, DataFor<keyof On, Events>>>
    : Value | FirstValue<View, On, Column, Events>
  : never;

type OrCell<Value> = [Value] extends [never] ? Cell : Value;

type TableRow<View, Events, Plain> = string extends keyof Plain
  ? Plain
  : View extends { columns: readonly unknown[] } | Table<unknown>
    ? Plain
    : View extends { on: infer On }
      ? { [Column in keyof Plain]: Converted<View, Column, ColumnOf<View, On, Column, Events>> }
      : Plain;

/** A text with one space between its words. */
type Words<Text> = Text extends `${infer Start}\n${infer Rest}` ? Words<`${Start} ${Trimmed<Rest>}`> : Trimmed<Text>;

type IsClosed<Text> = Text extends `${string}(${infer Rest}`
  ? Rest extends `${infer Inner})${infer After}`
    ? IsClosed<`${Inner}${After}`>
    : false
  : true;

/** The items of a list, of which `Begun` has the beginning of the first. */
type Items<List extends string, Begun extends string = ""> = List extends `${infer First},${infer Rest}`
  ? IsClosed<`${Begun}${First}`> extends true
    ? Trimmed<`${Begun}${First}`> | Items<Rest>
    : Items<Rest, `${Begun}${First},`>
  : Trimmed<`${Begun}${List}`>;

type NameOf<Item> = Item extends `${string} AS ${infer Name}`
  ? NameOf<Name>
  : Item extends `${string})${string}`
    ? string
    : IsPath<Item> extends true
      ? LastField<Item>
      : string;

type Field<Row, Name> = Name extends keyof Row ? Row[Name] : Cell;

/** The value of an item. `Empty` is that of an aggregate over no rows. */
type ItemOf<Item, Row, Empty> = Item extends `${infer Call}(${infer Operand}) AS ${string}`
  ? Operand extends `${string})${string}`
    ? Cell
    : Call extends "COUNT"
      ? number
      : Call extends "SUM"
        ? number | Empty | Extract<Field<Row, Operand>, null>
        : Call extends "MIN" | "MAX"
          ? Field<Row, Operand> | Empty
          : Cell
  : Field<Row, Item extends `${infer Column} AS ${string}` ? Column : Item>;

/** The row of the only view in `FROM`. */
type SourceOf<From, Views, Events> = From extends `${infer Name} ${infer Rest}`
  ? Rest extends `${"WHERE" | "GROUP" | "ORDER" | "LIMIT"}${string}`
    ? SourceRow<Views, Events, Name>
    : AnyRow
  : SourceRow<Views, Events, From>;

/** SQL reads the cells of a projection, and not its states. */
type SourceRow<Views, Events, Name> = Name extends keyof Views
  ? Views[Name] extends Projection<infer Row> | Table<infer Row>
    ? { [Column in keyof Row]-?: AsCell<Row[Column]> }
    : TypedRow<Views, Events, Name>
  : AnyRow;

type SelectRow<Sql, Views, Events> = Sql extends `SELECT ${string}SELECT${string}`
  ? AnyRow
  : Sql extends `SELECT ${infer List} FROM ${infer From}`
    ? string extends NameOf<Items<List>>
      ? AnyRow
      : Flat<{
          [Item in Items<List> & string as NameOf<Item> & string]: ItemOf<
            Item,
            SourceOf<From, Views, Events>,
            From extends `${string}GROUP BY${string}` ? never : null
          >;
        }>
    : AnyRow;
