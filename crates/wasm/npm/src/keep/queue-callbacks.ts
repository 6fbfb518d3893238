// Calls the option `onQueued` of `send`.

import type { OfflineState } from "../messages/offline-state.js";

interface WaitingCallback {
  key: string;
  onQueued: () => void;
  /** True once the page's decider has rejected the command. Only the server can accept it then. */
  isRejected?: boolean;
}

export class QueueCallbacks {
  #waiting = new Set<WaitingCallback>();
  #queuedKeys = new Set<string>();

  /** Returns the result of a command. Before a success, `onQueued` is called in any case. */
  async during<Result>(result: Promise<Result>, key: string, onQueued: () => void): Promise<Result> {
    const callback = { key, onQueued };
    this.#waiting.add(callback);
    try {
      const value = await result;
      this.#call(callback);
      return value;
    } finally {
      this.#waiting.delete(callback);
    }
  }

  take({ pending, queued }: OfflineState): void {
    if (this.#waiting.size === 0) return;
    const rejectedKeys = new Set(pending.filter(({ rejection }) => rejection !== undefined).map(({ key }) => key));
    this.#queuedKeys = new Set(queued);
    for (const callback of this.#waiting) {
      callback.isRejected ||= rejectedKeys.has(callback.key);
      const isQueued = () => !callback.isRejected && this.#queuedKeys.has(callback.key);
      // A command with an invalid argument is listed too, until it fails in the same task.
      if (isQueued()) setTimeout(() => isQueued() && this.#call(callback));
    }
  }

  #call(callback: WaitingCallback): void {
    // Its exception must not look like a failure of the command.
    if (this.#waiting.delete(callback)) queueMicrotask(callback.onQueued);
  }
}
