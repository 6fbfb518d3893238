// Calls reducers with frozen states. Each state is a part of the past, and shares most of itself with the next.
//
// In strict mode, a change to a frozen state throws. Other code, such as CommonJS or a bundle for a `<script>`, loses the
// change silently, and nothing tells which kind a function is. So a reducer also runs on a copy, which shows the change.

import type { Reducer } from "../app/projection.js";
import { FrozenCollectionError, isPlainObject, shareValue } from "../messages/share-value.js";
import { LONG_LIST } from "./list-mirror.js";
import type { PlainEvent } from "./projection-batch.js";
import { FREEZING, LazyCopy, StateCopy } from "./state-copy.js";

/** Up to this number of values, a whole copy is faster than a lazy one. */
const SMALL_STATE = 32;

/** The depths from which the measuring of a state looks out for cycles, and at which it ends. */
const [CYCLE_DEPTH, MAX_DEPTH] = [3, 32];

type OnInstance = (instance: object) => void;

interface Walk {
  onInstance: OnInstance | undefined;
  seen?: Set<object>;
}

/** Freezes a state. Returns about how many items and fields it has in objects that the state before lacks. */
function freezeState(state: unknown, before: unknown, onInstance?: OnInstance): number {
  if (state === before) return 0;
  const size = freezeLongLists(state, before, 0, { onInstance });
  shareValue(state, before, onInstance);
  return size;
}

/** Returns the new size of a part. Long lists are frozen on the way, since their mirrors know which items are new. */
function freezeLongLists(part: unknown, old: unknown, depth: number, walk: Walk): number {
  // Measuring goes on only where the state before has something, so new data and shared objects are not walked.
  if (part === old || typeof part !== "object" || part === null || depth === MAX_DEPTH) return 0;
  if (typeof old !== "object" || old === null || walk.seen?.has(part)) return 0;
  if (depth >= CYCLE_DEPTH) walk.seen = (walk.seen ?? new Set()).add(part);
  const sizeOf = (child: unknown, oldChild: unknown) => freezeLongLists(child, oldChild, depth + 1, walk);
  let size = 0;
  if (part instanceof Map && old instanceof Map) for (const [key, item] of part) size += sizeOf(item, old.get(key));
  if (part instanceof Map || part instanceof Set) return size + part.size;
  if (Array.isArray(part) && Array.isArray(old)) {
    const isLong = part.length >= LONG_LIST && Object.isFrozen(old);
    const { added, removed } = isLong ? LazyCopy.mirrorOf(part, old).follow(old, part) : { added: part, removed: old };
    // Otherwise items have moved, and are not those before at their places.
    if (added.length === removed.length) for (const [at, item] of added.entries()) size += sizeOf(item, removed[at]);
    if (isLong && !Object.isFrozen(part)) {
      shareValue(added.slice(), removed, walk.onInstance);
      Object.freeze(part);
    }
    return size + part.length;
  }
  if (!isPlainObject(part) && depth > 0) return 0;
  for (const name in part) size += 1 + sizeOf(Reflect.get(part, name), Reflect.get(old, name));
  return size;
}

function mutationError(detail: string): TypeError {
  const hint = "return a new state, or pass `(state, event) => evolve(structuredClone(state), event)`";
  return new TypeError(`\`evolve\` changes its state, which time travel still needs (${detail}): ${hint}`);
}

/** The reducer of one view. */
export class FrozenReducer {
  #reducer: Reducer;
  #hasLargeStates = false;

  constructor(reducer: Reducer) {
    this.#reducer = reducer;
  }

  /**
   * Returns the frozen state after an event, and the size of its new parts. Null stands for a row that does not exist.
   * `onInstance` is as in `shareValue`.
   *
   * Throws what the reducer throws, and if it changes its state.
   */
  next(state: unknown, event: PlainEvent, onInstance?: OnInstance): { state: unknown; size: number } {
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
      next = evolve(new StateCopy({ copiesInstances: false }).of(given), event);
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
    const size = freezeState(next, state, onInstance);
    if (!hadCopy && typeof given === "object" && given !== null) {
      const copy = this.#hasLargeStates ? new LazyCopy() : new StateCopy({ copiesInstances: true });
      if (this.#losesChange(state, event, copy)) throw mutationError("outside strict mode, the change would be lost");
      this.#hasLargeStates ||= copy.size > SMALL_STATE;
    }
    return { state: next ?? null, size };
  }

  /** Returns the same as `next` has, without its checks. */
  repeat(state: unknown, event: PlainEvent): unknown {
    const { evolve } = this.#reducer;
    let next: unknown;
    try {
      next = evolve(state, event);
    } catch (error) {
      if (!(error instanceof FrozenCollectionError)) throw error;
      next = evolve(new StateCopy({ copiesInstances: false }).of(state), event);
    }
    freezeState(next, state);
    return next;
  }

  #losesChange(state: unknown, event: PlainEvent, copy: StateCopy): boolean {
    const { evolve, initial } = this.#reducer;
    try {
      // A first state may be changed, unless it has parts that another row has too. Only those are frozen.
      evolve(copy.of(state ?? initial?.()), event);
    } catch (error) {
      // `structuredClone` takes no proxy. If a whole copy fails too, it lacks private fields, or the state has a cycle.
      const needsWholeCopy = copy instanceof LazyCopy && error !== FREEZING && !copy.isChanged;
      if (needsWholeCopy) return this.#losesChange(state, event, new StateCopy({ copiesInstances: true }));
    }
    return copy.isChanged;
  }
}
