// Passes the inputs of `add` to an engine one after the other.

import { viewOfBytes } from "../../app/take-value.js";
import { type OptionKinds, requireOptions } from "../../border.js";
import { type Parts, partsOf } from "../../input.js";
import type { AddOptions } from "../../messages/input.js";
import type { Added } from "../../messages/news.js";
import { sendChunks } from "./input-chunks.js";
import type { LoadedClient } from "./loaded-client.js";

export type Input = Parameters<typeof partsOf>[0];

/** The engine checks their values. */
const ADD_OPTIONS: OptionKinds<AddOptions> = {
  name: "string",
  format: "string",
  encoding: "string",
  mapping: "object",
  timeFormat: "string",
  decimalMark: "string",
  skipRefused: "boolean",
  order: "string",
  undo: "boolean or string",
};

export class InputSender {
  #loaded: LoadedClient;
  #lastNumber = 0;
  /** Settles when an input that is read in chunks is complete. */
  #reading: Promise<unknown> | undefined;
  #abort: ((error: Error) => void) | undefined;

  constructor(loaded: LoadedClient) {
    this.#loaded = loaded;
  }

  async add(input: Input, options?: AddOptions): Promise<Added> {
    const { client, writes } = this.#loaded;
    requireOptions(options, ADD_OPTIONS);
    // The program may change its objects while they wait. A file that is read at once is spared the memory of a copy.
    const bytes = client.options.local || writes.isHeld || this.#reading ? undefined : viewOfBytes(input);
    const parts: Parts = bytes ? { first: bytes, form: options } : partsOf(input, options);
    // Each event of a feed is final when it arrives, and its end may never come. So only other inputs wait for it.
    const isFeed = !client.options.local && options?.skipRefused && input instanceof ReadableStream;
    const result = await writes.run(() => {
      const holds = !isFeed && (parts.rest ?? this.#reading);
      const added = this.#send(parts);
      if (bytes) this.#loaded.flush?.();
      return holds ? writes.hold(added) : added;
    });
    client.state.queries.loaded();
    return result;
  }

  /** Rejects the input that is being read, since a stream may never deliver its next part. */
  end(error: Error): void {
    this.#abort?.(error);
  }

  async #send({ first, rest, form }: Parts): Promise<Added> {
    while (this.#reading) await this.#reading;
    const { call } = this.#loaded;
    const number = ++this.#lastNumber;
    if (!rest) return call("readLast", number, first, form);
    const reading = new Promise<Added>((resolve, reject) => {
      this.#abort = reject;
      // An engine that refuses the input does so before the stream is read.
      call("read", number, first, form)
        .then(() => sendChunks(call, number, rest, form))
        .then(resolve, reject);
    });
    const next = () => (this.#reading = undefined);
    this.#reading = reading.then(next, next);
    return reading;
  }
}
