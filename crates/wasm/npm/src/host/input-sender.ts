// Passes the inputs of `add` to an engine in chunks, one input after the other.

import type { Added } from "../host.js";
import type { Parts } from "../input.js";
import type { Running } from "../start.js";

export class InputSender {
  /** Settles when an input that is read in chunks is complete. */
  #reading: Promise<unknown> | undefined;
  #lastNumber = 0;

  async send({ call }: Running, makeParts: () => Parts): Promise<Added> {
    while (this.#reading) await this.#reading;
    const number = ++this.#lastNumber;
    const { first, rest, form } = makeParts();
    if (!rest) return call("readLast", number, first, form);
    const reading = (async () => {
      // The page prepares the next part while the worker reads the last one.
      let last: Promise<void> | undefined;
      for await (const part of rest) {
        await last;
        last = call("read", number, part, form);
        // A stream may fill the same buffer again.
        if (typeof part === "string") last.catch(() => undefined);
        else await last;
      }
      await last;
      return call("readLast", number, "", form);
    })();
    const end = () => (this.#reading = undefined);
    this.#reading = reading.then(end, end);
    return reading;
  }
}
