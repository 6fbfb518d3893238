// Decides when live queries are answered while events are being loaded. An answer settles all views and ends the
// engine's long load, so answering after each part would take longer than the events do.

/** The least pause after an answer in milliseconds, and as a multiple of the time that it took. */
const REST_MS = 50;
const REST_TIMES = 8;

export class QueryPacer {
  #tell: () => void;
  #isLoading: () => boolean;
  #restsUntil = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isUrgent = false;

  /** `tell` has news sent to the page soon. */
  constructor(tell: () => void, isLoading: () => boolean) {
    this.#tell = tell;
    this.#isLoading = isLoading;
  }

  /** Notes a change that does not wait for the end of a rest. */
  readonly changed = (): void => {
    this.#isUrgent = true;
    this.#tell();
  };

  /** Notes that more events have come. */
  progressed(): void {
    if (!this.rests()) this.#tell();
  }

  /** Returns true if queries are not answered now. News is then due at the end of the rest. */
  rests(): boolean {
    const pause = !this.#isUrgent && this.#isLoading() ? this.#restsUntil - performance.now() : 0;
    if (pause <= 0) return false;
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#tell();
    }, pause);
    return true;
  }

  /** Runs a function that answers the queries, and begins a rest. */
  answer<Answers>(run: () => Answers): Answers {
    this.cancel();
    this.#isUrgent = false;
    const begun = performance.now();
    const answers = run();
    const ended = performance.now();
    this.#restsUntil = ended + Math.max(REST_MS, REST_TIMES * (ended - begun));
    return answers;
  }

  cancel(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
