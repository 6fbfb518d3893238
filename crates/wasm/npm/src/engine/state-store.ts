// Stores the states of reducers by their indexes.
//
// A reducer that appends to a list makes a copy of it for each event, so all its states together would grow with the
// square of the list. A large state is therefore dropped some time after its row has moved on. If the past or a rollback
// needs it, the reducer folds it again from an earlier one.

/** The size from which a state takes more memory than the event that leads to it. Sizes count new items and fields. */
const LARGE_STATE = 128;

/** The size that the states which are never dropped take for each event. Folding one again takes `size / 32` events at most. */
const SIZE_PER_EVENT = 32;

/** The states that were released or read last stay, up to this size in all. At least so many do. */
const [MAX_RECENT_SIZE, MIN_RECENT_STATES] = [2 ** 19, 8];

/** The origin of a state: the one before it, and a function that repeats the step. */
export interface StateOrigin {
  index: number;
  state: unknown;
  /** The size of the new state, apart from what both share. */
  size: number;
  repeat(before: unknown): unknown;
}

interface Step {
  before: number;
  repeat: StateOrigin["repeat"];
  size: number;
  /** The number of steps since a state that is never dropped. */
  distance: number;
}

export class StateStore {
  /** A dropped state is undefined. */
  #states: unknown[] = [];
  /** The steps to the states that may be dropped. */
  #steps = new Map<number, Step>();
  /** The sizes of the states that are dropped next, the oldest first. */
  #recent = new Map<number, number>();
  #recentSize = 0;

  /** Stores a state, and returns its index. It stays at least until it is released. */
  add(state: unknown, origin: StateOrigin | undefined): number {
    const index = this.#states.push(state) - 1;
    if (!origin || origin.size < LARGE_STATE) return index;
    const { size } = origin;
    let distance = (this.#steps.get(origin.index)?.distance ?? 0) + 1;
    if (size < distance * SIZE_PER_EVENT) {
      // The state before is the one to stay, since the predictions that follow it come and go.
      this.#removeRecent(origin.index);
      this.#steps.delete(origin.index);
      this.#states[origin.index] = origin.state;
      distance = 1;
    }
    this.#steps.set(index, { before: origin.index, repeat: origin.repeat, size, distance });
    return index;
  }

  /** Returns true if a state is dropped some time after it is released. */
  isDroppable(index: number): boolean {
    return this.#steps.has(index);
  }

  /** The index of the next state. */
  get length(): number {
    return this.#states.length;
  }

  /** Drops a state at once that nobody has seen. The garbage collector would take longer for it than the reducer has. */
  drop(index: number): void {
    if (this.#steps.has(index)) this.#states[index] = undefined;
  }

  /** Notes that a state is not the latest of its row any more. */
  release(index: number): void {
    const size = this.#steps.get(index)?.size;
    if (size === undefined) return;
    this.#removeRecent(index);
    this.#recent.set(index, size);
    this.#recentSize += size;
    for (const oldest of this.#recent.keys()) {
      if (this.#recentSize <= MAX_RECENT_SIZE || this.#recent.size <= MIN_RECENT_STATES) break;
      this.#removeRecent(oldest);
      this.#states[oldest] = undefined;
    }
  }

  at(index: number): unknown {
    if (this.#recent.has(index)) this.release(index);
    if (this.#states[index] !== undefined) return this.#states[index];
    const dropped: [number, Step][] = [];
    let known = index;
    for (let step = this.#steps.get(known); step && this.#states[known] === undefined; step = this.#steps.get(known)) {
      dropped.push([known, step]);
      known = step.before;
    }
    let state = this.#states[known];
    for (const [next, { repeat }] of dropped.reverse()) {
      state = repeat(state);
      this.#states[next] = state;
      this.release(next);
    }
    return state;
  }

  #removeRecent(index: number): void {
    this.#recentSize -= this.#recent.get(index) ?? 0;
    this.#recent.delete(index);
  }
}
