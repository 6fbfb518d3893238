// The events of a page that matter to its connections. A worker does not get them.

import type { PageChange } from "../messages/calls.js";

const CHANGES: Record<string, PageChange> = {
  online: "wake",
  visibilitychange: "wake",
  pagehide: "leave",
  freeze: "leave",
  pageshow: "return",
  resume: "return",
};

/** Calls a function at each change. Returns a function that ends this. */
export function watchPage(listener: (change: PageChange) => void): () => void {
  const notify = ({ type }: Event) => listener(CHANGES[type]);
  // Some of them go to the document, and do not bubble. A Cloudflare Worker refuses to capture.
  const options = { capture: "document" in globalThis };
  for (const name in CHANGES) globalThis.addEventListener?.(name, notify, options);
  return () => {
    for (const name in CHANGES) globalThis.removeEventListener?.(name, notify, options);
  };
}
