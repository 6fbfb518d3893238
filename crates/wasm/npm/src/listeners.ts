import { requireKind } from "./border.js";

/** Functions to call when something has changed. */
export class Listeners {
  #all = new Set<() => void>();

  /** Returns a function that removes the listener. The same function may be added twice. */
  add(listener: () => void): () => void {
    requireKind(listener, "function", "listener");
    const own = () => listener();
    this.#all.add(own);
    return () => void this.#all.delete(own);
  }

  /** Calls all. An error of one belongs to the program, and keeps it from none of the others. */
  call(): void {
    for (const listener of this.#all) {
      try {
        listener();
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
