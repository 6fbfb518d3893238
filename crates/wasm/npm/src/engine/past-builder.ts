// Builds the past of a long load in steps between other tasks, so that its rows show first.

/** The events in one step. With tables and sums, they take a few milliseconds. */
const STEP_EVENTS = 8_192;

/** The delay before a follower builds the past of what it has loaded. Drawing and keeping its rows comes first. */
const DELAY_MS = 1_000;

export class PastBuilder {
  #build: (events: number) => boolean;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** `build` goes on for so many events, and returns true if nothing is left to do. */
  constructor(build: (events: number) => boolean) {
    this.#build = build;
  }

  /** Ends the long load now, and leaves its past to the following tasks. */
  begin(): void {
    this.#step(0);
  }

  beginSoon(): void {
    this.#schedule();
  }

  /** Begins once nothing has been loaded for a while. */
  beginLater(): void {
    this.#schedule(DELAY_MS);
  }

  pause(): void {
    clearTimeout(this.#timer);
  }

  #step(events: number): void {
    this.pause();
    if (!this.#build(events)) this.beginSoon();
  }

  #schedule(delayMs?: number): void {
    this.pause();
    this.#timer = setTimeout(() => this.#step(STEP_EVENTS), delayMs);
    (this.#timer as { unref?(): void }).unref?.();
  }
}
