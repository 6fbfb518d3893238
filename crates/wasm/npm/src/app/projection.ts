// Describes a reducer as a view. `host/projection.ts` runs it.

import { coded, requireKind, requireOptions } from "../border.js";
import type { Handler, ProjectedEvent } from "../exports.js";
import type { Fixed, Keys, Unknown } from "./typing.js";

/** The attributes that the log gives each event. */
type LogAttributes = Omit<ProjectedEvent, "type" | "data" | "epoch">;

/** The event of a reducer that declares no type for it. */
type AnyEvent = { type: Unknown; data: Unknown; [attribute: string]: Unknown };

/** The states that have no fields to which a row could add its `id`. */
type Fieldless =
  | (string | number | bigint | boolean | Date)
  | (readonly unknown[] | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>);

type RowOfState<State, Key> = unknown extends State
  ? Unknown
  : State extends Fieldless
    ? { id: Key; value: State }
    : State extends { id: unknown }
      ? State
      : State & { id: Key };

type FieldName<State> = Keys<RowOfState<NonNullable<State>, unknown>> & string;

/** The functions of a projection, without their types. */
export interface Reducer {
  key(event: object): unknown;
  evolve(state: unknown, event: object): unknown;
  initial: (() => unknown) | undefined;
}

/** A view whose rows are the states of a reducer. It has the form of a projector, so it fits wherever views do. */
export interface Projection<Row = Unknown, Column extends string = string, EventType extends string = string> {
  readonly key: readonly ["id"];
  readonly columns: readonly Column[];
  readonly events: "*" | readonly string[];
  readonly project: Handler;
  /** @hidden */
  readonly "~reducer": Reducer & { readonly types?: { row: Row; eventType: EventType } };
}

interface ProjectionOptions<First, State, Event extends { type: string }, Key, Column> {
  /** Returns the `id` of the row that an event is about, or null or undefined to skip the event. */
  key: (event: Fixed<Event> & LogAttributes) => Key | null | undefined;
  /** Returns the state after an event, or null to delete the row. It must be pure. */
  evolve: (state: State, event: Event) => Fixed<State> | null | undefined;
  /** Returns the state of a row that does not exist. By default, that is null. */
  initial?: ((() => First) & (() => Fixed<State>)) | undefined;
  /** The types of the events that it gets. By default, it gets all but a node's own. */
  events?: readonly Fixed<Event>["type"][] | undefined;
  /** The fields that conditions, sorting and SQL can use beside `id`. */
  columns?: readonly Column[] | undefined;
}

/**
 * Makes a view of a reducer. Its rows are the reducer's states with an `id`, and may hold lists, Dates, Maps and floats.
 *
 * Throws `argument-invalid`.
 *
 * - Instances of classes inside a state are not frozen, so do not mutate them. In a worker, a state cannot have
 *   functions or instances of your own classes, and pages get copies of the rows.
 * - The low-level `Engine` takes no projections.
 * - A number from 10^38 on in one of the `columns` is an error of its event.
 *
 * In SQL, Dates are times, and lists, objects, Sets and Maps are JSON text. A missing field, `NaN` and `Infinity` are
 * `NULL`. Floats become decimals with up to 18 places.
 *
 * Equal keys, such as `42` and `"42"`, name one row. A state that has an `id` of its own keeps it, but in conditions
 * and SQL, `id` is always the key. `initial` must return new Maps and Sets each time.
 *
 * @example
 * const orders = projection({ key: (event) => event.subject, evolve, columns: ["region", "total"] });
 */
export function projection<
  First = Unknown,
  State = First,
  Event extends { type: string } = AnyEvent,
  Key extends string | number | bigint = string,
  Column extends FieldName<State> = never,
>(
  options: ProjectionOptions<First, State, Event, Key, Column> & (null extends State ? unknown : { initial: unknown }),
): Projection<RowOfState<NonNullable<State>, Key>, Fixed<Column>, Event["type"]> {
  const kinds = { key: "function", evolve: "function", initial: "function", events: "array", columns: "array" };
  requireOptions(options ?? null, kinds);
  const { key, evolve, initial, events, columns = [] } = options;
  requireKind(key, "function", "key");
  requireKind(evolve, "function", "evolve");
  for (const type of events ?? []) requireKind(type, "string", "events");
  for (const column of columns) requireKind(column, "string", "columns");
  return {
    key: ["id"],
    columns: columns.filter((column) => column !== "id") as never,
    events: events ?? "*",
    project: () => {
      throw coded("argument-invalid", "expected `Everview.open` for `projection`, found `Engine`");
    },
    "~reducer": { key, evolve, initial } as Reducer,
  };
}

export function isProjection(view: unknown): view is Projection {
  return "~reducer" in Object(view);
}
