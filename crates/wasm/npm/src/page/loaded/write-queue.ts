// Keeps the writes of a client in the order of its calls.
//
// The port and the engine keep the order of single messages. So a write goes out at once, unless an earlier one takes
// several messages, as a long input does, and holds the queue meanwhile.

import { withdrawnError } from "../../keep/stored-commands.js";
import { abortedError } from "../abortable.js";

interface WaitingWrite {
  /** The key, if it is a command. */
  key: string | undefined;
  start(): void;
  fail(error: Error): void;
}

export class WriteQueue {
  /** True while a write would have to wait. */
  isHeld = false;
  /** True while the writes that hold it are not stored yet. A command that was stored now would come before them. */
  isPreparing = false;
  #waiting = new Set<WaitingWrite>();

  /** Starts a write after all earlier ones. If a signal or `withdraw` ends its wait, it throws `aborted`, and never starts. */
  run<Result>(write: () => Promise<Result>, key?: string, signal?: AbortSignal): Promise<Result> {
    if (!this.isHeld) return write();
    return new Promise((resolve, reject) => {
      const leave = () => {
        this.#waiting.delete(waiting);
        signal?.removeEventListener("abort", abort);
      };
      const start = () => {
        leave();
        resolve(write());
      };
      const fail = (error: Error) => {
        leave();
        reject(error);
      };
      const abort = () => fail(abortedError(signal, "an earlier write has not ended"));
      const waiting = { key, start, fail };
      this.#waiting.add(waiting);
      signal?.addEventListener("abort", abort);
      if (signal?.aborted) abort();
    });
  }

  /** Lets later writes wait until the result of the one that has just started is there. */
  hold<Result>(result: Promise<Result>): Promise<Result> {
    this.isHeld = true;
    return result.finally(() => {
      this.isHeld = false;
      for (const { start } of this.#waiting) if (!this.isHeld) start();
    });
  }

  /** Takes a turn for writes that need a preparation. `write` starts them ahead of all that are called meanwhile. */
  runPrepared<Prepared, Result>(prepare: () => Promise<Prepared>, write: (it: Prepared) => Result): Promise<Result> {
    const writeFirst = (prepared: Prepared) => {
      this.isHeld = false;
      try {
        return write(prepared);
      } finally {
        this.isHeld = true;
      }
    };
    return this.run(() => {
      this.isPreparing = true;
      const prepared = prepare().finally(() => (this.isPreparing = false));
      return this.hold(prepared.then(writeFirst));
    });
  }

  /** Ends the wait of a command. Returns false if none with the key waits here. */
  withdraw(key: string): boolean {
    const found = [...this.#waiting].filter((waiting) => waiting.key === key);
    for (const { fail } of found) fail(withdrawnError());
    return found.length > 0;
  }
}
