// Passes commands to the connection, which shows and sends them: in order, in batches, and only once they are stored.

import { coded } from "../../border.js";
import type { Outcome } from "../../exports.js";
import { BATCH_COMMANDS, type QueuedCommand } from "./entry.js";
import { type ConnectedServer, isFor } from "./server.js";

interface Settlers {
  resolve(outcome: Promise<Outcome>): void;
  reject(error: Error): void;
}

export class Dispatcher {
  destination: ConnectedServer | undefined;
  /** The commands that wait for a server, for the storage or for the next batch. */
  #waiting = new Map<QueuedCommand, Settlers>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #changed: () => void;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  get waiting(): QueuedCommand[] {
    return [...this.#waiting.keys()];
  }

  /** Resolves to the outcome of a command, after `dispatchSome` has passed it on. */
  add(entry: QueuedCommand): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      this.#waiting.set(entry, { resolve, reject });
      entry.stop.signal.addEventListener("abort", () => this.reject(entry, coded("aborted", "the wait was aborted")));
    });
  }

  reject(entry: QueuedCommand, error: Error): void {
    this.#waiting.get(entry)?.reject(error);
    this.#waiting.delete(entry);
  }

  /** Puts a command behind all others. Returns false if it does not wait here. */
  moveToEnd(entry: QueuedCommand): boolean {
    const settlers = this.#waiting.get(entry);
    this.#waiting.delete(entry);
    if (settlers) this.#waiting.set(entry, settlers);
    return settlers !== undefined;
  }

  dispatchSome(): void {
    const { destination } = this;
    if (!destination || this.#timer) return;
    let room = BATCH_COMMANDS;
    for (const [entry, { resolve }] of this.#waiting) {
      if (entry.storing) break;
      if (room === 0) {
        this.#timer = setTimeout(() => this.#dispatchNext());
        break;
      }
      room -= 1;
      this.#waiting.delete(entry);
      resolve(dispatch(entry, destination));
    }
    if (room < BATCH_COMMANDS) this.#changed();
  }

  #dispatchNext(): void {
    this.#timer = undefined;
    this.dispatchSome();
  }
}

function dispatch({ sent, login, stop }: QueuedCommand, destination: ConnectedServer): Promise<Outcome> {
  if (isFor(sent, destination)) return destination.send(sent, { signal: stop.signal, login });
  return Promise.reject(coded("user-changed", "expected the token of the user who sent the command, found another"));
}
