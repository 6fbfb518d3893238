// The way from the first script of a page to its engine. Until that has loaded, the jobs for it wait here in order.

import { coded } from "../border.js";
import type { HostCalls } from "../messages/calls.js";
import type { Remote } from "../port.js";
import { abortable } from "./abortable.js";
import type { LoadedClient } from "./loaded/loaded-client.js";

type Job<Result> = (loaded: LoadedClient) => Promise<Result>;

interface WaitingJob {
  /** The number by which `abort` ends it. */
  wait: number | undefined;
  start(loaded: LoadedClient): void;
  reject(error: Error): void;
}

export class EngineLink {
  loaded: LoadedClient | undefined;
  /** Present while the engine waits for the first job that needs it. */
  load: (() => void) | undefined;
  /** The reason for which no job runs any more. */
  ended: Error | undefined;
  #waiting: WaitingJob[] = [];
  #lastNumber = 0;
  #problem: () => string | undefined;

  /** `problem` returns the reason for which a wait takes so long. */
  constructor(problem: () => string | undefined) {
    this.#problem = problem;
  }

  readonly call: Remote<HostCalls> = (name, ...values) => this.run(({ call }) => call(name, ...values));

  /** Runs a job at once, or has the engine loaded for it. */
  run<Result>(job: Job<Result>, wait?: number): Promise<Result> {
    if (!this.ended) this.load?.();
    this.load = undefined;
    return this.runIfLoaded(job, wait);
  }

  /** Runs a job for which no engine is loaded. A server that renders a page has no others. */
  runIfLoaded<Result>(job: Job<Result>, wait?: number): Promise<Result> {
    if (this.loaded) return job(this.loaded);
    return new Promise((resolve, reject) => {
      if (this.ended) throw this.ended;
      this.#waiting.push({ wait, start: (loaded) => resolve(job(loaded)), reject });
    });
  }

  /** Starts the jobs that have waited. */
  connect(loaded: LoadedClient): void {
    this.loaded = loaded;
    if (this.ended) loaded.end(this.ended);
    for (const { start } of this.#waiting.splice(0)) start(loaded);
  }

  /** All jobs throw the error from now on. */
  end(error: Error): void {
    this.ended ??= error;
    this.loaded?.end(error);
    for (const { reject } of this.#waiting.splice(0)) reject(error);
  }

  /** Returns a number for a query or a wait. */
  nextNumber(): number {
    return ++this.#lastNumber;
  }

  /** Runs a wait until it ends or a signal aborts it. */
  during<Result>(signal: AbortSignal | undefined, run: (wait: number) => Promise<Result>): Promise<Result> {
    const wait = this.nextNumber();
    return abortable(signal, { run: () => run(wait), abort: () => this.abort(wait), problem: this.#problem });
  }

  /** Makes a wait throw `aborted`. */
  async abort(wait: number): Promise<void> {
    this.#waiting.find((job) => job.wait === wait)?.reject(coded("aborted", "the wait was aborted"));
    this.#waiting = this.#waiting.filter((job) => job.wait !== wait);
    await this.loaded?.call("abort", wait).catch(() => undefined);
  }
}
