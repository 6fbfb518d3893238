// Passes the inputs of `add` to an engine in chunks, one input after the other.

import type { JsonCodec } from "../app/exact-json.js";
import type { ReadOptions } from "../exports.js";
import type { Added } from "../host.js";
import { partsOf } from "../input.js";
import type { Running } from "../start.js";

export class InputSender {
  /** Settles when an input that is read in chunks is complete. */
  #reading: Promise<unknown> | undefined;
  #lastNumber = 0;

  async send(
    { call }: Running,
    input: Parameters<typeof partsOf>[0],
    json: JsonCodec,
    options?: ReadOptions,
  ): Promise<Added> {
    while (this.#reading) await this.#reading;
    const number = ++this.#lastNumber;
    const { first, rest, format } = partsOf(input, json);
    const read = (chunk: string | Uint8Array, isLast: boolean) =>
      call("read", number, chunk, isLast, { ...format, ...options });
    if (!rest) return read(first, true);
    const reading = (async () => {
      for await (const chunk of rest) await read(chunk, false);
      return read("", true);
    })();
    const end = () => (this.#reading = undefined);
    this.#reading = reading.then(end, end);
    return reading;
  }
}
