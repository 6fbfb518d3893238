// Calls reducers with frozen states. Each state is a part of the past, and shares most of itself with the next.
//
// In strict mode, a change to a frozen state throws. Other code, such as CommonJS or a bundle for a `<script>`, loses the
// change silently, and nothing tells which kind a function is. So a reducer also runs on a copy, which shows the change.

import type { Reducer } from "../app/projection.js";
import { FrozenCollectionError, hasFields, isPlainObject, shareValue } from "../messages/share-value.js";
import type { PlainEvent } from "./projection-batch.js";

type Fields = Record<string, unknown>;

/**
 * The number of values that the check may copy for one type of event: at most, and for each batch and event. A copy takes
 * time in proportion to the whole state, and a reducer only to what it changes. So a long load checks a sample.
 */
const MAX_CREDIT = 20_000;
const BATCH_CREDIT = 1_000;
const EVENT_CREDIT = 2;

/** The credit for an event that returns the state it was given, as most reducers that mutate do. */
const UNCHANGED_CREDIT = 32;

/** A mutable copy of a frozen state. Unlike `structuredClone`, it keeps classes. */
class StateCopy {
  readonly state: unknown;
  /** The number of its values. */
  size = 0;
  /** The copy of each frozen list and object, with its first content. */
  #watched: [copy: object, first: object][] = [];
  #copiesInstances: boolean;

  /** Nested instances are never frozen. A run that does not count needs copies of them too. */
  constructor(state: unknown, { copiesInstances }: { copiesInstances: boolean }) {
    this.#copiesInstances = copiesInstances;
    this.state = this.#copyOf(state);
  }

  /** True if a field or an item has changed. Maps and Sets throw in any mode, and need no watching. */
  get isChanged(): boolean {
    return this.#watched.some(([copy, first]) => differs(copy as Fields, first as Fields));
  }

  #copyOf(part: unknown): unknown {
    this.size += 1;
    if (typeof part !== "object" || part === null) return part;
    if (Array.isArray(part)) {
      const items = Array.from(part, (item) => this.#copyOf(item));
      if (Object.isFrozen(part)) this.#watched.push([items, [...items]]);
      return items;
    }
    const isPlain = isPlainObject(part);
    if (!isPlain) {
      if (part instanceof Map) return new Map(Array.from(part, ([key, item]) => [key, this.#copyOf(item)]));
      if (part instanceof Set) return new Set(Array.from(part, (item) => this.#copyOf(item)));
      if (part instanceof Date) return new Date(part);
      if (!this.#copiesInstances && !(hasFields(part) && Object.isFrozen(part))) return part;
      if (ArrayBuffer.isView(part)) return structuredClone(part);
    }
    const fields: Fields = { ...part };
    for (const name in fields) fields[name] = this.#copyOf(fields[name]);
    if (Object.isFrozen(part)) this.#watched.push([fields, { ...fields }]);
    return part.constructor === Object ? fields : Object.setPrototypeOf(fields, Object.getPrototypeOf(part));
  }
}

function differs(copy: Fields, first: Fields): boolean {
  if (Array.isArray(copy) && Array.isArray(first)) {
    return copy.length !== first.length || first.some((item, at) => !Object.is(item, copy[at]));
  }
  for (const name in first) if (!Object.is(first[name], copy[name])) return true;
  return Object.keys(copy).length !== Object.keys(first).length;
}

function mutationError(detail: string): TypeError {
  const hint = "return a new state, or pass `(state, event) => evolve(structuredClone(state), event)`";
  return new TypeError(`\`evolve\` changes its state, which time travel still needs (${detail}): ${hint}`);
}

/** The reducer of one view. */
export class FrozenReducer {
  #reducer: Reducer;
  /** By type of event, so a frequent one leaves enough for a rare one. */
  #credits = new Map<string, { values: number }>();

  constructor(reducer: Reducer) {
    this.#reducer = reducer;
  }

  beginBatch(): void {
    for (const credit of this.#credits.values()) credit.values += BATCH_CREDIT;
  }

  /**
   * Returns the frozen state after an event. Null stands for a row that does not exist. `onInstance` is as in `shareValue`.
   *
   * Throws what the reducer throws, and if it changes its state.
   */
  next(state: unknown, event: PlainEvent, onInstance?: (instance: object) => void): unknown {
    const { evolve, initial } = this.#reducer;
    const given = state ?? (initial ? initial() : null);
    let next: unknown;
    let hadCopy = false;
    try {
      next = evolve(given, event);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      // A second call with a copy shows whether a mutation was the cause. Maps and Sets have no methods that return a
      // changed copy, so otherwise pure reducers commonly write `{ ...cart, items: cart.items.set(sku, count) }`.
      next = evolve(new StateCopy(given, { copiesInstances: false }).state, event);
      if (!(error instanceof FrozenCollectionError)) throw mutationError(error.message);
      hadCopy = true;
    }
    if (next instanceof Promise) throw new TypeError("`evolve` must not be asynchronous");
    if (next === undefined && state !== null) {
      throw new TypeError(
        "expected a state or null from `evolve`, found undefined: list the types it knows in `events`",
      );
    }
    // This comes first, so the check cannot change a part of the event that is now in the state.
    if (next !== state) shareValue(next, state, onInstance);
    const earned = next === given ? UNCHANGED_CREDIT : EVENT_CREDIT;
    if (!hadCopy && typeof given === "object" && given !== null && this.#losesChange(state, event, earned)) {
      throw mutationError("outside strict mode, the change would be lost");
    }
    return next ?? null;
  }

  #losesChange(state: unknown, event: PlainEvent, earned: number): boolean {
    let credit = this.#credits.get(event.type);
    if (!credit) {
      credit = { values: MAX_CREDIT };
      this.#credits.set(event.type, credit);
    }
    credit.values = Math.min(credit.values + earned, MAX_CREDIT);
    if (credit.values < 0) return false;
    const { evolve, initial } = this.#reducer;
    let copy: StateCopy | undefined;
    try {
      // A first state may be changed, unless it has parts that another row has too. Only those are frozen.
      copy = new StateCopy(state ?? initial?.(), { copiesInstances: true });
      evolve(copy.state, event);
    } catch {
      // The copy lacks private fields, and a state with a cycle has none. The first call has counted.
    }
    credit.values -= copy?.size ?? MAX_CREDIT;
    return copy?.isChanged ?? false;
  }
}
