// Passes the inputs of `add` to an engine in chunks, one input after the other.

import type { Added } from "../host.js";
import { partsOf } from "../input.js";
import type { Running } from "../start.js";

export class InputSender {
  /** Settles when an input that is read in chunks is complete. */
  #reading: Promise<unknown> | undefined;
  #abort: ((error: Error) => void) | undefined;
  #closed: Error | undefined;
  #lastNumber = 0;

  async send({ call }: Running, ...input: Parameters<typeof partsOf>): Promise<Added> {
    // The program may change its objects while they wait.
    const { first, rest, form } = partsOf(...input);
    while (this.#reading) await this.#reading;
    if (this.#closed) throw this.#closed;
    const number = ++this.#lastNumber;
    if (!rest) return call("readLast", number, first, form);
    const read = async () => {
      // The page prepares the next part while the worker reads the last one.
      let last: Promise<void> | undefined;
      try {
        for await (const part of rest) {
          await last;
          last = call("read", number, part, form);
          // A stream may fill the same buffer again.
          if (typeof part === "string") last.catch(() => undefined);
          else await last;
        }
        await last;
      } catch (error) {
        // Its answer brings the rows of the events so far.
        if (last) await call("dropInput", number);
        throw error;
      }
      return call("readLast", number, "", form);
    };
    const reading = new Promise<Added>((resolve, reject) => {
      this.#abort = reject;
      read().then(resolve, reject);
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
