// Says which events of a backend a later release may have written.

import type { Authorship } from "../engine/releases/authorship.js";
import type { Connection } from "./connection.js";

/** A backend says nothing about releases. All that it had when the page came is history, and the rest may be later. */
export function backendAuthorship(connection: Connection): () => Authorship | undefined {
  let caughtUp: { reloads: number; position: number } | undefined;
  return () => {
    const { engine, state, details } = connection;
    if (!state || connection.isLoading) return undefined;
    const { status } = state;
    // Positions change too when old rows fold into the state.
    const reloads = (state.reloads ?? 0) + state.rewinds;
    if (caughtUp?.reloads !== reloads) caughtUp = undefined;
    if (status === "live" && !details?.lacksLatest) caughtUp ??= { reloads, position: engine.confirmed };
    const historyEnd = caughtUp?.position ?? engine.confirmed;
    return {
      hasHistory: historyEnd > 0,
      laterAfter: historyEnd,
      edition: `${reloads} ${connection.lacksPast} ${historyEnd}`,
      authorAt: (position) => (position <= historyEnd ? "uncertain" : "later"),
    };
  };
}
