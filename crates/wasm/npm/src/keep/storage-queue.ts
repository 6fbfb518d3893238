// Serialises an engine's access to its store, and turns failures into a status.

import type { Keep } from "../messages/keep-option.js";
import { EncryptedStore, EVENTS, ROWS } from "./encrypted-store.js";
import { storageError } from "./record-store.js";

/** Runs the tasks of one engine on its store, one after the other. */
export class StorageQueue {
  /** The causes for which something is only in memory, by its part. */
  #failures = new Map<string, string>();
  /** The last cause of a reload from the server. */
  #notice: string | undefined;
  #store: EncryptedStore | undefined;
  #last: Promise<unknown>;
  #changed: () => void;
  /** True once the store is refused or deleted. It is not opened again, since the user may have logged out. */
  isEnded = false;
  /** True if it was not the application that deleted it. */
  isEvicted = false;
  removals = 0;

  /** `isForgotten` says that a logout has deleted the store while the engine was loading. Opening would create it anew. */
  constructor(keep: Keep, changed: () => void, isForgotten: boolean) {
    this.#changed = changed;
    const end = (error: Error & { code?: unknown }) => {
      this.isEvicted = error?.code === "keep-evicted";
      [this.#store, this.isEnded] = [undefined, true];
      this.#failures.clear();
      this.#fail("", error);
    };
    const opening = isForgotten ? Promise.reject(new Error("it was deleted")) : EncryptedStore.open(keep, end);
    this.#last = opening.then((store) => (this.#store = store), end);
  }

  get failure(): string | undefined {
    return [...this.#failures.values()][0];
  }

  get problem(): string | undefined {
    return this.failure ?? this.#notice;
  }

  note(problem: string): void {
    this.#notice = problem;
    this.#changed();
  }

  /** Runs a task after all earlier ones. A failure resolves to undefined, and is reported until a task for `part` succeeds. */
  run<Result>(part: string | undefined, task: (store: EncryptedStore) => Promise<Result>): Promise<Result | undefined> {
    const result = this.#last.then(async () => {
      try {
        const value = this.#store && (await task(this.#store));
        if (part) this.recover(part);
        return value;
      } catch (error) {
        if (!this.isEnded) this.#fail(part ?? EVENTS, error as Error);
        return undefined;
      }
    });
    this.#last = result;
    return result;
  }

  /** Notes that a part is in the storage again. */
  recover(part: string): void {
    if (this.#failures.delete(part)) this.#changed();
  }

  async removeRows(store: EncryptedStore): Promise<void> {
    await store.remove(ROWS);
    this.removals += 1;
    this.#changed();
  }

  /** Removes all that the server can give again. */
  async makeRoom(store: EncryptedStore): Promise<void> {
    await store.removeCaches();
    this.removals += 1;
    this.note("the kept events had to make room for a command");
  }

  close(): void {
    void this.#last.then(() => this.#store?.close());
  }

  #fail(part: string, error: Error): void {
    this.#failures.set(part, storageError(error).message);
    this.#changed();
  }
}
