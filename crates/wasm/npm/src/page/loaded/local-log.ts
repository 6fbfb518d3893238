// The page's side of a local log.

import { coded } from "../../border.js";
import { placeOf } from "../../keep/encrypted-store.js";
import type { Keep } from "../../messages/keep-option.js";
import type { OpenOptions } from "../options.js";
import { releaseDigest } from "./release-digest.js";
import type { Running } from "./running.js";

/** Lets an engine read its local log. */
export async function openLocalLog({ call }: Running, options: OpenOptions): Promise<void> {
  const { keep, app, rows } = options;
  if (rows) throw coded("argument-invalid", "expected no `rows` with `local`, since they come from a server");
  const persistence = keep === undefined ? undefined : requestPersistence(keep);
  // Without Web Crypto, the storage says why it cannot be used.
  const release = keep !== undefined && globalThis.crypto?.subtle ? await releaseDigest(options) : "";
  const opening = call("openLocal", keep, [...(app?.critical ?? [])], release);
  // Firefox asks the user, who may never respond.
  persistence?.then((isGranted) => call("notePersistence", isGranted)).catch(() => undefined);
  await opening;
}

/** Asks the browser not to evict the storage. A worker cannot do that. */
async function requestPersistence(keep: Keep): Promise<boolean> {
  return placeOf(keep).folder !== undefined || ((await globalThis.navigator?.storage?.persist?.()) ?? false);
}

export function streamOf(chunks: Uint8Array[]): ReadableStream<Uint8Array> {
  return new ReadableStream({
    start(controller) {
      for (const chunk of chunks) controller.enqueue(chunk);
      controller.close();
    },
  });
}
