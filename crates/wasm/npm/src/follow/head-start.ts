// A second engine that follows from a snapshot. Queries read it while the page's own engine loads all events.

import type { Connection } from "./connection.js";
import type { ConnectionOptions } from "./connection-options.js";

export class HeadStart {
  /** The connection of the second engine, until it is of no more use. */
  connection: Connection | undefined;
  /** Resolves when it is shown, or has failed. */
  readonly begun: Promise<void>;
  /** Resolves when the own engine has taken over, or never will. */
  readonly ended: Promise<void>;
  #own: Connection;
  /** How far the own engine is: it gets the events, asks a node for the present, catches up with the second one. */
  #stage: "loading" | "confirming" | "overtaking" | "ended" = "loading";
  #wasShown = false;
  #changed: () => void;
  #resolveEnded!: () => void;

  /** `second` is not open yet. `options` are those with which `own` follows. */
  constructor(second: Connection, own: Connection, options: ConnectionOptions, changed: () => void) {
    this.connection = second;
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
    own.hold();
    this.begun = second
      .open({ ...options, start: "snapshot", watch, found })
      // The page's own engine works without a head start, and reports its own failures.
      .catch(() => this.#dropEngine())
      .then(() => own.release(this.#wasShown));
  }

  /** The connection of the second engine, while queries read that. */
  get shown(): Connection | undefined {
    return this.#wasShown ? this.connection : undefined;
  }

  /** True from the first rows of the second engine until the own one takes over, also if the second one has failed. */
  get isUnderway(): boolean {
    return this.#wasShown && this.#stage !== "ended";
  }

  get hasRows(): boolean {
    return Boolean(this.shown?.engine.head);
  }

  /** Begins to end, since the own engine has the events. Their response may be older than the rows that are shown. */
  handOver(): void {
    if (!this.#wasShown) this.end();
    if (this.#stage === "ended") return;
    this.#own.reconnect();
    this.#stage = "confirming";
    this.check();
  }

  /** Moves on after one of the connections has changed. No row goes back in time. */
  check(): void {
    if (this.connection?.state?.status === "closed" || this.connection?.details?.lacksSnapshot) this.#dropEngine();
    const own = this.#own.state;
    if (!own) return;
    if (this.#stage === "confirming" && own.status === "live" && !this.#own.details?.hasOldViews) {
      this.#stage = "overtaking";
      this.connection?.hold();
    }
    const second = this.connection?.state;
    const isAhead = second?.status === "live" && own.position < second.position;
    if (own.status === "closed" || (this.#stage === "overtaking" && !isAhead)) this.end();
  }

  end(): void {
    this.#stage = "ended";
    this.#dropEngine();
    this.#resolveEnded();
  }

  #dropEngine(): void {
    const { connection } = this;
    this.connection = undefined;
    connection?.free();
    this.#changed();
  }
}
