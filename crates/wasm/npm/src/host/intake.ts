import type { Intake } from "../exports.js";
import type { Added } from "../host.js";
import type { HostedEngine } from "./hosted-engine.js";

/** Returns what an engine has read since an earlier call of `intake`. */
export function addedSince(engine: HostedEngine, before: Intake): Added {
  const { accepted, duplicates, refused, refusals } = engine.intake();
  return {
    accepted: accepted - before.accepted,
    duplicates: duplicates - before.duplicates,
    refused: refused - before.refused,
    refusals: refusals.slice(before.refusals.length),
  };
}
