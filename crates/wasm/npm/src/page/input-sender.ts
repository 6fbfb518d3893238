// Passes the inputs of `add` to an engine one after the other.

import { requireOptions } from "../border.js";
import { type Parts, partsOf } from "../input.js";
import type { AddOptions } from "../messages/input.js";
import type { Added } from "../messages/news.js";
import type { EngineLink } from "./engine-link.js";
import { ADD_OPTIONS } from "./options.js";
import type { WriteQueue } from "./write-queue.js";

export class InputSender {
  #link: EngineLink;
  #writes: WriteQueue;
  #isLocal: boolean;
  /** Settles when an input that is read in chunks is complete. */
  #reading: Promise<unknown> | undefined;
  #abort: ((error: Error) => void) | undefined;

  constructor(link: EngineLink, writes: WriteQueue, isLocal: boolean) {
    this.#link = link;
    this.#writes = writes;
    this.#isLocal = isLocal;
  }

  add(input: Parameters<typeof partsOf>[0], options?: AddOptions): Promise<Added> {
    requireOptions(options, ADD_OPTIONS);
    // The program may change its objects while they wait.
    const parts = partsOf(input, options, this.#link.pageSide?.hasPlainTime);
    // Each event of a feed is final when it arrives, and its end may never come. So only other inputs wait for it.
    const isFeed = !this.#isLocal && options?.skipRefused && input instanceof ReadableStream;
    return this.#writes.run(() => {
      const holds = !isFeed && (parts.rest ?? this.#reading);
      const added = this.#send(parts);
      return holds ? this.#writes.hold(added) : added;
    });
  }

  /** Rejects the input that is being read, since a stream may never deliver its next part. */
  end(error: Error): void {
    this.#abort?.(error);
  }

  async #send({ first, rest, form }: Parts): Promise<Added> {
    while (this.#reading) await this.#reading;
    const { call } = this.#link;
    const number = this.#link.nextNumber();
    if (!rest) return call("readLast", number, first, form);
    const reading = new Promise<Added>((resolve, reject) => {
      this.#abort = reject;
      // The empty chunk waits for the engine, with which the rest of the code loads.
      call("read", number, first, form)
        .then(() => this.#link.pageSide.sendChunks(call, number, rest, form))
        .then(resolve, reject);
    });
    const next = () => (this.#reading = undefined);
    this.#reading = reading.then(next, next);
    return reading;
  }
}
