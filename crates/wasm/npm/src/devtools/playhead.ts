// The page's side of the playhead that it shares with a dashboard. `crates/sync/src/devtools.rs` has the rules.

import { coded } from "../border.js";
import type { Everview } from "../client.js";
import type { ClientParts } from "../page/client-parts.js";
import type { LoadedClient } from "../page/loaded/loaded-client.js";
import type { Interceptor } from "./interceptor.js";

export class PagePlayhead {
  /** The number of times that the page or a dashboard has set the position. */
  moves = 0;
  #db: Everview;
  #hasDashboardMovedLast = false;
  /** Seeks without counting as a move of the page. It is there once the engine has loaded. */
  #seek: Everview["seek"] | undefined;

  constructor(db: Everview, client: ClientParts, interceptor: Interceptor) {
    this.#db = db;
    interceptor.wrap(client, "add", (add) => this.#unlessHeld(add));
    interceptor.wrap(client.commands, "send", (send) => this.#unlessHeld(send));
    // This fails only if the client has ended, and then it neither seeks nor writes.
    client.link.runIfLoaded(async (loaded) => this.#watch(loaded, interceptor)).catch(() => undefined);
  }

  /** True while the dashboard holds the page in the past. */
  get isHeld(): boolean {
    return this.#hasDashboardMovedLast && !this.#db.isLive;
  }

  /** Carries out a request of the dashboard, unless the page has moved since the count of moves that it names. */
  async request(position: number | "live", moves?: number): Promise<void> {
    const isDue = moves === undefined ? position !== "live" || this.isHeld : moves === this.moves;
    if (!isDue) return;
    this.moves += 1;
    this.#hasDashboardMovedLast = true;
    await this.#seek?.(position);
  }

  #watch(loaded: LoadedClient, interceptor: Interceptor): void {
    interceptor.wrap(loaded, "step", (step) => this.#unlessHeld(step));
    interceptor.wrap(loaded.commands, "resend", (resend) => this.#unlessHeld(resend));
    interceptor.wrap(loaded.seeker, "seek", (seek) => {
      this.#seek = seek;
      return (position) => {
        const wasHeld = this.isHeld;
        // The seek calls the page's listeners at once, which may write.
        this.#hasDashboardMovedLast = false;
        this.moves += 1;
        const arrival = seek(position);
        // An invalid position moves nothing.
        if (loaded.seeker.target === undefined) this.#hasDashboardMovedLast = wasHeld;
        return arrival;
      };
    });
  }

  #unlessHeld<Values extends unknown[], Result>(write: (...values: Values) => Promise<Result>) {
    return (...values: Values): Promise<Result> => {
      if (!this.isHeld) return write(...values);
      const { position, head } = this.#db;
      const message = `the dashboard holds this page at event ${position} of ${head}: go to live to make changes`;
      return Promise.reject(coded("held-in-past", message));
    };
  }
}
