// Records the row changes of the views that are code, which the dashboard cannot fold.
//
// It folds them again on an engine of its own, one event at a time. So the page's engine needs no code for this, its
// playhead stays, and it makes no difference whether it runs in a worker.

import { parseExact } from "../app/exact-json.js";
import { common, whole } from "../compile.js";
import type { Definitions } from "../definitions.js";
import { installExactData } from "../engine/exact-data.js";
import { fieldsOf, ProjectionStates } from "../engine/projection.js";
import { cellText } from "../engine/projection-batch.js";
import type { Cell, Projector } from "../exports.js";
import { Engine, init } from "../index.js";
import { STATE_INDEX } from "../messages/change.js";
import type { RecordedChange, RecordedRefusal, RecordedView } from "./messages.js";

export class ViewRecorder {
  readonly views: RecordedView[];
  #engine = new Engine();
  #states = new ProjectionStates();

  /** Returns a recorder, unless all views are declared. */
  static async open(definitions: Definitions): Promise<ViewRecorder | undefined> {
    // The module of `setModule` may have views in Rust.
    if (definitions.projectors.length === 0 && !whole.replacement) return undefined;
    // The source of such a module may be a response, which cannot be read twice.
    installExactData();
    await init(whole.replacement && common.module);
    const recorder = new ViewRecorder(definitions);
    if (recorder.views.length === 0) return void recorder.free();
    // Functions get their events from its upcasters.
    recorder.#engine.define(definitions.text ?? "");
    return recorder;
  }

  private constructor({ projectors }: Definitions) {
    for (const [name, view] of projectors) {
      this.#engine.register(name, this.#states.projectorOf(view));
    }
    this.views = this.#engine.views().map(({ name, columns, keyColumns }) => ({
      name,
      key: columns.slice(0, keyColumns),
      columns: columns.slice(keyColumns),
      events: typesOf(new Map(projectors).get(name)),
    }));
  }

  /** Replaces the events after a position, and goes there. */
  replace(after: number, lines: string[]): void {
    const engine = this.#engine;
    engine.rewind(after);
    engine.read(new TextEncoder().encode(lines.join("\n")), { format: "ndjson" });
    if (engine.head !== after + lines.length) {
      const reason = engine.intake().refusals.at(-1)?.reason ?? "two of them have the same source and id";
      throw new Error(`the page's events after position ${after} cannot be copied: ${reason}`);
    }
    engine.seek(after);
    for (const { name } of this.views) engine.deltas(name);
  }

  /** Goes to the next event, and returns its changes. */
  changesAt(position: number): RecordedChange[] {
    this.#engine.seek(position);
    return this.views.flatMap((view) =>
      this.#engine.deltas(view.name).map(({ key, after }) => ({
        view: view.name,
        position,
        key: listText(key, view.key),
        values: after && listText(this.#valuesOf(view, after), view.columns),
      })),
    );
  }

  /** Returns the refusals after a position, up to the last event of `changesAt`. */
  refusalsAfter(after: number): RecordedRefusal[] {
    return this.#engine
      .quarantine()
      .filter(({ position, behind }) => position > after && behind === undefined)
      .filter(({ view }) => this.views.some(({ name }) => name === view))
      .map(({ view, position, error }) => ({ view, position, reason: error }));
  }

  free(): void {
    this.#engine.free();
  }

  #valuesOf({ key, columns }: RecordedView, row: Cell[]): unknown[] {
    if (columns.at(-1) !== STATE_INDEX) return row.slice(key.length);
    const state = this.#states.stateAt(row.at(-1));
    return [...columns.slice(0, -1).map((column) => fieldsOf(state)[column]), showable(state)];
  }
}

function listText(values: unknown[], columns: string[]): string {
  return `[${values.map((value, at) => cellText(value, columns[at])).join()}]`;
}

/** Returns a state, or a text in place of one that has no JSON, such as a cycle. */
function showable(state: unknown): unknown {
  try {
    return parseExact(cellText(state, "state"));
  } catch (error) {
    return `this state has no JSON: ${(error as Error).message}`;
  }
}

/** Returns the types of events that a function view reads, unless it reads all. */
function typesOf(view: Projector | undefined): readonly string[] | undefined {
  const types = view?.on ? Object.keys(view.on) : view?.events;
  return types === "*" || types?.includes("*") ? undefined : types;
}
