// Loads the parts that the engine of an `Everview` needs, side by side.

import { common, notLoaded, whole } from "./compile.js";
import type { EngineSources } from "./page/loaded/running.js";
import { parts } from "./parts.js";
import type { PageWorker } from "./platform.js";

export type PageSide = typeof import("./page-side.js");

const compiled = () => whole.module ?? common.compile(() => whole.replacement?.() ?? ownModule());
const ownModule = () => Promise.all([parts.pageSide(), parts.wasm()]).then(([{ unpack }, packed]) => unpack(packed));

/** Resolves when the code that starts an engine is there, while the rest may still be loading. Throws `not-loaded`. */
export async function loadEngine(worker: boolean | PageWorker): Promise<[PageSide, EngineSources]> {
  const sources: EngineSources = { worker, compiled, parts };
  // A failure of these is met again when the engine starts.
  compiled().catch(() => undefined);
  if (typeof worker === "object") worker.onerror = (event) => (sources.workerError = event);
  else (worker && globalThis.Worker ? parts.script() : parts.beside()).catch(() => undefined);
  return [await parts.pageSide().catch((cause) => Promise.reject(notLoaded(cause))), sources];
}
