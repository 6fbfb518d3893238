// Seals the local log of a guest while an account adopts it, and reads its events.

import { Engine } from "../engine/bindings.js";
import { LaterEvents } from "../engine/releases/later-events.js";
import { LocalLog } from "../keep/local-log.js";
import type { SealedLog } from "../messages/calls.js";
import type { Keep } from "../messages/keep-option.js";

/** Ends the writes of all tabs to a log, or lets them go on. It needs no views, so it has an engine of its own. */
export async function sealLog(keep: Keep, isSealed: boolean): Promise<SealedLog> {
  const ignore = () => {};
  const engine = new Engine();
  const log = new LocalLog(engine, [], new LaterEvents(ignore), ignore);
  try {
    await log.keep(keep, undefined);
    const seal = await log.seal(isSealed);
    return { seal, chunks: isSealed ? await log.export() : [] };
  } finally {
    await log.close();
    engine.free();
  }
}
