// The number of stored commands, in `localStorage`. A browser that evicts IndexedDB leaves no other trace of them.

import type { Keep } from "../messages/keep-option.js";
import { nameOf, placeOf } from "./encrypted-store.js";

/** The latest call. Digests finish in any order, so without this queue an older number could replace a newer one. */
let latest = Promise.resolve(0);

/** Returns a user's count, after setting it if one is given. It is 0 where there is no such storage. */
export function unsentCount(keep: Keep, count?: number): Promise<number> {
  latest = latest.then(() => updateCount(keep, count));
  return latest;
}

async function updateCount(keep: Keep, count?: number): Promise<number> {
  try {
    const name = `everview-${await nameOf(placeOf(keep).user)}`;
    // Node.js warns about its own `localStorage`.
    const { localStorage } = window;
    if (count) localStorage.setItem(name, String(count));
    else if (count === 0) localStorage.removeItem(name);
    return Number(localStorage.getItem(name));
  } catch {
    return 0;
  }
}
