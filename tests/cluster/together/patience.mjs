// Waits that are long enough for a busy machine.

import { setTimeout as pause } from "node:timers/promises";

export const PATIENCE = Number(process.env.EVERVIEW_PATIENCE ?? 120_000);

/**
 * Waits until a function neither throws nor returns false, and returns its result. Unlike `until`, it backs off, since
 * looking takes processor time from what is awaited.
 */
export async function eventually(what, look, patience = PATIENCE) {
  const end = performance.now() + patience;
  let cause;
  for (let backoff = 20; performance.now() < end; backoff = Math.min(1.5 * backoff, 250)) {
    try {
      const found = await look();
      if (found !== false) return found;
    } catch (error) {
      cause = error;
    }
    await pause(backoff);
  }
  throw new Error(`waited in vain until ${what}`, { cause });
}
