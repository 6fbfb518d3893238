// Checks the events of `add` and `expect` against the schemas of an application's `events`.

import type { EventInput } from "../events.js";
import type { Expected, ExpectedRow } from "../messages/news.js";
import type { AppTypes, ChecksOf, DataOf, EventName, IsAny } from "./typing.js";

/** The events that have these schemas, as `add` takes them and as the reducer of a `projection` gets them. */
export type EventsOf<Events> = {
  [Type in keyof DataOf<Events>]: {
    type: Type;
    subject: string;
    time?: string | undefined;
    data: DataOf<Events>[Type];
  };
}[keyof DataOf<Events>];

/**
 * The types whose data is not checked: none in an application with `events`. As in `EventName`, the compiler takes the
 * keys of the constraint where `Types` is a type parameter, so generic functions may pass any event.
 */
type Unchecked<Types> = EventName<Types> &
  keyof (ChecksOf<Types> extends { unchecked: infer None extends Record<string, unknown> }
    ? None
    : Record<string, unknown>);

/** The data that an event of one of some types must have. A type without a schema may have any. */
type DataFor<Types, Type> =
  ChecksOf<Types> extends { eventData: infer Data }
    ? Type extends keyof Data
      ? { type: Type; data?: Data[Type] }
      : { type: Type; data?: unknown }
    : never;

export type TypedInput<Types, Type extends string> =
  | EventInput<Unchecked<Types>>
  | ({ type: Type } & Pick<EventInput, "subject" | "id" | "source" | "time"> &
      DataFor<Types, Type> &
      Record<string, unknown>);

type TypedRow<Views> = [IsAny<Views>, string] extends [true, string] | [false, keyof Views]
  ? ExpectedRow
  : { [Name in keyof Views & string]: ExpectedRow<Name, Views[Name]> }[keyof Views & string];

export type TypedExpectation<Types extends AppTypes, Type extends string> =
  | Expected<Unchecked<Types>>
  | ({ type: Type } & Pick<Expected, "stream"> & DataFor<Types, Type>)
  | TypedRow<Types["views"]>;
