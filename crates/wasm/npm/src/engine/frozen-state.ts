// Calls reducers with frozen states. Each state is a part of the past, and shares most of itself with the next.
//
// In strict mode, a change to a frozen state throws. Other code, such as CommonJS or a bundle for a `<script>`, loses the
// change silently, and nothing tells which kind a function is. So a reducer also runs on a copy, which shows the change.

import type { Reducer } from "../app/projection.js";
import { FrozenCollectionError, shareValue } from "../messages/share-value.js";
import type { PlainEvent } from "./projection-batch.js";
import { FREEZING, LazyCopy, StateCopy } from "./state-copy.js";

/** Up to this number of values, a whole copy is faster than a lazy one. */
const SMALL_STATE = 32;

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
    if (next !== state) shareValue(next, state, onInstance);
    if (!hadCopy && typeof given === "object" && given !== null) {
      const copy = this.#hasLargeStates ? new LazyCopy() : new StateCopy({ copiesInstances: true });
      if (this.#losesChange(state, event, copy)) throw mutationError("outside strict mode, the change would be lost");
      this.#hasLargeStates ||= copy.size > SMALL_STATE;
    }
    return next ?? null;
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
