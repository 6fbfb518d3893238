// Runs the reducers of `projection`, and turns the engine's rows back into their states.
//
// States are never serialised. They stay in a `StateStore`, and the engine's row has the key, the `columns` and an index
// into that store. Seeks and rollbacks restore the index like any other cell, so nothing has to report them to this file.
//
// An index is never reused, not even by the next engine of a host. So rows with equal cells have the same state.

import type { RuleContext } from "../app/backend-decision.js";
import { parseExact } from "../app/exact-json.js";
import { isProjection, type Projection, type Reducer } from "../app/projection.js";
import type { AnyRow } from "../app/typing.js";
import type { ContextDecider, Projector } from "../exports.js";
import { type Change, hasStates, STATE_INDEX } from "../messages/change.js";
import { hasFields } from "../messages/share-value.js";
import { FrozenReducer } from "./frozen-state.js";
import { cellText, type EventBatch, eventAt, eventCount, type PlainEvent } from "./projection-batch.js";
import { type StateOrigin, StateStore } from "./state-store.js";

/** The beginning of the type of an event that brings a row. `core/src/log/rows.rs` describes its data. */
export const ROW_TYPE = "everview.rows.";

interface RowData {
  key: [RowId];
  row?: object;
  set?: object;
  mayInsert?: true;
}

/** The result of an event that changes no row. */
const UNCHANGED = "[]";

/** The engine's rows as they were before the batch. Keys are JSON. */
interface StoredRows {
  /** Returns the index in the row with a key. */
  find(key: string): string | undefined;
  /** Returns the same text for all keys that name one row, such as 42 and "42". */
  identityOf(key: string): string;
}

/** A key while a batch is folded. All its spellings share the row, whose state is null while it does not exist. */
interface BatchKey {
  keyText: string;
  row: { identity: string; index: number | undefined; state: unknown };
}

interface RunningView {
  view: Projection;
  reducer: FrozenReducer;
  /** Folds the events that bring rows. */
  rowReducer: FrozenReducer;
  /** The index of the latest state that was made for each row, if that is a large one. A rollback may have left it. */
  latest: Map<string, number>;
}

type RowId = string | number | bigint;

/** The states of all projections of an `Everview`. */
export class ProjectionStates {
  /** True in a worker, whose rows reach the page as copies. */
  arePosted = false;
  /** True if a view has whole objects as its rows. */
  hasStates = false;
  #states = new StateStore();
  /** The index of the first state of the batch that is folded. */
  #batchStart = 0;

  /** Returns a function view as an engine takes it. `projector.js` calls `~run` in place of its own loop. */
  projectorOf(view: Projector): Projector {
    if (!isProjection(view)) return view;
    this.hasStates = true;
    const { key, columns, events, project } = view;
    const [reducer, rowReducer] = [view["~reducer"], rowReducerOf(view["~reducer"])].map((it) => new FrozenReducer(it));
    const run = this.#run.bind(this, { view, reducer, rowReducer, latest: new Map() });
    const projector = { key, columns: [...columns, STATE_INDEX], events, project, "~run": run };
    return projector;
  }

  /** Returns a decider whose `row` and `rows` give states. Call it after `projectorOf`. */
  deciderOf(decider: ContextDecider): ContextDecider {
    if (!this.hasStates) return decider;
    const functions = Object.entries(decider?.decide ?? {});
    // The engine says what is wrong with a decider.
    if (functions.length === 0 || functions.some(([, run]) => typeof run !== "function")) return decider;
    const decide = functions.map(([type, run]) => [
      type,
      (state: unknown, data: unknown, context: RuleContext) => {
        const { row, rows } = context;
        const reads: Pick<RuleContext, "row" | "rows"> = {
          row: (view, key) => this.rowOf(row(view, key)),
          rows: (view, range) => rows(view, range).map((found) => this.rowOf(found)),
        };
        return run(state, data, Object.assign(context, reads));
      },
    ]);
    return Object.create(decider, { decide: { value: Object.fromEntries(decide) } });
  }

  /** Returns the state that a row of the engine stands for. Rows of other views stay as they are. */
  rowOf<Row extends AnyRow | undefined>(row: Row): Row {
    return row && STATE_INDEX in row ? (this.#withId(row.id, row[STATE_INDEX]) as Row) : row;
  }

  /** Gives the new rows of a query their states, if it reads a projection. */
  attachTo(change: Change): void {
    if (!hasStates(change)) return;
    for (const row of change.rows) if (Array.isArray(row)) row.state = this.#withId(row[0], row.at(-1));
  }

  stateAt(index: unknown): unknown {
    return this.#states.at(index as number);
  }

  #withId(id: unknown, index: unknown): object {
    // The cell of a `table` has the row itself.
    if (typeof index === "string") return parseExact(index) as object;
    const fields = fieldsOf(this.stateAt(index));
    return Object.setPrototypeOf({ ...fields, id: fields.id ?? id }, Object.getPrototypeOf(fields));
  }

