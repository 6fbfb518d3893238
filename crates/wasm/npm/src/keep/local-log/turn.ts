// Lets a tab that keeps losing races have its turn. A long import would never end beside a tab in which someone types.
//
// The claim is a record and no Web Lock, since processes share a folder too. Only progress depends on it, and it expires
// by itself, so a tab may freeze or end while it has one.

import { newId } from "../../events.js";
import type { EncryptedStore } from "../encrypted-store.js";

/** The part, and the name of its only record. */
const TURN = "turn";

/** A claim costs two writes, so a tab first loses this much time. */
const MIN_LOST_MS = 50;

const MIN_CLAIM_MS = 1_000;
const MAX_CLAIM_MS = 20_000;

const PAUSE_MS = 20;

export class Turn {
  #store: EncryptedStore;
  #id = newId();
  #lostMs = 0;

  constructor(store: EncryptedStore) {
    this.#store = store;
  }

  /** Resolves to true while another tab has a claim. */
  async isTaken(): Promise<boolean> {
    const found = await this.#store.get(TURN, [TURN]).catch(() => undefined);
    const { id, until } = JSON.parse(found?.get(TURN) ?? "{}");
    const leftMs = until - Date.now();
    // A longer one is from before the clock was set back.
    return id !== this.#id && 0 < leftMs && leftMs <= MAX_CLAIM_MS;
  }

  /** Resolves when it is worth asking again. */
  pause(): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }

  /** Notes the time of an attempt that has lost its race, and claims enough time for the next one if that pays. */
  async noteLoss(attemptMs: number): Promise<void> {
    this.#lostMs += Math.max(attemptMs, 1);
    if (this.#lostMs < MIN_LOST_MS || (await this.isTaken())) return;
    const until = Date.now() + Math.min(MIN_CLAIM_MS + 2 * this.#lostMs, MAX_CLAIM_MS);
    await this.#store.put(TURN, TURN, JSON.stringify({ id: this.#id, until })).catch(() => undefined);
  }

  /** Ends this tab's claim, if it has one. */
  async release(): Promise<void> {
    const mayHaveClaim = this.#lostMs >= MIN_LOST_MS;
    this.#lostMs = 0;
    if (!mayHaveClaim || (await this.isTaken())) return;
    await this.#store.update(TURN, [[TURN, undefined]]).catch(() => undefined);
  }
}
