// Completes the upcasters of an application for an engine.

import { coded } from "../border.js";
import type { Definitions, Upcasters } from "../definitions.js";
import { derivedOnes, inPlaceRefusal, withVersions } from "./versions.js";

/** Returns definitions with the versions that their upcasters imply. Throws for one whose version cannot be derived. */
export function withDerivedVersions(definitions: Definitions, given: Upcasters | undefined): Definitions {
  if (!given) return definitions;
  // The text has them as they were at the call.
  const written: { upcasters: Upcasters } = JSON.parse(`${definitions.text}`);
  const { upcasters } = written;
  for (const from of derivedOnes(upcasters)) {
    const refusal = inPlaceRefusal(from, upcasters[from]);
    if (refusal) throw coded("definitions-invalid", refusal);
  }
  return { ...definitions, text: JSON.stringify({ ...written, upcasters: withVersions(upcasters) }) };
}
