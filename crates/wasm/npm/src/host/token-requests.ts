// The host's requests for a token. The function that makes tokens stays on the page, since it cannot be posted to a
// worker. So each request goes out with the news as a number, and its answer comes back as a call.

import { coded } from "../border.js";
import type { TokenAnswer } from "../messages/news.js";

export class TokenRequests {
  #tell: () => void;
  #waiting = new Map<number, { resolve(token: string): void; reject(error: Error): void }>();
  #untold: number[] = [];
  #lastNumber = 0;

  /** `tell` has news sent to the page soon. */
  constructor(tell: () => void) {
    this.#tell = tell;
  }

  ask(): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#lastNumber += 1;
      this.#waiting.set(this.#lastNumber, { resolve, reject });
      this.#untold.push(this.#lastNumber);
      this.#tell();
    });
  }

  /** Returns the numbers of the requests that the page has not been told yet. */
  takeNew(): number[] {
    return this.#untold.splice(0);
  }

  answer(number: number, answer: TokenAnswer): void {
    const waiting = this.#waiting.get(number);
    this.#waiting.delete(number);
    if (typeof answer === "string") waiting?.resolve(answer);
    else waiting?.reject(coded(answer.code, answer.message));
  }

  /** Drops the open requests, whose late answers may have tokens for the next server. */
  forget(): void {
    this.#waiting.clear();
  }
}
