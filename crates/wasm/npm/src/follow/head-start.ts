// A second engine that follows from a snapshot. Queries read it while the page's own engine loads all events.

import { ConnectionLimit } from "../browser/connection-limit.js";
import { followWith } from "../engine/bindings.js";
import type { FollowingEngine } from "./following-engine.js";

/** The calls of a host that need all events. */
export const NEED_PAST = ["accept", "atTime", "define", "findAt", "inquire", "readLog", "seek", "serverPosition"];

/** The calls that read the present rows once. */
export const READS_PRESENT = ["aggregate", "find"];

export class HeadStart {
  /** The second engine, until it is of no more use. */
  engine: FollowingEngine | undefined;
  /** Resolves when it is shown, or has failed. */
  readonly begun: Promise<void>;
  /** Resolves when the own engine has taken over, or never will. */
  readonly ended: Promise<void>;
  #own: FollowingEngine;
  /** How far the own engine is: it gets the events, asks a node for the present, catches up with the second one. */
  #stage: "loading" | "confirming" | "overtaking" | "ended" = "loading";
  #wasShown = false;
  #changed: () => void;
  #resolveEnded!: () => void;

  /** `options` are those with which `own` follows. */
  constructor(engine: FollowingEngine, own: FollowingEngine, options: object, changed: () => void) {
    this.engine = engine;
    this.#own = own;
    this.#changed = changed;
    this.ended = new Promise((resolve) => {
      this.#resolveEnded = resolve;
    });
    const watch = () => {
      this.check();
      changed();
    };
    const found = () => {
      this.#wasShown = true;
    };
    // Downloading the events now would compete with the snapshot for bandwidth.
    own.__connection.hold();
    this.begun = followWith(engine, { ...options, start: "snapshot", crowd: new ConnectionLimit(), watch, found })
      // The page's own engine works without a head start, and reports its own failures.
      .catch(() => this.#dropEngine())
      .then(() => own.__connection.release(this.#wasShown));
  }

  /** The second engine, while queries read it. */
  get shown(): FollowingEngine | undefined {
    return this.#wasShown ? this.engine : undefined;
  }

  /** Returns true if a call of the host has to wait for the end. */
  delays(name: string): boolean {
    const lacksRows = READS_PRESENT.includes(name) && !this.shown?.head;
    return this.#wasShown && this.#stage !== "ended" && (lacksRows || NEED_PAST.includes(name));
  }

  /** Begins to end, since the own engine has the events. Their response may be older than the rows that are shown. */
  handOver(): void {
    if (!this.#wasShown) this.end();
    if (this.#stage === "ended") return;
    this.#own.__connection.reconnect();
    this.#stage = "confirming";
    this.check();
  }

  /** Moves on after one of the connections has changed. No row goes back in time. */
  check(): void {
    if (this.engine?.state.status === "closed" || this.engine?.__connection.lacksSnapshot) this.#dropEngine();
    const own = this.#own.state;
    if (this.#stage === "confirming" && own.status === "live" && !this.#own.__connection.hasOldViews) {
      this.#stage = "overtaking";
      this.engine?.__connection.hold();
    }
    const isAhead = this.engine?.state.status === "live" && own.position < this.engine.state.position;
    if (own.status === "closed" || (this.#stage === "overtaking" && !isAhead)) this.end();
  }

  end(): void {
    this.#stage = "ended";
    this.#dropEngine();
    this.#resolveEnded();
  }

  #dropEngine(): void {
    const { engine } = this;
    this.engine = undefined;
    engine?.free();
    this.#changed();
  }
}
