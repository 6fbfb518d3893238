// Gets the data of time zones for the engine of an `Everview` when SQL first names one. Only the page can load it.

import { coded } from "./border.js";
import { lacksZones } from "./everview_bg.js";
import { giveZones } from "./load.js";
import type { Failure } from "./watched.js";

/** The data, or the reason why the page cannot load it. */
export type ZoneAnswer = { text: string } | { problem: string };

const isLack = (outcome: unknown) => (outcome as { code?: string } | undefined)?.code === "zones-missing";

export class ZoneWait {
  #changed: () => void;
  /** The functions that are called in order when the page has answered, while it is asked. */
  #waiting: (() => void)[] | undefined;
  #isUntold = false;
  /** True while a call waits. Later ones then wait too, so that they keep their order. */
  #holds = false;
  /** The reason why the last attempt has failed. */
  #problem: string | undefined;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** Returns true once for each time that the page is to load the data. */
  news(): boolean {
    const isUntold = this.#isUntold;
    this.#isUntold = false;
    return isUntold;
  }

  answer(answer: ZoneAnswer): void {
    if ("text" in answer) giveZones(answer.text);
    const waiting = this.#waiting ?? [];
    this.#problem = "problem" in answer ? answer.problem : undefined;
    [this.#waiting, this.#holds] = [undefined, false];
    for (const run of waiting) run();
  }

  /** Lets live queries ask again after a failure. */
  wake(): void {
    this.#problem = undefined;
  }

  /** Runs a call, and once more with the data if it lacks that. */
  inTurn(run: () => unknown): unknown {
    try {
      if (!this.#holds) return run();
    } catch (error) {
      if (!isLack(error)) throw error;
    }
    this.#holds = true;
    return new Promise((resolve, reject) => {
      this.#wait(() => {
        try {
          resolve(run());
        } catch (error) {
          reject(isLack(error) ? this.#failure() : error);
        }
      });
    });
  }

  /** Resolves when definitions can be used. */
  readonly prepare = async (definitions: string): Promise<void> => {
    if (!lacksZones(definitions)) return;
    await new Promise<void>((resolve) => this.#wait(resolve));
    if (this.#problem !== undefined) throw this.#failure();
  };

  /** Returns the error to tell for a live query. There is none while the data that it lacks may come. */
  readonly explain = (error: Failure): Failure | undefined => {
    if (!isLack(error)) return error;
    if (this.#problem !== undefined) return { code: "not-loaded", message: this.#problem };
    this.#ask();
    return undefined;
  };

  #failure(): Error {
    return coded("not-loaded", this.#problem ?? "the data of time zones cannot be loaded");
  }

  #wait(run: () => void): void {
    this.#ask().push(run);
    this.#changed();
  }

  #ask(): (() => void)[] {
    this.#isUntold ||= !this.#waiting;
    this.#waiting ??= [];
    return this.#waiting;
  }
}
