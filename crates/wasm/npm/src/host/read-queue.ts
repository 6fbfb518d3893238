// The single reads that wait while a log is loaded. Their results could not say that they are partial.

export class ReadQueue {
  #waiting: { resolve(): void; reject(error: unknown): void }[] = [];

  /** Resolves at the next `resume`, after which the caller checks again whether the log is there. */
  wait(): Promise<void> {
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  resume(): void {
    for (const { resolve } of this.#waiting.splice(0)) resolve();
  }

  /** Ends the reads with the error that has ended the load. */
  fail(error: unknown): void {
    for (const { reject } of this.#waiting.splice(0)) reject(error);
  }
}
