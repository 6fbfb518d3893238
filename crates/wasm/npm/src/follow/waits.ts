// The calls that wait for an output of a follower.

import { coded } from "../border.js";
import type { Outcome } from "../exports.js";

/** The ticket of the wait for the first events. */
export const FIRST_LOAD = 0;

interface Wait {
  resolve(outcome: Outcome | undefined): void;
  reject(error: unknown): void;
}

export class Waits {
  #waits = new Map<number, Wait>();
  #lastTicket = FIRST_LOAD;
  #cancel: (ticket: number) => void;
  #problem: () => string | undefined;

  /** `cancel` takes a ticket out of the follower's queue, and `problem` returns why the follower waits. */
  constructor(cancel: (ticket: number) => void, problem: () => string | undefined) {
    this.#cancel = cancel;
    this.#problem = problem;
  }

  get tickets(): number[] {
    return [...this.#waits.keys()];
  }

  get isFirstLoad(): boolean {
    return this.#waits.has(FIRST_LOAD);
  }

  newTicket(): number {
    return ++this.#lastTicket;
  }

  /** Calls `begin`, which gives the ticket to the follower, and waits for the output with that ticket. */
  wait(ticket: number, signal: AbortSignal | undefined, begin: () => void): Promise<Outcome | undefined> {
    if (signal !== undefined && typeof signal?.aborted !== "boolean") {
      throw coded("argument-invalid", `expected AbortSignal for \`signal\`, found ${typeof signal}`);
    }
    let abort: () => void;
    return new Promise<Outcome | undefined>((resolve, reject) => {
      abort = () => {
        const problem = this.#problem();
        const error = coded("aborted", `the wait was aborted${problem ? `: ${problem}` : ""}`, signal?.reason);
        reject(Object.assign(error, { name: signal?.reason?.name ?? "AbortError" }));
        this.#cancel(ticket);
      };
      if (signal?.aborted) return abort();
      signal?.addEventListener("abort", abort);
      this.#waits.set(ticket, { resolve, reject });
      begin();
    }).finally(() => {
      this.#waits.delete(ticket);
      signal?.removeEventListener("abort", abort);
    });
  }

  resolve(ticket: number, outcome?: Outcome): void {
    this.#waits.get(ticket)?.resolve(outcome);
  }

  reject(ticket: number, error: unknown): void {
    this.#waits.get(ticket)?.reject(error);
  }

  /** Rejects a wait that the follower has not ended, and takes its ticket out of the queue. */
  cancel(ticket: number, error: unknown): void {
    this.reject(ticket, error);
    this.#cancel(ticket);
  }
}
