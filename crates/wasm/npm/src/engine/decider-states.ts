// The states that a decider has folded, so that a command folds only the new events of its stream.
//
// A decider may change its state in place. So the checkpoints of a stream share their objects, and each has the changes
// that were made after it. Going back to one undoes these, the latest first.

import { type StateChange, StateJournal } from "./state-journal.js";

const MAX_STREAMS = 1_000;

/** A stream of this length keeps so many of its latest checkpoints, for undos and for commands that are repeated. */
const [LONG_STREAM, LONG_STREAM_CHECKPOINTS] = [500, 8];

/** Returns a number that stays the same while the events of a stream up to a version do. */
type MarkAt = (version: number) => number;

interface Checkpoint {
  state: unknown;
  version: number;
  mark: number;
  changes: StateChange[];
}

interface StreamTail {
  stream: string;
  /** The events after the version that `folded` has just returned. */
  events: unknown[];
  markAt: MarkAt;
  /** The version of the last event that is not predicted. */
  confirmed: number;
}

/** `decider.js` makes one of these for each decider, and calls `folded` and then `decide` for each command. */
export class DeciderStates {
  #initial: () => unknown;
  #evolve: (state: unknown, event: unknown) => unknown;
  /** The checkpoints of each stream. The one that was used last is last. */
  #streams = new Map<string, Checkpoint[]>();
  #journal = new StateJournal();

  constructor(initial: () => unknown, evolve: (state: unknown, event: unknown) => unknown) {
    this.#initial = initial;
    this.#evolve = evolve;
  }

  /** Goes back to the latest checkpoint that the stream still has the events of. Returns its version, or 0. */
  folded(stream: string, markAt: MarkAt): number {
    const checkpoints = this.#streams.get(stream) ?? [];
    for (let last = checkpoints.at(-1); last && this.#journal.undo(last.changes); last = checkpoints.at(-1)) {
      if (last.mark === markAt(last.version)) return last.version;
      checkpoints.pop();
    }
    this.#streams.delete(stream);
    return 0;
  }

  /** Calls `decide` with the state after the events. */
  decide<Decision>(tail: StreamTail, decide: (state: unknown) => Decision): Decision {
    const { stream, confirmed } = tail;
    const checkpoints = this.#streams.get(stream) ?? [];
    this.#streams.delete(stream);
    this.#streams.set(stream, checkpoints);
    try {
      this.#fold(tail, checkpoints);
      return this.#withLatest(stream, checkpoints, decide);
    } finally {
      thinOut(checkpoints, confirmed);
      const [oldest] = this.#streams.keys();
      if (this.#streams.size > MAX_STREAMS) this.#streams.delete(oldest);
    }
  }

  /** Adds a checkpoint after the confirmed events, and one after the predicted ones. */
  #fold({ stream, events, markAt, confirmed }: StreamTail, checkpoints: Checkpoint[]): void {
    const first = checkpoints.at(-1)?.version ?? 0;
    for (const version of [confirmed, first + events.length]) {
      const folded = checkpoints.at(-1)?.version ?? 0;
      if (version <= folded) continue;
      const state = this.#withLatest(stream, checkpoints, (before) =>
        events.slice(folded - first, version - first).reduce((state, event) => this.#evolve(state, event), before),
      );
      checkpoints.push({ state, version, mark: markAt(version), changes: [] });
    }
  }

  /** Runs a function of the decider with the latest state, and notes its changes. */
  #withLatest<Result>(stream: string, checkpoints: Checkpoint[], run: (state: unknown) => Result): Result {
    const latest = checkpoints.at(-1);
    const state = latest ? latest.state : this.#initial();
    try {
      this.#journal.begin(state);
      return run(state);
    } finally {
      const changes = this.#journal.end();
      if (!changes) this.#streams.delete(stream);
      else if (latest) latest.changes = changes;
    }
  }
}

/** Leaves the last checkpoint without predicted events, and the latest ones. */
function thinOut(checkpoints: Checkpoint[], confirmed: number): void {
  const latestCount = (checkpoints.at(-1)?.version ?? 0) < LONG_STREAM ? 1 : LONG_STREAM_CHECKPOINTS;
  for (let at = checkpoints.length - latestCount - 1; at >= 0; at -= 1) {
    if (checkpoints[at].version <= confirmed && confirmed < checkpoints[at + 1].version) continue;
    const [dropped] = checkpoints.splice(at, 1);
    if (at > 0) for (const change of dropped.changes) checkpoints[at - 1].changes.push(change);
  }
}
