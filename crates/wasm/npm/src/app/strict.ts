// The checks of `defineApp({ strict: true })`. They exist only in types.

import type { Listed } from "./column-types.js";
import type { Projection } from "./projection.js";
import type { DataOf, Each, IsAny, IsGiven, IsPath, Keys, Trimmed } from "./typing.js";

type Members<Fields> = Fields extends object ? Fields[keyof Fields] : never;

/** The expressions of a clause. */
type Expressions<Clause> =
  Members<Clause> extends infer Part
    ? Part | Members<Part> | Members<Extract<Members<Part>, { value: string }>>
    : never;

/** Includes true if the data may have a path. */
type HasPath<Data, Path> = unknown extends Data
  ? true
  : Data extends object
    ? Path extends `${infer First}.${infer Rest}`
      ? First extends keyof Data
        ? Data[First] extends infer Inner
          ? HasPath<Inner, Rest>
          : never
        : false
      : Path extends keyof Data
        ? true
        : false
    : false;

/** Those of some expressions that are just `data.field`, with a field that the data lacks. */
type UnknownPaths<Text, Data> = Text extends `data.${infer Path}`
  ? IsPath<Path> extends true
    ? true extends HasPath<Data, Path>
      ? never
      : Text
    : never
  : never;

/** The mistakes under one entry of `on`. `Undeclared` are the types that need no schema. */
type ClauseMistakes<Types, Texts, Data, Undeclared> = [Types] extends [keyof Data]
  ? `the event ${Types & string} has no field ${UnknownPaths<Trimmed<Texts>, Data[Types]> & string}`
  : `there is no event ${Exclude<Types, keyof Data | Undeclared> & string}`;

type ViewMistakes<View, Data, Undeclared> = View extends { on: infer On }
  ? Members<{
      [Types in keyof On]-?: string extends Types
        ? never
        : ClauseMistakes<
            Listed<Types, Data>,
            Expressions<Each<On[Types]>> | Each<View[keyof View & ("key" | "each")]>,
            Data,
            Undeclared
          >;
    }>
  : never;

/** Demands a member for each mistake in the views, so that the compiler's message names it. */
export type WithKnownNames<Strict, Views, Events, Tables> = [Strict, IsGiven<Events>] extends [true, true]
  ? Record<ViewMistakes<Members<Views>, DataOf<Events>, `${"everview" | (Keys<Tables> & string)}.${string}`>, never>
  : unknown;

type ReadTypes<View> =
  View extends Projection<unknown, string, infer Type>
    ? Type
    : View extends { on: infer On }
      ? Listed<keyof On, Record<string, unknown>>
      : View extends { sql: string }
        ? never
        : string;

/** The types that an application declares, or else those that its views read. */
type KnownTypes<App> = App extends { events: infer Events extends object }
  ? keyof Events
  : App extends { views: infer Views extends object }
    ? ReadTypes<Members<Views>>
    : string;

/** The checks of a strict application. Upcasters take the versions with a number. */
export type StrictTypes<App> = [IsAny<App>, App] extends [false, { strict: true }]
  ? { eventTypes: Record<`${KnownTypes<App> & string}${"" | `.v${number}`}`, unknown> }
  : unknown;
