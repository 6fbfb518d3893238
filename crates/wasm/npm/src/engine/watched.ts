import type { Watch } from "../messages/change.js";
import { type Asked, withTexts } from "../messages/table.js";
import { closeList, pollList } from "./bindings.js";
import type { HostedEngine } from "./hosted-engine.js";

/** A query whose answer is followed. */
export class Watched {
  readonly query: Asked;
  #number: number;
  #problem: string | undefined;

  constructor(number: number, query: Asked) {
    this.#number = number;
    this.query = withTexts(query);
  }

  /** Returns the change since the last call, if there is one. */
  changed(engine: HostedEngine): Watch | undefined {
    try {
      const change = pollList(engine, this.#number, this.query);
      this.#problem = undefined;
      return change;
    } catch (error) {
      const { code, message } = error as Error & { code?: string };
      const isKnown = message === this.#problem;
      this.#problem = message;
      return isKnown ? undefined : { code, message };
    }
  }

  end(engine: HostedEngine): void {
    closeList(engine, this.#number);
  }
}
