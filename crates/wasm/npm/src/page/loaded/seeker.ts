// Moves the playhead of an engine. Of the positions that are asked for during a move, only the last one is sought.

import { counted, requireKind } from "../../border.js";
import type { AtTime } from "../../exports.js";
import type { LoadedClient } from "./loaded-client.js";

export class Seeker {
  /** The position that is sought at the moment. */
  target: number | undefined;
  #moving: Promise<void> | undefined;
  #loaded: LoadedClient;

  constructor(loaded: LoadedClient) {
    this.#loaded = loaded;
  }

  /** Resolves when the last position that was asked for is reached. */
  async seek(position: number | "live"): Promise<void> {
    const { told, listeners } = this.#loaded.client.state;
    requireKind(position, 'number or "live"', "position");
    this.target =
      position === "live" || counted(position, "position") >= told.head ? Infinity : Math.max(position, told.earliest);
    this.#moving ??= this.#follow().finally(() => {
      this.#moving = undefined;
      this.target = undefined;
    });
    listeners.call();
    await this.#moving;
  }

  async seekTime(time: Date | string): Promise<AtTime> {
    requireKind(time, "string or Date", "time");
    const at = await this.#loaded.call("atTime", typeof time === "string" ? time : time.toJSON());
    await this.seek(at.position);
    return at;
  }

  async #follow(): Promise<void> {
    for (let reached: number | undefined; this.target !== undefined && reached !== this.target;) {
      reached = this.target;
      await this.#loaded.call("seek", reached);
    }
  }
}
