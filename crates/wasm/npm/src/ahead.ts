import type { Command, Engine, Outcome } from "./exports.js";

/** An event that a command is expected to cause in its stream. */
export interface Expected {
  type: string;
  data?: unknown;
}

/** The type of the commands whose data is the events that are expected. */
const EXPECTED = "expected";

interface Shown {
  stream: string;
  types: ReadonlySet<string>;
  isAccepted: boolean;
  /** The last confirmed event that was compared with it. */
  seen: number;
}

/** Shows the expected result of commands until the server has decided them, whatever server it is. */
export class Ahead {
  #engine: Engine;
  #shown = new Map<string, Shown>();

  constructor(engine: Engine) {
    this.#engine = engine;
    engine.registerDecider({
      source: "/",
      initial: () => undefined,
      evolve: () => undefined,
      decide: { [EXPECTED]: (_, events) => events },
    });
  }

  /** Shows a command, if it has expected events or a decider. Returns why it is rejected, if it is. */
  show(command: Command, expected: readonly Expected[] | undefined): string | undefined {
    const { stream, key } = command;
    const shown = expected ? { ...command, type: EXPECTED, data: JSON.stringify(expected) } : command;
    const seen = this.#engine.confirmed;
    const outcome = this.#dispatch(shown);
    if (outcome?.status === "rejected") return outcome.reason;
    if (outcome?.status === "accepted") {
      const types = outcome.positions.map((position) => this.#engine.event(position)?.type ?? "");
      this.#shown.set(key, { stream, types: new Set(types), isAccepted: false, seen });
    }
    return undefined;
  }

  accept(key: string): void {
    const shown = this.#shown.get(key);
    if (shown) shown.isAccepted = true;
  }

  /** Takes back what is shown of a command. */
  refuse(key: string): void {
    this.#shown.delete(key);
    this.#engine.refused(key);
  }

  /** Removes expected events for which those of the server have arrived: the next ones of that stream. */
  settle(): void {
    for (const [key, shown] of this.#shown) {
      while (shown.seen < this.#engine.confirmed) {
        const event = this.#engine.event((shown.seen += 1));
        if (event?.subject !== shown.stream || !(shown.isAccepted || shown.types.has(event.type))) continue;
        this.refuse(key);
        break;
      }
    }
  }

  #dispatch(command: Command): Outcome | undefined {
    try {
      return this.#engine.dispatch(command, Date.now());
    } catch (error) {
      // Without a decider for it, a command shows only once the server has decided it.
      if ((error as { code?: string }).code !== "dispatch-failed") throw error;
      return undefined;
    }
  }
}
