// The page's end of the port to its engine, which all jobs of the page share.

import type { HostCalls } from "../messages/calls.js";
import type { PageSide, Running } from "../start.js";
import { abortable } from "./abortable.js";

type Telling = <Name extends keyof HostCalls>(
  name: Name,
  ...values: HostCalls[Name] extends (...values: infer Values) => unknown ? Values : never
) => void;

export class EngineLink {
  /** Present when `open` resolves. It may still be loading, and queues calls then. */
  engine!: Running;
  /** Present before the engine sends its first message. */
  pageSide!: PageSide;
  #lastNumber = 0;
  #problem: () => string | undefined;

  /** `problem` returns the reason for which a wait takes so long. */
  constructor(problem: () => string | undefined) {
    this.#problem = problem;
  }

  readonly call: Running["call"] = (name, ...values) => this.engine.call(name, ...values);

  /** Makes a call for which nobody waits. It fails only if the engine has ended, which other calls report. */
  readonly tell: Telling = (name, ...values) => void this.call(name, ...values).catch(() => undefined);

  /** Returns a number for a query, an input or a wait. */
  nextNumber(): number {
    return ++this.#lastNumber;
  }

  /** Runs a wait until it ends or a signal aborts it. */
  during<Result>(signal: AbortSignal | undefined, run: (wait: number) => Promise<Result>): Promise<Result> {
    const wait = this.nextNumber();
    return abortable(signal, { run: () => run(wait), abort: () => this.call("abort", wait), problem: this.#problem });
  }
}
