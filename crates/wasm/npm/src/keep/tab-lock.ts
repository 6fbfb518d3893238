// A Web Lock by which tabs take turns. A browser may freeze a tab that holds it, so the others steal it after a timeout.
// Two tabs can then have their turn at once, and nothing but speed or the number of requests may depend on it.

export class TabLock {
  #name: string;
  #timeoutMs: number;
  /** The number of tabs that waited when the lock was last stolen. Each may be frozen too, and gets it all the same. */
  #suspects = 0;

  constructor(name: string, timeoutMs: number) {
    this.#name = name;
    this.#timeoutMs = timeoutMs;
  }

  /** Resolves to the function that releases the lock. Throws only if the signal is aborted. */
  async acquire(signal?: AbortSignal): Promise<() => void> {
    signal?.throwIfAborted();
    try {
      if (this.#suspects > 0) this.#suspects -= 1;
      else {
        const release = await this.#wait(signal);
        if (release) return release;
        const { pending = [] } = await navigator.locks.query();
        this.#suspects = pending.filter(({ name }) => name === this.#name).length;
      }
      return await this.#request({ steal: true });
    } catch {
      signal?.throwIfAborted();
      // A sandboxed frame gets no locks.
      return () => {};
    }
  }

  /** Resolves to undefined after the timeout. */
  async #wait(signal: AbortSignal | undefined): Promise<(() => void) | undefined> {
    const waiting = new AbortController();
    const abort = () => waiting.abort();
    const timer = setTimeout(abort, this.#timeoutMs);
    signal?.addEventListener("abort", abort);
    try {
      return await this.#request({ signal: waiting.signal });
    } catch {
      signal?.throwIfAborted();
      return undefined;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
  }

  #request(options: LockOptions): Promise<() => void> {
    return new Promise((resolve, reject) => {
      navigator.locks
        .request(this.#name, options, () => new Promise<void>((release) => resolve(release)))
        .catch(reject);
    });
  }
}
