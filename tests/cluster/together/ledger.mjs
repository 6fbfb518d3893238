// The test's requests to the bank, and their answers. Invariants compare the bank with this.

import { Model } from "./model.mjs";

/** The data of each write has such a text, and no other write has the same. */
export const MARKS = /mark-\d+-end/g;

export class Ledger {
  /**
   * The appended events and the commands, by mark. Each has `type`, `stream`, `data`, and the `time` and the position
   * (`after`) before which no node had it. A command also has its `user` and its `outcome`.
   */
  writes = new Map();
  /** The transfers by their names, with those that a restore has undone. */
  transfers = new Map();
  /** The log as it was first read, so with the data of events that were erased later. */
  history = [];
  /** The model of `history`. */
  past = new Model([]);
  /** The versions of the application, each with the positions between which some node may have had it. */
  releases = [{ version: 0, from: 0, to: Infinity }];
  /** For each stream whose erasure was asked for, the time from which no node may send it. */
  erased = new Map();
  /** The names of the boards. */
  boards = [];
  /** The last position that was acknowledged or read. */
  head = 0;
  /** The number of times that it has gone back to a savepoint. */
  rewinds = 0;
  #marks = 0;

  get version() {
    return this.releases.at(-1).version;
  }

  get commands() {
    return [...this.writes.values()].filter(({ user }) => user);
  }

  /** Notes a write before it is sent. Returns it with a mark in its data. */
  note(type, stream, data) {
    const mark = `mark-${this.#marks++}-end`;
    const write = { mark, type, stream, data: { ...data, mark }, time: performance.now(), after: this.head };
    this.writes.set(mark, write);
    if (type === "Transfer") this.transfers.set(data.transfer, write);
    return write;
  }

  /** Adds the new events of a log to the history. */
  remember(log) {
    this.history = this.history.concat(log.slice(this.history.length));
    this.past = new Model(this.history);
    this.head = log.length;
  }

  /** Removes the events that a compaction has dropped from the history, and renumbers all positions. */
  compact(isDropped) {
    const dropped = this.history.filter(isDropped);
    const renumbered = (old) => old - dropped.filter(({ position }) => position <= old).length;
    this.history = this.history
      .filter((event) => !isDropped(event))
      .map((event, at) => ({ ...event, position: at + 1 }));
    // An erased event is named after its position.
    for (const event of this.history) if (event.subject.startsWith("$erased-")) event.id = `erased/${event.position}`;
    this.past = new Model(this.history);
    this.head = renumbered(this.head);
    for (const write of this.writes.values()) write.after = renumbered(write.after);
    this.releases = this.releases.map(({ version, from, to }) => ({
      version,
      from: renumbered(from),
      to: renumbered(to),
    }));
  }

  versionsAt(position) {
    return this.releases.filter(({ from, to }) => from <= position && position <= to).map(({ version }) => version);
  }

  /** Returns true if a user's right to a stream was as given at some position of a range. */
  wasEver(isAllowed, { user, stream, ...range }) {
    return this.heldEver(range, (moment) => this.past.may(user, stream, moment) === isAllowed);
  }

  /** Returns true if a condition held at some position of a range, in a version that a node may have had there. */
  heldEver({ from, to }, holds) {
    for (let at = from; at <= Math.min(to, Math.max(from, this.head)); at += 1) {
      if (this.versionsAt(at).some((version) => holds({ version, at }))) return true;
    }
    return false;
  }

  /** Returns a function that forgets all that comes from now on, as a restore does. Erasures stand. */
  savepoint() {
    const { history, past, boards, head } = this;
    const saved = {
      history,
      past,
      boards,
      head,
      writes: new Map(this.writes),
      releases: structuredClone(this.releases),
    };
    return () => Object.assign(this, saved, { rewinds: this.rewinds + 1 });
  }
}
