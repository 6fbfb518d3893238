// Passes the inputs of `add` to an engine one after the other.

import { partsOf } from "../input.js";
import type { AddOptions } from "../messages/input.js";
import type { Added } from "../messages/news.js";
import type { PageSide, Running } from "../start.js";

export class InputSender {
  /** Settles when an input that is read in chunks is complete. */
  #reading: Promise<unknown> | undefined;
  #abort: ((error: Error) => void) | undefined;
  #closed: Error | undefined;
  #lastNumber = 0;

  async send(
    { call }: Running,
    pageSide: () => PageSide,
    input: Parameters<typeof partsOf>[0],
    options?: AddOptions,
  ): Promise<Added> {
    // The program may change its objects while they wait.
    const { first, rest, form } = partsOf(input, options, pageSide()?.hasPlainTime);
    while (this.#reading) await this.#reading;
    if (this.#closed) throw this.#closed;
    const number = ++this.#lastNumber;
    if (!rest) return call("readLast", number, first, form);
    const reading = new Promise<Added>((resolve, reject) => {
      this.#abort = reject;
      // The empty chunk waits for the engine, with which the rest of the code loads.
      call("read", number, first, form)
        .then(() => pageSide().sendChunks(call, number, rest, form))
        .then(resolve, reject);
    });
    const next = () => (this.#reading = undefined);
    this.#reading = reading.then(next, next);
    return reading;
  }

  /** Rejects the inputs that wait, since a stream may never deliver its next part. */
  end(error: Error): void {
    this.#closed = error;
    this.#abort?.(error);
  }
}