  /** Folds a batch. Returns JSON with the changes of each event, or the message of its exception. */
  #run(running: RunningView, batch: EventBatch, stored: StoredRows, messageOf: (error: unknown) => string): string {
    this.#batchStart = this.#states.length;
    const keys = new Map<RowId, BatchKey>();
    const rows = new Map<string, BatchKey["row"]>();
    const rowWith = (key: RowId) => {
      let known = keys.get(key);
      if (!known) {
        const keyText = `[${cellText(key, "id")}]`;
        const identity = stored.identityOf(keyText);
        let row = rows.get(identity);
        if (!row) {
          const found = stored.find(keyText);
          const index = found === undefined ? undefined : Number(found);
          row = { identity, index, state: index === undefined ? null : this.#states.at(index) };
          rows.set(identity, row);
        }
        known = { keyText, row };
        keys.set(key, known);
      }
      return known;
    };
    const heldStreams = new Set<string>();
    const results = Array.from({ length: eventCount(batch) }, (_, at) => {
      const event = eventAt(batch, at);
      const { subject } = event;
      if (heldStreams.has(subject)) return UNCHANGED;
      try {
        const isRow = event.type.startsWith(ROW_TYPE);
        const key = isRow ? (event as PlainEvent & { data: RowData }).data.key[0] : keyOf(running.view, event);
        const reducer = isRow ? running.rowReducer : running.reducer;
        return key === undefined
          ? UNCHANGED
          : this.#apply(running, reducer, rowWith(key), event, repeaterOf(reducer, batch, at));
      } catch (error) {
        heldStreams.add(subject);
        return JSON.stringify(messageOf(error));
      }
    });
    return `[${results.join()}]`;
  }

  /** Folds an event into its row, and returns the change. After an exception, the row is as it was. */
  #apply(
    running: RunningView,
    reducer: FrozenReducer,
    { keyText, row }: BatchKey,
    event: PlainEvent,
    repeat: StateOrigin["repeat"],
  ): string {
    const { view, latest } = running;
    const { state, size } = reducer.next(row.state, event, this.arePosted ? checkPostable : undefined);
    if (Object.is(state, row.state)) return UNCHANGED;
    let cells = "null";
    let index: number | undefined;
    if (state !== null) {
      const fields = fieldsOf(state);
      cells = "[";
      for (const column of view.columns) cells += `${cellText(fields[column], column)},`;
      index = this.#states.add(
        state,
        row.index === undefined ? undefined : { index: row.index, state: row.state, size, repeat },
      );
      cells += `${index}]`;
    }
    const previous = latest.get(row.identity);
    if (previous !== undefined && previous >= this.#batchStart) this.#states.drop(previous);
    else if (previous !== undefined) this.#states.release(previous);
    if (index !== undefined && this.#states.isDroppable(index)) latest.set(row.identity, index);
    else if (previous !== undefined) latest.delete(row.identity);
    row.state = state;
    row.index = index;
    return `[[${keyText},${cells}]]`;
  }
}

/** The event is read anew, since the reducer may have changed its first copy. As a closure in `#run`, this would retain states. */
function repeaterOf(reducer: FrozenReducer, batch: EventBatch, at: number): StateOrigin["repeat"] {
  return (before) => reducer.repeat(before, eventAt(batch, at));
}

/** Returns the reducer that makes states of a backend's rows. It undoes what `fieldsOf` does to a number or a list. */
function rowReducerOf({ key, initial }: Reducer): Reducer {
  const evolve = (state: unknown, event: object) => {
    const { row, set, mayInsert } = (event as { data: RowData }).data;
    if (!row && !set) return null;
    if (set && state === null && !mayInsert) return state;
    const fields: Record<string, unknown> = { ...(set && fieldsOf(state ?? initial?.() ?? {})), ...(row ?? set) };
    const isValue = "value" in fields && Object.keys(fields).every((name) => name === "id" || name === "value");
    if (!isValue) return fields;
    const example = initial?.() ?? (set ? state : null);
    if (example !== null) return hasFields(example) ? fields : fields.value;
    throw new TypeError(
      "the state of a row `{ id, value }` may be `value` or `{ value }`: give the projection an `initial`",
    );
  };
  return { key, evolve, initial: undefined };
}

export function fieldsOf(state: unknown): Record<string, unknown> {
  return hasFields(state) ? state : { value: state };
}

function keyOf(view: Projection, event: PlainEvent): RowId | undefined {
  // A node writes its audit into the log, and no existing reducer expects that.
  if (view.events === "*" && event.type.startsWith("everview.")) return undefined;
  const key = view["~reducer"].key(event) ?? undefined;
  if (key === undefined || typeof key === "string" || (typeof key === "number" && Number.isFinite(key))) return key;
  // 7n and 7 name the same row.
  if (typeof key === "bigint") return Number.isSafeInteger(Number(key)) ? Number(key) : key;
  throw new TypeError(`expected a string, a number, null or undefined from \`key\`, found ${String(key)}`);
}

/** Throws for an object that would reach the page without its methods, or not at all. */
function checkPostable(instance: object): void {
  if (Object.getPrototypeOf(structuredClone(instance)) === Object.getPrototypeOf(instance)) return;
  const found = instance.constructor.name;
  throw new TypeError(
    `expected plain data in a worker, found an object of the class ${found}: open without \`worker\``,
  );
}
